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
/** Further digits are the noise of floating point, as in 0.1 + 0.2. */
const EXACT_DIGITS = 12
/** A figure with more decimals was computed, and is rounded for the eye. */
const DECIMALS_MAX = 6
/** The significant digits of such a figure. A float32 has no more. */
const ROUNDED_DIGITS = 7
/** A spreadsheet shows this many characters of a number without a format. */
const PLAIN_LENGTH_MAX = 11
/** A spreadsheet shows a number without a format with an exponent from here on. */
const EXPONENT_MIN = 1e11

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
export function figureCellsOf(
  labels: readonly ColumnLabel[],
  column: SummaryColumn,
  figures: Figures | null = null,
): Cell[] {
  const summary = figures && summaryOf(figures, column)
  return keysOf(column, labels).map((key) => {
    if (summary === null) return undefined
    if (key === 'share') return { number: summary.mean, format: 'share' }

    const number = summary[key]
    if (key === 'mean') {
      const ends = [summary.min, summary.max].map((end) => decimalsOf(end, summary))
      return { number, format: Math.max(leastDecimalsFor(summary), ...ends) }
    }

    const format = decimalsOf(number, summary)
    const text = number.toFixed(format)
    const isPlain = format <= DECIMALS_MAX && text === String(number)
    return isPlain && text.length <= PLAIN_LENGTH_MAX ? number : { number, format }
  })
}

/** The decimals with which a minimum, a maximum or a sum is shown. */
function decimalsOf(figure: number, summary: FieldSummary): number {
  const measured = Number(figure.toPrecision(EXACT_DIGITS))
  for (let decimals = 0; decimals <= DECIMALS_MAX; decimals++)
    if (Number(measured.toFixed(decimals)) === measured) return decimals

  // Such as 0.1 + 0.2 - 0.3 beside readings of 20. Its digits are only noise.
  const size = Math.max(Math.abs(summary.min), Math.abs(summary.max))
  if (Math.abs(measured) < size / 10 ** EXACT_DIGITS) return leastDecimalsFor(summary)

  const rounded = ROUNDED_DIGITS - 1 - Math.floor(Math.log10(Math.abs(measured)))
  return Math.min(DIGITS_MAX, Math.max(rounded, leastDecimalsFor(summary)))
}

/** Readings below 1 get three digits. */
function leastDecimalsFor({ min, max }: FieldSummary): number {
  const size = Math.min(1, Math.max(Math.abs(min), Math.abs(max))) || 1
  return Math.min(DIGITS_MAX, MEAN_DECIMALS - Math.floor(Math.log10(size)))
}

/**
 * Each text that a summary counts as a number becomes one, or a sum of the column would silently
 * lack some. The format shows all its digits. A text with more digits than a spreadsheet keeps
 * stays text.
 */
export function readingCellOf(cell: Cell): Cell {
  const isLarge = typeof cell === 'number' && Math.abs(cell) >= EXPONENT_MIN
  const match = typeof cell === 'string' || isLarge ? DECIMAL.exec(String(cell)) : null
  if (match === null) return cell

  const [, whole = '', fraction = '.'] = match
  if (typeof cell === 'string' && whole.length + fraction.length - 1 > DIGITS_MAX) return cell
  return { number: Number(cell), format: Math.min(DIGITS_MAX, fraction.length - 1) }
}
