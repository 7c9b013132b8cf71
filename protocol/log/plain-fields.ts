// The fast path for the fields of nearly all records: plain data and ordinary errors that fit into
// the limits, and have no secret. All other fields need the conversion of field-conversion.ts,
// which gives the same JSON for these.

import { utf8 } from '../base/bytes.ts'
import { hasStackTrace } from '../base/machinery.ts'
import { isJsonScalar, isLiteral } from '../base/plain-data.ts'
import {
  ERROR_KEYS,
  FIELDS_DEPTH_MAX,
  FIELDS_VALUES_MAX,
  type Hide,
  KEY_LENGTH_MAX,
  LOG_FIELDS_BYTES_MAX,
} from './field-conversion.ts'

type Fields = Readonly<Record<string, unknown>>

/** Undefined if the fields need the conversion. It never throws. */
export function plainJsonOf(fields: Fields, hide?: Hide): string | undefined {
  try {
    // A getter could return something else the second time, so the JSON comes from a copy.
    const copy = isLiteral(fields) ? new PlainCopy().of(fields, 0, hide) : undefined
    if (copy === undefined) return undefined
    const json = JSON.stringify(copy)
    const fits =
      3 * json.length <= LOG_FIELDS_BYTES_MAX || utf8(json).length <= LOG_FIELDS_BYTES_MAX
    return fits ? json : undefined
  } catch {
    return undefined
  }
}

/** Its methods return undefined as soon as they meet something that needs the conversion. */
class PlainCopy {
  /** The enclosing object does not count. */
  #valueCount = -1
  #textLength = 0

  of(value: unknown, depth: number, hide: Hide | undefined): unknown {
    if (++this.#valueCount > FIELDS_VALUES_MAX) return undefined
    if (isJsonScalar(value)) return this.#isClean(String(value), hide) ? value : undefined
    if (depth >= FIELDS_DEPTH_MAX) return undefined

    if (isLiteral(value)) {
      const rules = hasStackTrace(value) ? (hide?.forError?.() ?? hide) : hide
      return this.#ofFields(value, Object.keys(value), depth, rules)
    }
    if (Array.isArray(value) && !('toJSON' in value)) return this.#ofItems(value, depth, hide)
    if (!(value instanceof Error) || 'toJSON' in value) return undefined
    const keys = [...ERROR_KEYS, ...Object.keys(value).filter((key) => !ERROR_KEYS.includes(key))]
    return this.#ofFields(value, keys, depth, hide?.forError?.() ?? hide)
  }

  #ofFields(fields: object, keys: readonly string[], depth: number, hide?: Hide): unknown {
    const copy: Record<string, unknown> = {}
    for (const key of keys) {
      const field = (fields as Fields)[key]
      if (field === undefined) continue
      if (key === '__proto__' || key.length > KEY_LENGTH_MAX) return undefined
      if (!this.#isClean(key, hide) || (hide?.field && hide.field(key, field) !== field))
        return undefined
      const copied = this.of(field, depth + 1, hide)
      if (copied === undefined) return undefined
      copy[key] = copied
    }
    return copy
  }

  #ofItems(items: readonly unknown[], depth: number, hide: Hide | undefined): unknown {
    const copy: unknown[] = []
    for (const item of items) {
      if (hide?.item && hide.item(copy.at(-1), item) !== item) return undefined
      const copied = this.of(item, depth + 1, hide)
      if (copied === undefined) return undefined
      copy.push(copied)
    }
    return copy
  }

  #isClean(text: string, hide: Hide | undefined): boolean {
    this.#textLength += text.length
    return this.#textLength <= LOG_FIELDS_BYTES_MAX && (hide === undefined || hide(text) === text)
  }
}
