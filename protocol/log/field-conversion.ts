// Converts any value of a program to a tree that JSON can hold: literals, strings, and branches
// with more parts. It reads lazily, so a huge value costs little. It never throws, whatever the
// getters and proxies of the program do.
// Spec: log.md 4.4, and 5.10 to 5.13.

import { fromUtf8 } from '../base/bytes.ts'
import { hasMachinery, hasStackTrace } from '../base/machinery.ts'

/** Limits for fields: bytes of JSON, number of values, and depth (log.md 4.3). */
export const LOG_FIELDS_BYTES_MAX = 16_384
export const FIELDS_VALUES_MAX = 256
export const FIELDS_DEPTH_MAX = 8
/** Marks the place where something was left out. */
export const ELLIPSIS = '…'

export const KEY_LENGTH_MAX = 255
/** Bytes that are shown of a buffer. */
const HEX_BYTES_MAX = 256
/** The fields of an error that come first, also where they are not enumerable. */
export const ERROR_KEYS = [
  'name',
  'message',
  'stack',
  'code',
  'cause',
  'errors',
  'error',
  'suppressed',
]

/** A value of the fields. */
export type Part = string | number | boolean | null | Branch

/** Replaces the secrets in a text. */
export interface Hide {
  (text: string): string
  /** Returns the value of a field without its credentials, or undefined to leave the field out. */
  readonly field?: (key: string, value: unknown) => unknown
  /** The same for an item of a list, which may follow the name of its header. */
  readonly item?: (previous: unknown, value: unknown) => unknown
  /** The stricter rules for all that is inside of an error. */
  readonly forError?: (() => Hide) | undefined
}

type Entry = readonly [key: string, value: unknown]

/** The first entries of an object or a list. List entries have empty keys. */
interface Contents {
  readonly isList: boolean
  readonly entries: readonly Entry[]
  /** The number of all entries. */
  readonly count: number
  /** A placeholder that replaces the contents if they do not fit. */
  readonly summary: string
}

/** The ancestors of a value, to detect cycles and limit the depth. */
interface Path {
  readonly parents: readonly object[]
  /** Each object is read once, however many others refer to it. */
  readonly known: Map<object, Contents | string>
  readonly hide: Hide | undefined
}

/** An object or a list. */
export class Branch {
  readonly contents: Contents
  readonly #path: Path
  readonly #parts: Part[] = []

  constructor(contents: Contents, path: Path) {
    this.contents = contents
    this.#path = path
  }

  /** The value of one of its entries. */
  at(index: number): Part {
    this.#parts[index] ??= partAt(this.contents.entries[index]?.[1], this.#path)
    return this.#parts[index]
  }
}

/** Reads a value. */
export function partOf(value: unknown, hide?: Hide): Part {
  return partAt(value, { parents: [], known: new Map(), hide })
}

function partAt(value: unknown, path: Path): Part {
  const part = readPart(value, path)
  if (path.hide === undefined || part instanceof Branch) return part
  // A number can be a secret too, such as a PIN.
  const text = String(part)
  const hidden = path.hide(text)
  return hidden === text ? part : hidden
}

function readPart(value: unknown, path: Path): Part {
  try {
    return convert(hasOwnJson(value) ? value.toJSON() : value, value, path)
  } catch (error) {
    return describeThrown(error)
  }
}

/** @param source the value before its toJSON(). */
function convert(value: unknown, source: unknown, path: Path): Part {
  if (value === undefined || value === null) return tagOf(source) === 'Date' ? String(source) : null
  if (typeof value === 'string' || typeof value === 'boolean') return value
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value)
  if (typeof value === 'function') return `[function ${value.name}]`
  if (typeof value !== 'object') return String(value)

  const { parents, known } = path
  if (parents.includes(source as object)) return '[circular]'
  const isOfError = isError(value) || hasStackTrace(value)
  const hide = (isOfError ? path.hide?.forError?.() : undefined) ?? path.hide
  const contents = known.get(value) ?? contentsOf(value, hide)
  known.set(value, contents)
  if (typeof contents === 'string') return contents
  if (parents.length >= FIELDS_DEPTH_MAX) return contents.summary
  return new Branch(contents, { parents: [...parents, source as object], known, hide })
}

/**
 * Whether to use a value's toJSON(). Not for a Buffer, where it copies all bytes, nor for an error,
 * where it may omit the stack.
 */
function hasOwnJson(value: unknown): value is { toJSON(): unknown } {
  return hasToJson(value) && !ArrayBuffer.isView(value) && !isError(value)
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === 'function'
}

function isError(value: unknown): value is Error {
  return value instanceof Error || tagOf(value) === 'Error'
}

/**
 * Unlike instanceof, the tag also fits objects of another realm, such as the sandbox of a test
 * runner.
 */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

