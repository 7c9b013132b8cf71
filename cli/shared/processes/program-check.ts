// Checks that a user's command can be run, before a node starts for it.

import { accessSync, closeSync, constants, openSync, readSync, statSync } from 'node:fs'
import { delimiter, resolve } from 'node:path'
import { UsageError } from '../../../src/index.ts'
import type { ProcessIo } from '../process-io.ts'

/**
 * Does nothing on Windows, whose lookup differs.
 * @throws UsageError
 */
export function checkProgram(program: string, { PATH }: ProcessIo['variables']): void {
  if (process.platform === 'win32') return
  const folders = program.includes('/') ? ['.'] : (PATH ?? '/usr/bin:/bin').split(delimiter)
  const path = folders.map((folder) => resolve(folder, program)).find(isProgram)
  if (path !== undefined) {
    if (!/^#![ \t]*\S+(?:\/env \S+)?\r\n/.test(headOf(path))) return
    throw new UsageError(
      `the command "${program}" cannot be run: change its line ends from CRLF to LF`,
    )
  }
  const advice = /\s/.test(program)
    ? 'write its arguments without quotes, or use sh -c'
    : 'check its path, and that it may be executed'
  throw new UsageError(`the command "${program}" cannot be run: ${advice}`)
}

/** The first bytes of a file. Empty if it is executable but not readable. */
function headOf(path: string): string {
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    const bytes = Buffer.alloc(256)
    return bytes.toString('latin1', 0, readSync(file, bytes))
  } catch {
    return ''
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return statSync(path).isFile()
  } catch {
    return false
  }
}
