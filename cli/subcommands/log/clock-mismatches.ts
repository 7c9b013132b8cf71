// Counts the records that --since or --until leave out only because two clocks disagree. The saved
// time is that of the collector, and nothing in a log says which of the two clocks was right.

import type { LogLine } from '../../../src/index.ts'
import { filterOf, type LogFilter } from './settings.ts'
import type { ShownLine } from './unknown-gaps.ts'

/**
 * Smaller clock offsets are ignored, because they only shift records across the edge of the time
 * range.
 */
export const OFFSET_MIN_MS = 60_000

/** Counts the records that one query omits because of clock offsets. */
export class ClockMismatches {
  readonly #filter: LogFilter
  readonly #isWanted: (line: LogLine) => boolean
  readonly #nowMs = Date.now()
  #count = 0

  constructor(filter: LogFilter) {
    this.#filter = filter
    this.#isWanted = filterOf(filter)
  }

  /** Checks a line that the filter has rejected. */
  add(line: ShownLine): void {
    if (line.event !== 'record' || Math.abs(line.offsetMs) < OFFSET_MIN_MS) return
    const { time } = line.record
    // A time in the future shows that the clock of the node is the wrong one.
    if (time <= this.#nowMs + OFFSET_MIN_MS && this.#isWanted({ ...line, time })) this.#count++
  }

  report(warn: (what: string) => void): void {
    if (this.#count === 0) return
    const given = (['since', 'until'] as const).filter((key) => this.#filter[key] !== undefined)
    const flags = given.map((key) => `--${key}`).join(' and ')
    warn(
      `records that match ${flags} by the clock of their node, but not by that of the collector, are left out: ${this.#count}; to see them, omit ${flags}`,
    )
  }
}
