// The bodies of the records in a segment: its header and its batches. storage.md, section 3.

import { Reader, utf8, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { type Batch, type Entry, epochRangeOf, predecessorOf } from './batch.ts'
import type { Stamp } from './entry-ages.ts'
import { bytesToName, type EpochRange, NAME_BYTES, nameToBytes } from './epoch-ranges.ts'

const RULE = 'storage.md 3.1'
const HEADER = 1
const BATCH = 2
const HAS_PARENT = 1
const IS_EXACT = 2
const IS_JSON = 1
const HAS_TO = 2
const EXPIRES = 4
/** The most bytes of the record of a batch besides its entries. */
export const BATCH_OVERHEAD_BYTES = 350

/** Each record repeats the origin and the writer, so that a damaged header loses no batch. */
export interface Provenance {
  readonly origin: string
  readonly writer: string
  /** When the record was made. */
  readonly stamp: Stamp
}

/** The first record of a segment. It summarizes the history before the segment. */
export interface Header extends Provenance {
  readonly since: number
  readonly epochRanges: readonly EpochRange[]
}

/** A stored batch. Its age is as of `stamp`. */
export interface StoredBatch extends Provenance {
  readonly batch: Batch
}

const readName = (reader: Reader) => bytesToName(reader.bytes(NAME_BYTES))

/** Adds a stamp to the bytes in `into`. */
export function writeStamp(into: Writer, { boot, uptime, time }: Stamp): Writer {
  return into.bytes(nameToBytes(boot)).u64(uptime).u64(time)
}

/** @throws WireError if bytes are missing. */
export function readStamp(reader: Reader): Stamp {
  return { boot: readName(reader), uptime: reader.u64(), time: reader.u64() }
}

/** The body of a record. */
export function encodeBody(content: Header | StoredBatch): Uint8Array {
  const body = new Writer().u8('batch' in content ? BATCH : HEADER)
  writeStamp(body.bytes(nameToBytes(content.origin)).text1(content.writer), content.stamp)
  if ('batch' in content) return writeBatch(body, content.batch).finish()
  body.u64(content.since)
  for (const { epoch, first, last } of content.epochRanges) {
    body.bytes(nameToBytes(epoch)).u64(first).u64(last)
  }
  return body.finish()
}

function writeBatch(body: Writer, batch: Batch): Writer {
  const { parent, age } = batch
  body.reserve(bytesOfBatch(batch))
  body.u8((parent === undefined ? 0 : HAS_PARENT) | (age.isExact ? IS_EXACT : 0))
  if (parent !== undefined) body.bytes(nameToBytes(parent))
  body.bytes(nameToBytes(batch.epoch)).u64(batch.epochFirst).u64(batch.first)
  body.u64(batch.writtenAt).u64(age.ms)
  for (const { value, isJson, to, expiresMs } of batch.entries) {
    const flags = (to === undefined ? 0 : HAS_TO) | (expiresMs === undefined ? 0 : EXPIRES)
    body.u8(flags | (isJson ? IS_JSON : 0))
    if (to !== undefined) body.text1(to)
    if (expiresMs !== undefined) body.u64(expiresMs)
    body.u32(value.length).bytes(value)
  }
  return body
}

/**
 * Values are views of the body.
 * @returns undefined if it is neither a header nor a batch.
 */
export function decodeBody(body: Uint8Array): Header | StoredBatch | undefined {
  const reader = new Reader(body, RULE)
  try {
    const kind = reader.u8()
    const origin = readName(reader)
    const writer = reader.text1()
    const stamp = readStamp(reader)
    if (kind === BATCH) return { origin, writer, stamp, batch: readBatch(reader) }
    if (kind !== HEADER) return undefined
    const since = reader.u64()
    const epochRanges: EpochRange[] = []
    while (reader.left > 0) {
      epochRanges.push({ epoch: readName(reader), first: reader.u64(), last: reader.u64() })
    }
    return { origin, writer, stamp, since, epochRanges }
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

function readBatch(reader: Reader): Batch {
  const flags = reader.u8()
  const parent = flags & HAS_PARENT ? readName(reader) : undefined
  const epoch = readName(reader)
  const epochFirst = reader.u64()
  const first = reader.u64()
  const writtenAt = reader.u64()
  const age = { ms: reader.u64(), isExact: (flags & IS_EXACT) !== 0 }
  const entries: Entry[] = []
  do {
    const kind = reader.u8()
    const to = kind & HAS_TO ? reader.text1() : undefined
    const expiresMs = kind & EXPIRES ? reader.u64() : undefined
    const value = reader.bytes(reader.u32())
    entries.push({ value, isJson: (kind & IS_JSON) !== 0, to, expiresMs })
  } while (reader.left > 0)
  return { epoch, epochFirst, parent, first, entries, writtenAt, age }
}

/** The bytes that an entry takes in a record. */
export function bytesOfEntry({ value, to, expiresMs }: Entry): number {
  const toBytes = to === undefined ? 0 : 1 + utf8(to).length
  return 5 + toBytes + (expiresMs === undefined ? 0 : 8) + value.length
}

/** The most bytes that a batch takes in a segment. */
export function bytesOfBatch({ entries }: Pick<Batch, 'entries'>): number {
  return entries.reduce((sum, entry) => sum + bytesOfEntry(entry), BATCH_OVERHEAD_BYTES)
}

/** How many entries from `start` on fit into `bytesMax`. At least one. */
export function countFitting(entries: readonly Entry[], start: number, bytesMax: number): number {
  let end = start
  for (let bytes = 0; end < entries.length; end++) {
    bytes += bytesOfEntry(entries[end] as Entry)
    if (bytes > bytesMax) break
  }
  return Math.max(1, end - start)
}

/**
 * Splits a batch into batches whose entries fit into `bytesMax`. A larger entry gets a batch of its
 * own.
 */
export function splitBatch(batch: Batch, bytesMax: number): Batch[] {
  const parts: Batch[] = []
  for (let start = 0; start < batch.entries.length; ) {
    const end = start + countFitting(batch.entries, start, bytesMax)
    parts.push({ ...batch, first: batch.first + start, entries: batch.entries.slice(start, end) })
    start = end
  }
  return parts
}

/**
 * Whether a batch can follow this tip in the same log, possibly with missing entries in between.
 */
export function isAfter(batch: Batch, tip: EpochRange): boolean {
  if (batch.first <= tip.last) return false
  if (batch.epoch === tip.epoch) return batch.epochFirst === tip.first
  return (
    batch.epochFirst > tip.last + 1 || (batch.epochFirst > tip.last && batch.parent === tip.epoch)
  )
}

/** Whether a batch continues this tip without a hole. */
export function isNext(batch: Batch, tip: EpochRange): boolean {
  return batch.first === tip.last + 1 && predecessorOf(batch) === tip.epoch && isAfter(batch, tip)
}

/**
 * The epoch ranges that a batch after this tip implies. There are two if damage destroyed the end
 * of its parent epoch.
 */
export function epochRangesAfter(batch: Batch, tip: EpochRange | undefined): EpochRange[] {
  const { parent, epochFirst } = batch
  const last = epochFirst - 1
  if (tip === undefined || parent === undefined || last <= tip.last) return [epochRangeOf(batch)]
  return [
    { epoch: parent, first: parent === tip.epoch ? tip.first : last, last },
    epochRangeOf(batch),
  ]
}
