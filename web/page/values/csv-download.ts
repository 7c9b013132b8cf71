// Saves the points of a plot as a file.

import type { Point } from '../../shared/values.ts'
import type { PageState } from '../page-state.ts'
import { type CsvLine, csvLineOf, csvOf, isThinned } from './csv.ts'
import type { Period, Plot } from './plots.ts'

/** Safari reads the blob only after the user has confirmed the download. */
const BLOB_MS = 60_000
const THINNED =
  'The file lacks some values, because the server thins out a long history. Its column "thinned" says where.'
const GAPS = 'Readings may be missing where the plot has a gap. The file has an empty value there.'

/**
 * Saves the lines that are shown.
 * @returns what the file may lack. Empty if it has each reading.
 * @throws Error if the period is empty, or the connection to the server is gone.
 */
export async function savePoints(
  pageState: PageState,
  plot: Plot,
  period: Period,
): Promise<string> {
  const lines: CsvLine[] = []
  for (const row of plot.rows) {
    const node = pageState.table.nameOf(row)
    if (!plot.shows(node)) continue
    const points = await pageState.requestNow<Point[]>({ points: { row: row.id, ...period } })
    lines.push(csvLineOf(row, node, points))
  }
  if (!lines.some(({ points }) => points.some(([, number]) => number !== null)))
    throw new Error('the plot has no reading in this time. Zoom out, or show more lines.')

  const blob = new Blob([csvOf(lines, pageState.clockOffsetMs)], { type: 'text/csv' })
  const href = URL.createObjectURL(blob)
  const download = `${plot.key.replace(/[^\p{L}\p{N}-]+/gu, '_').slice(-60)}.csv`
  Object.assign(document.createElement('a'), { href, download }).click()
  setTimeout(() => URL.revokeObjectURL(href), BLOB_MS)
  if (isThinned(lines)) return THINNED
  return lines.some(({ points }) => points.some(([, number]) => number === null)) ? GAPS : ''
}
