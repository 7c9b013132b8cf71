/** A disk that runs full in the middle of a write. */

import fs from 'node:fs'
import type { Test } from 'tap'
import { failure, replaceFiles } from './files.ts'

/**
 * Until the end of the test, a write at a position is cut at this size of the file, and the next
 * one fails.
 */
export function limitFiles(t: Pick<Test, 'teardown'>, bytesMax: number): void {
  const { writeSync } = fs
  const limited = (file, bytes, offset, length, position) => {
    if (typeof position !== 'number') return writeSync(file, bytes, offset, length)
    if (position >= bytesMax) throw failure('ENOSPC')
    return writeSync(file, bytes, offset, Math.min(length, bytesMax - position), position)
  }
  replaceFiles(t, { writeSync: limited })
}
