// Writes the points of a plot for a spreadsheet (RFC 4180).

import { CSV_START, cellOf } from '../../../protocol/base/csv.ts'
import { TimeFormat } from '../../../src/base/times.ts'
import type { Point, ValueRow } from '../../shared/values.ts'

/** The points of one node. */
export interface CsvLine {
  readonly node: string
  readonly key: string
  /** Its path in the value. Empty for a plain value. */
  readonly field: string
  readonly points: readonly Point[]
}

/**
 * Splits a row's key into key and field, because the field `a` of `m` and the key `m.a` would
 * otherwise look the same.
 */
export function csvLineOf(
  { key, keyLength }: ValueRow,
  node: string,
  points: readonly Point[],
): CsvLine {
  const field = key.slice(keyLength).replace(/^\./, '')
  return { node, key: key.slice(0, keyLength), field, points }
}

export function isThinned(lines: readonly CsvLine[]): boolean {
  return lines.some(({ points }) => points.some(([, , , thinned]) => thinned))
}

/**
 * One row for each point, the oldest first, with the local time and its offset. If some are
 * thinned, a further column says which.
 * @param offsetMs turns the time of a point into the time of day.
 */
export function csvOf(lines: readonly CsvLine[], offsetMs: number): string {
  const times = new TimeFormat()
  const hasThinned = isThinned(lines)
  const rows = lines
    .flatMap(({ node, key, field, points }) => {
      const names = [node, key, field].map(cellOf).join()
      return points.map(([at, number, unit = '', thinned = false]) => ({
        at,
        cells: `${names},${number ?? ''},${cellOf(unit)}${hasThinned ? `,${thinned}` : ''}`,
      }))
    })
    .sort((one, other) => one.at - other.at)
    .map(({ at, cells }) => `${times.format(at + offsetMs)},${cells}\r\n`)
  return `${CSV_START}time,node,key,field,value,unit${hasThinned ? ',thinned' : ''}\r\n${rows.join('')}`
}
