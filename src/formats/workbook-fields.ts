// The headers and the cells that a workbook has for the fields of a feed.

import { DECIMAL } from '../../protocol/feeds/archive-totals.ts'
import type {
  ColumnLabel,
  Figures,
  SummaryColumn,
} from '../libraries/feeds/archive/export-parts.ts'
import { keysOf, summaryOf } from '../libraries/feeds/archive/summary-table.ts'
import type { FieldSummary } from '../libraries/feeds/types.ts'
import { type Cell, DIGITS_MAX } from './xlsx-cells.ts'

const MEAN_DECIMALS = 2

/** Such as `Water temperature, mean (°C)`, or `waterTemp.mean` without a label. */
export function headerOf(
  labels: readonly ColumnLabel[],
  name: string,
  figure?: keyof FieldSummary,
): string {
  const label = labels.find((one) => one.name === name)
  if (label === undefined) return figure ? `${name}.${figure}` : name
  if (figure === 'share') return `${label.title}, share of entries`
  const title = figure ? `${label.title}, ${figure}` : label.title
  return label.unit ? `${title} (${label.unit})` : title
}

/** The cells of one field in a row of a summary. */
export function figureCellsOf(column: SummaryColumn, figures: Figures | null = null): Cell[] {
  const summary = figures && summaryOf(figures, column)
  return keysOf(column).map((key) => {
    if (summary === null) return undefined
    if (key === 'share') return { number: summary.mean, format: 'share' }
    return key === 'mean' ? { number: summary.mean, format: decimalsFor(summary) } : summary[key]
  })
}

/** Readings below 1 get three digits. */
function decimalsFor({ min, max }: FieldSummary): number {
  const size = Math.min(1, Math.max(Math.abs(min), Math.abs(max))) || 1
  return Math.min(DIGITS_MAX, MEAN_DECIMALS - Math.floor(Math.log10(size)))
}

/** A reading from toFixed() becomes a number. A text without a point may be an id, so it stays. */
export function readingCellOf(cell: Cell): Cell {
  if (typeof cell !== 'string') return cell
  const [, whole = '', fraction = ''] = DECIMAL.exec(cell) ?? []
  const decimals = fraction.length - 1
  const isReading = decimals > 0 && whole.length + decimals <= DIGITS_MAX
  return isReading ? { number: Number(cell), format: decimals } : cell
}
