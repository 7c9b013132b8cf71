// The messages in the channel of a feed.
// Spec: feeds.md.

import { bytesToUuid, Reader, type Uuid, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { type Batch, ENTRY_BYTES_MAX, type Entry, epochRangeOf } from './batch.ts'
import type { EpochRange } from './epoch-ranges.ts'
import {
  GRAMMAR,
  NUMBER_MAX,
  readBranchPositions,
  readEpochRanges,
  readList,
  readName,
  readNumber,
  readRanges,
  readText,
  writeBranchPositions,
  writeEpochRanges,
  writeList,
  writeName,
  writeNumber,
  writeRanges,
} from './field-codecs.ts'
import type { BranchPosition } from './history-comparison.ts'
import type { Range } from './ranges.ts'
import { readerKeyOf, splitReaderKey } from './reader-ids.ts'
import { bytesOfBatch } from './segment.ts'

/** This prefix plus the feed's name gives both its channel and the key of its live value. */
export const FEED_PREFIX = 'lyre/feeds/'
/** How many bytes of entries a WANT asks for. */
export const CREDIT_BYTES = 256 * 1_024
/** The most entries in a BATCH, because each takes memory however small it is. */
export const BATCH_ENTRIES_MAX = 2_048
/** The most logs in one HAVE. */
export const HAVE_LOGS_MAX = 64
/** The most peers in the audience of a DONE. */
export const AUDIENCE_MAX = 1_024

/** A log, as its holder (the writer or keeper that stores it) describes it to peers. */
export interface HeldLog {
  readonly id: string
  readonly origin: string
  readonly writer: string
  /** Whether the holder is its writer. */
  readonly isOwn: boolean
  readonly epochRanges: readonly EpochRange[]
  /** The numbers that the holder can send. */
  readonly ranges: readonly Range[]
  /** The numbers that the writer has deleted. */
  readonly deleted: readonly Range[]
  /** The numbers that the writer has lost by damage. */
  readonly lost: readonly Range[]
}

/** An acknowledgement: which entries of one origin a reader has finished. */
export interface Ack {
  /** Stays the same when the reader restarts. See readerKeyOf(). */
  readonly reader: string
  readonly name: string
  readonly origin: string
  readonly branchPositions: readonly BranchPosition[]
  /** Whether the position of the reader is in memory, and ends when it closes the feed. */
  readonly isTransient?: boolean
  /**
   * Whether the reader is not expected to return. If `branchPositions` is empty, this asks to
   * forget the reader whose name or id is `name`.
   */
  readonly isForgotten?: boolean
}

/** Announces a node's roles in the feed. Sent as the first message, and again after each change. */
export interface Hello {
  readonly type: 'hello'
  /** The largest message fragment that the node accepts. */
  readonly partBytesMax: number
  readonly isReader: boolean
  readonly isKeeper: boolean
  /** Whether the node keeps the feed in memory. */
  readonly isTransient?: boolean
}

/** Logs that are new or have changed, and the ids of those that are gone. */
export interface Have {
  readonly type: 'have'
  readonly logs: readonly HeldLog[]
  readonly removed: readonly string[]
}

/**
 * Asks for entries from a number on. With `credit` 0, it asks only for the epoch range that
 * contains the number.
 */
export interface Want {
  readonly type: 'want'
  readonly id: number
  readonly isKeeper: boolean
  readonly log: string
  readonly from: number
  readonly credit: number
  /**
   * The numbers that the puller has received and, if it is a keeper, still stores. Sent only to the
   * writer (feeds.md 7.9).
   */
  readonly held?: readonly Range[] | undefined
}

/** The answer to a WANT. */
export interface Answer {
  readonly type: 'batch'
  readonly id: number
  /** How long the holder had the WANT before it measured the ages. */
  readonly heldMs: number
  readonly epochRange: EpochRange | undefined
  /** Consecutive batches, with no entries missing between them. */
  readonly batches: readonly Batch[]
}

/** An acknowledgement, from its reader or from a keeper. */
export interface Done {
  readonly type: 'done'
  readonly isRelayed: boolean
  readonly ack: Ack
  /**
   * The peers to which the reader sends its acknowledgements directly. Valid until it sends another
   * list (feeds.md 6.3).
   */
  readonly audience?: readonly Uuid[] | undefined
}

/** Asks which entries of an origin the readers with a name have handled. */
export interface Query {
  readonly type: 'query'
  readonly origin: string
  readonly name: string
}

/** The answer to a QUERY. */
export interface Handled extends Omit<Query, 'type'> {
  readonly type: 'handled'
  /** Whether the sender has an own log of the origin. */
  readonly isWriter: boolean
  /** The keys of the keepers that a writer has met. They may have further acknowledgements. */
  readonly keepers: readonly string[]
  readonly branchPositions: readonly BranchPosition[]
}

/** Any message of a feed. */
export type FeedMessage = Hello | Have | Want | Answer | Done | Query | Handled

const TYPES = ['hello', 'have', 'want', 'batch', 'done', 'query', 'handled'] as const
const KEEPERS_MAX = 1_024
const IS_JSON = 1
const HAS_TO = 2
const EXPIRES = 4
const IS_EXACT = 1
const BEGINS = 2
const HAS_PARENT = 4
const IS_TRANSIENT = 1
const IS_FORGOTTEN = 2
const HAS_FOLDER = 4
/** A bit of each HELLO. Some peers send a QUERY only to nodes that set it. */
const ANSWERS_QUERIES = 8

/** Encodes a message. */
export function encodeFeedMessage(message: FeedMessage): Uint8Array {
  const writer = new Writer().u8(TYPES.indexOf(message.type) + 1)
  switch (message.type) {
    case 'hello':
      writer.u8(
        Number(message.isReader) |
          (Number(message.isKeeper) << 1) |
          (message.isTransient ? 4 : 0) |
          ANSWERS_QUERIES,
      )
      writeNumber(writer, message.partBytesMax)
      break

    case 'have':
      writeList(writer, message.logs, writeLog)
      writeList(writer, message.removed, writeName)
      break

    case 'want':
      writeName(writer.u8(Number(message.isKeeper)), message.log)
      for (const number of [message.id, message.from, message.credit]) writeNumber(writer, number)
      if (message.held) writeRanges(writer, message.held)
      break

    case 'batch':
      writeNumber(writer, message.id)
      writeNumber(writer, message.heldMs)
      writeEpochRanges(writer, message.epochRange ? [message.epochRange] : [])
      // The size on the disk is a close estimate.
      writer.reserve(message.batches.reduce((sum, batch) => sum + bytesOfBatch(batch), 0))
      writeBatches(writer, message.batches)
      writeWriters(writer, message.batches)
      break

    case 'done':
      writeAck(writer.u8(Number(message.isRelayed)), message.ack)
      writeAckTails(writer, [message.ack])
      if (message.audience)
        writeList(writer, message.audience, (_, it) => writer.bytes(uuidToBytes(it)))
      break

    case 'query':
      writeName(writer.text1(message.name), message.origin)
      break

    case 'handled':
      writeName(writer.text1(message.name), message.origin)
      writer.u8(Number(message.isWriter))
      writeList(writer, message.keepers, (_, keeper) => writer.text1(keeper))
      writeBranchPositions(writer, message.branchPositions)
  }

  return writer.finish()
}

/**
 * Decodes a message. The values of entries are views of it.
 * @returns undefined for a type of a later version (feeds.md 2.2).
 * @throws WireError unless it matches the grammar.
 */
export function decodeFeedMessage(bytes: Uint8Array): FeedMessage | undefined {
  const reader = new Reader(bytes, GRAMMAR)
  const type = TYPES[reader.u8() - 1]
  switch (type) {
    case 'hello': {
      const roles = reader.u8()
      const isReader = (roles & 1) > 0
      const isKeeper = (roles & 2) > 0
      const hello = { type, isReader, isKeeper, partBytesMax: readNumber(reader) }
      return {
        ...hello,
        ...(roles & 4 ? { isTransient: true } : undefined),
      }
    }

    case 'have': {
      const logs = readList(reader, HAVE_LOGS_MAX, readLog)
      return { type, logs, removed: readList(reader, HAVE_LOGS_MAX, readName) }
    }

    case 'want': {
      const isKeeper = reader.u8() > 0
      const log = readName(reader)
      const id = readNumber(reader)
      const from = readNumber(reader)
      const credit = readNumber(reader)
      const want = { type, isKeeper, log, id, from, credit }
      return reader.left > 0 ? { ...want, held: readRanges(reader) } : want
    }

    case 'batch': {
      const id = readNumber(reader)
      const heldMs = readNumber(reader)
      const [epochRange] = readEpochRanges(reader, 0)
      return { type, id, heldMs, epochRange, batches: readWriters(reader, readBatches(reader)) }
    }

    case 'done': {
      const isRelayed = reader.u8() > 0
      const [ack] = readAckTails(reader, [readAck(reader)]) as [Ack]
      const done = { type, isRelayed, ack }
      const readUuid = () => bytesToUuid(reader.bytes(16))
      const audience = reader.left > 0 ? readList(reader, AUDIENCE_MAX, readUuid) : []
      return audience.length > 0 ? { ...done, audience } : done
    }

    case 'query':
      return { type, name: readText(reader), origin: readName(reader) }

    case 'handled':
      return {
        type,
        name: readText(reader),
        origin: readName(reader),
        isWriter: reader.u8() > 0,
        keepers: readList(reader, KEEPERS_MAX, readText),
        branchPositions: readBranchPositions(reader),
      }

    default:
      return undefined
  }
}

/** Truncates batches to the byte credit of a WANT, but keeps at least one entry (feeds.md 3.3). */
export function withinCredit(batches: readonly Batch[], credit: number): Batch[] {
  const taken: Batch[] = []
  let bytes = 0
  let count = 0
  for (const batch of batches) {
    bytes += 64
    if (batch.writer !== taken.at(-1)?.writer) bytes += 3 * (batch.writer?.length ?? 0)
    const end = batch.entries.findIndex(({ value, to = '' }) => {
      bytes += 16 + value.length + 3 * to.length
      count++
      return count > 1 && (bytes > Math.min(credit, CREDIT_BYTES) || count > BATCH_ENTRIES_MAX)
    })
    if (end < 0) taken.push(batch)
    else return end === 0 ? taken : [...taken, { ...batch, entries: batch.entries.slice(0, end) }]
  }
  return taken
}

/** Writes a log in the format of HAVE. */
export function writeLog(writer: Writer, log: HeldLog): void {
  writeName(writer, log.id)
  writeName(writer, log.origin)
  writeEpochRanges(writer.text1(log.writer).u8(Number(log.isOwn)), log.epochRanges)
  for (const ranges of [log.ranges, log.deleted, log.lost]) writeRanges(writer, ranges)
}

/** Reads a log in the format of HAVE. */
export function readLog(reader: Reader): HeldLog {
  const id = readName(reader)
  const origin = readName(reader)
  const writer = readText(reader)
  const isOwn = reader.u8() > 0
  const epochRanges = readEpochRanges(reader)
  const ranges = readRanges(reader)
  const deleted = readRanges(reader)
  const lost = readRanges(reader)
  return { id, origin, writer, isOwn, epochRanges, ranges, deleted, lost }
}

/** Writes an acknowledgement in the format of DONE. */
export function writeAck(writer: Writer, { reader, name, origin, branchPositions }: Ack): void {
  writeName(writer.text1(splitReaderKey(reader).node).text1(name), origin)
  writeBranchPositions(writer, branchPositions)
}

/** Reads an acknowledgement in the format of DONE. */
export function readAck(source: Reader): Ack {
  const reader = readText(source)
  const name = readText(source)
  return { reader, name, origin: readName(source), branchPositions: readBranchPositions(source) }
}

/**
 * Writes the flags of acknowledgements, and then their folders. They come last, so that earlier
 * versions ignore them.
 */
export function writeAckTails(writer: Writer, acks: readonly Ack[]): void {
  const folders = acks.map(({ reader }) => splitReaderKey(reader).folder)
  for (const [index, { isTransient, isForgotten }] of acks.entries()) {
    const kind = (isTransient ? IS_TRANSIENT : 0) | (isForgotten ? IS_FORGOTTEN : 0)
    writer.u8(kind | (folders[index] === undefined ? 0 : HAS_FOLDER))
  }
  for (const folder of folders) if (folder !== undefined) writeName(writer, folder)
}

/**
 * Reads what writeAckTails() wrote, and adds the flags and folder ids to `acks`. The files of
 * earlier releases have neither.
 */
export function readAckTails(source: Reader, acks: readonly Ack[]): Ack[] {
  const flagged = acks.map((ack) => ({ ack, flags: source.left > 0 ? source.u8() : 0 }))
  return flagged.map(({ ack, flags }) => ({
    ...ack,
    reader: readerKeyOf(ack.reader, flags & HAS_FOLDER ? readName(source) : undefined),
    ...(flags & IS_TRANSIENT ? { isTransient: true } : undefined),
    ...(flags & IS_FORGOTTEN ? { isForgotten: true } : undefined),
  }))
}

function writeBatches(writer: Writer, batches: readonly Batch[]): void {
  let epoch: string | undefined
  writeNumber(writer, batches[0]?.first ?? 0)
  writeList(writer, batches, (_, batch) => {
    const { parent, age } = batch
    const begins = batch.epoch !== epoch
    epoch = batch.epoch
    writer.u8((age.isExact ? IS_EXACT : 0) | (begins ? BEGINS : 0) | (parent ? HAS_PARENT : 0))
    if (begins) {
      writeName(writer, epoch)
      writeNumber(writer, batch.first - batch.epochFirst)
      if (parent !== undefined) writeName(writer, parent)
    }
    writeNumber(writer, batch.writtenAt)
    writeNumber(writer, age.ms)
    writeList(writer, batch.entries, writeEntry)
  })
}

function readBatches(reader: Reader): Batch[] {
  const start = readNumber(reader)
  let first = start
  let before: Batch | undefined

  return readList(reader, BATCH_ENTRIES_MAX, () => {
    const flags = reader.u8()
    const { epoch, epochFirst, parent } =
      before !== undefined && (flags & BEGINS) === 0 ? before : readEpoch(reader, flags, first)
    const writtenAt = readNumber(reader)
    const age = { ms: readNumber(reader), isExact: (flags & IS_EXACT) > 0 }
    const countMax = Math.min(BATCH_ENTRIES_MAX - (first - start), NUMBER_MAX - first + 1)
    const entries = readList(reader, countMax, readEntry)

    const follows =
      before === undefined ||
      (epoch === before.epoch
        ? epochFirst === before.epochFirst
        : epochFirst === first && parent === before.epoch)
    if (entries.length === 0 || !follows || parent === epoch) {
      throw new WireError(GRAMMAR, 'a batch that is empty, or does not follow the one before')
    }

    before = { epoch, epochFirst, parent, first, entries, writtenAt, age }
    first = epochRangeOf(before).last + 1
    return before
  })
}

/**
 * Writes the writer's name for each batch at which it changes. This comes last, so that earlier
 * versions ignore it (feeds.md 3.4).
 */
function writeWriters(writer: Writer, batches: readonly Batch[]): void {
  const changes = batches.flatMap(({ writer: name }, index) =>
    name === undefined || name === batches[index - 1]?.writer ? [] : { index, name },
  )
  if (changes.length === 0) return
  writeList(writer, changes, (_, { index, name }) => {
    writeNumber(writer, index)
    writer.text1(name)
  })
}

function readWriters(reader: Reader, batches: Batch[]): Batch[] {
  if (reader.left === 0) return batches
  const readChange = () => [readNumber(reader), readText(reader)] as const
  const changes = new Map(readList(reader, batches.length, readChange))
  let writer: string | undefined
  return batches.map((batch, index) => {
    writer = changes.get(index) ?? writer
    return writer === undefined ? batch : { ...batch, writer }
  })
}

function readEpoch(
  reader: Reader,
  flags: number,
  first: number,
): Pick<Batch, 'epoch' | 'epochFirst' | 'parent'> {
  const epoch = readName(reader)
  const epochFirst = first - readNumber(reader, first - 1)
  return { epoch, epochFirst, parent: flags & HAS_PARENT ? readName(reader) : undefined }
}

function writeEntry(writer: Writer, { value, isJson, to, expiresMs }: Entry): void {
  const kind = isJson ? IS_JSON : 0
  writer.u8(kind | (to === undefined ? 0 : HAS_TO) | (expiresMs === undefined ? 0 : EXPIRES))
  if (to !== undefined) writer.text1(to)
  if (expiresMs !== undefined) writeNumber(writer, expiresMs)
  writeNumber(writer, value.length)
  writer.bytes(value)
}

function readEntry(reader: Reader): Entry {
  const flags = reader.u8()
  const to = flags & HAS_TO ? readText(reader) : undefined
  const expiresMs = flags & EXPIRES ? readNumber(reader) : undefined
  const value = reader.bytes(readNumber(reader, ENTRY_BYTES_MAX))
  return { value, isJson: (flags & IS_JSON) > 0, to, expiresMs }
}
