// Reads the segments of a log, and detects damage while doing so.

import { recordsIn } from '../../../../protocol/base/checksummed-records.ts'
import { type Batch, batchFrom } from '../../../../protocol/feeds/batch.ts'
import { ageAt, type Stamp, type StampedAge } from '../../../../protocol/feeds/entry-ages.ts'
import type { EpochRange } from '../../../../protocol/feeds/epoch-ranges.ts'
import { rangeAt } from '../../../../protocol/feeds/ranges.ts'
import {
  BATCH_OVERHEAD_BYTES,
  bytesOfBatch,
  countFitting,
  decodeBody,
  epochRangesAfter,
  type Header,
  type StoredBatch,
} from '../../../../protocol/feeds/segment.ts'
import type { Log, Segment } from './log.ts'

/** A segment is read in pieces of this size. Most records are smaller. */
const PIECE_BYTES = 128 * 1_024

interface Found {
  readonly offset: number
  readonly end: number
  readonly content: Header | StoredBatch
}

/**
 * Yields the valid records of a segment from the offset `start` on, in one array per piece read.
 */
async function* piecesOf(log: Log, segment: Segment, start: number): AsyncIterable<Found[]> {
  const { size } = segment
  // Ignore records past the limit: a torn end may become readable later, but the next segment has
  // reused its entry numbers.
  const limit = log.endOf(segment)
  const file = log.fileOf(segment.first)
  for (let length = PIECE_BYTES; start < size; ) {
    const end = Math.min(size, start + length)
    const piece: Found[] = []
    for (const record of recordsIn(file, start, await log.bytesOf(segment, start, end))) {
      const content = decodeBody(record.body)
      if (content === undefined || ('batch' in content && content.batch.first >= limit)) continue
      piece.push({ offset: record.offset, end: record.end, content })
    }
    yield piece
    if (end === size) return
    start = piece.at(-1)?.end ?? start
    length = piece.length === 0 ? 2 * length : PIECE_BYTES
  }
}

/**
 * Reads consecutive batches from entry `from` up to a hole or the segment's end. Empty if the log
 * lacks that entry.
 */
export async function readBatches(
  log: Log,
  from: number,
  bytesMax: number,
  now: () => Stamp,
): Promise<Batch[]> {
  if (rangeAt(log.summary.ranges, from) === undefined) return []
  const segment = log.segments.findLast(({ first }) => first <= from) as Segment
  let end = log.endOf(segment)

  const batches: Batch[] = []
  const seekPoint = log.seekPointBefore(segment, from)
  let next = from
  let holeFirst = seekPoint.first
  let left = bytesMax
  search: for await (const piece of piecesOf(log, segment, seekPoint.offset)) {
    const instant = now()
    for (const { offset, content } of piece) {
      if (!('batch' in content)) continue
      const { first, entries } = content.batch
      if (first + entries.length <= next) {
        holeFirst = first + entries.length
        continue
      }
      if (first > next) {
        end = first
        break search
      }

      const rest = batchFrom(content.batch, next)
      const count = countFitting(rest.entries, 0, left - BATCH_OVERHEAD_BYTES)
      const taken = { ...rest, entries: rest.entries.slice(0, count) }
      left -= bytesOfBatch(taken)
      if (left >= 0 || batches.length === 0) {
        const age = ageAt({ age: rest.age, stamp: content.stamp }, instant)
        batches.push({ ...taken, age, writer: content.writer })
        next += count
      }

      if (left > 0 && count === rest.entries.length) continue
      log.remember({ segment, first, offset })
      return batches
    }
  }

  // Report damage only if the segment is still listed, because retention may have deleted it during
  // the read.
  if (batches.length === 0 && log.segments.includes(segment)) {
    log.lose(segment, { first: holeFirst, last: end - 1 })
  }
  return batches
}

/**
 * The epoch range that contains an entry number. Reads the segments if the range is no longer in
 * memory.
 */
export async function findEpochRange(log: Log, number: number): Promise<EpochRange | undefined> {
  const known = rangeAt(log.epochRanges, number)
  if (known !== undefined || number > log.span.last) return known
  const index = log.segments.findLastIndex(({ first }) => first <= number)
  let found: EpochRange | undefined
  let tip: EpochRange | undefined
  for (const segment of log.segments.slice(Math.max(0, index))) {
    for await (const piece of piecesOf(log, segment, 0)) {
      for (const { content } of piece) {
        for (const epochRange of 'batch' in content
          ? epochRangesAfter(content.batch, tip)
          : content.epochRanges) {
          if (epochRange.first > number && epochRange.epoch !== found?.epoch) return found
          if (epochRange.last >= number) found = epochRange
          tip = epochRange
        }
      }
    }
  }
  return found
}

/** The age of the last batch in a segment. Undefined if it has no whole batch. */
export async function newestOf(log: Log, segment: Segment): Promise<StampedAge | undefined> {
  if (segment.newest !== undefined) return segment.newest
  let newest: StampedAge | undefined
  for await (const piece of piecesOf(log, segment, 0)) {
    for (const { content } of piece) {
      if ('batch' in content) newest = { age: content.batch.age, stamp: content.stamp }
    }
  }
  segment.newest = newest
  return newest
}
