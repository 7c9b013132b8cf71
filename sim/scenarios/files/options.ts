// Checks the file and the options of a program file.

import { readFileSync, realpathSync, statSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import { UsageError } from '../../../src/errors.ts'
import type { FileContext, ProgramFileOptions } from './types.ts'

/** The options that only a program file has. */
export const FILE_OPTIONS = {
  args: true,
  env: true,
  files: true,
  modules: true,
  restartOn: true,
} as const

/**
 * The real path of a URL or of an absolute path. Test runners have their own URL class, so a URL is
 * recognized by its `href`.
 * @returns undefined if the value is neither.
 * @throws UsageError if there is no such file.
 */
export function fileOf(given: unknown): string | undefined {
  const text: unknown = typeof given === 'string' ? given : Object(given).href
  if (typeof text !== 'string') return undefined
  const path = text.startsWith('file:') ? fileURLToPath(text) : text
  if (!isAbsolute(path)) return undefined
  if (statSync(path, { throwIfNoEntry: false })?.isFile()) return realpathSync(path)
  throw new UsageError(`there is no file ${path}`)
}

/**
 * The names of the modules that are replaced.
 * @throws UsageError if the option is wrong.
 */
export function replacedOf({ modules = {} }: ProgramFileOptions): string[] {
  const example = "{ './hardware.mjs': { read: () => 20 } }"
  return entriesOf('modules', modules, example, (value) => Object(value) === value).map(
    ([name]) => name,
  )
}

/** @throws UsageError if the option is wrong. */
export function checkRestartOn({ restartOn = [] }: ProgramFileOptions): void {
  if (Array.isArray(restartOn) && restartOn.every(Number.isInteger)) return
  throw wrong('restartOn', '[75]', restartOn)
}

/** @throws UsageError if the option is wrong. */
export function argsOf({ args = [] }: ProgramFileOptions, copy: FileContext): string[] {
  const list: unknown = typeof args === 'function' ? args(copy) : args
  if (Array.isArray(list) && list.every((arg) => typeof arg === 'string')) return list
  throw wrong('args', "['--port', '80']", list)
}

/** @throws UsageError if the option is wrong. */
export function envOf({ env = {} }: ProgramFileOptions, copy: FileContext): Record<string, string> {
  const given = typeof env === 'function' ? env(copy) : env
  const isText = (value: unknown) => value === undefined || typeof value === 'string'
  const entries = entriesOf('env', given, "{ PORT: '80' }", isText)
  return Object.fromEntries(
    entries.filter((entry): entry is [string, string] => entry[1] !== undefined),
  )
}

/**
 * The paths with their contents.
 * @throws UsageError if the option is wrong.
 */
export function filesOf(
  { files = {} }: ProgramFileOptions,
  copy: FileContext,
): [path: string, content: string | Uint8Array | null][] {
  const given = typeof files === 'function' ? files(copy) : files
  const isData = (value: unknown): value is string | Uint8Array | null =>
    value === null || typeof value === 'string' || value instanceof Uint8Array
  const isContent = (value: unknown) => isData(value) || fileOf(value) !== undefined
  return entriesOf('files', given, "{ 'config.json': '{}' }", isContent).map(([path, content]) => [
    path,
    isData(content) ? content : readFileSync(fileOf(content) as string),
  ])
}

function entriesOf(
  option: string,
  given: unknown,
  example: string,
  isRight: (value: unknown) => boolean,
): [string, unknown][] {
  if (Object.prototype.toString.call(given) !== '[object Object]')
    throw wrong(option, example, given)
  const entries = Object.entries(given as object)
  const bad = entries.find(([key, value]) => key === '' || !isRight(value))
  if (bad !== undefined) throw wrong(option, example, Object.fromEntries([bad]))
  return entries
}

function wrong(option: string, example: string, given: unknown): UsageError {
  const shown = inspect(given, { breakLength: Number.POSITIVE_INFINITY, depth: 1 })
  return new UsageError(`${option} has to be like ${example}, not ${shown}`)
}
