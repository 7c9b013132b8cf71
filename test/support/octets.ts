/** Bytes for tests: joined, split, compared, and patterns in which neighbours differ. */

import { createHash } from 'node:crypto'

export function concat(...parts: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let offset = 0
  for (const part of parts) {
    joined.set(part, offset)
    offset += part.length
  }
  return joined
}

/** `size` bytes: byte i is i modulo 251, a prime, so that no power of two hides a shift. */
export function pattern(size: number): Uint8Array {
  const bytes = new Uint8Array(size)
  for (let index = 0; index < Math.min(size, 251); index++) bytes[index] = index
  for (let filled = 251; filled < size; filled *= 2) bytes.copyWithin(filled, 0, filled)
  return bytes
}

/** Equal bytes give equal text: hexadecimal digits, or the SHA-256 of long data. */
export function digest(bytes: Uint8Array): string {
  const long = bytes.length > 64
  return long
    ? createHash('sha256').update(bytes).digest('hex')
    : Buffer.from(bytes).toString('hex')
}

/** Splits `bytes` at each of `places`, taken modulo its length, into separate arrays. */
export function slice(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const cuts = places.map((place) => place % (bytes.length + 1)).sort((a, b) => a - b)
  return [0, ...cuts].map((start, index) => bytes.slice(start, cuts[index] ?? bytes.length))
}
