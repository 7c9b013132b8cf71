// The time of the peer machine. It stops while the node does not run, because a node that sleeps hears nothing, and that says nothing
// about its peers. All instants in this folder are on this clock, so no rule has to know about sleep.
// Spec: harmony.md 4.7.

import { NEVER } from '../base/time.ts'

/** If the regular check is more than this late, the node is assumed to have slept. */
const LATE_MS = 1_000
/** Larger than the floating-point error of adding two times, but too small to notice. */
const ROUNDING_MS = 0.001

/** Converts between the time of the caller and the time in which this node has run. */
export class AwakeClock {
  /** The time of the present input. Only advance() sets it. */
  now: number
  #sleptMs = 0
  #wokeAt = -NEVER

  constructor() {
    // If the field were initialized as a number, it would be boxed on the heap for each call that takes it (docs/adr/0007).
    this.now = 0
  }

  /** For how long the node has run since it last slept. */
  get awakeMs(): number {
    return this.now - this.#wokeAt
  }

  /**
   * An input has arrived.
   * @param dueAt when the node has to run at the latest. If it is far too late for that, the clock stopped there.
   * @returns whether the node has slept.
   */
  advance(callerNow: number, dueAt: number): boolean {
    const now = callerNow - this.#sleptMs
    // All messages of a read have the same time, and storing it again would allocate.
    if (now !== this.now) this.now = now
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
    const callerAt = at + this.#sleptMs
    return callerAt - this.#sleptMs < at ? callerAt + ROUNDING_MS : callerAt
  }
}
