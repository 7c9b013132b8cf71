// Reads the arguments of the functions of node:fs.

import { constants } from 'node:fs'
import { inspect } from 'node:util'
import type { DiskFlags } from '../../../../src/host/host.ts'
import { pathOfUrl } from '../builtins.ts'

/** The options of all functions. */
export interface Options {
  readonly encoding?: BufferEncoding | 'buffer' | null
  readonly flag?: string | number
  readonly mode?: string | number
  readonly flush?: boolean
  readonly signal?: AbortSignal
  readonly recursive?: boolean
  readonly force?: boolean
  readonly withFileTypes?: boolean
  readonly throwIfNoEntry?: boolean
  readonly bigint?: boolean
  readonly offset?: number
  readonly length?: number
  readonly position?: number | bigint | null
}

/** How to open a file. The simulated disk has fewer flags than Linux. */
export interface Flags {
  readonly flags: DiskFlags
  /** Whether the file has to exist already, although `flags` would create it. */
  readonly mustExist: boolean
  /** Whether each write is synced. */
  readonly syncs: boolean
}

/** Normalizes an options argument. A string is shorthand for `{ encoding }`. */
export function optionsOf(given: unknown): Options {
  return typeof given === 'string' ? { encoding: given as BufferEncoding } : (given ?? {})
}

export function pathOf(given: unknown): string {
  if (typeof given === 'string') return given
  if (given instanceof Uint8Array) return Buffer.from(given).toString()
  if (given instanceof URL) return pathOfUrl(given)
  throw wrongType('path', 'a string, a Buffer or a URL', given)
}

/** The bytes of a string, or those of a view without a copy. */
export function bytesOf(data: unknown, encoding?: Options['encoding']): Uint8Array {
  if (typeof data === 'string') return Buffer.from(data, (encoding ?? 'utf8') as BufferEncoding)
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
  throw wrongType('data', 'a string, a Buffer, a TypedArray or a DataView', data)
}

export function modeOf(given: unknown, usual: number): number {
  return typeof given === 'string' ? Number.parseInt(given, 8) : Number(given ?? usual) & 0o7777
}

/** Normalizes a position argument. Returns null for the current position in the file. */
export function positionOf(given: unknown): number | null {
  return (typeof given === 'number' || typeof given === 'bigint') && given >= 0
    ? Number(given)
    : null
}

export function secondsOf(time: unknown): number {
  return time instanceof Date ? time.getTime() / 1_000 : Number(time)
}

export function flagsOf(given: string | number): Flags {
  if (typeof given === 'number') return flagsOfBits(given)
  const flags = given.replace('s', '').replace(/^x(.)/, '$1x')
  if (/^(r|[wa]x?)\+?$/.test(flags)) {
    return { flags: flags as DiskFlags, mustExist: false, syncs: given.includes('s') }
  }
  const error = new TypeError(`The argument 'flags' is invalid. Received '${given}'`)
  throw Object.assign(error, { code: 'ERR_INVALID_ARG_VALUE' })
}

function flagsOfBits(bits: number): Flags {
  const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_SYNC, O_DSYNC } = constants
  const has = (bit: number) => (bits & bit) !== 0
  if (!has(O_WRONLY | O_RDWR | O_CREAT)) return { flags: 'r', mustExist: false, syncs: false }
  const isNew = has(O_CREAT) && has(O_EXCL)
  const kind = has(O_APPEND) ? 'a' : has(O_TRUNC) || isNew ? 'w' : 'c'
  const flags = `${kind}${isNew ? 'x' : ''}${has(O_WRONLY) ? '' : '+'}` as DiskFlags
  return { flags, mustExist: !has(O_CREAT), syncs: has(O_SYNC | O_DSYNC) }
}

export function wrongType(name: string, wanted: string, given: unknown): TypeError {
  const text = `The "${name}" argument must be ${wanted}. Received ${inspect(given, { depth: 0 })}`
  return Object.assign(new TypeError(text), { code: 'ERR_INVALID_ARG_TYPE' })
}
