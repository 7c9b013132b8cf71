// The running time of a host, which stands still while its process is off, sleeps or is blocked.
// Spec: jobs.md 4.1.

import type { NodeClock } from '../kit.ts'

/** The host reads its clock at least this often. */
export const TICK_MS = 1_000

export class RunningClock {
  readonly #clock: NodeClock
  #time = 0
  #readAt: number

  constructor(clock: NodeClock) {
    this.#clock = clock
    this.#readAt = clock.now()
  }

  /** Goes on from a saved time. */
  resume(time: number): void {
    this.#time = time
    this.#readAt = this.#clock.now()
  }

  /** A long gap between two readings counts little, because the host heard no worker in it. */
  now(): number {
    const readAt = this.#clock.now()
    this.#time += Math.min(readAt - this.#readAt, 2 * TICK_MS)
    this.#readAt = readAt
    return Math.floor(this.#time)
  }
}
