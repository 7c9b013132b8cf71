// Writes the points of a plot for a spreadsheet (RFC 4180).

import type { Point } from '../../shared/values.ts'

/** The points of one node. */
export interface CsvLine {
  readonly node: string
  readonly key: string
  readonly unit: string
  readonly points: readonly Point[]
}

/** A spreadsheet may also begin a cell after a semicolon or a tab, whatever the quotes say. */
const FORMULA = /(^|[,;\t\r\n])(?=[\s"\p{C}]*[-+=@＝＋－＠])/gu

/** One row for each point, the oldest first. @param offsetMs turns the time of a point into the time of day. */
export function csvOf(lines: readonly CsvLine[], offsetMs: number): string {
  const rows = lines
    .flatMap(({ node, key, unit, points }) => {
      const [names, last] = [`${cellOf(node)},${cellOf(key)}`, cellOf(unit)]
      return points.map(([at, number]) => ({ at, cells: `${names},${number ?? ''},${last}` }))
    })
    .sort((one, other) => one.at - other.at)
    .map(({ at, cells }) => `${new Date(at + offsetMs).toISOString()},${cells}\r\n`)
  // Without the byte order mark, Excel does not read UTF-8.
  return `\ufefftime,node,key,value,unit\r\n${rows.join('')}`
}

/** Peers choose these texts. After an apostrophe, none is a formula. */
function cellOf(text: string): string {
  return `"${text.replace(FORMULA, "$1'").replaceAll('"', '""')}"`
}
