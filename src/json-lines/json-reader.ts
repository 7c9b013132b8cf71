// Parses JSON from other programs. The input is measured first, because parsed JSON can use thirty
// times its size in memory. Message content and base64 data are exempt from the JSON limit, because
// they become byte arrays outside the heap.

import { randomUUID } from 'node:crypto'
import { jsonExcess, measureJson } from '../../protocol/base/json-size.ts'
import { UsageError } from '../index.ts'
import { keepsDigits } from './number-precision.ts'

export { JSON_BYTES_MAX } from '../../protocol/base/json-size.ts'

/** The longest message of a node has 64 MiB. As base64, it fits into a line of this size. */
export const LINE_BYTES_MAX = 100_000_000

const QUOTE = 0x22
const BACKSLASH = 0x5c
const NUMBER_BYTES: ReadonlySet<number | undefined> = new Set(Buffer.from('0123456789+-.eE'))
/** A number literal of at most this length, without an exponent, loses no digits as a double. */
const SAFE_NUMBER_BYTES = 15
/** Shorter strings are never extracted as bytes, so they always count against the JSON limit. */
const LONG_TEXT_BYTES = 1_024
const PIECE_BYTES = 65_536
/** How many bytes around a string are searched for its key, its brackets or its value. */
const NEAR_BYTES = 300
/** Stands in for bytes while the rest is parsed. It is random, so that no input can forge it. */
const PLACEHOLDER = randomUUID()

/**
 * Receives the byte range of a number, or of a string including its quotes.
 * @param depth how many arrays and objects enclose it.
 */
type TokenHandler = (start: number, end: number, depth: number) => void

/**
 * Parses JSON in UTF-8. If it has more than `bytesMax` bytes, each long `{"base64":...}` and each
 * long text in the field `content` is a Uint8Array in the result, and does not count.
 * @param remedy the advice if it exceeds `bytesMax`.
 * @throws SyntaxError if it is no JSON. UsageError if it exceeds a limit, or has a number that
 *   would lose digits.
 */
export function parseJson(
  given: Uint8Array,
  bytesMax: number,
  remedy = '--json-bytes-max raises it',
): unknown {
  const whole = asBuffer(given)
  const frames: Uint8Array[] = []
  const json = whole.length > bytesMax ? takeFrames(whole, frames) : whole
  const size = measureJson(json)
  const excess = jsonExcess(size, bytesMax)
  if (excess !== undefined) {
    const canRaise = jsonExcess(size, Number.POSITIVE_INFINITY) === undefined
    throw new UsageError(`this JSON has ${excess}${canRaise ? `; ${remedy}` : ''}`)
  }
  const putBack = (_: string, value: unknown): unknown =>
    typeof value === 'string' && value.startsWith(PLACEHOLDER)
      ? frames[Number(value.slice(PLACEHOLDER.length))]
      : value
  const value: unknown = JSON.parse(json.toString(), frames.length > 0 ? putBack : undefined)
  checkNumbers(json)
  return value
}

/**
 * Reads these fields of an object that parseJson() has refused, if they are short texts or numbers.
 */
export function salvageFields(given: Uint8Array, keys: readonly string[]): Record<string, unknown> {
  const json = asBuffer(given)
  const fields: Record<string, unknown> = {}
  let key: string | undefined
  scan(json, (start, end, depth) => {
    const isNear = depth === 1 && end - start < NEAR_BYTES
    try {
      if (key !== undefined && isNear && !isKey(json, end))
        fields[key] = JSON.parse(json.toString('utf8', start, end))
      const text = isNear ? json.toString('latin1', start + 1, end - 1) : ''
      key = keys.includes(text) && !(text in fields) && isKey(json, end) ? text : undefined
    } catch {
      // Mark the key as seen, so that it is not parsed again: exceptions are slow.
      fields[key as string] = undefined
      key = undefined
    }
  })
  return fields
}

/**
 * Whether a JSON object has a top-level key that is not in `keys`. Works on input that was refused
 * by parseJson() or its caller.
 */
export function hasOtherKey(given: Uint8Array, keys: readonly string[]): boolean {
  const json = asBuffer(given)
  let hasOther = false
  scan(json, (start, end, depth) => {
    if (hasOther || depth !== 1 || !isKey(json, end)) return
    hasOther =
      end - start >= NEAR_BYTES || !keys.includes(json.toString('latin1', start + 1, end - 1))
  })
  return hasOther
}

/** The first key that a valid JSON object has twice. Parsing silently keeps only its last value. */
export function repeatedKeyOf(given: Uint8Array): string | undefined {
  const json = asBuffer(given)
  const keys = new Set<string>()
  let repeated: string | undefined
  scan(json, (start, end, depth) => {
    if (depth !== 1 || !isKey(json, end)) return
    const key: string = JSON.parse(json.toString('utf8', start, end))
    if (keys.has(key)) repeated ??= key
    keys.add(key)
  })
  return repeated
}

