// Tells a standing queue from one that goes away by itself, such as that of a burst or a pause.
// Spec: links.md 4.

import { NEVER } from '../base/time.ts'
import { LITTLE_BYTES, type PingRound, STANDING_MS } from './links.ts'

/** The time between two rounds whose delays are compared. */
const TREND_MS = 1_000
/** A burst that gets less than this added to it is still one burst. */
const ADDED_BYTES_MIN = 32_768

export class StandingQueue {
  /** The long round with which a later one is compared. */
  #former: { readonly queueMs: number; readonly at: number } | undefined = undefined
  /** The queue stands once senders have added messages beyond this position. */
  #fromPosition = NEVER

  /** @param endPosition the position behind the last message that was sent. */
  isStanding(endPosition: number): boolean {
    return endPosition > this.#fromPosition
  }

  /** @param queueMs how long the PING has waited, beyond the link's own round trip. */
  handleRound({ position, behindBytes }: PingRound, queueMs: number, now: number): void {
    const endPosition = position + behindBytes
    if (this.isStanding(endPosition)) return
    if (queueMs <= STANDING_MS || behindBytes <= LITTLE_BYTES) {
      this.forget()
      return
    }

    const former = this.#former
    if (former !== undefined && now - former.at < TREND_MS) return
    this.#former = { queueMs, at: now }
    // After a pause, each round is shorter than the one before.
    if (former === undefined || queueMs < former.queueMs) return
    this.#fromPosition = Math.min(this.#fromPosition, endPosition + ADDED_BYTES_MIN)
  }

  forget(): void {
    this.#former = undefined
    this.#fromPosition = NEVER
  }
}
