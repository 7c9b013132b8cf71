// Encodes values that JSON has no type for as tagged objects, so that they arrive with their type.
// A Date becomes `{"~Date":0}`.
// Spec: calls.md 5.

import {
  applyToJson,
  defineField,
  enter,
  fieldsOfError,
  hasCustomToJson,
  hasMembers,
  isError,
  isLiteral,
  isObject,
  mapFields,
  mapItems,
  nameOf,
  placeOf,
  tagOf,
} from './plain-data.ts'

/**
 * Node.js has this class, and browsers do not. A Buffer has to arrive as one, because its
 * toString() differs.
 */
declare const Buffer: { from(buffer: ArrayBufferLike, at: number, length: number): Uint8Array }

/** The prefix of a tag's key. Application keys that begin with it are escaped by doubling it. */
const TAG_PREFIX = '~'
/** Longer integers take too long to read and to print. */
const DIGITS_MAX = 10_000
const INTEGER = new RegExp(`^-?\\d{1,${DIGITS_MAX}}$`)
/**
 * Limits items that are slow to decode: errors, and numeric keys, which can be chosen to collide in
 * a Map or Set (calls.md 5.3).
 */
const SLOW_ITEMS_MAX = 10_000

/** Built-in types whose subclasses would arrive without their members. */
const EXTENSIBLE: ReadonlySet<string> = new Set(['Array', 'Date', 'Map', 'Set'])
const VIEWS: ReadonlyMap<string, new (buffer: ArrayBuffer) => ArrayBufferView> = new Map(
  [
    ...[Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
    ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView],
  ].map((View) => [View.name, View as new (buffer: ArrayBuffer) => ArrayBufferView]),
)
const ERRORS: ReadonlyMap<unknown, ErrorConstructor> = new Map(
  [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((Class) => [
    Class.name,
    Class,
  ]),
)

/**
 * Encodes data with tags, for JSON.stringify().
 * @param placeBytes returns the JSON placeholder for binary data.
 * @throws TypeError that names the value that cannot be encoded, and its path.
 */
export function toExactData(data: unknown, placeBytes: (bytes: Uint8Array) => unknown): unknown {
  return new Encoder(placeBytes).encode(data)
}

class Encoder {
  readonly #placeBytes: (bytes: Uint8Array) => unknown
  readonly #path: (string | number)[] = []
  #slowCount = 0

  constructor(placeBytes: (bytes: Uint8Array) => unknown) {
    this.#placeBytes = placeBytes
  }

  encode(value: unknown, isConverted = false): unknown {
    switch (typeof value) {
      case 'string':
      case 'boolean':
        return value
      case 'number':
        if (Object.is(value, -0)) return tagged('number', '-0')
        return Number.isFinite(value) ? value : tagged('number', `${value}`)
      case 'undefined':
        return tagged('undefined', 0)
      case 'bigint':
        if (INTEGER.test(`${value}`)) return tagged('bigint', `${value}`)
        throw this.#refuse(`a bigint of more than ${DIGITS_MAX} digits`, 'pass it as bytes')
      case 'object':
        return value === null ? null : this.#encodeObject(value, isConverted)
      default:
        throw this.#refuse(`a ${typeof value}`, 'leave it out')
    }
  }

  readonly #encodeAt = (key: string | number, value: unknown): unknown => {
    enter(this.#path, key)
    const encoded = this.encode(value)
    this.#path.pop()
    return encoded
  }

  /** @param isConverted whether the value is the result of toJSON(). */
  #encodeObject(value: object, isConverted: boolean): unknown {
    if (isLiteral(value)) return mapFields(value, this.#encodeAt, escapeKey)
    if (!isConverted && hasCustomToJson(value))
      return this.encode(applyToJson(value, this.#path), true)
    const tag = tagOf(value)
    if (EXTENSIBLE.has(tag) && isOfSubclass(value)) {
      throw this.#refuse(nameOf(value), `convert it to a plain ${tag}, or add toJSON()`)
    }

    if (tag === 'Date') return tagged(tag, value.valueOf())
    if (tag === 'ArrayBuffer') {
      const bytes = new Uint8Array(value as ArrayBuffer)
      return tagged(tag, this.#placeBytes(bytes))
    }
    if (tag === 'Uint8Array' || VIEWS.has(tag)) return this.#encodeView(value as Uint8Array, tag)

    if (!['Object', 'Array', 'Map', 'Set'].includes(tag) && !isError(value)) {
      throw this.#refuse(nameOf(value), 'convert it to a text or to plain data')
    }
    if (Array.isArray(value)) return mapItems(value, this.#encodeAt)
    if (tag === 'Map' || tag === 'Set') {
      const items = [...(value as Iterable<unknown>)]
      this.#countSlow(tag, items)
      return tagged(tag, mapItems(items, this.#encodeAt))
    }

    if (isError(value)) {
      this.#countSlow('Error', value)
      const { cause, errors } = value as Partial<AggregateError>
      const hidden = Object.entries({ cause, errors }).filter(([, field]) => field !== undefined)
      const fields = { ...Object.fromEntries(hidden), ...fieldsOfError(value) }
      return tagged('Error', mapFields(fields, this.#encodeAt, escapeKey))
    }

    if (!hasMembers(value)) return mapFields(value, this.#encodeAt, escapeKey)
    const remedy =
      'its methods would be missing, so pass its fields with { ...it }, or add toJSON()'
    throw this.#refuse(nameOf(value), remedy)
  }

  #encodeView(view: ArrayBufferView, tag: string): unknown {
    const place = this.#placeBytes(new Uint8Array(view.buffer, view.byteOffset, view.byteLength))
    return tagged(tag === 'Uint8Array' && 'readUInt8' in view ? 'Buffer' : tag, place)
  }

  #countSlow(tag: string, content: unknown): void {
    this.#slowCount += slowItemsOf(tag, content)
    if (this.#slowCount <= SLOW_ITEMS_MAX) return
    const what = `more than ${SLOW_ITEMS_MAX} errors and numeric keys of a Map or Set`
    throw this.#refuse(what, 'pass an array of plain data')
  }

  #refuse(what: string, remedy: string): TypeError {
    return new TypeError(`${what}${placeOf(this.#path)} cannot travel: ${remedy}`)
  }
}

/**
 * Whether the prototype chain is longer than a built-in instance's three links: itself, the type's
 * prototype, and Object.prototype.
 */
function isOfSubclass(value: object): boolean {
  let count = 0
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at)) count++
  return count > 3
}

function slowItemsOf(tag: string, content: unknown): number {
  if (tag === 'Error') return 1
  if ((tag !== 'Map' && tag !== 'Set') || !Array.isArray(content)) return 0
  const keys: unknown[] = tag === 'Map' ? content.map(([key]) => key) : content
  return keys.filter((key) => typeof key === 'number' || typeof key === 'bigint').length
}

function tagged(tag: string, content: unknown): unknown {
  return { [TAG_PREFIX + tag]: content }
}

function escapeKey(key: string): string {
  return key.startsWith(TAG_PREFIX) ? TAG_PREFIX + key : key
}

/**
 * Decodes a result of JSON.parse(), and modifies its arrays and objects in place.
 * @param takeBytes returns the binary data for what placeBytes() returned, or throws.
 * @throws TypeError or RangeError if a tag is unknown or has wrong content.
 */
export function fromExactData(json: unknown, takeBytes: (place: unknown) => Uint8Array): unknown {
  let slowCount = 0
  const decode = (value: unknown): unknown => {
    if (!isObject(value)) return value
    if (Array.isArray(value)) {
      for (let index = 0; index < value.length; index++) value[index] = decode(value[index])
      return value
    }
    const fields = value as Record<string, unknown>
    const keys = Object.keys(fields)
    for (const key of keys) if (isObject(fields[key])) fields[key] = decode(fields[key])
    const prefixed = keys.find((key) => key.startsWith(TAG_PREFIX))
    if (prefixed === undefined) return fields
    if (keys.length === 1 && !prefixed.startsWith(TAG_PREFIX, 1)) {
      const tag = prefixed.slice(1)
      slowCount += slowItemsOf(tag, fields[prefixed])
      if (slowCount > SLOW_ITEMS_MAX) throw new RangeError('too many errors and numeric keys')
      return revive(tag, fields[prefixed], takeBytes)
    }
    return Object.fromEntries(keys.map((key) => [key.replace(/^~~/, TAG_PREFIX), fields[key]]))
  }
  return decode(json)
}

function revive(tag: string, content: unknown, takeBytes: (place: unknown) => Uint8Array): unknown {
  const View = VIEWS.get(tag)
  // Copy the bytes, so that the typed array is aligned, and its buffer exposes no other message.
  if (View !== undefined) return new View(new Uint8Array(takeBytes(content)).buffer)
  if (tag === 'ArrayBuffer') return new Uint8Array(takeBytes(content)).buffer
  if (tag === 'Uint8Array' || tag === 'Buffer') {
    const { buffer, byteOffset, length } = takeBytes(content)
    return tag === 'Buffer' && typeof Buffer !== 'undefined'
      ? Buffer.from(buffer, byteOffset, length)
      : new Uint8Array(buffer, byteOffset, length)
  }

  if (tag === 'undefined') return undefined
  if (tag === 'number' && typeof content === 'string') return Number(content)
  if (tag === 'bigint' && typeof content === 'string' && INTEGER.test(content)) {
    return BigInt(content)
  }
  if (tag === 'Date' && (typeof content === 'number' || content === null)) {
    // biome-ignore lint/style/noRestrictedGlobals: this reads no clock.
    return new Date(content ?? Number.NaN)
  }

  if (tag === 'Map' && Array.isArray(content)) return new Map(content)
  if (tag === 'Set' && Array.isArray(content)) return new Set(content)
  if (tag === 'Error' && isObject(content)) return reviveError(content)
  throw new TypeError('an unknown tag, or wrong content')
}

function reviveError({ name, message, ...fields }: Partial<Error>): Error {
  if (typeof name !== 'string' || typeof message !== 'string') throw new TypeError('a wrong error')
  const error = new (ERRORS.get(name) ?? Error)(message)
  if (error.name !== name) defineField(error, 'name', name, false)
  for (const [key, value] of Object.entries(fields)) {
    defineField(error, key, value, key !== 'cause' && key !== 'errors')
  }
  // Replace the stack, because the frames of this decoder would mislead.
  error.stack = `${name}: ${message}`
  return error
}
