// The totals of a summary, for each writer and each hour, day or month.

import type { Bundle } from '../../../../protocol/feeds/archive-totals.ts'
import { type Calendar, UsageError } from '../../kit.ts'
import type { ExportPart, Figures, PackedRow } from './export-parts.ts'

/** They take 64 MB, which a logger with a small heap can spare. */
const NUMBERS_MAX = 8_000_000
/** Many summaries of this size fit beside the largest. */
const SMALL_NUMBERS_MAX = NUMBERS_MAX / 16
/** The memory of a row without its figures, as a count of numbers. */
const ROW_NUMBERS = 12
const PART_CELLS_MAX = 1_000

/** A caller recognizes the refusal by these words, which every release sends. */
export const TOO_LARGE = 'this summary is too large'

interface WriterTotals {
  /** Where the figures of each field begin in a row. Most writers have few of the fields. */
  readonly places: Map<number, number>
  /** By the start of the interval: the count of entries, and then the figures of each field. */
  readonly rows: Map<number, number[]>
}

export class IntervalTotals {
  readonly #calendar: Calendar
  readonly #names: readonly string[]
  readonly #writers = new Map<string, WriterTotals>()
  /** For each field with a numeric value: whether all are booleans. */
  readonly #kinds = new Map<number, boolean>()
  #numberCount = 0

  /** @param names those of the fields. */
  constructor(calendar: Calendar, names: readonly string[]) {
    this.#calendar = calendar
    this.#names = names
  }

  get isLarge(): boolean {
    return this.#numberCount > SMALL_NUMBERS_MAX
  }

  /**
   * @param indexes for each field of the bundle, its index in the names, or -1.
   * @throws UsageError if the summary would take too much memory.
   */
  add(writer: string, bundle: Bundle, indexes: readonly number[]): void {
    const { places, rows } = this.#totalsOf(writer)
    const { since } = this.#calendar.intervalAt(bundle.firstAt)
    const known = rows.get(since)
    let row = known ?? [0]

    for (const [index, count, min, max, sum, booleanCount] of bundle.totals) {
      const field = indexes[index] ?? -1
      if (field < 0) continue
      this.#kinds.set(field, this.#kinds.get(field) !== false && booleanCount === count)
      if (!places.has(field)) places.set(field, 1 + 4 * places.size)
      const at = places.get(field) as number
      // Unlike push(), concat() reserves no spare room.
      if (row.length <= at) row = row.concat(Array(1 + 4 * places.size - row.length).fill(0))

      const [hadCount, hadMin, hadMax, hadSum] = figuresAt(row, at) ?? [0, min, max, 0]
      row[at] = hadCount + count
      row[at + 1] = Math.min(hadMin, min)
      row[at + 2] = Math.max(hadMax, max)
      row[at + 3] = hadSum + sum
    }
    row[0] = (row[0] as number) + bundle.count
    rows.set(since, row)

    this.#numberCount += row.length - (known?.length ?? -ROW_NUMBERS)
    if (this.#numberCount > NUMBERS_MAX)
      throw new UsageError(`${TOO_LARGE}: choose a shorter range, or days for hours`)
  }

  /**
   * The columns, and a row for each interval and writer.
   * @param ends the writers in their order, each with the time at which its rows end.
   */
  *parts(since: number, ends: ReadonlyMap<string, number>): Generator<ExportPart> {
    const fields = [...this.#kinds.keys()].sort((one, other) => one - other)
    yield {
      columns: fields.map((field) => ({
        name: this.#names[field] as string,
        isBoolean: this.#kinds.get(field) as boolean,
      })),
    }

    const until = Math.max(...ends.values())
    let packed: PackedRow[] = []
    for (let time = since; time < until; time = this.#calendar.intervalAt(time).until) {
      const interval = this.#calendar.intervalAt(time)
      for (const [writer, end] of ends) {
        if (end <= time) continue
        const { places, rows } = this.#totalsOf(writer)
        const row = rows.get(interval.since) ?? []
        const figures = fields.map((field) => figuresAt(row, places.get(field) ?? row.length))
        packed.push([interval.since, interval.until, writer, row[0] ?? 0, figures])

        if (packed.length * (1 + fields.length) < PART_CELLS_MAX) continue
        yield { rows: packed }
        packed = []
      }
    }
    if (packed.length > 0) yield { rows: packed }
  }

  /** The fields in which some, but not all entries of a writer have a number. */
  partialFieldsOf(writer: string): { readonly name: string; readonly count: number }[] {
    const { places, rows } = this.#totalsOf(writer)
    const countAt = (at: number): number =>
      [...rows.values()].reduce((sum, row) => sum + (row[at] ?? 0), 0)
    const entryCount = countAt(0)
    return [...places]
      .map(([field, at]) => ({ name: this.#names[field] as string, count: countAt(at) }))
      .filter(({ count }) => count < entryCount)
  }

  #totalsOf(writer: string): WriterTotals {
    const totals = this.#writers.get(writer) ?? { places: new Map(), rows: new Map() }
    this.#writers.set(writer, totals)
    return totals
  }
}

function figuresAt(row: readonly number[], at: number): Figures | null {
  return row[at] ? (row.slice(at, at + 4) as unknown as Figures) : null
}
