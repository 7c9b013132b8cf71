// The promises of drained(). One ends at a time, and the next one is checked after the task of that
// one has gone on. So tasks that send right after their wait never form a burst.
// Spec: links.md 5.6.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { Queue } from '../../protocol/base/queue.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { Question, Wait } from '../../protocol/peers/delivery/waits.ts'
import { Waiters, type WaitLimits } from '../base/waiters.ts'
import type { Timer } from '../host/host.ts'
import type { Driver } from './driver.ts'
import type { NodeContext } from './wiring/node-context.ts'

export class WaitTurns {
  readonly #node: NodeContext
  readonly #driver: Driver
  /** The waits that the peer machine has not ended yet, each with its promise. */
  readonly #pending = new Map<Wait, Waiters>()
  /** The calls that came during the turn of another task, and have not asked yet. */
  readonly #callers = new Queue<() => void>()
  #isTurnTaken = false
  /** The wait that has ended, until its task goes on. */
  #ended: Wait | undefined
  #isWatching = false
  /** A member that stops answering can end a wait without any event. */
  #pauseTimer: Timer | undefined

  constructor(node: NodeContext, driver: Driver) {
    this.#node = node
    this.#driver = driver
  }

  async wait(question: Question, limits: WaitLimits): Promise<void> {
    if (this.#isTurnTaken) await new Promise<void>((resolve) => this.#callers.push(resolve))
    else this.#takeTurn()

    // A loop may await this for each message.
    const hasLimits = limits.signal !== undefined || limits.timeoutMs !== NEVER
    if (hasLimits || !this.#node.harmony.flow.isClear(question.uuid, question.group))
      await this.#awaitEnd(question, limits)
  }

  /** Whether a task that has waited for the same receivers is about to send. */
  isOwed(uuid: Uuid | undefined, group: string | undefined): boolean {
    const ended = this.#ended
    return ended !== undefined && ended.uuid === uuid && ended.group === group
  }

  async #awaitEnd(question: Question, limits: WaitLimits): Promise<void> {
    const { harmony, host, notify } = this.#node
    const wait = harmony.flow.beginWait(question, this.#driver.now())
    const own = new Waiters(host.clock, notify)
    if (wait !== undefined) this.#pending.set(wait, own)
    this.#driver.run()

    const isPending = (): boolean => wait !== undefined && this.#pending.has(wait)
    try {
      await own.wait(limits, {
        poll: () => !isPending() || undefined,
        late: () => `messages still wait to be sent after ${limits.timeoutMs} ms`,
        // The time in which other tasks have their turns does not count.
        countsFrom: () => harmony.flow.heldSince(wait as Wait),
      })
    } finally {
      if (this.#ended === wait) this.#ended = undefined
      if (wait && this.#pending.delete(wait)) this.#giveUp(wait)
    }
  }

  #giveUp(wait: Wait): void {
    this.#node.harmony.flow.endWait(wait)
    this.#node.waiters.settle()
  }

  /** A turn lasts until the promises that can resolve now have run. */
  #takeTurn(): void {
    this.#isTurnTaken = true
    this.#node.host.clock.afterPromises(this.#endTurn)
    this.#node.notify()
  }

  readonly #endTurn = (): void => {
    this.#isTurnTaken = false
    this.#ended = undefined
    if (this.#pending.size > 0) this.#watch()
    const caller = this.#isTurnTaken ? undefined : this.#callers.shift()
    if (caller === undefined) return
    this.#takeTurn()
    caller()
  }

  /** Checks the waits now, and then after each change of the node, until none is left. */
  #watch(): void {
    if (this.#isWatching) {
      this.#node.waiters.settle()
      return
    }

    this.#isWatching = true
    const poll = (): true | undefined => {
      this.#check()
      this.#isWatching = this.#pending.size > 0
      return !this.#isWatching || undefined
    }
    const limits = { signal: undefined, timeoutMs: NEVER, site: {} }
    // The node has stopped. Its peers are gone, so each remaining wait ends in its turn.
    this.#node.waiters.wait(limits, { poll, late: () => '' }).catch(() => {
      this.#isWatching = false
      this.#watch()
    })
  }

  #check(): void {
    const { harmony, host } = this.#node
    const now = host.clock.now()
    const wait = this.#isTurnTaken ? undefined : harmony.flow.endNextWait(now)
    if (wait !== undefined) {
      const own = this.#pending.get(wait)
      this.#pending.delete(wait)
      this.#ended = wait
      this.#takeTurn()
      own?.settle()
    }
    this.#pauseTimer ??= host.clock.timer(() => this.#node.waiters.settle())
    this.#pauseTimer.set(harmony.flow.nextPauseAt(now))
  }
}