/**
 * Decodes base64, with or without padding.
 * @returns undefined if it is none.
 */
export function fromStrictBase64(text: string): Uint8Array | undefined {
  const end = text.search(/[^A-Za-z0-9+/]|$/)
  if (/[^=]/.test(text.slice(end))) return undefined
  // Buffer silently ignores leftover bits in the last characters, so check that those characters
  // survive a round trip.
  const last = text.slice(end - (end % 4), end)
  const isWhole = Buffer.from(last, 'base64').toString('base64').replaceAll('=', '') === last
  return isWhole ? Buffer.from(text, 'base64') : undefined
}

function checkNumbers(json: Buffer): void {
  scan(json, (start, end) => {
    if (json[start] === QUOTE) return
    const literal = json.toString('latin1', start, end)
    if (literal.length <= SAFE_NUMBER_BYTES && !/e/i.test(literal)) return
    if (keepsDigits(literal)) return
    const shown = literal.length > 40 ? `${literal.slice(0, 40)}…` : literal
    throw new UsageError(
      `the number ${shown} would become ${Number(literal)}: put it in double quotes, or round it`,
    )
  })
}

/**
 * Moves content and base64 into `frames`.
 * @returns the JSON with placeholders instead.
 */
function takeFrames(json: Buffer, frames: Uint8Array[]): Buffer {
  const parts: Uint8Array[] = []
  let copied = 0
  let isContent = false

  const take = (start: number, end: number, frame: Uint8Array): void => {
    parts.push(
      json.subarray(copied, start),
      Buffer.from(`"${PLACEHOLDER}${frames.push(frame) - 1}"`),
    )
    copied = end
  }

  scan(json, (start, end, depth) => {
    if (depth === 1 && isKey(json, end)) {
      isContent = end - start < NEAR_BYTES && json.toString('latin1', start, end) === '"content"'
    } else if (json[start] === QUOTE && end - start >= LONG_TEXT_BYTES && !isKey(json, end)) {
      const before = json.toString('latin1', Math.max(copied, start - NEAR_BYTES), start)
      const opening = /\{\s*"base64"\s*:\s*$/.exec(before)?.[0]
      const closing = /^\s*\}/.exec(json.toString('latin1', end, end + NEAR_BYTES))?.[0]
      const isBase64 = opening !== undefined && closing !== undefined
      if (!isBase64 && !isContent) return

      const text = unescaped(json.subarray(start + 1, end - 1))
      const frame = isBase64 ? fromStrictBase64(text.toString('latin1')) : text
      if (frame === undefined) throw new UsageError('the value of "base64" is no base64')
      if (isBase64) take(start - opening.length, end + closing.length, frame)
      else take(start, end, frame)
    }
  })

  return frames.length === 0 ? json : Buffer.concat([...parts, json.subarray(copied)])
}

/**
 * Unescapes a JSON string to UTF-8. It is parsed in pieces, because all of it may not fit into the
 * heap.
 */
function unescaped(literal: Buffer): Buffer {
  const text = Buffer.alloc(literal.length)
  let length = 0
  let surrogate = ''
  for (let start = 0, end = 0; start < literal.length; start = end) {
    // A piece ends neither in an escape, nor in the UTF-8 of a character, nor between the halves of
    // a surrogate pair.
    while (end < literal.length && (end < start + PIECE_BYTES || literal[end]! >> 6 === 2)) {
      end += literal[end] !== BACKSLASH ? 1 : literal[end + 1] === 0x75 ? 6 : 2
    }
    const piece = surrogate + JSON.parse(`"${literal.toString('utf8', start, end)}"`)
    surrogate =
      end < literal.length && /[\ud800-\udbff]/.test(piece.slice(-1)) ? piece.slice(-1) : ''
    length += text.write(piece.slice(0, piece.length - surrogate.length), length)
  }
  return text.subarray(0, length)
}

/** Finds the strings and numbers, in linear time. The JSON need not be valid. */
function scan(json: Buffer, handle: TokenHandler): void {
  let depth = 0
  for (let index = 0; index < json.length; ) {
    const start = index
    const byte = json[index++] as number
    if (byte === QUOTE) {
      while (index < json.length && json[index] !== QUOTE)
        index += json[index] === BACKSLASH ? 2 : 1
      if (index < json.length) handle(start, ++index, depth)
    } else if (byte === 0x2d || (byte >= 0x30 && byte <= 0x39)) {
      while (NUMBER_BYTES.has(json[index])) index++
      handle(start, index, depth)
    } else if (byte === 0x5b || byte === 0x7b) depth++
    else if (byte === 0x5d || byte === 0x7d) depth--
  }
}

/** Whether a colon follows the token that ends here. */
function isKey(json: Buffer, end: number): boolean {
  let index = end
  while ((json[index] as number) <= 0x20) index++
  return json[index] === 0x3a
}

/** A Buffer over the same memory. */
export function asBuffer({ buffer, byteOffset, byteLength }: ArrayBufferView): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}
