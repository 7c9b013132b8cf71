// Turns the rows of a summary into objects, and into the cells of a table.

import { FIGURES } from '../../../../protocol/descriptions/fields.ts'
import type { FieldSummary, SummaryRow } from '../types.ts'
import type { ColumnLabel, Figures, PackedRow, SummaryColumn } from './export-parts.ts'

/** Further digits of a sum are the noise of floating point. */
const DIGITS = 12

export class SummaryTable {
  readonly #columns: readonly SummaryColumn[]

  constructor(columns: readonly SummaryColumn[]) {
    this.#columns = columns
  }

  /** The names of the cells of cellsOf(). */
  get names(): string[] {
    return this.#columns.flatMap((column) => keysOf(column).map((key) => `${column.name}.${key}`))
  }

  rowOf([time, until, writer, count, figures]: PackedRow): SummaryRow {
    const fields = this.#columns.flatMap((column, index) => {
      const found = figures[index]
      return found ? [[column.name, summaryOf(found, column)] as const] : []
    })
    return { time, until, writer, count, fields: Object.fromEntries(fields) }
  }

  /** The figures of a row. Those of a field without a value are undefined. */
  cellsOf([, , , , figures]: PackedRow): (number | undefined)[] {
    return this.#columns.flatMap((column, index) => {
      const found = figures[index]
      const summary = found ? summaryOf(found, column) : undefined
      return keysOf(column).map((key) => summary?.[key])
    })
  }
}

/** The figures that a table has of a field. Its label may name fewer. */
export function keysOf(
  { name, isBoolean }: SummaryColumn,
  labels: readonly ColumnLabel[] = [],
): (keyof FieldSummary)[] {
  const { figures = FIGURES } = labels.find((label) => label.name === name) ?? {}
  if (isBoolean && figures.length > 0) return ['share']
  return FIGURES.filter((figure) => figures.includes(figure))
}

export function summaryOf(
  [count, min, max, sum]: Figures,
  { isBoolean }: SummaryColumn,
): FieldSummary {
  const mean = Math.min(max, Math.max(min, withoutNoise(sum / count)))
  return { count, min, mean, max, sum: withoutNoise(sum), ...(isBoolean && { share: mean }) }
}

function withoutNoise(number: number): number {
  return Math.abs(number) < 10 ** (DIGITS - 3) ? Number(number.toPrecision(DIGITS)) : number
}
