/**
 * Runs the tests of a folder in one process. Loading tap and the sources takes a process more than
 * a second, which is longer than the tests of most files take.
 */

import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { filesOfSuite } from './suites.ts'

const PROJECT = new URL('../../', import.meta.url)

/**
 * Runs the files of a suite one after the other.
 * @param suite the URL of a file in test/suites/.
 */
export async function runTogether(suite: string): Promise<void> {
  const path = relative(fileURLToPath(PROJECT), fileURLToPath(suite))
  for (const file of filesOfSuite(path)) await run(file)
}

async function run(file: string): Promise<void> {
  // The time limit is that of one file.
  t.setTimeout(t.options.timeout ?? 0)
  const begunAt = performance.now()
  const used = performance.eventLoopUtilization()
  try {
    await import(new URL(file, PROJECT).href)
  } catch (error) {
    t.error(error, `${file} loads`)
  }
  while (!t.idle) await new Promise((resolve) => t.once('idle', resolve))
  // A file may have chosen to run its own tests in parallel.
  t.jobs = 1
  const tookMs = Math.round(performance.now() - begunAt)
  const waitedMs = Math.round(performance.eventLoopUtilization(used).idle)
  t.comment(`${file} took ${tookMs} ms and waited for ${waitedMs} ms`)
}
