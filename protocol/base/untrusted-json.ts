// Parses JSON whose writer cannot be told about errors, such as log records. Large integers are not
// rounded, and memory is limited.

import { utf8 } from './bytes.ts'
import { JSON_DEPTH_MAX, jsonExcess, measureJson } from './json-size.ts'

/** Integers with fewer than 16 digits are exact as numbers. */
const LONG_MIN = 1e15
/** Just enough tokens to distinguish numbers from digits inside strings. */
const TOKEN = /\\.|"|[\d.eE+-]+/g
/** Approximate memory overhead of a value, and of an empty object. */
const VALUE_BYTES = 32
const OBJECT_BYTES = 80

/**
 * Like JSON.parse(), but an integer that a number would round becomes a string with all its digits.
 * @throws SyntaxError if it is not JSON, RangeError if it exceeds the limits of jsonExcess().
 */
export function parseForeignJson(json: string, bytesMax: number): unknown {
  if (json.length > JSON_DEPTH_MAX) {
    const excess = jsonExcess(measureJson(utf8(json)), bytesMax)
    if (excess !== undefined) throw new RangeError(`it has ${excess}`)
  }
  const value: unknown = JSON.parse(json)
  if (!hasLongNumber(value)) return value
  let isInText = false
  const quoted = json.replace(TOKEN, (token) => {
    if (token === '"') isInText = !isInText
    const isRounded = !isInText && /^-?\d{16,}$/.test(token) && String(Number(token)) !== token
    return isRounded ? `"${token}"` : token
  })
  return quoted === json ? value : JSON.parse(quoted)
}

function hasLongNumber(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) >= LONG_MIN
  if (typeof value !== 'object' || value === null) return false
  if (Array.isArray(value)) return value.some(hasLongNumber)
  for (const key in value) if (hasLongNumber(value[key as keyof typeof value])) return true
  return false
}

/** About how many bytes of the heap parsed JSON takes. */
export function heapBytesOf(value: unknown): number {
  if (typeof value === 'string') return VALUE_BYTES + 2 * value.length
  if (typeof value !== 'object' || value === null) return VALUE_BYTES
  let bytes = OBJECT_BYTES
  for (const key in value) bytes += key.length + heapBytesOf(value[key as keyof typeof value])
  return bytes
}
