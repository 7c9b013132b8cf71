// The table of figures that the tool prints.

import type { Verdict } from './comparing.ts'
import { type Figures, limitOf, type Sheet } from './sheet.ts'

const REMARKS: Readonly<Record<Verdict, string>> = {
  kept: '',
  better: 'better: --save lowers it',
  known: 'known miss',
  worse: 'FAILED: worse',
  mended: 'FAILED: it meets its budget now, so take it off the known misses with --save',
  new: 'FAILED: it has no budget, so add one with --save',
  gone: 'FAILED: it was not measured, so remove its budget with --save',
}

/** Failures come last, because CI repeats only the end of the output. */
export function formatReport(
  sheet: Sheet,
  figures: Figures,
  verdicts: ReadonlyMap<string, Verdict>,
): string {
  const width = Math.max(...[...verdicts.keys()].map((name) => name.length))
  const row = (name: string, cells: string[], remark: string) =>
    `${name.padEnd(width)}${cells.map((cell) => cell.padStart(13)).join('')}  ${remark}`.trimEnd()
  const rows = [...verdicts].map(([name, verdict]) => {
    const entry = sheet.figures[name]
    const limit = entry && limitOf(sheet, name, entry.known ?? entry.budget)
    const cells = [figures[name], entry?.budget, entry?.known, limit].map(formatNumber)
    return row(name, cells, REMARKS[verdict])
  })
  const isFailed = (line: string) => Number(line.includes('FAILED'))
  rows.sort((one, other) => isFailed(one) - isFailed(other))
  return [row('', ['measured', 'budget', 'known', 'limit'], ''), ...rows].join('\n')
}

function formatNumber(value: number | undefined): string {
  return value?.toLocaleString('en', { maximumSignificantDigits: 5 }) ?? '-'
}
