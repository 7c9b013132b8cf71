// The clock of the peer machine. It stops while the process is suspended, because silence during
// that time says nothing about the peers. All times in this folder are on this clock, so no other
// rule has to know about sleep.
// Spec: harmony.md 4.7.

import { NEVER, shiftDeadline } from '../../base/time.ts'

/** If the regular check is more than this late, the node is assumed to have slept. */
const LATE_MS = 1_000

/** Converts between the caller's clock and a clock that stops while the process is suspended. */
export class AwakeClock {
  /** The time of the input that is being handled. Only advance() sets it. */
  now: number
  /** The same time on the caller's clock. */
  callerNow: number
  #sleptMs = 0
  #wokeAt = -NEVER

  constructor() {
    // Not a field initializer: with one, V8 allocates a number each time `now` is passed to a
    // function (docs/adr/0007).
    this.now = 0
    this.callerNow = 0
  }

  /** For how long the node has run since it last slept. */
  get awakeMs(): number {
    return this.now - this.#wokeAt
  }

  /**
   * Advances the clock for a new input.
   * @param dueAt the latest time at which the node was due to run. If that is long past, the clock
   *   is treated as having stopped there.
   * @returns whether the node has slept.
   */
  advance(callerNow: number, dueAt: number): boolean {
    const now = callerNow - this.#sleptMs
    // Store the time only if it changed, because storing allocates, and all messages of one read
    // have the same time.
    if (now !== this.now) {
      this.now = now
      this.callerNow = callerNow
    }
    if (now - dueAt <= LATE_MS) return false
    this.#sleptMs = callerNow - dueAt
    this.now = dueAt
    this.#wokeAt = dueAt
    return true
  }

  /** The time that advance() would set. */
  peek(callerNow: number, dueAt: number): number {
    const now = callerNow - this.#sleptMs
    return now - dueAt <= LATE_MS ? now : dueAt
  }

  /** Converts a time on this clock to the caller's clock. */
  toCaller(at: number): number {
    return this.#sleptMs === 0 ? at : shiftDeadline(at, this.#sleptMs)
  }
}
