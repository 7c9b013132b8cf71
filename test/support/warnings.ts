/** Keeps expected warnings of the process out of the output of the tests. */

import type { Test } from 'tap'

/**
 * @returns the texts that `process.emitWarning()` gets until the test ends. None of them is
 *   printed.
 */
export function catchWarnings(t: Pick<Test, 'teardown'>): string[] {
  const texts: string[] = []
  const { emitWarning } = process
  process.emitWarning = (warning) => void texts.push(String(warning))
  t.teardown(() => Object.assign(process, { emitWarning }))
  return texts
}
