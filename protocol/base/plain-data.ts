// Turns data of the application into what JSON can hold. JSON.stringify() alone would silently
// change some of it.

import { JSON_DEPTH_MAX } from './json-size.ts'

/** The keys that lead to a place in data. */
export type Path = readonly (string | number)[]

/** Returns the JSON placeholder for bytes. `path` changes after the call. */
export type PlaceBytes = (bytes: Uint8Array, path: Path) => unknown

/** Objects that JSON writes as the primitive in them. */
const BOXES: ReadonlySet<string> = new Set(['String', 'Number', 'Boolean', 'BigInt'])
/**
 * For each built-in type with a toJSON(), a member that identifies its prototype in any vm context.
 */
const BUILT_IN_MEMBERS: ReadonlyMap<string, string> = new Map([
  ['Date', 'getTime'],
  ['Uint8Array', 'readUInt8'],
  ['URL', 'href'],
])
/** Longer paths are cut in messages. */
const PATH_LENGTH_MAX = 120

/**
 * A copy of data as JSON.parse() would give it back. As in JSON, toJSON() is used, so a Date
 * becomes a text, and fields that are undefined or functions are left out. An Error becomes an
 * object with its name, its message and its fields.
 * @param dates gets the place of each Date.
 * @throws TypeError that names what JSON would lose or change, and its place.
 */
export function toPlainData(data: unknown, placeBytes: PlaceBytes, dates?: Path[]): unknown {
  const path: (string | number)[] = []
  const refuse = (what: string): TypeError =>
    new TypeError(`${what}${placeOf(path)} is no JSON data`)

  const copyAt = (key: string | number, given: unknown): unknown => {
    if (isJsonScalar(given) && path.length < JSON_DEPTH_MAX) return given
    enter(path, key)
    const copied = copy(given, typeof key === 'string')
    path.pop()
    return copied
  }

  const copyFields = (fields: object): unknown => {
    const copied: Record<string, unknown> = {}
    for (const key of Object.keys(fields)) {
      const field = copyAt(key, (fields as Readonly<Record<string, unknown>>)[key])
      if (field !== undefined) setField(copied, key, field)
    }
    return copied
  }

  const copy = (given: unknown, isField: boolean): unknown => {
    if (isLiteral(given)) return copyFields(given)
    const value = isObject(given) && !isPlainBytes(given) ? applyToJson(given, path) : given
    if (typeof value === 'number' && !Number.isFinite(value)) throw refuse(String(value))
    // The toJSON() of an invalid date returns null, also in the packages for dates.
    if (value === null && isObject(given) && Number.isNaN(given.valueOf?.()))
      throw refuse('an invalid Date')
    if (value === undefined && !isField) throw refuse('undefined')
    if (value !== given && tagOf(given as object) === 'Date') dates?.push([...path])
    if (typeof value === 'bigint') throw refuse('a bigint')
    if (typeof value === 'function' || typeof value === 'symbol') {
      if (isField) return undefined
      throw refuse(`a ${typeof value}`)
    }

    if (!isObject(value)) return value === 0 ? 0 : value
    if (Array.isArray(value)) return mapItems(value, copyAt)
    if (isBytes(value)) return placeBytes(value, path)
    if (isError(value)) return copyFields(fieldsOfError(value))
    if (BOXES.has(tagOf(value))) return copy(value.valueOf(), isField)
    if (isLostInJson(value)) throw refuse(nameOf(value))
    const inherited = inheritedFieldOf(value)
    if (inherited === undefined) return copyFields(value)
    const lost = `${nameOf(value)}${placeOf(path)} would lose its field ${inherited}`
    throw new TypeError(
      `${lost}, which it inherits: copy the fields that you need, or add toJSON()`,
    )
  }

  return copy(data, false)
}

/** Whether JSON keeps a value that has no parts. It makes 0 of -0. */
export function isJsonScalar(value: unknown): value is string | number | boolean | null {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  return typeof value === 'string' || typeof value === 'boolean' || value === null
}

/**
 * Whether it is an ordinary object such as `{ a: 1 }`. Nearly all data is, so the walks through
 * data ask this first.
 */
export function isLiteral(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isObject(value) || Object.getPrototypeOf(value) !== Object.prototype) return false
  // A proxy may have these although `in` denies it.
  const members = value as { readonly toJSON?: unknown; readonly [Symbol.toStringTag]?: unknown }
  return members.toJSON === undefined && members[Symbol.toStringTag] === undefined
}

function isLostInJson(value: object): boolean {
  if (ArrayBuffer.isView(value) || ['Map', 'Set'].includes(tagOf(value))) return true
  return Object.keys(value).length === 0 && (tagOf(value) !== 'Object' || hasMembers(value))
}

/** The name of a getter or a field of a prototype, which a copy of the own fields lacks. */
function inheritedFieldOf(value: object): string | undefined {
  let at: object | null = Object.getPrototypeOf(value)
  for (; at !== null && at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const [name, field] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      const isData = field.enumerable && !['function', 'undefined'].includes(typeof field.value)
      if (name in Object.prototype || (field.get === undefined && !isData)) continue
      if (!Object.prototype.propertyIsEnumerable.call(value, name)) return name
    }
  }
  return undefined
}

/**
 * Whether it is a Uint8Array, also one of another vm context, which `instanceof` does not
 * recognize.
 */
