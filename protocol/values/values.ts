// The messages in which nodes send each other their live values. Spec: values.md.

import { fromUtf8, Reader, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { measureJson } from '../base/json-size.ts'
import { isObject, isPlainBytes, type Path, placeOf, toPlainData } from '../base/plain-data.ts'
import type { Frames } from '../zre/zre.ts'

/** How many values a node can have. */
export const VALUES_MAX = 256
/** How many bytes their keys and data can have together. */
export const VALUES_BYTES_MAX = 65_536
/** The longest key in bytes of UTF-8. */
export const VALUE_KEY_BYTES_MAX = 255
/** How much longer a message is than its keys, its data and its time. */
export const VALUES_OVERHEAD_BYTES = 1 + 13 * VALUES_MAX
/** From this revision of the channel on, a node reads messages with a time (values.md 7). */
export const TIMED_REVISION = 1
/** Deeper JSON would exceed the stack of programs that walk through it. */
const DEPTH_MAX = 128

const ALL = 1
const CHANGES = 2
const SCOPE = 3
const TIMED_ALL = 4
const TIMED_CHANGES = 5
const CLOCK = 6
const TIME_BYTES = 6
const JSON_DATA = 1
const NOT_ASCII = /[\x80-\xff]/
const BYTES_DATA = 2

/** The value of one key, or its deletion. */
export interface ValueEntry {
  readonly key: string
  /** From encodeValue(). Undefined: the value is deleted. */
  readonly data: Uint8Array | undefined
  /** How long ago the owner set it. A deletion has an age only in a message with a time. */
  readonly ageMs: number
  /** How long readers keep it after the owner is gone. */
  readonly keepMs: number
}

/** A message about the values of its sender. */
export interface ValuesMessage {
  /** Whether these are all its values. Else they are those that changed. */
  readonly isAll: boolean
  readonly entries: readonly ValueEntry[]
  /** The time on the sender's clock to which the ages refer. Missing for a reader of revision 0. */
  readonly sentAt?: number | undefined
}

/** Names the group of some values in the next message (values.md 5). */
export interface ScopeMessage {
  readonly group: string
  /** The indexes of these entries in that message. */
  readonly indexes: readonly number[]
}

/**
 * Encodes a value: a Uint8Array, or data that JSON can hold.
 * @returns undefined if it is neither.
 */
export function encodeValue(value: unknown): Uint8Array | undefined {
  try {
    return encodeValueOrThrow(value)
  } catch {
    return undefined
  }
}

/**
 * Like encodeValue().
 * @param dates gets the place of each Date.
 * @throws TypeError that names what cannot be a value. Also what getters and toJSON() throw.
 */
export function encodeValueOrThrow(value: unknown, dates?: Path[]): Uint8Array {
  if (isObject(value) && isPlainBytes(value)) return prefixed(BYTES_DATA, value)
  const tree = toPlainData(
    value,
    (_, path) => {
      throw new TypeError(`the bytes${placeOf(path)} can be a value, but not a part of one`)
    },
    dates,
  )
  const data = utf8(String.fromCharCode(JSON_DATA) + JSON.stringify(tree))
  if (isDeep(data)) throw new TypeError(`the data has more than ${DEPTH_MAX} levels of nesting`)
  return data
}

/**
 * Decodes a value. Each call returns a new object.
 * @throws WireError if it is none (values.md 3.1).
 */
export function decodeValue(data: Uint8Array): unknown {
  if (data[0] === BYTES_DATA) return data.slice(1)
  if (data[0] !== JSON_DATA) throw new WireError('values.md 3.1', 'data of an unknown kind')
  if (isDeep(data)) throw new WireError('values.md 3.1', 'JSON is nested too deeply')
  return parseValue(fromUtf8(data.subarray(1)))
}

/**
 * A shortcut for data that is kept as a binary string, because ASCII needs no decoding.
 * @returns undefined unless it is JSON in ASCII that is too short to be nested too deeply.
 * @throws WireError as decodeValue() does.
 */
export function decodeAsciiValue(data: string): unknown {
  const isShortJson = data.charCodeAt(0) === JSON_DATA && data.length <= 2 * DEPTH_MAX
  return isShortJson && !NOT_ASCII.test(data) ? parseValue(data.slice(1)) : undefined
}

function parseValue(json: string): unknown {
  try {
    return JSON.parse(json)
  } catch {
    throw new WireError('values.md 3.1', 'data is not JSON')
  }
}

/** Encodes a message as one frame. */
export function encodeValues({ isAll, entries, sentAt }: ValuesMessage): Uint8Array {
  const isTimed = sentAt !== undefined
  const writer = isTimed
    ? writerWithTime(isAll ? TIMED_ALL : TIMED_CHANGES, sentAt)
    : new Writer().u8(isAll ? ALL : CHANGES)
  for (const { key, data, ageMs, keepMs } of entries) {
    writer.text1(key).u32(data?.length ?? 0)
    if (data !== undefined) writer.bytes(data).u32(ageMs).u32(keepMs)
    else if (isTimed) writer.u32(ageMs)
  }
  return writer.finish()
}

/**
 * Decodes a message. The data are views of it.
 * @throws WireError unless it matches the grammar (values.md 3.1).
 */
export function decodeValues([frame, ...others]: Frames): ValuesMessage {
  const isTooLong = (frame?.length ?? 0) > VALUES_BYTES_MAX + VALUES_OVERHEAD_BYTES + TIME_BYTES
  if (frame === undefined || others.length > 0 || isTooLong) {
    throw new WireError('values.md 3.1', 'a message about values has one frame of limited size')
  }
  const reader = new Reader(frame, 'values.md 3.1')
  const kind = reader.u8()
  const isTimed = kind === TIMED_ALL || kind === TIMED_CHANGES
  if (kind !== ALL && kind !== CHANGES && !isTimed) {
    throw new WireError('values.md 3.1', `a message of the unknown kind ${kind}`)
  }

  const sentAt = isTimed ? readTime(reader) : undefined
  const entries = new Map<string, ValueEntry>()
  while (reader.left > 0) {
    const key = reader.text1()
    if (key === '' || entries.has(key)) {
      throw new WireError('values.md 3.1', 'a key is empty or stands there twice')
    }
    const length = reader.u32()
    const data = length === 0 ? undefined : reader.bytes(length)
    const ageMs = data === undefined && !isTimed ? 0 : reader.u32()
    const keepMs = data === undefined ? 0 : reader.u32()
    entries.set(key, { key, data, ageMs, keepMs })
  }

  const list = [...entries.values()]
  if (!isTimed) return { isAll: kind === ALL, entries: list }
  return { isAll: kind === TIMED_ALL, entries: list, sentAt }
}

/** Encodes the present time of an owner as one frame (values.md 7.3). */
export function encodeClock(now: number): Uint8Array {
  return writerWithTime(CLOCK, now).finish()
}

/**
 * Decodes the time of an owner.
 * @returns undefined for another kind of message.
 * @throws WireError unless it matches the grammar.
 */
export function decodeClock(content: Frames): number | undefined {
  const frame = content[0]
  if (frame?.[0] !== CLOCK) return undefined
  if (content.length > 1 || frame.length !== 1 + TIME_BYTES) {
    throw new WireError('values.md 3.1', 'a clock is one frame with a time')
  }
  return readTime(new Reader(frame.subarray(1), 'values.md 3.1'))
}

/** The time is rounded up, so that no delay seems longer than it was. */
function writerWithTime(kind: number, time: number): Writer {
  const ms = Math.ceil(time)
  return new Writer()
    .u8(kind)
    .u16(Math.floor(ms / 2 ** 32))
    .u32(ms % 2 ** 32)
}

function readTime(reader: Reader): number {
  return reader.u16() * 2 ** 32 + reader.u32()
}

/** Encodes a scope as one frame. */
export function encodeScope({ group, indexes }: ScopeMessage): Uint8Array {
  return new Writer().u8(SCOPE).text1(group).bytes(Uint8Array.from(indexes)).finish()
}

/**
 * Decodes a scope.
 * @returns undefined for another kind of message.
 * @throws WireError unless it matches the grammar.
 */
export function decodeScope([frame, ...others]: Frames): ScopeMessage | undefined {
  if (frame?.[0] !== SCOPE) return undefined
  const reader = new Reader(frame.subarray(1), 'values.md 3.1')
  const group = reader.text1()
  if (group === '' || others.length > 0 || reader.left === 0 || reader.left > VALUES_MAX) {
    throw new WireError(
      'values.md 3.1',
      `a scope is one frame with a group and 1 to ${VALUES_MAX} places`,
    )
  }
  return { group, indexes: [...reader.bytes(reader.left)] }
}

function prefixed(kind: number, content: Uint8Array): Uint8Array {
  const data = new Uint8Array(1 + content.length)
  data[0] = kind
  data.set(content, 1)
  return data
}

/** Whether JSON is nested deeper than DEPTH_MAX. */
function isDeep(json: Uint8Array): boolean {
  return json.length > 2 * DEPTH_MAX && measureJson(json).depth > DEPTH_MAX
}
