// The part of a query's filter with which readers leave out records early.

import type { LogLine } from '../index.ts'

/**
 * Logs with this many tracks are read whole, because the sorter would forget a track between the
 * few records that it gets of it. A track has the records of one level in one run of a node.
 */
export const SELECTED_TRACKS_MAX = 16_384

/** The records that a query may show. */
export interface Selection {
  /** Milliseconds since 1970, by the clock of the collector. */
  readonly since: number
  readonly until: number
  /** The levels that it leaves out. */
  readonly hiddenLevels: readonly string[]
  /** If two clocks differ by this much, the time by the clock of the node counts too. */
  readonly offsetMinMs: number
}

/**
 * Whether a query may need a record for its content. A `start` can have the stable id of its node,
 * and a `warning` can tell of a gap.
 */
export function mayNeed(
  { since, until, hiddenLevels, offsetMinMs }: Selection,
  { time, offsetMs, record }: Extract<LogLine, { event: 'record' }>,
): boolean {
  if (record.event === 'start') return true
  if (record.event !== 'warning' && hiddenLevels.includes(record.level)) return false
  if (time >= since && time <= until) return true
  return Math.abs(offsetMs) >= offsetMinMs && record.time >= since && record.time <= until
}

/** mayNeed() as a condition on the row `r` of the table `records`, with its parameters. */
export function conditionOf({ since, until, hiddenLevels, offsetMinMs }: Selection) {
  const levels = hiddenLevels.map((_, index) => `?${4 + index}`)
  return {
    sql: `(r.event = 'start' OR (r.event = 'warning' OR r.level NOT IN (${levels}))
      AND (r.time BETWEEN ?1 AND ?2 OR r.offset_ms NOT BETWEEN 1 - ?3 AND ?3 - 1 AND r.sent BETWEEN ?1 AND ?2))`,
    values: [since, until, offsetMinMs, ...hiddenLevels],
  }
}
