// Turns the summary of a logger's archive into the plots of the History view.

import { sorted } from '../../../src/base/sort-order.ts'
import { TimeFormat } from '../../../src/base/times.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { openExport } from '../../../src/libraries/feeds/archive/export-feed.ts'
import { describeCoverage } from '../../../src/libraries/feeds/archive/export-notes.ts'
import type {
  ColumnLabel,
  PackedRow,
  SummaryColumn,
} from '../../../src/libraries/feeds/archive/export-parts.ts'
import { keysOf } from '../../../src/libraries/feeds/archive/summary-table.ts'
import type { ExportCoverage } from '../../../src/libraries/feeds/types.ts'
import type { History, HistoryLine, HistoryQuery } from '../../shared/feeds.ts'
import { ExportFindings } from './export-findings.ts'

/** More cells would take a phone too long to load and to draw. */
const CELLS_MAX = 300_000
/** Enough for a plot, and for the figures in its legend. */
const DIGITS = 7
/** Such a number, as of a meter, keeps three decimals instead. */
const LARGE = 10 ** (DIGITS - 3)

/**
 * @param caller the node that asks the logger.
 * @throws UsageError if the answer would be too large; the errors of exportFeed().
 */
export async function readHistory(
  caller: Lyre,
  query: HistoryQuery,
  signal: AbortSignal,
): Promise<History> {
  const findings = new ExportFindings()
  const rows: PackedRow[] = []
  let columns: readonly SummaryColumn[] = []
  let labels: readonly ColumnLabel[] = []
  let cellCount = 0

  const onCoverage = (coverage: ExportCoverage): void =>
    findings.callbacks.onCoverage?.(withTitles(coverage, labels, query.timeZone))
  const options = { ...query, ...findings.callbacks, onCoverage, signal }
  for await (const part of openExport(caller, options)()) {
    columns = part.columns ?? columns
    labels = part.labels ?? labels
    for (const row of part.rows ?? []) {
      rows.push(row)
      cellCount += Math.max(1, row[4].filter(Boolean).length)
    }
    if (cellCount > CELLS_MAX)
      throw new UsageError('this is too much to draw: choose a shorter time, or download it')
  }

  const starts = [...new Set(rows.map(([since]) => since))]
  const times = rows.length === 0 ? [] : [...starts, (rows.at(-1) as PackedRow)[1]]
  const places = new Map(starts.map((since, index) => [since, index]))
  return {
    every: query.every,
    times,
    writers: [...new Set(rows.map(([, , writer]) => writer))],
    fields: columns.flatMap((column, index) => {
      if (keysOf(column, labels).length === 0) return []
      const lines = linesOf(rows, places, index, column.isBoolean ? 100 : 1)
      return { ...labels.find(({ name }) => name === column.name), ...column, lines }
    }),
    ...findings.get(),
  }
}

/** Calls the fields as their plots do. */
function withTitles(
  coverage: ExportCoverage,
  labels: readonly ColumnLabel[],
  timeZone: string,
): ExportCoverage {
  const partialFields = coverage.partialFields?.map(({ name, count }) => ({
    name: labels.find((label) => label.name === name)?.title ?? name,
    count,
  }))
  const text = describeCoverage({ ...coverage, partialFields }, new TimeFormat(timeZone))
  return { ...coverage, text }
}

/** @param places the index of each interval, by its start. */
function linesOf(
  rows: readonly PackedRow[],
  places: ReadonlyMap<number, number>,
  column: number,
  factor: number,
): HistoryLine[] {
  const empty = (): (number | null)[] => Array(places.size).fill(null)
  const brief = (number: number): number =>
    Number(Math.abs(number) < LARGE ? number.toPrecision(DIGITS) : number.toFixed(3))
  const lines = new Map<string, HistoryLine>()

  for (const [since, , writer, , figures] of rows) {
    const found = figures[column]
    if (!found) continue
    const [count, min, max, sum] = found
    const line = lines.get(writer) ?? {
      writer,
      mins: empty(),
      means: empty(),
      maxes: empty(),
      sums: empty(),
      counts: empty(),
    }
    const place = places.get(since) as number
    lines.set(writer, line)
    line.mins[place] = brief(min * factor)
    line.means[place] = brief((sum / count) * factor)
    line.maxes[place] = brief(max * factor)
    line.sums[place] = brief(sum)
    line.counts[place] = count
  }
  return sorted([...lines.keys()]).map((writer) => lines.get(writer) as HistoryLine)
}
