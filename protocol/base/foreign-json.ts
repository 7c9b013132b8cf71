// Parses JSON that cannot be sent back to its writer, such as log records. Nothing is rounded, and nothing fills the heap.

import { utf8 } from './bytes.ts'
import { JSON_DEPTH_MAX, jsonExcess, measureJson } from './json-size.ts'

/** A number keeps every integer with fewer digits. */
const LONG_DIGITS = /\d{16}/
/** The parts of valid JSON that tell numbers from digits in texts. */
const TOKEN = /\\.|"|[\d.eE+-]+/g
/** The memory of a value beside its characters, and that of an empty object, about. */
const VALUE_BYTES = 32
const OBJECT_BYTES = 80

/**
 * Like JSON.parse(), but an integer that a number would round becomes a text with all its digits.
 * @throws SyntaxError if it is no JSON, RangeError if it exceeds the limits of jsonExcess().
 */
export function parseForeignJson(json: string, bytesMax: number): unknown {
  if (json.length > JSON_DEPTH_MAX) {
    const excess = jsonExcess(measureJson(utf8(json)), bytesMax)
    if (excess !== undefined) throw new RangeError(`it has ${excess}`)
  }
  const value: unknown = JSON.parse(json)
  if (!LONG_DIGITS.test(json)) return value
  let isInText = false
  const quoted = json.replace(TOKEN, (token) => {
    if (token === '"') isInText = !isInText
    const isRounded = !isInText && /^-?\d{16,}$/.test(token) && String(Number(token)) !== token
    return isRounded ? `"${token}"` : token
  })
  return quoted === json ? value : JSON.parse(quoted)
}

/** About how many bytes of the heap parsed JSON takes. */
export function heapBytesOf(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + 2 * value.length
  if (typeof value !== 'object' || value === null) return VALUE_BYTES
  let bytes = OBJECT_BYTES
  for (const key in value) bytes += key.length + heapBytesOf(value[key as keyof typeof value])
  return bytes
}
