// The keys that a user has chosen to plot, and the tab's copy of their history.

import {
  LINES_MAX,
  type LinePart,
  type LineQuery,
  type PointsQuery,
  type UnitRun,
  type ValueRow,
} from '../../shared/values.ts'
import { inOrder } from '../text-formatting.ts'
import type { SortedTable } from './table.ts'

/** The time spans that a plot can show, in milliseconds, by label. */
export const SPANS: ReadonlyMap<string, number> = new Map([
  ['1 minute', 60_000],
  ['5 minutes', 300_000],
  ['1 hour', 3_600_000],
  ['6 hours', 21_600_000],
  ['24 hours', 86_400_000],
  ['7 days', 604_800_000],
])
/** Opening one more plot closes the oldest. */
const PLOTS_MAX = 4
const REFRESH_MS = 1_000
/**
 * A plot with more lines than this is drawn at a lower resolution: COARSE_STEPS instead of
 * FINE_STEPS.
 */
const FINE_LINES_MAX = 24
const FINE_STEPS = 300
const COARSE_STEPS = 60
const ZOOM_MS = { min: 3_000, max: 604_800_000 }

/** A span of time, on the clock of the view model. */
export type Period = Pick<PointsQuery, 'fromAt' | 'toAt'>

export interface PlotData {
  readonly times: number[]
  /** For each row, its number at each time. */
  readonly lines: (number | null)[][]
  /** The unit that each of these numbers was set with. */
  readonly units: (string | undefined)[][]
}

/** The plot of one key, with a line for each node. */
export class Plot {
  readonly key: string
  /** Sorted by node name. */
  rows: readonly ValueRow[] = []
  /** How many rows have no line, because they are too many. */
  restCount = 0
  /** Whether lines are visible by default. The nodes named in `exceptions` are the opposite. */
  showsAll = true
  readonly exceptions = new Set<string>()

  constructor(key: string) {
    this.key = key
  }

  get stepCount(): number {
    return this.rows.length > FINE_LINES_MAX ? COARSE_STEPS : FINE_STEPS
  }

  shows(name: string): boolean {
    return this.showsAll !== this.exceptions.has(name)
  }
}

export class Plots {
  /** All open plots, newest first. */
  all: Plot[] = []
  spanMs = 300_000
  /**
   * The fixed period that all plots show while zoomed. If undefined, they show the last `spanMs`
   * and scroll with time.
   */
  zoom: Period | undefined
  /** Grows whenever there is something new to draw. */
  version = 0
  readonly #table: SortedTable
  #lines = new Map<number, LinePart>()
  /** For each row, the revision that its plot line will have once the last query is answered. */
  readonly #asked = new WeakMap<ValueRow, number | undefined>()
  /**
   * For each row, the revision of the plot line that has arrived. It can lag behind `#asked`,
   * because a long reply omits lines.
   */
  readonly #revisions = new WeakMap<ValueRow, number | undefined>()
  #askedAt = 0
  /** Whether the zoom has reached the latest data when it was set. */
  #isZoomedToLatest = false

  constructor(table: SortedTable) {
    this.#table = table
  }

  has(key: string): boolean {
    return this.all.some((plot) => plot.key === key)
  }

  toggle(key: string): void {
    const others = this.all.filter((plot) => plot.key !== key)
    this.all = this.has(key) ? others : [new Plot(key), ...others].slice(0, PLOTS_MAX)
    this.#findRows()
  }

  /** Replaces all plots. */
  open(keys: readonly string[]): void {
    this.all = [...new Set(keys)].slice(0, PLOTS_MAX).map((key) => new Plot(key))
    this.#findRows()
  }

  /**
   * Call this when the server has forgotten the tab, because a restarted server has different row
   * ids.
   */
  clear(): void {
    this.zoom = undefined
    this.#lines.clear()
    this.#findRows()
  }

  period(now: number): Period {
    return this.zoom ?? { fromAt: now - this.spanMs, toAt: now }
  }

  /**
   * Zooms to a fixed period, shifted if needed so that it does not end in the future. Undefined
   * returns to the live view.
   */
  zoomTo(period: Period | undefined, now: number): void {
    this.version++
    this.zoom = undefined
    if (period === undefined) return
    const spanMs = Math.max(ZOOM_MS.min, Math.min(ZOOM_MS.max, period.toAt - period.fromAt))
    const toAt = Math.min(now, (period.fromAt + period.toAt + spanMs) / 2)
    this.zoom = { fromAt: toAt - spanMs, toAt }
    this.#isZoomedToLatest = period.toAt >= now
  }

  /** Keeps the latest data in view if it is, and else the middle. */
  zoomIn(now: number): void {
    const hasLatest = this.zoom === undefined || this.#isZoomedToLatest
    this.move(hasLatest ? [0.5, 0] : [0.25, -0.25], now)
    this.#isZoomedToLatest = hasLatest
  }

