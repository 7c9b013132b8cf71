// Adds up the entries of an archive by quarters of an hour, from which the hours, days and months
// of any time zone can be made. Spec: storage.md, section 10.

import { extend, QUARTER_MS, type Span, spanAt } from './archive-coverage.ts'
import { clockOffsetOf, type EntryHead, type SavedEntry } from './archive-lines.ts'
import { type FieldPath, fieldAt } from './archive-summary.ts'

/** A reading from toFixed(). A leading zero or more digits make it a name. */
export const DECIMAL = /^-?(0|[1-9]\d{0,14})(\.\d+)?$/

/** The figures of one field. A boolean counts as 0 or 1. */
export type FieldTotals = [
  field: number,
  count: number,
  min: number,
  max: number,
  sum: number,
  booleanCount: number,
]

/** Entries that each export treats alike, unless its range ends inside a quarter of an hour. */
export interface Bundle extends Span {
  /** The entry whose two clocks differ most. */
  sample: EntryHead
  readonly totals: readonly FieldTotals[]
}

interface OpenBundle extends Bundle {
  /** By the index of the field, so it has holes. */
  readonly totals: FieldTotals[]
}

export class Bundler {
  readonly #fields: readonly FieldPath[]
  readonly #byWriter = new Map<string, Map<number | string, OpenBundle>>()

  constructor(fields: readonly FieldPath[]) {
    this.#fields = fields
  }

  get bundles(): Bundle[] {
    return [...this.#byWriter.values()]
      .flatMap((bundles) => [...bundles.values()])
      .map((bundle) => ({ ...bundle, totals: bundle.totals.filter(Boolean) }))
  }

  add(entry: SavedEntry): void {
    const { totals } = this.#place(entry)
    for (let field = 0; field < this.#fields.length; field++) {
      const value = fieldAt(entry.value, this.#fields[field] as FieldPath)
      const isBoolean = typeof value === 'boolean'
      const isDecimal = typeof value === 'string' && DECIMAL.test(value)
      if (!isBoolean && !isDecimal && !Number.isFinite(value)) continue

      const number = Number(value)
      totals[field] ??= [field, 0, number, number, 0, 0]
      const figures = totals[field] as FieldTotals
      figures[1]++
      figures[2] = Math.min(figures[2], number)
      figures[3] = Math.max(figures[3], number)
      figures[4] += number
      figures[5] += Number(isBoolean)
    }
  }

  /** Counts an entry in its bundle. */
  #place(entry: SavedEntry): OpenBundle {
    const { time, writer, ageMs, isRevoked } = entry
    const offsetMs = clockOffsetOf(entry)
    const isPlain = offsetMs === 0 && ageMs !== undefined && !isRevoked
    const key = isPlain
      ? quarterOf(time)
      : [...quartersOf(entry), offsetMs === 0, ageMs === undefined, isRevoked].join()

    if (!this.#byWriter.has(writer)) this.#byWriter.set(writer, new Map())
    const bundles = this.#byWriter.get(writer) as Map<number | string, OpenBundle>
    const known = bundles.get(key)
    if (known === undefined) {
      const bundle = { ...spanAt(time), sample: headOf(entry), totals: [] }
      bundles.set(key, bundle)
      return bundle
    }

    extend(known, spanAt(time))
    if (offsetMs !== 0 && Math.abs(offsetMs) > Math.abs(clockOffsetOf(known.sample)))
      known.sample = headOf(entry)
    return known
  }
}

/** Whether the end of a range at this time can separate the entries of a bundle. */
export function isCutAt({ sample }: Bundle, time: number): boolean {
  return time % QUARTER_MS !== 0 && quartersOf(sample).includes(quarterOf(time))
}

function quartersOf({ time, writtenAt, savedAt = time }: EntryHead): number[] {
  return [time, writtenAt, savedAt].map(quarterOf)
}

function quarterOf(time: number): number {
  return Math.floor(time / QUARTER_MS)
}

function headOf(entry: EntryHead): EntryHead {
  const { time, writer, writtenAt, savedAt, ageMs, isRevoked, isInvalid } = entry
  return { time, writer, writtenAt, savedAt, ageMs, isRevoked, ...(isInvalid && { isInvalid }) }
}
