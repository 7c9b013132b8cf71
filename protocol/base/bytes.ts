// Reader and Writer for one Uint8Array, and the text form of a uuid. Integers are big-endian in all
// protocols of Lyre. Reader checks all lengths: a read past the end is a WireError and never a
// short result.

import { WireError, type WireErrorCode } from './errors.ts'

/** The uuid of a node as text: 32 lower-case hexadecimal digits without dashes. */
export type Uuid = string

/** An empty array that all code shares. */
export const NO_BYTES: Uint8Array = /* @__PURE__ */ new Uint8Array(0)

const encoder = new TextEncoder()
// Keep a byte order mark: without it, two different group names would become equal.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const HEX_DIGITS = '0123456789abcdef'
const UUID_TEXT = /^[0-9a-f]{32}$/
/** The first size of a Writer's memory. V8 keeps arrays up to this size in its own heap. */
const START_BYTES = 64
/**
 * Texts up to this length are converted character by character, which is faster than TextEncoder
 * and TextDecoder.
 */
const SHORT_TEXT = 32
/** The same for a text that goes into a Writer, which needs no array of its own. */
const COPIED_TEXT = 256
/**
 * Above this length, V8 stores a string that is built by appending as a rope, which takes 32 bytes
 * for each part.
 */
const FLAT_TEXT = 12

/** Whether `text` is a uuid in the form that Lyre uses. */
export function isUuid(text: unknown): text is Uuid {
  return typeof text === 'string' && UUID_TEXT.test(text)
}

/** The 16 bytes of a uuid. */
export function uuidToBytes(uuid: Uuid): Uint8Array {
  return fromHex(uuid)
}

/** The uuid string of 16 bytes. */
export function bytesToUuid(bytes: Uint8Array): Uuid {
  return hexOf(bytes, 0, 16)
}

/** Two lower-case hexadecimal digits for each byte. For short arrays. */
export function toHex(bytes: Uint8Array): string {
  return hexOf(bytes, 0, bytes.length)
}

function hexOf(bytes: Uint8Array, start: number, count: number): string {
  const units = new Array<number>(2 * count)
  for (let index = 0; index < count; index++) {
    const octet = bytes[start + index] as number
    units[2 * index] = HEX_DIGITS.charCodeAt(octet >> 4)
    units[2 * index + 1] = HEX_DIGITS.charCodeAt(octet & 0xf)
  }
  // Build a flat string. V8 would flatten a concatenated one at map lookups, which happen for each
  // beacon.
  return String.fromCharCode(...units)
}

/** The bytes of valid hexadecimal digits. */
export function fromHex(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length / 2)
  for (let index = 0; index < text.length; index++) {
    const digit = text.charCodeAt(index)
    const value = (digit & 0xf) + (digit > 0x39 ? 9 : 0)
    bytes[index >> 1] = 16 * (bytes[index >> 1] as number) + value
  }
  return bytes
}

/**
 * Makes a uuid of version 4 (RFC 9562, section 5.4).
 * @param random 16 random bytes.
 */
export function createUuid(random: Uint8Array): Uuid {
  const bytes = Uint8Array.from(random)
  bytes[6] = ((bytes[6] as number) & 0x0f) | 0x40
  bytes[8] = ((bytes[8] as number) & 0x3f) | 0x80
  return bytesToUuid(bytes)
}

/** Whether the 16 bytes from `start` on are this uuid. */
export function isUuidOf(bytes: Uint8Array, start: number, uuid: Uuid): boolean {
  for (let index = 0; index < 16; index++) {
    const octet = bytes[start + index] as number
    if (HEX_DIGITS.charCodeAt(octet >> 4) !== uuid.charCodeAt(2 * index)) return false
    if (HEX_DIGITS.charCodeAt(octet & 0xf) !== uuid.charCodeAt(2 * index + 1)) return false
  }
  return true
}

/** UTF-8 bytes of a text. */
export function utf8(text: string): Uint8Array {
  if (text.length > SHORT_TEXT) return encoder.encode(text)
  const bytes = new Uint8Array(text.length)
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index)
    if (unit > 0x7f) return encoder.encode(text)
    bytes[index] = unit
  }
  return bytes
}

/** Decodes UTF-8. Invalid bytes become U+FFFD, because some peers cut a character in two. */
export function fromUtf8(bytes: Uint8Array): string {
  // Most names are short ASCII. For them, a TextDecoder would cost more than the rest of the
  // message.
  if (bytes.length > FLAT_TEXT) return decoder.decode(bytes)
  let text = ''
  for (const octet of bytes) {
    if (octet > 0x7f) return decoder.decode(bytes)
    text += String.fromCharCode(octet)
  }
  return text
}

