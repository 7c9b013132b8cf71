/** Reads saved logs as one history. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Test } from 'tap'
import { ProgressLine } from '../../cli/terminal/progress-line.ts'
import type { LogLine } from '../../src/index.ts'
import { readHistory } from '../../src/log-store/history-reader.ts'
import { newFolder } from './folders.ts'

const bar = new ProgressLine({ shown: false })

/** Saves lines, and reads them back. */
export async function recalled(
  t: Pick<Test, 'teardown'>,
  lines: readonly LogLine[],
  complaints: string[] = [],
): Promise<LogLine[]> {
  const folder = newFolder(t)
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)
  const { signal } = new AbortController()
  const all: LogLine[] = []
  const printError = (why: string) => complaints.push(why)
  for await (const some of readHistory(folder, { signal, bar, printError })) all.push(...some)
  return all
}
