// Notices when the machine has slept. The monotonic clock stands still then, and operating systems
// send no event. Reading the uptime is slow, so that happens only when the wall clock has jumped.

import type { Clock } from '../host/host.ts'

/** Smaller jumps of the wall clock are taken for its own corrections. */
const JUMP_MS = 500

/** The time of a node. */
export interface ElapsedTime {
  /** The monotonic time. Reading it also makes the node notice a sleep or a long block. */
  now(): number
  /** The total time that now() has left out, because the machine slept. */
  readonly sleptMs: number
  /** now() plus `sleptMs`. */
  withSleep(): number
}

/** Compares the three clocks of a machine. */
export class SleepWatch {
  readonly #clock: Clock
  #wallAheadMs = Number.NaN
  #uptimeAheadMs = Number.NaN

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * @returns undefined unless the wall clock has jumped since the last call. Otherwise how long the
   *   machine has slept, which is 0 if the wall clock was only set.
   */
  check(now: number): number | undefined {
    const wallAheadMs = this.#clock.wall() - now
    if (Math.abs(wallAheadMs - this.#wallAheadMs) < JUMP_MS) return undefined

    const uptimeAheadMs =
      this.#clock.uptime === undefined ? 0 : this.#clock.uptime() - this.#clock.now()
    const sleptMs = uptimeAheadMs - this.#uptimeAheadMs
    this.#wallAheadMs = wallAheadMs
    this.#uptimeAheadMs = uptimeAheadMs
    if (Number.isNaN(sleptMs)) return undefined
    return sleptMs < JUMP_MS / 2 ? 0 : sleptMs
  }
}
