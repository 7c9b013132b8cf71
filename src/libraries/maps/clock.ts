// The clock by which the entries of a map expire. It continues across restarts, and stands still
// while the machine is off. Entries count that time by themselves.
// Spec: maps.md 8.

import { downtimeIn, leftMsOf } from '../../../protocol/maps/downtime.ts'
import type { Entry } from '../../../protocol/maps/entry.ts'
import { type Reading, resume } from '../../../protocol/maps/file-format.ts'
import type { NodeClock } from '../kit.ts'

/** A smaller step of the wall clock waits for further ones, because each rewrites the file. */
const STEP_MS_MIN = 60_000

export class MapClock {
  readonly #clock: NodeClock
  readonly #aheadMs: number
  /** How far the wall clock is ahead of uptime() by the downtime that was counted. */
  #wallAheadMs: number

  /** @param last the latest clock reading that is saved in the map's file. */
  constructor(clock: NodeClock, last: Reading | undefined) {
    const uptimeMs = Math.floor(clock.uptime())
    this.#clock = clock
    this.#aheadMs = resume(last, clock.bootId(), uptimeMs) - uptimeMs
    this.#wallAheadMs = Math.max(clock.wall(), last?.wall ?? 0) - uptimeMs
  }

  /** The further downtime that the wall clock has shown since the last call, by being set. */
  takeDowntime(): number {
    const stepMs = Math.floor(this.#clock.wall() - this.#clock.uptime() - this.#wallAheadMs)
    if (stepMs < STEP_MS_MIN) return 0
    this.#wallAheadMs += stepMs
    return downtimeIn(stepMs)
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
