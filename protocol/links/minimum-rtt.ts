// Estimates the minimum RTT: the round trip of a link without a queue. A full link never shows it,
// so its queue is drained now and then, as in PROBE_RTT of TCP BBR. An estimate that is too long
// would let the queue grow, and one that is too short would leave the link idle.
// Spec: links.md 3.

import { NEVER } from '../base/time.ts'
import { FRESH_MS, LITTLE_BYTES, type RttSample } from './links.ts'

/** A drain leaves the link idle for one round trip, so checks are this many round trips apart. */
const CHECK_RTTS = 50
const CHECK_MS_MIN = 10_000
const CHECK_MS_MAX = 30_000

export class MinimumRtt {
  #ms: number
  /** The last round trip with little in front of it. */
  #idleMs: number
  #checkAt: number
  /** The position behind the queue at the start of the present drain. Undefined without a drain. */
  #drainUntil: number | undefined = undefined

  /** @param idleMs a round trip with little in front of it, if there was one. */
  constructor(idleMs: number | undefined, now: number) {
    this.#ms = idleMs ?? 0
    this.#idleMs = idleMs ?? NEVER
    this.#checkAt = idleMs === undefined ? now : this.#nextCheck(now)
  }

  get ms(): number {
    return this.#ms
  }

  /** Whether senders should let the queue run empty. */
  get isDraining(): boolean {
    return this.#drainUntil !== undefined
  }

  /** @returns whether a drain has emptied the link, so that a PING has to leave now. */
  handleSample(sample: RttSample, now: number): boolean {
    const { roundTripMs, position, aheadBytes, behindBytes } = sample
    this.#ms = Math.min(this.#ms, roundTripMs)
    if (aheadBytes <= LITTLE_BYTES) this.#handleIdleSample(roundTripMs, now)
    else if (now >= this.#checkAt && this.#isSlow(roundTripMs))
      this.#drainUntil ??= position + behindBytes
    if (this.#drainUntil === undefined) return false

    // A sender may ignore the drain, and then the link is not empty at its end.
    const isEmpty = behindBytes <= LITTLE_BYTES
    if (!isEmpty && position < this.#drainUntil) return false
    this.#drainUntil = undefined
    this.#checkAt = this.#nextCheck(now)
    return isEmpty
  }

  /** One long RTT sample may have met a pause, so it takes a second one to raise the estimate. */
  #handleIdleSample(roundTripMs: number, now: number): void {
    this.#ms = Math.min(roundTripMs, this.#idleMs)
    this.#idleMs = roundTripMs
    this.#checkAt = this.#isSlow(roundTripMs) ? now : this.#nextCheck(now)
  }

  #isSlow(roundTripMs: number): boolean {
    return roundTripMs > this.#ms + FRESH_MS
  }

  #nextCheck(now: number): number {
    return now + Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, CHECK_RTTS * this.#ms))
  }
}