export function isBytes(value: object): value is Uint8Array {
  return ArrayBuffer.isView(value) && tagOf(value) === 'Uint8Array'
}

/** Whether it is a Uint8Array without a custom toJSON(). */
export function isPlainBytes(value: object): value is Uint8Array {
  return isBytes(value) && !hasCustomToJson(value)
}

/**
 * Whether an object has a custom toJSON(). The built-in ones of Date, Buffer and URL do not count.
 */
export function hasCustomToJson(value: object): boolean {
  if (typeof (value as { readonly toJSON?: unknown }).toJSON !== 'function') return false
  let owner: object | null = value
  while (owner !== null && !Object.hasOwn(owner, 'toJSON')) owner = Object.getPrototypeOf(owner)
  const member = BUILT_IN_MEMBERS.get(tagOf(value))
  return owner === null || member === undefined || !Object.hasOwn(owner, member)
}

/** Whether it is an object or an array. */
export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

/** Whether it is any object except an array. Bytes count too. */
export function isNonArrayObject(value: unknown): value is object {
  return isObject(value) && !Array.isArray(value)
}

/** Whether it is an object with named fields: not an array, and not bytes. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return isNonArrayObject(value) && !isBytes(value)
}

/** Whether it is a plain object or an instance of an ordinary class, and has no toJSON(). */
export function isSerializedAsFields(value: unknown): value is object {
  return isObject(value) && tagOf(value) === 'Object' && !('toJSON' in value)
}

/** Whether it is an Error, also one of another vm context. */
export function isError(value: object): value is Error {
  return value instanceof Error || tagOf(value) === 'Error'
}

/**
 * The built-in type of an object, such as `Date`. It is `Object` for instances of ordinary classes.
 */
export function tagOf(value: object): string {
  const text = Object.prototype.toString.call(value)
  return text === '[object Object]' ? 'Object' : text.slice(8, -1)
}

/** The result of an object's toJSON(), or the object itself if it has none. */
export function applyToJson(value: object, path: Path): unknown {
  const { toJSON } = value as { readonly toJSON?: unknown }
  return typeof toJSON === 'function' ? toJSON.call(value, String(path.at(-1) ?? '')) : value
}

/** Whether an object inherits methods, getters or fields, which a copy of its own fields lacks. */
export function hasMembers(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === null || prototype === Object.prototype) return false
  const isOwnName = (name: string): boolean => !(name in Object.prototype)
  return Object.getOwnPropertyNames(prototype).some(isOwnName) || hasMembers(prototype)
}

/** The fields of an error that are sent over the network: all except its stack. */
export function fieldsOfError(error: Error): Record<string, unknown> {
  const { stack: _, ...fields } = error
  return { ...fields, name: String(error.name), message: String(error.message) }
}

/** Names the class of an object for a message: "an instance of Map". */
export function nameOf(value: object): string {
  return `an instance of ${value.constructor?.name || tagOf(value)}`
}

/** Names a place for a message: " at [0].colour". Empty for the data as a whole. */
export function placeOf(path: Path): string {
  return path.length === 0 ? '' : ` at ${formatPath(path).replace(/^\./, '')}`
}

/** Undefined if the data has no such place. */
export function valueAt(data: unknown, path: Path): unknown {
  const step = (inner: unknown, key: string | number): unknown =>
    isObject(inner) && Object.hasOwn(inner, key) ? Reflect.get(inner, key) : undefined
  return path.reduce(step, data)
}

/** A path as in JavaScript: `[0].colour`. */
export function formatPath(path: Path): string {
  const text = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`)).join('')
  return text.length > PATH_LENGTH_MAX ? `${text.slice(0, PATH_LENGTH_MAX)}…` : text
}

/**
 * Adds a key to a path.
 * @throws TypeError if the data is nested too deeply.
 */
export function enter(path: (string | number)[], key: string | number): void {
  if (path.push(key) <= JSON_DEPTH_MAX) return
  const problem = `refers to itself, or has more than ${JSON_DEPTH_MAX} levels of nesting`
  throw new TypeError(`the data${placeOf(path.slice(0, 4))} ${problem}`)
}

/**
 * Like Array.prototype.map(), but holes count as undefined, and the result is an ordinary array.
 */
export function mapItems(
  items: readonly unknown[],
  convert: (index: number, item: unknown) => unknown,
): unknown[] {
  const converted: unknown[] = []
  for (let index = 0; index < items.length; index++) converted.push(convert(index, items[index]))
  return converted
}

/** A plain object with the converted own fields of an object. */
export function mapFields(
  fields: object,
  convert: (key: string, field: unknown) => unknown,
  rename: (key: string) => string = (key) => key,
): Record<string, unknown> {
  const converted: Record<string, unknown> = {}
  for (const key of Object.keys(fields)) {
    const value = convert(key, (fields as Readonly<Record<string, unknown>>)[key])
    if (key === '__proto__') defineField(converted, key, value)
    else converted[rename(key)] = value
  }
  return converted
}

/** Sets a field of a new plain object, whatever its name is. */
export function setField(target: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__') defineField(target, key, value)
  else target[key] = value
}

/** Sets a field without calling a setter, such as that of `__proto__`. */
export function defineField(target: object, key: string, value: unknown, enumerable = true): void {
  Object.defineProperty(target, key, { value, enumerable, writable: true, configurable: true })
}