/** The beginning of a text, at most `bytesMax` bytes of UTF-8. It never ends within a character. */
export function cut(text: string, bytesMax: number): string {
  if (text.length * 3 <= bytesMax) return text
  const bytes = utf8(text)
  if (bytes.length <= bytesMax) return text
  let end = bytesMax
  while (((bytes[end] as number) & 0xc0) === 0x80) end--
  return fromUtf8(bytes.subarray(0, end))
}

// A cache that interns short strings, because messages repeat group names. A new string has to be
// hashed for each map lookup, while the cached one already has its hash. This saves half a
// microsecond and 300 bytes of garbage for each JOIN.
const TEXTS = 256
const texts: string[] = /* @__PURE__ */ new Array(TEXTS).fill('')

/** The interned string for these bytes. Undefined if they are not short ASCII. */
function internedText(octets: Uint8Array, start: number, size: number): string | undefined {
  if (size > SHORT_TEXT) return undefined
  let hash = size
  for (let index = start; index < start + size; index++) {
    const octet = octets[index] as number
    if (octet > 0x7f) return undefined
    hash = (31 * hash + octet) | 0
  }
  const slot = (hash ^ (hash >>> 8)) & (TEXTS - 1)
  const text = texts[slot] as string
  if (text.length === size && isText(octets, start, text)) return text
  let made = ''
  for (let index = start; index < start + size; index++) {
    made += String.fromCharCode(octets[index] as number)
  }
  texts[slot] = made
  return made
}

function isText(octets: Uint8Array, start: number, text: string): boolean {
  for (let index = 0; index < text.length; index++) {
    if (octets[start + index] !== text.charCodeAt(index)) return false
  }
  return true
}

/** A new array with the bytes of all parts. */
export function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    whole.set(part, at)
    at += part.length
  }
  return whole
}

/** Compares in constant time, so that the time does not show where the difference is. */
export function isEqual(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  let difference = 0
  for (let index = 0; index < one.length; index++) {
    difference |= (one[index] as number) ^ (other[index] as number)
  }
  return difference === 0
}

/** Reads one Uint8Array from start to end. Methods that return bytes return views, not copies. */
export class Reader {
  readonly #bytes: Uint8Array
  readonly #rule: string
  readonly #code: WireErrorCode | undefined
  #offset: number
  readonly #end: number

  /**
   * @param rule the rule that a WireError cites.
   * @param options the range of bytes to read, by default all, and the `code` of a WireError.
   */
  constructor(
    bytes: Uint8Array,
    rule: string,
    options?: { readonly start?: number; readonly end?: number; readonly code?: WireErrorCode },
  ) {
    this.#bytes = bytes
    this.#rule = rule
    this.#code = options?.code
    this.#offset = options?.start ?? 0
    this.#end = options?.end ?? bytes.length
  }

  get left(): number {
    return this.#end - this.#offset
  }

  /** @throws WireError if fewer than `count` bytes are left. The methods below do the same. */
  bytes(count: number): Uint8Array {
    const start = this.#take(count)
    return this.#bytes.subarray(start, this.#offset)
  }

