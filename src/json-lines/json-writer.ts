// Writes JSON. A 64 MiB message can expand to 400 million characters, so long values are serialized
// lazily, in pieces.

import { randomUUID } from 'node:crypto'

/**
 * The size of each piece of a long value. Shorter values are converted at once. A multiple of 3, so
 * that base64 pieces can be joined.
 */
export const PIECE_BYTES = 49_152
/**
 * Stands in for a LongJson while the rest is written. It is random, so that no peer can forge it.
 */
const PLACEHOLDER = randomUUID()
/** JSON.stringify() leaves these control characters as they are. */
const CONTROLS = /[\u007f-\u009f\u2028\u2029]/g
/** A lookup table by character code, because formatting each escape takes several times as long. */
const ESCAPES: Readonly<Record<number, string>> = Object.fromEntries(
  [...Array.from({ length: 33 }, (_, index) => 0x7f + index), 0x2028, 0x2029].map((code) => [
    code,
    `\\u${code.toString(16).padStart(4, '0')}`,
  ]),
)

/**
 * JSON that is serialized lazily, in pieces. It can stand for a value in the argument of
 * encodeJson().
 */
export class LongJson {
  /** How many bytes of memory this object retains. */
  readonly bytes: number
  /** Its text, without control characters. */
  readonly pieces: () => Iterable<string>

  constructor(bytes: number, pieces: () => Iterable<string>) {
    this.bytes = bytes
    this.pieces = pieces
  }
}

/** The JSON of a value, with a prefix and a suffix. Control characters are escaped. */
export function encodeJson(value: unknown, before: string, after: string): string | LongJson {
  const long: LongJson[] = []
  const json = JSON.stringify(value, (_, item: unknown) =>
    item instanceof LongJson && long.push(item) ? PLACEHOLDER : item,
  )
  if (long.length === 0 && json.length < PIECE_BYTES) return before + withoutControls(json) + after
  const between = Buffer.from(json)
  const placeholder = `"${PLACEHOLDER}"`
  return new LongJson(
    long.reduce((sum, { bytes }) => sum + bytes, between.length),
    function* () {
      yield before
      let start = 0
      for (const part of long) {
        const end = between.indexOf(placeholder, start)
        for (const text of decoded(between.subarray(start, end))) yield withoutControls(text)
        yield* part.pieces()
        start = end + placeholder.length
      }
      for (const text of decoded(between.subarray(start))) yield withoutControls(text)
      yield after
    },
  )
}

/** The text of a result of encodeJson(). */
export function piecesOf(json: string | LongJson): Iterable<string> {
  return typeof json === 'string' ? [json] : json.pieces()
}

/** Valid UTF-8 as a JSON string. */
export function longText(utf8: Buffer): LongJson {
  return new LongJson(utf8.length, function* () {
    yield '"'
    for (const text of decoded(utf8)) yield withoutControls(JSON.stringify(text).slice(1, -1))
    yield '"'
  })
}

/** Bytes as a JSON string in base64. */
export function longBase64(bytes: Buffer): LongJson {
  return new LongJson(bytes.length, function* () {
    yield '"'
    for (let start = 0; start < bytes.length; start += PIECE_BYTES) {
      yield bytes.toString('base64', start, start + PIECE_BYTES)
    }
    yield '"'
  })
}

/** Decodes UTF-8 in pieces of whole characters. */
function* decoded(utf8: Buffer): Generator<string, void> {
  for (let start = 0, end = 0; start < utf8.length; start = end) {
    end = start + PIECE_BYTES
    while ((utf8[end] as number) >> 6 === 2) end++
    yield utf8.toString('utf8', start, end)
  }
}

function withoutControls(json: string): string {
  return json.replaceAll(CONTROLS, (character) => ESCAPES[character.charCodeAt(0)] as string)
}
