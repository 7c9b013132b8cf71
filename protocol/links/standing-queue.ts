// Tells a standing queue from one that goes away by itself, such as that of a burst or a pause.
// Spec: links.md 4.

import { NEVER } from '../base/time.ts'
import { LITTLE_BYTES, type PingRound, STANDING_MS } from './links.ts'

/** A burst may go on for this long after its queue has become long. */
const BURST_MS = 2_000
/** The queue is compared with its length this long ago, because it also shrinks in steps. */
const TREND_MS = 1_000

export class StandingQueue {
  /** Whether any round has been long. */
  hasBeenLong = false
  #isStanding = false
  /** Since when all rounds have been long. */
  #longSince = NEVER
  /** The long round with which later ones are compared. */
  #former: { readonly bytes: number; readonly at: number } | undefined = undefined
  /** The queue stands once more bytes than these are on their way. */
  #bytesMax = NEVER

  /** @param bytes all that are on their way. */
  isStanding(bytes: number): boolean {
    this.#isStanding ||= bytes > this.#bytesMax
    return this.#isStanding
  }

  /** @param queueMs how long the PING has waited, beyond the link's own round trip. */
  handleRound({ behindBytes }: PingRound, queueMs: number, now: number): void {
    if (this.isStanding(behindBytes)) return
    if (queueMs <= STANDING_MS || behindBytes <= LITTLE_BYTES) {
      this.#longSince = NEVER
      this.#former = undefined
      this.#bytesMax = NEVER
      return
    }

    this.hasBeenLong = true
    this.#longSince = Math.min(this.#longSince, now)
    if (now - this.#longSince < BURST_MS) return

    const former = this.#former
    if (former !== undefined && now - former.at < TREND_MS) return
    this.#former = { bytes: behindBytes, at: now }
    this.#bytesMax = former?.bytes ?? NEVER
  }
}
