// Checks the arguments of a disk, so that the real and the simulated one refuse the same.

import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { DiskEncoding, DiskFlags } from '../host.ts'

/** @throws UsageError unless `path` is a string without NUL characters. */
export function checkPath(path: string): string {
  if (typeof path === 'string' && !path.includes('\0')) return path
  throw new UsageError(`a path has to be a string without NUL, not ${JSON.stringify(path)}`)
}

/** @throws UsageError if there are no such flags. */
export function checkFlags(flags: DiskFlags): DiskFlags {
  if (/^(r|wx?|ax?|c)\+?$/.test(flags)) return flags
  throw new UsageError(`flags have to be r, w, wx, a, ax or c, with or without +, not ${flags}`)
}

/** @throws UsageError unless it is an integer from 0 to `max`. */
export function checkCount(name: string, count: number, max = Number.MAX_SAFE_INTEGER): number {
  if (Number.isInteger(count) && count >= 0 && count <= max) return count
  throw new UsageError(`${name} has to be an integer from 0 to ${max}, not ${String(count)}`)
}

/**
 * @throws UsageError unless it is a number such as 0o644. The type bits of a `mode` from stat() are
 *   dropped.
 */
export function checkMode(mode: number): number {
  return checkCount('mode', mode, 0o177777) & 0o7777
}

/**
 * Whether the caller asks for a string instead of bytes.
 * @throws UsageError if the encoding is not UTF-8.
 */
export function isText(given: DiskEncoding | { readonly encoding?: unknown } | undefined): boolean {
  const encoding = typeof given === 'object' ? given?.encoding : given
  if (encoding === undefined || encoding === null) return false
  if (encoding === 'utf8' || encoding === 'utf-8') return true
  throw new UsageError(`the encoding has to be utf8, not ${String(encoding)}`)
}

/** @throws UsageError unless it is a date, or a number of seconds. */
export function secondsOf(time: number | { getTime(): number }): number {
  const seconds = typeof time === 'object' ? time?.getTime?.() / 1_000 : time
  if (Number.isFinite(seconds)) return seconds
  throw new UsageError(`a time has to be a Date or seconds since 1970, not ${String(time)}`)
}

/** The options of a function of a disk. */
interface KnownOptions {
  readonly obeyed?: readonly string[]
  /**
   * Options of node:fs that the disk does not support, each with its default value, which is
   * accepted without a warning.
   */
  readonly fixed?: Readonly<Record<string, unknown>>
}

const WRITING: KnownOptions = { obeyed: ['flush', 'mode', 'flag', 'followLink', 'encoding'] }
const STATS: KnownOptions = { fixed: { bigint: false } }
const NAMES: KnownOptions = { fixed: { encoding: 'utf8' } }
const OPTIONS = {
  'readFile()': { obeyed: ['encoding'], fixed: { flag: 'r' } },
  'writeFile()': WRITING,
  'appendFile()': WRITING,
  'an open file': { obeyed: ['flush', 'encoding'] },
  'open()': { obeyed: ['mode', 'followLink'] },
  'stat()': STATS,
  'lstat()': STATS,
  'readdir()': NAMES,
  'readlink()': NAMES,
  'realpath()': NAMES,
  'mkdir()': { obeyed: ['recursive', 'mode'] },
  'rm()': { obeyed: ['recursive', 'force'], fixed: { maxRetries: 0 } },
  'rmdir()': { fixed: { recursive: false, maxRetries: 0 } },
} satisfies Record<string, KnownOptions>

/** @throws UsageError for a misspelt option, or one of node:fs that the disk does not obey. */
export function refuseUnsupported(call: keyof typeof OPTIONS, given: unknown): void {
  // Ignore a number: it is either a file mode, or the index that `paths.map(disk.stat)` passes.
  if (given === undefined || given === null || typeof given === 'number') return
  const { obeyed = [], fixed = {} }: KnownOptions = OPTIONS[call]
  const options = typeof given === 'string' ? { encoding: given } : given
  const isIgnored = ([key, value]: [string, unknown]): boolean =>
    !obeyed.includes(key) && ((value === 'utf-8' ? 'utf8' : value) ?? fixed[key]) !== fixed[key]
  const ignored =
    typeof options === 'object'
      ? Object.fromEntries(Object.entries(options).filter(isIgnored))
      : options
  const names = [...obeyed, ...Object.entries(fixed).map(([key, value]) => `${key}: ${value}`)]
  refuseUnknownOptions(call, ignored, Object.fromEntries(names.map((name) => [name, true])))
}
