// Splits an input into lines, with backpressure: unlike readline, it reads the next chunk only
// after the lines of the previous chunk are handled.

import { isUtf8 } from 'node:buffer'
import { notUtf8 } from '../base/text-encoding.ts'
import { GrowingBytes } from './growing-bytes.ts'
import { decodeStream } from './text-decoding.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
/** How many bytes of a bad line are kept: at least 256 characters. */
const BEGINNING_BYTES_MAX = 1_024
export const LINE_NOT_UTF8 = notUtf8('this line')

/**
 * A line that cannot be read, with the reason and its beginning. Invalid UTF-8 in it is replaced by
 * U+FFFD.
 */
export interface BadLine {
  readonly message: string
  readonly beginning: string
}

/** A bad line from readByteLines(). If the line is too long, `bytes` holds only its beginning. */
export interface BadBytes {
  readonly message: string
  readonly bytes: Uint8Array
}

/**
 * Whether a line is empty or has only spaces. Editors and shells leave such lines at the end of a
 * file.
 */
export function isBlank(line: string | BadLine): boolean {
  return typeof line === 'string' && line.trim() === ''
}

/**
 * Reads the lines of an input as soon as they end: with a line feed, a carriage return or both. The
 * last line needs no end. A line is a bad line if it is longer than `lineBytesMax` bytes, is not
 * valid UTF-8, or has a zero byte.
 * @param name the input in error messages.
 * @throws UsageError if the input is not text (decodeStream).
 */
export async function* readLines(
  input: AsyncIterable<Uint8Array>,
  lineBytesMax: number,
  name = 'standard input',
): AsyncGenerator<(string | BadLine)[], void> {
  for await (const lines of readByteLines(input, lineBytesMax, name)) {
    yield lines.map(textOfLine)
  }
}

function textOfLine(line: Uint8Array | BadBytes): string | BadLine {
  if (line instanceof Uint8Array && !line.includes(0)) return decoder.decode(line)
  const { message, bytes } =
    line instanceof Uint8Array ? { message: LINE_NOT_UTF8, bytes: line } : line
  return { message, beginning: decoder.decode(bytes.subarray(0, BEGINNING_BYTES_MAX)) }
}

/**
 * Like readLines(), but the lines stay UTF-8 bytes, which are stored outside the JavaScript heap.
 * They may have zero bytes.
 */
export async function* readByteLines(
  input: AsyncIterable<Uint8Array>,
  lineBytesMax: number,
  name = 'standard input',
): AsyncGenerator<(Uint8Array | BadBytes)[], void> {
  let kept = new GrowingBytes()
  let bytes = 0

  const take = (part: Uint8Array) => {
    bytes += part.length
    // Keep only the beginning of a line that is too long.
    if (bytes <= lineBytesMax || kept.length < BEGINNING_BYTES_MAX) kept.add(part)
  }

  const finish = () => {
    const line = withoutBom(kept.bytes)
    const isLong = bytes > lineBytesMax
    kept = new GrowingBytes()
    bytes = 0
    if (isLong)
      return { message: `this line is too long: the limit is ${lineBytesMax} bytes`, bytes: line }
    return isUtf8(line) ? line : { message: LINE_NOT_UTF8, bytes: line }
  }

  let isReturned = false
  for await (const chunk of decodeStream(input, name)) {
    if (chunk.length === 0) continue
    const lines: (Uint8Array | BadBytes)[] = []
    // Skip the LF of a CRLF that is split across two chunks.
    let start = isReturned && chunk[0] === LINE_FEED ? 1 : 0
    let feed = -1
    let carriageReturn = -1

    for (;;) {
      // Search for the next LF or CR only after passing the previous match, so that no byte is
      // scanned twice.
      if (feed < start) feed = find(chunk, LINE_FEED, start)
      if (carriageReturn < start) carriageReturn = find(chunk, CARRIAGE_RETURN, start)
      const end = Math.min(feed, carriageReturn)
      if (end === chunk.length) break
      take(chunk.subarray(start, end))
      lines.push(finish())
      start = end === carriageReturn && feed === end + 1 ? end + 2 : end + 1
    }

    isReturned = chunk.at(-1) === CARRIAGE_RETURN
    take(chunk.subarray(start))
    if (lines.length > 0) yield lines
  }

  if (bytes > 0) yield [finish()]
}

/** The index of a byte, or the length of the chunk if there is none. */
function find(chunk: Uint8Array, byte: number, start: number): number {
  const index = chunk.indexOf(byte, start)
  return index < 0 ? chunk.length : index
}

const decoder = new TextDecoder('utf-8')

/**
 * Removes a byte-order mark at the beginning of a line, because concatenated files can have one in
 * the middle.
 */
export function withoutBom(line: Uint8Array): Uint8Array {
  return line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? line.subarray(3) : line
}
