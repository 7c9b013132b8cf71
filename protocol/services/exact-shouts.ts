// Typed shouts that JSON cannot hold, which use the encoding of calls.
// Spec: calls.md 5.

import { utf8 } from '../base/bytes.ts'
import { jsonExcess, measureJson } from '../base/json-size.ts'
import { isError, isObject, tagOf } from '../base/plain-data.ts'
import type { Frames } from '../zre/zre.ts'
import { decodeCallValue, EXACT, encodeCallValue } from './calls.ts'

/** Larger shouts are not parsed only to show their beginning. */
const SHOWN_BYTES_MAX = 1_048_576

/** @throws as encodeCallValue() does. */
export function encodeExactShout(value: unknown): Frames {
  const { text, frames } = encodeCallValue(value)
  return [utf8(text), ...frames]
}

/** Whether content claims to be exact data. */
export function isExactShout([first]: Frames): boolean {
  return first?.[0] === EXACT
}

/** Turns exact data into one frame of text for people. Any other content is returned as it is. */
export function readableContent(content: Frames): Frames {
  const [first] = content
  if (first === undefined || !isExactShout(content) || first.length > SHOWN_BYTES_MAX)
    return content
  if (jsonExcess(measureJson(first), SHOWN_BYTES_MAX) !== undefined) return content
  try {
    return [utf8(showExactData(decodeCallValue(content)))]
  } catch {
    return content
  }
}

/** Like JSON, with the other types as JavaScript writes them, and only the size of binary data. */
export function showExactData(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'bigint') return `${value}n`
  if (!isObject(value)) return String(value)
  if (Array.isArray(value)) return `[${value.map(showExactData).join(',')}]`
  if (isError(value)) return `${value.name}(${showExactData(value.message)})`

  const tag = tagOf(value)
  if (tag === 'Date') return `Date(${(value as { toJSON(): unknown }).toJSON() ?? 'invalid'})`
  if (tag === 'Map' || tag === 'Set')
    return `${tag}(${showExactData([...(value as Iterable<unknown>)])})`
  if (tag !== 'Object') return `${tag}(${(value as ArrayBuffer).byteLength} bytes)`
  const fields = Object.entries(value).map(
    ([key, field]) => `${showExactData(key)}:${showExactData(field)}`,
  )
  return `{${fields.join(',')}}`
}
