// The records in the files of feeds and maps: a marker, a length, a checksum and a body. storage.md
// of feeds, section 2.

import { Reader, utf8, Writer } from './bytes.ts'

/** The bytes of a record before its body. */
export const FRAME_BYTES = 12
const MARKER = Uint8Array.of(0xf5, 0x4c, 0x79, 0x72)

let table: Int32Array | undefined

/** A record with a valid checksum. */
export interface StoredRecord {
  /** Where it begins in its file. */
  readonly offset: number
  /** Where the next one begins. */
  readonly end: number
  /** A view into the bytes that were read, not a copy. */
  readonly body: Uint8Array
}

/**
 * The CRC-32 of zlib.
 * @param before the CRC of the bytes before these.
 */
export function crc32(bytes: Uint8Array, before = 0): number {
  table ??= Int32Array.from({ length: 256 }, (_, value) => {
    for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? 0xedb88320 : 0)
    return value
  })
  const steps = table
  let crc = ~before
  for (let index = 0; index < bytes.length; index++) {
    crc = (steps[(crc ^ (bytes[index] as number)) & 0xff] as number) ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

/**
 * The checksum covers file name and offset, so a record is invalid elsewhere: inside an entry, or
 * in a reused disk block.
 */
function checksumOf(file: string, offset: number, body: Uint8Array): number {
  // Two short texts are encoded much faster than one long text.
  return crc32(body, crc32(utf8(`@${offset}`), crc32(utf8(file))))
}

/**
 * Adds a record to the bytes in `into`.
 * @param offset where the record will begin in the file with this name.
 */
export function writeRecord(into: Writer, file: string, offset: number, body: Uint8Array): Writer {
  into.bytes(MARKER).u32(body.length)
  return into.u32(checksumOf(file, offset, body)).bytes(body)
}

/**
 * Yields the intact records in `bytes`, and skips all other bytes.
 * @param offset where `bytes` begins in the file.
 */
export function* recordsIn(
  file: string,
  offset: number,
  bytes: Uint8Array,
): Iterable<StoredRecord> {
  let at = bytes.indexOf(MARKER[0] as number)
  while (at >= 0 && at + FRAME_BYTES <= bytes.length) {
    const body = bodyAt(file, offset + at, bytes.subarray(at))
    const end = at + (body === undefined ? 1 : FRAME_BYTES + body.length)
    if (body !== undefined) yield { offset: offset + at, end: offset + end, body }
    at = bytes.indexOf(MARKER[0] as number, end)
  }
}

function bodyAt(file: string, offset: number, bytes: Uint8Array): Uint8Array | undefined {
  const reader = new Reader(bytes, 'storage.md 2.1')
  if (MARKER.some((octet) => octet !== reader.u8())) return undefined
  const length = reader.u32()
  const checksum = reader.u32()
  if (length > reader.left) return undefined
  const body = reader.bytes(length)
  return checksumOf(file, offset, body) === checksum ? body : undefined
}

/**
 * Encodes a journal's state file as one record.
 * @param count how many states were saved before.
 */
export function encodeState(file: string, count: number, state: Uint8Array): Uint8Array {
  return writeRecord(new Writer(), file, 0, new Writer().u64(count).bytes(state).finish()).finish()
}

/** @returns undefined if the file is damaged. */
export function decodeState(
  file: string,
  bytes: Uint8Array,
): { readonly count: number; readonly state: Uint8Array } | undefined {
  const body = bytes.length < FRAME_BYTES ? undefined : bodyAt(file, 0, bytes)
  if (body === undefined || body.length < 8) return undefined
  const reader = new Reader(body, 'storage.md 6.1')
  return { count: reader.u64(), state: reader.rest() }
}
