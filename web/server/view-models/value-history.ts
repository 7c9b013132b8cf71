// The history of numbers, in bounded memory. The older a part is, the fewer of its points are kept,
// but peaks and gaps stay.

import type { Point, PointsQuery, UnitRun } from '../../shared/values.ts'

/** The most points in all series together. A point takes 16 bytes, or 24 with a unit. */
const POINTS_MAX = 1_000_000
const SERIES_POINTS_MAX = 8_000
/** Seven days. */
const KEPT_MS = 604_800_000
/** Thinning keeps all points younger than this at the same, highest resolution. */
const RECENT_MS = 60_000

/** Alternating times and numbers. A number holds until the next point. NaN begins a gap. */
export interface Series {
  points: number[]
  /** The unit of each point. Missing if the series never had one. */
  units?: string[] | undefined
  /** The time of the latest point that thinning has dropped. */
  thinnedAt?: number | undefined
}

/** Stores the points of all series within one shared budget, and thins them when it is exceeded. */
export class ValueHistory {
  readonly #pointsMax: number
  /** All series, in the round-robin order in which they are thinned. */
  readonly #all = new Set<Series>()
  #count = 0

  constructor(pointsMax: number = POINTS_MAX) {
    this.#pointsMax = pointsMax
  }

  /** Like add(), for a point that is no reading. It is left out if it would change nothing. */
  hold(series: Series, at: number, number: number, unit = ''): void {
    this.#rewind(series, at)
    if (series.points.at(-1) !== number) this.add(series, at, number, unit)
  }

  /** Adds a reading at `at`, and removes any later points of the series. A gap begins only once. */
  add(series: Series, at: number, number: number, unit = ''): void {
    this.#rewind(series, at)
    const { points } = series
    fillUnit(series, unit)
    if (Number.isNaN(number) && Number.isNaN(points.at(-1) ?? Number.NaN)) return
    points.push(at, number)
    series.units?.push(unit)
    this.#all.add(series)
    this.#count++
    if (points.length > 2 * SERIES_POINTS_MAX) this.#thin(series, at, SERIES_POINTS_MAX)
    for (const next of this.#count > this.#pointsMax ? [...this.#all] : []) {
      this.#thin(next, at, Math.max(16, this.#pointsMax / this.#all.size))
      this.#all.delete(next)
      this.#all.add(next)
      if (this.#count < 0.99 * this.#pointsMax) break
    }
  }

  /** Changes the unit of the series' last number, from `at` on. */
  setUnit(series: Series, at: number, unit: string): void {
    const number = series.points.at(-1) ?? Number.NaN
    if (Number.isNaN(number)) return
    fillUnit(series, unit)
    if (series.points.at(-2)! < at) this.add(series, at, number, unit)
    else series.units?.splice(-1, 1, unit)
  }

  /**
   * Moves all points of `earlier` to the front of `series`. Points of `series` that are older than
   * `fromAt` move to `fromAt`.
   */
  prepend(series: Series, earlier: Series, fromAt: number): void {
    if (earlier.points.length === 0) return
    fillUnit(earlier, series.units?.[0] ?? '')
    if (earlier.units || series.units) series.units = unitsOf(earlier).concat(unitsOf(series))
    const later = series.points.map((each, index) => (index % 2 ? each : Math.max(each, fromAt)))
    series.points = earlier.points.concat(later)
    series.thinnedAt ??= earlier.thinnedAt
    this.#count += earlier.points.length / 2
    this.#all.add(series)
    this.forget(earlier)
  }

  forget(series: Series): void {
    this.#count -= series.points.length / 2
    this.#all.delete(series)
    series.points = []
    series.units = undefined
    series.thinnedAt = undefined
  }

  #rewind(series: Series, at: number): void {
    for (; series.points.at(-2)! > at; this.#count--) {
      series.points.length -= 2
      series.units?.pop()
    }
  }

  /**
   * Downsamples a series to three quarters of `countMax`, so that it rarely has to be thinned
   * again. Repeated readings go first, because the line looks the same without them.
   */
  #thin(series: Series, now: number, countMax: number): void {
    const before = series.points.length
    const excess = (): number => series.points.length / 2 - 0.75 * countMax
    if (excess() > 0) keepOnly(series, withoutRepeats(series, excess()))
    for (let detail = countMax / 16; excess() > 0; detail /= 1.5)
      keepOnly(series, thinned(series.points, now, detail))
    this.#count -= (before - series.points.length) / 2
  }
}

/** @param kept sorted indexes. */
function keepOnly(series: Series, kept: readonly number[]): void {
  const { points, units } = series
  const droppedAt = latestDropped(points, kept)
  if (droppedAt === undefined) return
  series.thinnedAt = Math.max(droppedAt, series.thinnedAt ?? droppedAt)
  series.points = kept.flatMap((index) => [points[index]!, points[index + 1]!])
  series.units = units && kept.map((index) => units[index / 2]!)
}

