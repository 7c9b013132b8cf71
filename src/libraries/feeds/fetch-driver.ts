// Connects a `FetchScheduler` state machine to the peer links and the clock, and passes the fetched
// entries to a reader or a keeper.
// Spec: feeds.md.

import { freeBatches } from '../../../protocol/feeds/batch-buffers.ts'
import type { Answer, Handled, Have } from '../../../protocol/feeds/feeds.ts'
import {
  FetchScheduler,
  type FetchSchedulerOptions,
  type ReceivedDelivery,
} from '../../../protocol/feeds/fetch-scheduler.ts'
import { stillCounts } from '../../../protocol/feeds/message-authorization.ts'
import { type Actor, ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import type { Member } from './peer-links.ts'

const IDS = 2 ** 40

/**
 * Drives a `FetchScheduler`. It uses uptime() as its clock, because entries also age while the
 * machine sleeps.
 */
export class FetchDriver {
  readonly scheduler: FetchScheduler
  /** Called before the puller gets a HAVE. */
  onHave: (have: Have, member: Member) => void = () => {}
  /** Called with each answer to a QUERY. */
  onHandled: (answer: Handled, member: Member) => void = () => {}
  readonly #context: FeedContext
  readonly #timer: ResettableTimer
  /** The writers whose missing entries are currently reported as the problem `feed-waiting`. */
  readonly #awaited = new Set<string>()
  /**
   * Maps the batches of an answer to the peer that sent them. Kept because that peer may leave
   * before its rights are rechecked.
   */
  readonly #senders = new WeakMap<object, Actor>()
  #wake: (() => void) | undefined
  #hasEnded = false

  constructor(context: FeedContext, options: Omit<FetchSchedulerOptions, 'uuid'>) {
    const { uuid } = context.links.self
    this.#context = context
    this.scheduler = new FetchScheduler({ ...options, uuid }, Math.floor(context.random() * IDS))
    this.#timer = new ResettableTimer(context.clock, () => this.proceed(), 'uptime')
  }

  get hasEnded(): boolean {
    return this.#hasEnded
  }

  handleMessage(member: Member, message: Have | Answer): void {
    const { uuid, name } = member
    const now = this.#context.clock.uptime()
    if (message.type === 'have' && !this.#hasEnded) this.onHave(message, member)
    if (message.type === 'batch') {
      const { accessControl, scope } = this.#context
      const sender = accessControl.rights.hasDevices ? scope.lyre.peer(uuid) : undefined
      if (sender !== undefined) this.#senders.set(message.batches, sender)
      this.scheduler.handleAnswer(uuid, message, now)
    } else if (!this.scheduler.handleHave(uuid, message, now)) {
      this.#context.reports.refuse(name, 'it has more logs than a node remembers')
    }
    this.proceed(now)
  }

  /** Whether the list of devices still allows what was fetched (feeds.md 9.7). */
  counts({ batches, remote }: ReceivedDelivery): boolean {
    const sender = this.#senders.get(batches)
    return (
      sender === undefined || stillCounts(this.#context.accessControl.senderOf(sender), remote.log)
    )
  }

  /** Runs the puller's effects and resets its timer. Call it after each input to the puller. */
  proceed(now = this.#context.clock.uptime()): void {
    if (this.#hasEnded) return
    const { scope, links, reports } = this.#context
    for (const effect of this.scheduler.pollEffects(now)) {
      if (effect.type === 'send') links.send(effect.peer, effect.want)
      else {
        const text = `the feed ${reports.feed} waits for ${effect.count} entries of ${effect.writer} that no present node has: start ${effect.writer} or a keeper`
        scope.raise('feed-waiting', text, { subject: reports.feed, topic: effect.writer })
        this.#awaited.add(effect.writer)
      }
    }
    if (this.#awaited.size > 0) this.#settle(this.scheduler.missingWriters)
    this.#timer.set(this.scheduler.pollTimeout())
    this.#wake?.()
  }

  /**
   * Calls `consume` with each delivery in turn, until end(). If it returns false, the entries are
   * delivered again. Otherwise their values are freed, so it has to copy those that it keeps.
   */
  async run(consume: (delivery: ReceivedDelivery) => Promise<boolean>): Promise<void> {
    while (!this.#hasEnded) {
      const delivery = this.scheduler.take()
      if (delivery === undefined) await this.#woken()
      else {
        const isDone = this.counts(delivery) && (await consume(delivery))
        this.scheduler.finish(delivery, isDone)
        // After a failure, some of the batches may still wait for the disk.
        if (isDone) freeBatches(delivery.batches)
        this.proceed()
      }
    }
  }

  /**
   * Waits for this time, or until end().
   * @param isMet ends the wait early; proceed() checks it.
   */
  async pause(ms: number, isMet = (): boolean => false): Promise<void> {
    let isOver = false
    const cancel = this.#context.clock.schedule(ms, () => {
      isOver = true
      this.#wake?.()
    })
    while (!isOver && !this.#hasEnded && !isMet()) await this.#woken()
    cancel()
  }

  end(): void {
    this.#hasEnded = true
    this.#timer.clear()
    this.#settle([])
    this.#wake?.()
  }

  #settle(missingWriters: readonly string[]): void {
    for (const writer of this.#awaited) {
      if (missingWriters.includes(writer)) continue
      this.#awaited.delete(writer)
      this.#context.scope.settle('feed-waiting', writer)
    }
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }
}
