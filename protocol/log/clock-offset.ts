// Estimates the difference between the clock of a collector and that of a node.
// Spec: log.md 6.7.

import { NEVER } from '../base/time.ts'

/** A clock that is before this time, in 2020, has never been set. */
export const CLOCK_SET_MS_MIN = 1_577_836_800_000

/** The estimate is the lowest sample of the current and the previous window of this length. */
const WINDOW_MS = 60_000

/** What to add to a time of a node, to get that of the collector. */
export class ClockOffset {
  /** The lowest sample in the current window of time. */
  #lowestMs = NEVER
  /** The lowest sample in the window before. */
  #formerMs = NEVER
  #windowAt: number

  constructor(now: number) {
    this.#windowAt = now
  }

  /** Infinity before the first sample. */
  get ms(): number {
    return Math.min(this.#lowestMs, this.#formerMs)
  }

  /**
   * Adds a sample. The lowest sample is the most accurate, because each one includes the transit
   * time of its message.
   */
  sample(offsetMs: number, now: number): void {
    if (now - this.#windowAt >= WINDOW_MS) {
      this.#formerMs = this.#lowestMs
      this.#lowestMs = NEVER
      this.#windowAt = now
    }
    this.#lowestMs = Math.min(this.#lowestMs, offsetMs)
  }

  /** Adjusts the estimate after either clock was stepped. */
  shift(ms: number): void {
    this.#lowestMs += ms
    this.#formerMs += ms
  }
}