  /** Pans or zooms: moves each end of the period by a fraction of its length. */
  move([from, to]: readonly [number, number], now: number): void {
    const { fromAt, toAt } = this.period(now)
    const spanMs = toAt - fromAt
    this.zoomTo({ fromAt: fromAt + from * spanMs, toAt: toAt + to * spanMs }, now)
  }

  /**
   * The next queries for plot data: only the new points of known lines, and the whole period of new
   * lines.
   */
  query(now: number): LineQuery[] | undefined {
    const isDue = Math.abs(now - this.#askedAt) >= REFRESH_MS
    if (isDue) this.#askedAt = now
    if (isDue || this.all.some(({ rows }) => rows.length === 0)) this.#findRows()
    const queries = this.all.flatMap(({ rows, stepCount }) => {
      const { stepMs, last } = this.#stepsOf(stepCount, now)
      const first = last - stepCount
      return rows.flatMap((row): LineQuery[] => {
        const { id, line } = row
        const [, hadMs, begin = 0, numbers = []] = this.#lines.get(id) ?? []
        const isCurrent = hadMs === stepMs && !(isDue && this.#revisions.get(row) !== line)
        this.#asked.set(row, isCurrent ? this.#revisions.get(row) : line)
        if (this.zoom) {
          const isWhole = isCurrent && begin <= first && begin + numbers.length / 2 > last
          return isWhole ? [] : [[id, stepMs, first, last]]
        }
        if (!isCurrent) return [[id, stepMs, first]]
        // Fetches the last step again, because it was still incomplete.
        return isDue ? [[id, stepMs, Math.max(first, begin + numbers.length / 2 - 1)]] : []
      })
    })
    return queries.length === 0 ? undefined : queries
  }

  take(parts: readonly LinePart[]): void {
    for (const [id, stepMs, first, added, addedUnits] of parts) {
      const [, hadMs, begin = 0, numbers = [], units = []] = this.#lines.get(id) ?? []
      const end = 2 * (first - begin)
      const isJoined = hadMs === stepMs && end >= 0 && end <= numbers.length
      const kept = isJoined ? numbers.slice(0, end).slice(-2 * FINE_STEPS) : []
      const keptFirst = first - kept.length / 2
      const keptUnits = isJoined ? units.filter(([step]) => step < first) : []
      const runs = joinRuns(keptUnits, addedUnits, keptFirst)
      this.#lines.set(id, [id, stepMs, keptFirst, kept.concat(added), runs])
      const row = this.#table.rows.get(id)
      if (row !== undefined) this.#revisions.set(row, this.#asked.get(row))
    }
    this.version++
  }

  dataOf({ rows, stepCount }: Plot, now: number): PlotData {
    const { stepMs, last } = this.#stepsOf(stepCount, now)
    const parts = rows.map(({ id }) => this.#lines.get(id))
    const ends = parts.flatMap((part) => (part?.[1] === stepMs ? part[2] + part[3].length / 2 : []))
    const first = (this.zoom || ends.length === 0 ? last + 1 : Math.max(...ends)) - stepCount
    const times = Array.from({ length: 2 * stepCount }, (_, index) => (first + index / 2) * stepMs)
    const lines = parts.map((part) =>
      times.map((_, index) =>
        part?.[1] === stepMs ? (part[3][2 * (first - part[2]) + index] ?? null) : null,
      ),
    )
    const units = lines.map((numbers, line) =>
      numbers.map((number, index) =>
        number === null
          ? undefined
          : parts[line]?.[4].findLast(([step]) => step <= first + index / 2)?.[1],
      ),
    )
    return { times, lines, units }
  }

  #stepsOf(stepCount: number, now: number): Record<'stepMs' | 'last', number> {
    const { fromAt, toAt } = this.period(now)
    const stepMs = Math.round((toAt - fromAt) / stepCount)
    return { stepMs, last: Math.floor(toAt / stepMs) }
  }

  #findRows(): void {
    const table = this.#table
    const lines = new Map<number, LinePart>()
    for (const plot of this.all) {
      const rows = [...table.rows.values()]
        .filter(({ key, line }) => key === plot.key && line !== undefined)
        .sort((one, other) => inOrder(table.nameOf(one), table.nameOf(other)))
      plot.rows = rows.slice(0, LINES_MAX / PLOTS_MAX)
      plot.restCount = rows.length - plot.rows.length
      for (const { id } of plot.rows) if (this.#lines.has(id)) lines.set(id, this.#lines.get(id)!)
    }
    this.#lines = lines
  }
}

/** Leaves out the runs that change nothing, and those that end before the step `first`. */
function joinRuns(
  earlier: readonly UnitRun[],
  later: readonly UnitRun[],
  first: number,
): UnitRun[] {
  return [...earlier, ...later]
    .filter(([, unit], index, all) => unit !== all[index - 1]?.[1])
    .filter((_, index, all) => (all[index + 1]?.[0] ?? Number.POSITIVE_INFINITY) > first)
}
