// Tables for people to read.

import { textWidth } from './text-width.ts'

const GAP = '  '

/**
 * Formats a table with column headings. If it is wider than `widthMax`, the columns that do not fit
 * form further tables below, each of which repeats the first column.
 */
export function tableOf(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
  { right = [], widthMax = terminalWidth() }: TableOptions = {},
): string {
  const lines = [heads, ...rows]
  const widths = heads.map((_, column) =>
    lines.reduce((width, cells) => Math.max(width, textWidth(cells[column] ?? '')), 0),
  )
  return partsOf(widths, widthMax)
    .map((columns) =>
      lines
        .map((cells) =>
          columns
            .map((column) => fill(cells[column] ?? '', widths[column] ?? 0, right.includes(column)))
            .join(GAP)
            .trimEnd(),
        )
        .join('\n'),
    )
    .join('\n\n')
}

/** The layout of a table. */
export interface TableOptions {
  /** Indexes of right-aligned columns. */
  readonly right?: readonly number[]
  readonly widthMax?: number
}

/**
 * Divides the columns into parts that fit. Each part has the first column and at least one more.
 */
function partsOf(widths: readonly number[], widthMax: number): number[][] {
  const [first = 0, ...others] = widths
  let part = [0]
  let taken = first
  const parts = [part]
  for (const [index, width] of others.entries()) {
    taken += GAP.length + width
    if (taken > widthMax && part.length > 1) {
      part = [0]
      taken = first + GAP.length + width
      parts.push(part)
    }
    part.push(index + 1)
  }
  return parts
}

/** The width of the terminal, or Infinity if the output is not a terminal. */
function terminalWidth(): number {
  return process.stdout.columns || Number.POSITIVE_INFINITY
}

/** Fills a text with spaces to the width of its column. */
export function fill(text: string, width: number, right = false): string {
  const spaces = ' '.repeat(Math.max(0, width - textWidth(text)))
  return right ? `${spaces}${text}` : `${text}${spaces}`
}
