/**
 * Runs the quick tests of a folder in one process. Loading tap and the sources takes a process more than a second, which is longer than
 * the tests of most files take.
 */

import { readdirSync } from 'node:fs'
import { sep } from 'node:path'
import t from 'tap'

const TESTS = new URL('../', import.meta.url)

/** Runs the files one after the other. `folder` and `except` are paths below test/. */
export async function runTogether(folder: string, { except = [] as string[] } = {}): Promise<void> {
  const files = readdirSync(new URL(folder, TESTS), { recursive: true, encoding: 'utf8' })
    .map((path) => `${folder}/${path.replaceAll(sep, '/')}`)
    .filter((file) => file.endsWith('.test.ts') && !file.endsWith('.slow.test.ts'))
    .filter((file) => !except.some((other) => file.startsWith(`${other}/`)))
  for (const file of files.sort()) await run(file)
}

async function run(file: string): Promise<void> {
  // The time limit is that of one file.
  t.setTimeout(t.options.timeout ?? 0)
  const begunAt = performance.now()
  const used = performance.eventLoopUtilization()
  try {
    await import(new URL(file, TESTS).href)
  } catch (error) {
    t.error(error, `test/${file} loads`)
  }
  while (!t.idle) await new Promise((resolve) => t.once('idle', resolve))
  // A file may have chosen to run its own tests in parallel.
  t.jobs = 1
  const tookMs = Math.round(performance.now() - begunAt)
  const waitedMs = Math.round(performance.eventLoopUtilization(used).idle)
  t.comment(`test/${file} took ${tookMs} ms and waited for ${waitedMs} ms`)
}