  /** The next bytes as toHex() writes them. */
  hex(count: number): string {
    return hexOf(this.#bytes, this.#take(count), count)
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number
  }

  u16(): number {
    const start = this.#take(2)
    return (this.#bytes[start] as number) * 0x100 + (this.#bytes[start + 1] as number)
  }

  u32(): number {
    const start = this.#take(4)
    const bytes = this.#bytes
    const high = ((bytes[start] as number) << 8) | (bytes[start + 1] as number)
    const low = ((bytes[start + 2] as number) << 8) | (bytes[start + 3] as number)
    return high * 0x10000 + low
  }

  /** @throws WireError also above 2^53 - 1, because no valid count is that large. */
  u64(): number {
    const value = this.u32() * 0x100000000 + this.u32()
    if (!Number.isSafeInteger(value))
      throw new WireError(this.#rule, 'a number above 2^53 - 1', this.#code)
    return value
  }

  skip(count: number): void {
    this.#take(count)
  }

  /** A text with a 1-byte length. */
  text1(): string {
    const size = this.u8()
    const start = this.#take(size)
    return (
      internedText(this.#bytes, start, size) ?? fromUtf8(this.#bytes.subarray(start, start + size))
    )
  }

  /**
   * A text with a 4-byte length.
   * @throws WireError that cites `rule`, also if the text is longer than `bytesMax`.
   */
  text4({ bytesMax, rule }: { readonly bytesMax: number; readonly rule: string }): string {
    const size = this.u32()
    if (size > bytesMax) throw new WireError(rule, `a text of ${size} bytes, limit ${bytesMax}`)
    return fromUtf8(this.bytes(size))
  }

  /** All bytes that are left. */
  rest(): Uint8Array {
    return this.bytes(this.left)
  }

  /** @throws WireError if bytes are left, because the sender then uses another protocol. */
  end(): void {
    if (this.left > 0) throw new WireError(this.#rule, `${this.left} bytes too many`, this.#code)
  }

  #take(count: number): number {
    const start = this.#offset
    if (count > this.#end - start) {
      throw new WireError(
        this.#rule,
        `${count} bytes were announced, but only ${this.left} arrived`,
        this.#code,
      )
    }
    this.#offset = start + count
    return start
  }
}

/** Writes bytes into memory that grows. The caller has to check the limits of the fields. */
export class Writer {
  #bytes = new Uint8Array(START_BYTES)
  #size = 0

  /** The memory of the writer. The first `size` bytes were written. Writing more can replace it. */
  get octets(): Uint8Array {
    return this.#bytes
  }

  get size(): number {
    return this.#size
  }

  bytes(bytes: Uint8Array): this {
    const start = this.#grow(bytes.length)
    this.#bytes.set(bytes, start)
    return this
  }

  u8(value: number): this {
    const start = this.#grow(1)
    this.#bytes[start] = value
    return this
  }

  u16(value: number): this {
    const start = this.#grow(2)
    this.#bytes[start] = value >>> 8
    this.#bytes[start + 1] = value
    return this
  }

  u32(value: number): this {
    const start = this.#grow(4)
    const bytes = this.#bytes
    bytes[start] = value >>> 24
    bytes[start + 1] = value >>> 16
    bytes[start + 2] = value >>> 8
    bytes[start + 3] = value
    return this
  }

  /** A whole number from 0 to 2^53 - 1. */
  u64(value: number): this {
    return this.u32(Math.floor(value / 0x100000000)).u32(value % 0x100000000)
  }

  /** A text with a 1-byte length. It must have at most 255 bytes of UTF-8. */
  text1(text: string): this {
    const start = this.#grow(1)
    this.text(text)
    this.#bytes[start] = this.#size - start - 1
    return this
  }

  /** A text without a length. Copying ASCII is faster than an array of its own from TextEncoder. */
  text(text: string): this {
    if (text.length > COPIED_TEXT) return this.bytes(utf8(text))
    const start = this.#grow(text.length)
    const octets = this.#bytes
    for (let index = 0; index < text.length; index++) {
      const unit = text.charCodeAt(index)
      if (unit > 0x7f) {
        this.#size = start
        return this.bytes(utf8(text))
      }
      octets[start + index] = unit
    }
    return this
  }

  /** A text with a 4-byte length. */
  text4(text: string): this {
    const bytes = utf8(text)
    return this.u32(bytes.length).bytes(bytes)
  }

  /** A binary string, which has one character for each byte. */
  binary(text: string): this {
    const start = this.#grow(text.length)
    const octets = this.#bytes
    for (let index = 0; index < text.length; index++) octets[start + index] = text.charCodeAt(index)
    return this
  }

  /** What was written, without a copy. It is valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#size)
  }

  /** Makes room for this many more bytes, because growing in steps leaves garbage. */
  reserve(count: number): this {
    this.#size = this.#grow(count)
    return this
  }

  /** Discards what was written. */
  clear(): this {
    this.#size = 0
    return this
  }

  /** Returns what was written. After clear() the writer can be used again. */
  finish(): Uint8Array {
    const size = this.#size
    // A view of such a small array costs several times as much as a copy, because V8 first moves
    // the array out of its heap.
    if (this.#bytes.length === START_BYTES) return this.#bytes.slice(0, size)
    const bytes = this.#bytes.subarray(0, size)
    this.#bytes = new Uint8Array(START_BYTES)
    return bytes
  }

  #grow(count: number): number {
    const start = this.#size
    this.#size = start + count
    if (this.#size > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.#size, 2 * this.#bytes.length))
      larger.set(this.#bytes)
      this.#bytes = larger
    }
    return start
  }
}
