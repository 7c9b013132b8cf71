// Timers for periodic work that needs no wake-up of its own. A node wakes for each of its beacons,
// and each further wake-up keeps the processor of an idle machine from resting.

import { isAlmostDue } from '../../../protocol/base/time.ts'
import type { NodeClock } from '../../base/node-clock.ts'

interface Pending {
  readonly at: number
  readonly ms: number
  readonly fire: () => void
}

/** The timers of one node that may fire a little early. */
export class SharedTick {
  readonly #clock: NodeClock
  readonly #pending = new Set<Pending>()

  constructor(clock: NodeClock) {
    this.#clock = clock
  }

  /**
   * Calls back after `ms` milliseconds, or at a tick shortly before.
   * @returns a function that prevents it.
   */
  schedule(ms: number, callback: () => void): () => void {
    const cancel = (): void => {
      this.#pending.delete(pending)
      cancelTimer()
    }
    const fire = (): void => {
      cancel()
      callback()
    }

    const pending = { at: this.#clock.now() + ms, ms, fire }
    const cancelTimer = this.#clock.schedule(ms, fire)
    this.#pending.add(pending)
    return cancel
  }

  /** The node is awake. */
  handleTick(now: number): void {
    if (this.#pending.size === 0) return
    for (const { at, ms, fire } of [...this.#pending]) if (isAlmostDue(now, at, ms)) fire()
  }
}
