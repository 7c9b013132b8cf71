/**
 * Simulates other file systems: functions of node:fs that behave like theirs until the end of the
 * test.
 */

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import type { Test } from 'tap'

/** Replaces functions of node:fs for all modules. */
export function replaceFiles(t: Pick<Test, 'teardown'>, functions: Partial<typeof fs>): void {
  const names = Object.keys(functions) as (keyof typeof fs)[]
  const before = Object.fromEntries(names.map((name) => [name, fs[name]]))
  Object.assign(fs, functions)
  syncBuiltinESMExports()
  t.teardown(() => {
    Object.assign(fs, before)
    syncBuiltinESMExports()
  })
}

/** On Windows, a file that is open for appending cannot be truncated. */
export function appendAsWindows(t: Pick<Test, 'teardown'>): void {
  const { openSync, ftruncateSync } = fs
  const appending = new Set<number>()
  replaceFiles(t, {
    openSync(path, flags, mode) {
      const file = openSync(path, flags, mode)
      if (String(flags).startsWith('a')) appending.add(file)
      else appending.delete(file)
      return file
    },
    ftruncateSync(file, length) {
      if (appending.has(file)) throw failure('EPERM')
      ftruncateSync(file, length)
    },
  })
}

/** An error as the system throws it. */
export function failure(code: string): Error {
  return Object.assign(new Error(`${code}: it was replaced by a test`), { code })
}
