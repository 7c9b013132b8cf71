// Tells a program when it has to stop sending: congested(), drained(), and the error for a burst.
// The peer machine knows the queues. This file adds the turns of the event loop, which that cannot
// see.
// Spec: links.md 5.5 and harmony.md 7.17.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import type { Waiters, WaitLimits } from '../base/waiters.ts'
import type { Clock } from '../host/host.ts'
import { BurstError } from './burst-error.ts'
import type { Reunion } from './reunion.ts'

/** The peers that a program waits for. */
interface Receivers {
  readonly uuid: Uuid | undefined
  readonly group: string | undefined
  readonly everyMember: boolean | undefined
}

/** A sending loop has to let the node work after this time, or its peers take it for dead. */
const TURN_MS_MAX = 1_000
/** Reading the clock takes a fifth of the time of a small message, so fast loops skip it. */
const FAST_CALLS = 16
const FAST_MS = 1
/** So much may wait for the peers to come back after a long block. */
const HELD_BYTES_MAX = 65_536

export class Congestion {
  readonly #harmony: Harmony
  readonly #clock: Clock
  readonly #waiters: Waiters
  readonly #reunion: Reunion
  /** The peers whose queues were congested before this turn. Undefined until a message waits. */
  #congestedBefore: ReadonlySet<Uuid> | undefined
  /** When this turn of a sending loop has lasted too long. Undefined until the loop first asks. */
  #overdueAt: number | undefined
  /** Whether isCongested() has asked the loop to let the node work. */
  #mustYield = false
  #checkedAt = -NEVER
  #skipCount = 0

  constructor(harmony: Harmony, clock: Clock, waiters: Waiters, reunion: Reunion) {
    this.#reunion = reunion
    this.#harmony = harmony
    this.#clock = clock
    this.#waiters = waiters
  }

  /** See `Lyre.congested()`. Loops call this for each message. */
  isCongested(uuid: Uuid | undefined, group: string | undefined, everyMember?: boolean): boolean {
    return this.#isQueueLong(uuid, group, everyMember) || this.#isTurnOverdue()
  }

  /** See `Lyre.drained()`. */
  async drained({ uuid, group, everyMember }: Receivers, limits: WaitLimits): Promise<void> {
    const clock = this.#clock
    if (this.#mustYield || this.#isTurnOverdue()) {
      // A timer fires after the sockets have been read and written, while defer() may come sooner.
      await new Promise<void>((resolve) => clock.timer(resolve).set(clock.now() + 1))
    }

    // A member that stops answering changes the result without any event.
    const pauseTimer = clock.timer(() => this.#waiters.settle())
    const poll = (): true | undefined => {
      if (!this.#isQueueLong(uuid, group, everyMember)) return true
      if (group !== undefined) pauseTimer.set(this.#harmony.nextPauseAt(group, clock.now()))
      return undefined
    }
    await this.#waiters.wait(limits, {
      poll,
      late: () => `messages still wait to be sent after ${limits.timeoutMs} ms`,
      ended: () => pauseTimer.set(NEVER),
    })
  }

  /**
   * Call it before a message of the program, if any messages wait.
   * @throws BurstError if the message would drop a peer that has had no chance to read.
   */
  checkBurst(content: Frames, uuid: Uuid | undefined, group: string | undefined): void {
    const before = this.#congestedBefore ?? this.#beginBurst(this.#harmony.congestedPeers())
    for (const peer of this.#harmony.endangeredBy(content, uuid, group)) {
      if (before.has(peer.uuid)) continue
      throw new BurstError(
        `this message is not sent, because the program has sent more to ${peer.name} at once than its queue can hold. The earlier messages still arrive. In a loop, await lyre.drained() whenever lyre.congested() is true`,
      )
    }
  }

  /** A message of the program has to wait, and all queues were empty before. */
  handleFirstWaiting(): void {
    if (this.#congestedBefore === undefined) this.#beginBurst([])
  }

  #beginBurst(congested: readonly Uuid[]): ReadonlySet<Uuid> {
    this.#congestedBefore = new Set(congested)
    this.#clock.defer(() => {
      this.#congestedBefore = undefined
    })
    return this.#congestedBefore
  }

  #isQueueLong(uuid: Uuid | undefined, group: string | undefined, everyMember?: boolean): boolean {
    if (this.#reunion.bytes > HELD_BYTES_MAX) return true
    // The first check is cheap, and needs no time.
    if (!this.#harmony.congested(uuid, group, true)) return false
    return this.#harmony.congested(uuid, group, everyMember, this.#clock.now())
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
