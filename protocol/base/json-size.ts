// Measures JSON without parsing it. Parsed JSON can take thirty times its bytes, so foreign JSON is
// measured first.

/**
 * The limit for JSON that is parsed outside of a node. It equals the default of
 * `limits.jsonBytesMax`.
 */
export const JSON_BYTES_MAX = 16_777_216
/** Deeper JSON would exceed the stack of programs that walk through it. */
export const JSON_DEPTH_MAX = 1_000
/** The number of values is limited to the byte limit divided by this. */
const BYTES_PER_VALUE = 16
/** An object with unusual keys takes up to 450 bytes, so it counts as several values. */
const OBJECT_VALUES = 4

/** What parsing a text of JSON would create. */
export interface JsonSize {
  readonly bytes: number
  /**
   * The number of items in all arrays and objects. An empty array or object counts as 1, and each
   * object adds 3 more.
   */
  readonly values: number
  readonly depth: number
}

/** Measures JSON in UTF-8, in linear time. It need not be valid. */
export function measureJson(json: Uint8Array): JsonSize {
  const bytes = json.length
  let values = 0
  let level = 0
  let depth = 0
  for (let index = 0; index < bytes; index++) {
    const byte = json[index]
    if (byte === 0x22) {
      // A backslash also skips the quote after it.
      while (++index < bytes && json[index] !== 0x22) if (json[index] === 0x5c) index++
    } else if (byte === 0x2c) values++
    else if (byte === 0x5b || byte === 0x7b) {
      values += byte === 0x7b ? OBJECT_VALUES : 1
      if (++level > depth) depth = level
    } else if (byte === 0x5d || byte === 0x7d) level--
  }
  return { bytes, values, depth }
}

/**
 * Describes the limit that JSON of this size exceeds, as a phrase to follow "it has". Undefined if
 * the JSON may be parsed.
 */
export function jsonExcess(
  { bytes, values, depth }: JsonSize,
  bytesMax: number,
): string | undefined {
  const valuesMax = Math.ceil(bytesMax / BYTES_PER_VALUE)
  if (depth > JSON_DEPTH_MAX) return `more than ${JSON_DEPTH_MAX} levels of nesting`
  if (bytes > bytesMax) return `${bytes} bytes of JSON, and the limit is ${bytesMax}`
  if (values > valuesMax) return `${values} values, and the limit is ${valuesMax}`
  return undefined
}
