// The fields that messages and saved state share: numbers, names, ranges, epoch ranges and branch
// positions.
// Spec: feeds.md.

import type { Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  bytesToName,
  EPOCH_RANGES_MAX,
  type EpochRange,
  NAME_BYTES,
  nameToBytes,
} from './epoch-ranges.ts'
import type { BranchPosition } from './history-comparison.ts'
import { type Range, unite } from './ranges.ts'

/** The section of the specification that a WireError cites for malformed bytes. */
export const GRAMMAR = 'feeds.md 2.1'
/** The most ranges in a set. */
export const RANGES_MAX = 256
/** The most branch positions of one origin. */
export const BRANCH_POSITIONS_MAX = 256
/** Well below 2^53, so that sums of a few numbers are still safe integers. */
export const NUMBER_MAX = 2 ** 50

/** Writes a varint: groups of seven bits, the lowest first. */
export function writeNumber(writer: Writer, value: number): void {
  let rest = Math.max(0, Math.min(NUMBER_MAX, Math.round(value)))
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) writer.u8(0x80 | (rest % 0x80))
  writer.u8(rest)
}

/**
 * Reads a varint.
 * @throws WireError if it exceeds `max`. The other read functions also throw WireError.
 */
export function readNumber(reader: Reader, max = NUMBER_MAX): number {
  let value = 0
  for (let unit = 1; unit <= NUMBER_MAX; unit *= 0x80) {
    const octet = reader.u8()
    value += (octet & 0x7f) * unit
    if (value > max) break
    if (octet < 0x80) return value
  }
  throw new WireError(GRAMMAR, `a number above ${max}`)
}

/** Writes the name of an epoch, an origin or a log. */
export function writeName(writer: Writer, name: string): void {
  writer.bytes(nameToBytes(name))
}

/** Reads the name of an epoch, an origin or a log. */
export function readName(reader: Reader): string {
  return bytesToName(reader.bytes(NAME_BYTES))
}

/**
 * Reads the name of a node. Refuses a long one with invalid UTF-8, because U+FFFD takes 3 bytes and
 * could overflow on re-encoding.
 */
export function readText(reader: Reader): string {
  const text = reader.text1()
  if (text.length > 85 && text.includes('\ufffd')) throw new WireError(GRAMMAR, 'invalid UTF-8')
  return text
}

/** Writes a count, and then each item. */
export function writeList<Item>(
  writer: Writer,
  items: readonly Item[],
  write: (writer: Writer, item: Item) => void,
): void {
  writeNumber(writer, items.length)
  for (const item of items) write(writer, item)
}

/** Reads a count, and then each item. */
export function readList<Item>(
  reader: Reader,
  countMax: number,
  read: (reader: Reader) => Item,
): Item[] {
  const items: Item[] = []
  for (let count = readNumber(reader, countMax); count > 0; count--) items.push(read(reader))
  return items
}

/** Ranges are delta-encoded, so the format cannot express a wrong order. */
function rangeWriter(): (writer: Writer, range: Range) => void {
  let next = 1
  return (writer, { first, last }) => {
    writeNumber(writer, first - next)
    writeNumber(writer, last - first)
    next = last + 1
  }
}

function rangeReader(): (reader: Reader) => Range {
  let next = 1
  return (reader) => {
    const first = next + readNumber(reader, NUMBER_MAX - next)
    const last = first + readNumber(reader, NUMBER_MAX - first)
    next = last + 1
    return { first, last }
  }
}

/** Writes a set of numbers. */
export function writeRanges(writer: Writer, ranges: readonly Range[]): void {
  writeList(writer, ranges.slice(-RANGES_MAX), rangeWriter())
}

/** Reads a set of numbers. */
export function readRanges(reader: Reader): Range[] {
  return unite(readList(reader, RANGES_MAX, rangeReader()))
}

/** Writes ascending epoch ranges. */
export function writeEpochRanges(writer: Writer, epochRanges: readonly EpochRange[]): void {
  const writeRange = rangeWriter()
  writeList(writer, epochRanges, (_, epochRange) => {
    writeName(writer, epochRange.epoch)
    writeRange(writer, epochRange)
  })
}

/** Reads ascending epoch ranges of different epochs, at least `countMin`. */
export function readEpochRanges(reader: Reader, countMin = 1): EpochRange[] {
  const readRange = rangeReader()
  const epochRanges = readList(reader, EPOCH_RANGES_MAX, () => ({
    epoch: readName(reader),
    ...readRange(reader),
  }))
  if (
    epochRanges.length < countMin ||
    new Set(epochRanges.map(({ epoch }) => epoch)).size < epochRanges.length
  ) {
    throw new WireError(GRAMMAR, 'a history without an epoch, or with one twice')
  }
  return epochRanges
}

/** Writes the branch positions of one origin. */
export function writeBranchPositions(
  writer: Writer,
  branchPositions: readonly BranchPosition[],
): void {
  writeList(writer, branchPositions, (_, { epochRanges, ranges, passed }) => {
    writeEpochRanges(writer, epochRanges)
    writeRanges(writer, ranges)
    writeRanges(writer, passed)
  })
}

/** Reads the branch positions of one origin. */
export function readBranchPositions(reader: Reader): BranchPosition[] {
  return readList(reader, BRANCH_POSITIONS_MAX, () => ({
    epochRanges: readEpochRanges(reader),
    ranges: readRanges(reader),
    passed: readRanges(reader),
  }))
}
