// Notices a peer that pauses again and again, as for a sync of its SD card. The link keeps working
// through such a pause only if the queue lasts that long.
// Spec: links.md 4.3.

import { NEVER } from '../base/time.ts'
import { QUEUE_MS } from './links.ts'

/** Pauses that are further apart cost a sender little. */
const APART_MS_MAX = 10_000

export class Pauses {
  #repeatedMs = 0
  #lastMs = 0
  #lastAt = -NEVER

  /** The shorter one of the last two pauses, or 0 if they are not recent. */
  get ms(): number {
    return this.#repeatedMs
  }

  /** @param lateMs how much later an answer has come than the rate of the link explains. */
  handleAnswer(lateMs: number, now: number): void {
    if (now - this.#lastAt > APART_MS_MAX) {
      this.#repeatedMs = 0
      this.#lastMs = 0
    }
    if (lateMs <= QUEUE_MS) return

    this.#repeatedMs = Math.min(this.#lastMs, lateMs)
    this.#lastMs = lateMs
    this.#lastAt = now
  }
}