function contentsOf(value: object, hide: Hide | undefined): Contents | string {
  if (isError(value)) return contentsOfError(value, hide)
  if (Array.isArray(value)) return listOf(value, value.length, hide)

  switch (tagOf(value)) {
    case 'Map':
      return contentsOfMap(value as Map<unknown, unknown>, hide)
    case 'Set':
      return listOf(firstOf(value as Set<unknown>), (value as Set<unknown>).size)
    case 'ArrayBuffer':
    case 'SharedArrayBuffer':
      return describeBytes(new Uint8Array(value as ArrayBuffer), hide)
    case 'Uint8Array':
    case 'DataView': {
      const { buffer, byteOffset, byteLength } = value as DataView
      return describeBytes(new Uint8Array(buffer, byteOffset, byteLength), hide)
    }
    case 'String':
    case 'Number':
    case 'Boolean':
      return String(value)
  }

  if (ArrayBuffer.isView(value)) return listOf(value, (value as Float64Array).length)
  const keys = Object.keys(value)
  const { name = 'Object' } = Object.getPrototypeOf(value)?.constructor ?? {}
  if (keys.length > 0 || name === 'Object') {
    return objectOf(entriesOf(value, keys), keys.length, `[${name} ${ELLIPSIS}]`, hide)
  }

  // An instance without public fields, such as a RegExp, may describe itself.
  const text = String(value)
  return text.startsWith('[object ') ? `[${name}]` : text
}

/**
 * The fields of an error. If it has a toJSON(), that selects the extra fields, because it may hide
 * a secret.
 */
function contentsOfError(error: Error, hide: Hide | undefined): Contents {
  const own: object = Object(hasToJson(error) ? attempt(() => error.toJSON()) : error)
  const isList = Array.isArray(own) || own instanceof String
  const keys = isList ? [] : Object.keys(own).filter((key) => !ERROR_KEYS.includes(key))
  const isDetail = ([key, value]: Entry): boolean => {
    // The toJSON() of axios turns machinery into plain data, so the error's own field counts too.
    const isCopy = own !== error && typeof value === 'object'
    return !hasMachinery(value) && !(isCopy && hasMachinery(attempt(() => Reflect.get(error, key))))
  }
  const all = [...entriesOf(error, ERROR_KEYS), ...entriesOf(own, keys)]
  const entries = all.filter(isDetail)
  const count = ERROR_KEYS.length + keys.length - (all.length - entries.length)

  const whole = attempt(() => `${error.name}: ${error.message} ${ELLIPSIS}`) as string
  const summary = (hide?.field?.('message', whole) ?? whole) as string
  return objectOf(entries, count, hide?.(summary) ?? summary, hide)
}

/** An object if all keys are strings, or else a list of pairs. */
function contentsOfMap(map: ReadonlyMap<unknown, unknown>, hide: Hide | undefined): Contents {
  const pairs = firstOf(map)
  if (pairs.some(([key]) => typeof key !== 'string')) return listOf(pairs, map.size)
  return objectOf(pairs as Entry[], map.size, `[Map ${ELLIPSIS}]`, hide)
}

/** Leaves out what is undefined, as JSON does. */
function objectOf(
  all: readonly Entry[],
  count: number,
  summary: string,
  hide: Hide | undefined,
): Contents {
  const entries = all
    .map(([key, value]): Entry => [key, hide?.field ? hide.field(key, value) : value])
    .filter(([, value]) => value !== undefined)
    .map(([given, value]): Entry => {
      const key = hide?.(given) ?? given
      return [key.length > KEY_LENGTH_MAX ? key.slice(0, KEY_LENGTH_MAX) + ELLIPSIS : key, value]
    })
  return { isList: false, entries, count: count - all.length + entries.length, summary }
}

function listOf(list: object, count: number, hide?: Hide): Contents {
  const items = Array.from({ length: Math.min(count, FIELDS_VALUES_MAX) }, (_, index) =>
    attempt(() => Reflect.get(list, index)),
  )
  const entries = items.map(
    (item, index): Entry => ['', hide?.item ? hide.item(items[index - 1], item) : item],
  )
  return { isList: true, entries, count, summary: `[${count} items ${ELLIPSIS}]` }
}

function entriesOf(object: object, keys: readonly string[]): Entry[] {
  return keys
    .slice(0, FIELDS_VALUES_MAX)
    .map((key) => [key, attempt(() => Reflect.get(object, key))])
}

function firstOf<Item>(items: Iterable<Item>): Item[] {
  const first: Item[] = []
  for (const item of items) if (first.push(item) === FIELDS_VALUES_MAX) break
  return first
}

function describeBytes(bytes: Uint8Array, hide: Hide | undefined): string {
  if (hide !== undefined) {
    // This reads beyond the bytes that are shown, because a secret may only begin in those.
    const text = fromUtf8(bytes.subarray(0, LOG_FIELDS_BYTES_MAX))
    if (hide(text) !== text) return `[${bytes.length} bytes with a secret]`
  }
  const shown = [...bytes.subarray(0, HEX_BYTES_MAX)]
  const hex = shown.map((byte) => byte.toString(16).padStart(2, '0')).join('')
  return `[${bytes.length} bytes: ${hex}${bytes.length > HEX_BYTES_MAX ? ELLIPSIS : ''}]`
}

function attempt(read: () => unknown): unknown {
  try {
    return read()
  } catch (error) {
    return describeThrown(error)
  }
}

function describeThrown(error: unknown): string {
  try {
    return `[unreadable: ${String(error)}]`
  } catch {
    return '[unreadable]'
  }
}
