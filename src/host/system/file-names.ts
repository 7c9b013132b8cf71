// Names of files are bytes on Linux. Each byte that is not UTF-8 becomes a lone surrogate, which no
// correct name has.

import { isUtf8 } from 'node:buffer'

const ESCAPE = 0xdc00
/**
 * Matches the lone surrogate that stands for an invalid byte. The flag `u` keeps it from matching
 * half of a surrogate pair.
 */
const ESCAPED = /([\udc80-\udcff])/u
const CHARACTER_BYTES = [1, 2, 3, 4]

/** A path as Node.js takes it. */
export function encodePath(path: string): string | Buffer {
  if (!ESCAPED.test(path) || process.platform === 'win32') return path
  const encode = (part: string, index: number) =>
    index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE)
  return Buffer.concat(path.split(ESCAPED).map(encode))
}

/** Decodes a path losslessly, so that encodePath() returns the same bytes. */
export function decodePath(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString()
  let text = ''
  for (let at = 0; at < bytes.length; ) {
    const count = CHARACTER_BYTES.find((count) => isUtf8(bytes.subarray(at, at + count)))
    text += count
      ? bytes.toString('utf8', at, at + count)
      : String.fromCharCode(ESCAPE + (bytes[at] as number))
    at += count ?? 1
  }
  return text
}
