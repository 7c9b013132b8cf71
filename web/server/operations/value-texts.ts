// Reads the arguments and values that a user has typed, and writes results for that user.

import { parseData, type TypedData } from '../../../src/json-lines/argument-parser.ts'
import { parseArguments } from '../../../src/json-lines/calls.ts'
import { valueToJson } from '../../../src/json-lines/data.ts'
import { encodeJson, piecesOf } from '../../../src/json-lines/json-writer.ts'
import { parseDuration } from '../../../src/node/options/flag-options.ts'
import type { TypedValue } from '../../shared/maps.ts'
import type { ShownValue } from '../../shared/operations.ts'

const SHOWN_LENGTH_MAX = 10_000
const SHOWN_BYTES_MAX = 64
/** JSON longer than this is pretty-printed on several lines. */
const LINE_LENGTH_MAX = 40

/** Arguments, and what may be wrong with them. */
export interface TypedArguments {
  readonly args: readonly unknown[]
  readonly doubts: readonly string[]
}

/**
 * Parses each word as `lyre call` does: as JSON, or else as text. `{"base64":...}` is bytes.
 * @throws UsageError if one exceeds a limit.
 */
export function readArguments(words: readonly string[], bytesMax: number): TypedArguments {
  const read = words.map((word) => readWord(word, bytesMax))
  return {
    args: parseArguments(read.map(({ value }) => value)),
    doubts: read.flatMap(({ warning }, index) =>
      warning === undefined ? [] : `argument ${index + 1} ${warning}`,
    ),
  }
}

/**
 * Reads the fields of the form of a map.
 * @param expires a duration, or empty.
 * @throws UsageError if one is wrong.
 */
export function readValue(word: string, expires: string, bytesMax: number): TypedValue {
  const { value, warning } = readWord(word, bytesMax)
  const expiresMs = expires === '' ? undefined : parseDuration(expires.replaceAll(' ', ''))
  return { value, expiresMs, doubt: warning }
}

/**
 * Phones turn quotes into curly ones. They are straightened only if that turns invalid JSON into
 * valid JSON.
 */
function readWord(word: string, bytesMax: number): TypedData {
  const typed = parseData(word, bytesMax, false)
  if (typed.value !== word) return typed
  const straight = word.replace(/[“”„«»]/g, '"')
  const mended = parseData(straight, bytesMax, false)
  return mended.value === straight ? typed : mended
}

/** Only the beginning of a long value becomes text. */
export function show(value: unknown): ShownValue {
  if (value instanceof Uint8Array) {
    const hex = Buffer.from(value.subarray(0, SHOWN_BYTES_MAX)).toString('hex')
    const part = value.length > SHOWN_BYTES_MAX ? `, the first ${SHOWN_BYTES_MAX}` : ''
    const size = `${value.length.toLocaleString('en')} byte${value.length === 1 ? '' : 's'}`
    return { text: hex.replace(/..(?!$)/g, '$& '), note: `${size}${part} in hexadecimal` }
  }
  const text = typeof value === 'string' && value !== '' ? value : jsonOf(value)
  if (text.length <= SHOWN_LENGTH_MAX) return { text }
  const note = 'This is only the beginning. lyre call --json prints all of it'
  return { text: `${text.slice(0, SHOWN_LENGTH_MAX).replace(/\p{Cs}$/u, '')}…`, note }
}

function jsonOf(value: unknown): string {
  let text = ''
  for (const piece of piecesOf(encodeJson(valueToJson(value) ?? null, '', ''))) {
    text += piece
    if (text.length > SHOWN_LENGTH_MAX) return text
  }
  if (text.length <= LINE_LENGTH_MAX) return text
  const parsed: unknown = JSON.parse(text)
  const indented = JSON.stringify(parsed, null, 2)
  // Use the indented form only if the JSON survives a round trip, because parsing rounds a large
  // bigint.
  return JSON.stringify(parsed) === text && indented.length <= SHOWN_LENGTH_MAX ? indented : text
}
