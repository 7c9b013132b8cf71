// The record that fills the last block of a segment. An append that overwrites it leaves the size
// of the file as it is, so its sync writes one block and no metadata. storage.md, section 11.

import { isEqual, NO_BYTES, utf8, Writer } from '../base/bytes.ts'
import { crc32, FRAME_BYTES, type StoredRecord, writeRecord } from '../base/checksummed-records.ts'
import { BLOCK_BYTES } from './retention.ts'

const PADDING = 0
/** A power cut leaves each sector either old or new. */
const SECTOR_BYTES = 512
/** The marker and the length, which are the fewest bytes that tell padding from another record. */
const DISTINCT_BYTES = 8

/** The bytes from an offset to the next multiple of `unit`. */
function restOf(unit: number, offset: number): number {
  return unit - (offset % unit)
}

/** The padding behind records that end at `offset`. It is empty where storage.md 11.1 has none. */
export function paddingAt(file: string, offset: number): Uint8Array {
  const size = restOf(BLOCK_BYTES, offset)
  const isLengthSplit = restOf(SECTOR_BYTES, offset) === DISTINCT_BYTES - 1
  if (size <= FRAME_BYTES || size === BLOCK_BYTES || isLengthSplit) return NO_BYTES

  // The filler depends on the offset, so that each sector shows which padding it belongs to.
  const filler = new Writer().u32(crc32(utf8(`${file}@${offset}`))).finish()
  const body = new Uint8Array(size - FRAME_BYTES)
  body.set(filler.slice(0, body.length))
  for (let filled = filler.length; filled < body.length; filled *= 2) {
    body.copyWithin(filled, 0, filled)
  }
  body[0] = PADDING
  return writeRecord(new Writer(), file, offset, body).finish()
}

/** Whether a record of a segment is padding. */
export function isPadding({ body }: StoredRecord): boolean {
  return body[0] === PADDING
}

/**
 * The size of a segment without its padding, and without the remains of a torn write over that
 * padding (storage.md 11.2). Damaged bytes stay part of the size.
 * @param records the valid records in `bytes`, except padding.
 */
export function unpaddedSizeOf(
  file: string,
  bytes: Uint8Array,
  records: readonly StoredRecord[],
): number {
  let size = records.find(({ end }) => hasSectorOfPadding(file, bytes, end))?.end
  for (const { offset, end } of records) if (offset === size) size = end
  return size ?? bytes.length
}

/** A finished write replaces all of the padding, so one sector proves that none has finished. */
function hasSectorOfPadding(file: string, bytes: Uint8Array, offset: number): boolean {
  // Earlier releases append behind padding, so it means nothing before the last block.
  if (bytes.length > offset + restOf(BLOCK_BYTES, offset)) return false

  const padding = paddingAt(file, offset)
  for (let start = 0; start < padding.length; ) {
    const end = start + restOf(SECTOR_BYTES, offset + start)
    const found = bytes.subarray(offset + start, offset + end)
    if (found.length >= DISTINCT_BYTES && isEqual(found, padding.subarray(start, end))) return true
    start = end
  }
  return false
}