/** The indexes to keep if up to `count` of the oldest repetitions are dropped. */
function withoutRepeats({ points, units }: Series, count: number): number[] {
  const kept: number[] = []
  for (let index = 0; index < points.length; index += 2) {
    const isRepeat =
      points[index + 1] === points[index - 1] && units?.[index / 2] === units?.[index / 2 - 1]
    const droppedCount = index / 2 - kept.length
    if (!isRepeat || droppedCount >= count) kept.push(index)
  }
  return kept
}

/** The time of the latest point whose index is not among `kept`, which is sorted. */
function latestDropped(points: readonly number[], kept: readonly number[]): number | undefined {
  let index = points.length - 2
  for (let place = kept.length - 1; kept[place] === index; place--) index -= 2
  return points[index]
}

function unitsOf({ points, units }: Series): string[] {
  return units ?? Array<string>(points.length / 2).fill('')
}

/**
 * Backfills `unit` into the trailing points that have none, unless the series had a different unit
 * before them.
 */
export function fillUnit(series: Series, unit: string): void {
  if (unit === '') return
  series.units = unitsOf(series)
  const last = series.units.findLastIndex((each) => each !== '')
  if ((series.units[last] ?? unit) === unit) series.units.fill(unit, last + 1)
}

/**
 * The indexes to keep: the lowest, highest and last point, and one gap, of each time bucket. A
 * bucket spans about its age / `detail`.
 */
function thinned(points: readonly number[], now: number, detail: number): number[] {
  const kept: number[] = []
  let index = 0
  while (points[index + 2]! < now - KEPT_MS) index += 2
  while (index < points.length) {
    const ageMs = Math.min(KEPT_MS, Math.max(RECENT_MS, now - points[index]!))
    const spanMs = 2 ** Math.round(Math.log2(ageMs / detail))
    const endAt = (Math.floor(points[index]! / spanMs) + 1) * spanMs
    const { low, high, gap, end } = survey(points, index, endAt)
    for (; index < end; index += 2) {
      if (index === low || index === high || index === gap || index === end - 2) kept.push(index)
    }
  }
  return kept
}

/**
 * Scans from index `begin` until `endAt`.
 * @returns the indexes of the lowest point, highest point and last gap (or -1), and of the end.
 */
function survey(
  points: readonly number[],
  begin: number,
  endAt: number,
): Record<'low' | 'high' | 'gap' | 'end', number> {
  let low = -1
  let high = -1
  let gap = -1
  let end = begin
  for (; end < points.length && points[end]! < endAt; end += 2) {
    const number = points[end + 1]!
    if (Number.isNaN(number)) gap = end
    else {
      if (low < 0 || number < points[low + 1]!) low = end
      if (high < 0 || number > points[high + 1]!) high = end
    }
  }
  return { low, high, gap, end }
}

/** The numbers and units of a `LinePart`, for the steps from `first` to `last`. */
export function sample(
  { points, units }: Series,
  { stepMs, first, last }: Record<'stepMs' | 'first' | 'last', number>,
): { readonly numbers: (number | null)[]; readonly runs: UnitRun[] } {
  const numbers: (number | null)[] = []
  const runs: UnitRun[] = []
  let index = points.length
  while (index > 0 && points[index - 2]! >= first * stepMs) index -= 2
  for (let step = first; step <= last; step++) {
    const { low, high, end } = survey(points, index, (step + 1) * stepMs)
    const chosen = low < 0 ? [end - 2, end - 2] : [Math.min(low, high), Math.max(low, high)]
    for (const [half, at] of chosen.entries()) {
      const number = points[at + 1] ?? Number.NaN
      numbers.push(Number.isNaN(number) ? null : number)
      const unit = units?.[at / 2] ?? ''
      if (!Number.isNaN(number) && unit !== runs.at(-1)?.[1]) runs.push([step + half / 2, unit])
    }
    index = end
  }
  return { numbers, runs }
}

/** The points of a span of time, beginning with the one that holds at its start. */
export function pointsIn(
  { points, units, thinnedAt }: Series,
  { fromAt, toAt }: PointsQuery,
): Point[] {
  const found: Point[] = []
  for (let index = 0; points[index]! <= toAt; index += 2) {
    if (points[index + 2]! <= fromAt) continue
    const number = points[index + 1]!
    const point = [points[index]!, Number.isNaN(number) ? null : number] as const
    const unit = units?.[index / 2]
    if (thinnedAt !== undefined && point[0] <= thinnedAt) found.push([...point, unit ?? '', true])
    else found.push(unit ? [...point, unit] : point)
  }
  return found
}
