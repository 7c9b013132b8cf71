// Tells a program when it has to stop sending: congested(), drained(), and the error for a burst.
// The peer machine decides. This file adds promises and the turns of the event loop, which that
// cannot see.
// Spec: links.md 5.5 and harmony.md 7.17.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { Question } from '../../protocol/peers/delivery/circles.ts'
import type { Flow } from '../../protocol/peers/sending/flow.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import type { Waiters, WaitLimits } from '../base/waiters.ts'
import type { Clock } from '../host/host.ts'
import { BurstError } from './burst-error.ts'
import type { Driver } from './driver.ts'
import type { NodeContext } from './wiring/node-context.ts'

/** A sending loop has to let the node work after this time, or its peers take it for dead. */
const TURN_MS_MAX = 1_000
/** Reading the clock takes a fifth of the time of a small message, so fast loops skip it. */
const FAST_CALLS = 16
const FAST_MS = 1
/** A program that fills a queue within this time sends a burst. */
const BURST_MS = 5_000

export class Congestion {
  readonly #flow: Flow
  readonly #clock: Clock
  readonly #waiters: Waiters
  readonly #driver: Driver
  /**
   * The peers whose queues were congested before this turn, each with the time of the last turn
   * before which it was not.
   */
  #congestedSince = new Map<Uuid, number>()
  /** When the last turn began in which a message had to wait. */
  #turnAt = -NEVER
  #isInTurn = false
  /** When this turn of a sending loop has lasted too long. Undefined until the loop first asks. */
  #overdueAt: number | undefined
  /** Whether isCongested() has asked the loop to let the node work. */
  #mustYield = false
  #checkedAt = -NEVER
  #skipCount = 0

  constructor({ harmony, host, waiters }: NodeContext, driver: Driver) {
    this.#flow = harmony.flow
    this.#clock = host.clock
    this.#waiters = waiters
    this.#driver = driver
  }

  /** See `Lyre.congested()`. Loops call this for each message. */
  isCongested(uuid: Uuid | undefined, group: string | undefined, everyMember?: boolean): boolean {
    if (this.#flow.isClear(uuid, group)) return this.#isTurnOverdue()
    const mustWait = this.#flow.handleAsked({ uuid, group, everyMember }, this.#driver.now())
    this.#driver.run()
    return mustWait || this.#isTurnOverdue()
  }

  /** See `Lyre.drained()`. */
  async drained(question: Question, limits: WaitLimits): Promise<void> {
    const clock = this.#clock
    const flow = this.#flow
    const { group } = question
    if (this.#mustYield || this.#isTurnOverdue()) {
      // A timer fires after the sockets have been read and written, while defer() may come sooner.
      await new Promise<void>((resolve) => clock.timer(resolve).set(clock.now() + 1))
    }

    const wait = flow.beginWait(question, this.#driver.now())
    this.#driver.run()
    // A member that stops answering changes the result without any event.
    const pauseTimer = clock.timer(() => this.#waiters.settle())
    const poll = (): true | undefined => {
      if (wait === undefined || flow.tryWait(wait, clock.now())) return true
      if (group !== undefined) pauseTimer.set(flow.nextPauseAt(group, clock.now()))
      return undefined
    }
    try {
      const late = (): string => `messages still wait to be sent after ${limits.timeoutMs} ms`
      await this.#waiters.wait(limits, { poll, late })
    } finally {
      pauseTimer.set(NEVER)
      if (wait !== undefined) flow.endWait(wait)
    }
  }

  /**
   * Call it before a message of the program, if any messages wait.
   * @throws BurstError if the message would drop a peer that has had no chance to read.
   */
  checkBurst(content: Frames, uuid: Uuid | undefined, group: string | undefined): void {
    if (!this.#isInTurn) this.#beginTurn(this.#flow.congestedPeers())
    for (const peer of this.#flow.endangeredBy(content, uuid, group)) {
      const since = this.#congestedSince.get(peer.uuid)
      if (since !== undefined) {
        // One weak member must never end a publisher.
        const now = this.#clock.now()
        if (now - since > BURST_MS || !this.#flow.areAllBusy({ uuid, group }, now)) continue
        // A program that catches the error must not lose the earlier messages a moment later.
        this.#congestedSince.set(peer.uuid, now)
      }
      throw new BurstError(
        `this message is not sent, because the program has sent more to ${peer.name} in a short time than its queue can hold. The earlier messages still arrive. In a loop, await lyre.drained() whenever lyre.congested() is true`,
      )
    }
  }

  /** A message of the program has to wait, and all queues were empty before. */
  handleFirstWaiting(): void {
    if (!this.#isInTurn) this.#beginTurn([])
  }

  #beginTurn(congested: readonly Uuid[]): void {
    const before = this.#congestedSince
    if (congested.length > 0 || before.size > 0) {
      this.#congestedSince = new Map(
        congested.map((uuid) => [uuid, before.get(uuid) ?? this.#turnAt]),
      )
    }
    this.#turnAt = this.#clock.now()
    this.#isInTurn = true
    this.#clock.defer(() => {
      this.#isInTurn = false
    })
  }

  /** It is true only once in TURN_MS_MAX, so a loop that skips messages loses few. */
  #isTurnOverdue(): boolean {
    if (this.#skipCount-- > 0) return false
    const now = this.#clock.now()
    this.#skipCount = now - this.#checkedAt < FAST_MS ? FAST_CALLS - 1 : 0
    this.#checkedAt = now

    if (this.#overdueAt === undefined) {
      this.#overdueAt = now + TURN_MS_MAX
      this.#clock.defer(() => {
        this.#overdueAt = undefined
        this.#mustYield = false
      })
    }
    if (now < this.#overdueAt) return false

    this.#overdueAt = now + TURN_MS_MAX
    this.#mustYield = true
    return true
  }
}
