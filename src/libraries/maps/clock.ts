// The clock by which the entries of a map expire. It continues across restarts, and stands still
// while the machine is off. Entries count that time by themselves.
// Spec: maps.md 8.

import { leftMsOf } from '../../../protocol/maps/downtime.ts'
import type { Entry } from '../../../protocol/maps/entry.ts'
import { type Reading, resume } from '../../../protocol/maps/file-format.ts'
import type { NodeClock } from '../kit.ts'

export class MapClock {
  readonly #clock: NodeClock
  readonly #aheadMs: number

  /** @param last the latest clock reading that is saved in the map's file. */
  constructor(clock: NodeClock, last: Reading | undefined) {
    const uptimeMs = Math.floor(clock.uptime())
    this.#clock = clock
    this.#aheadMs = resume(last, clock.bootId(), uptimeMs) - uptimeMs
  }

  now(): number {
    return this.#clock.uptime() + this.#aheadMs
  }

  /**
   * Converts a time of this clock to uptime(). It rounds up, so that a timer for the result never
   * fires before `at`.
   */
  uptimeAt(at: number): number {
    return Math.ceil(at) - this.#aheadMs
  }

  /** The time until an entry expires. */
  leftMsOf(entry: Entry): number {
    return leftMsOf(entry, this.now(), this.#clock.wall())
  }

  reading(): Reading {
    const uptimeMs = Math.floor(this.#clock.uptime())
    const now = Math.max(0, uptimeMs + this.#aheadMs)
    const wall = Math.max(0, Math.floor(this.#clock.wall()))
    return { bootId: this.#clock.bootId(), uptimeMs, now, wall }
  }
}
