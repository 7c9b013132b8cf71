// The states that a feed saves beside its logs: the position of its reader, and what it remembers
// of other nodes.
// Spec: feeds.md.

import { Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import type { EpochRange } from './epoch-ranges.ts'
import {
  type Ack,
  type HeldLog,
  readAck,
  readAckTails,
  readLog,
  writeAck,
  writeAckTails,
  writeLog,
} from './feeds.ts'
import {
  readBranchPositions,
  readEpochRanges,
  readList,
  readName,
  readNumber,
  readText,
  writeBranchPositions,
  writeEpochRanges,
  writeList,
  writeName,
  writeNumber,
} from './field-codecs.ts'
import type { BranchPosition } from './history-comparison.ts'
import type { SavedAge } from './position-age.ts'

const VERSION = 1
const RULE = 'feeds.md 8.1'
const ITEMS_MAX = 65_536
const HAS_START = 1
const IS_FORGOTTEN = 2
const HAS_TRANSIENT = 4
const HAS_COUNTS = 8
const HAS_AGE = 16

/** The read position of a state folder under one node name. */
export interface SavedPart {
  /** The name of the node, or its stable id if it has no name of its own. */
  readonly name: string
  /**
   * How many addressed entries the reader has skipped for each recipient name. Undefined if
   * unknown.
   */
  readonly skipped: readonly (readonly [name: string, count: number])[] | undefined
  readonly origins: readonly (readonly [string, readonly BranchPosition[]])[]
  /** The origins whose writers have no disk. */
  readonly transient?: readonly string[]
}

/** The position of a reader on the disk. */
export interface SavedPosition {
  /** The latest name comes first. There is at least one. */
  readonly parts: readonly SavedPart[]
  /** The reader skips entries from before this instant. */
  readonly start: { readonly boot: string; readonly uptime: number } | undefined
  readonly isForgotten: boolean
  /** Undefined if the reader skips no entries that others have handled (feeds.md 10.1). */
  readonly age?: SavedAge | undefined
}

/** What a node remembers of other nodes. Each list has the oldest first. */
export interface SavedPeers {
  readonly keepers: readonly string[]
  readonly declarations: readonly HeldLog[]
  readonly acks: readonly Ack[]
  /** See `LostEntries.waitEndsAt`. Measured on the folder's clock (`Stamp.time`). */
  readonly waitEndsAt?: number | undefined
}

/** Encodes a position. */
export function encodePosition({ parts, start, isForgotten, age }: SavedPosition): Uint8Array {
  const writer = new Writer().u8(VERSION)
  writePart(writer, parts[0] as SavedPart)
  writeList(writer, parts.slice(1), writePart)
  for (const { skipped = [] } of parts) writeList(writer, skipped, (_, [to]) => writer.text1(to))
  const hasTransient = parts.some(({ transient = [] }) => transient.length > 0)
  const counts = parts.flatMap(({ skipped = [] }) => skipped.map(([, count]) => count))
  const flags = (start ? HAS_START : 0) | (isForgotten ? IS_FORGOTTEN : 0) | (age ? HAS_AGE : 0)
  writer.u8(flags | (hasTransient ? HAS_TRANSIENT : 0) | (counts.length > 0 ? HAS_COUNTS : 0))
  if (start !== undefined) writeNumber(writer.text1(start.boot), start.uptime)
  if (hasTransient) for (const { transient = [] } of parts) writeList(writer, transient, writeName)
  for (const count of counts) writeNumber(writer, count)
  if (age !== undefined) writeAge(writer, age)
  return writer.finish()
}

/** @throws WireError if it is of a later version. */
export function decodePosition(bytes: Uint8Array): SavedPosition {
  const reader = readerOfState(bytes)
  const latest = readPart(reader)
  if (reader.left === 0) return { parts: [latest], start: undefined, isForgotten: false }
  const parts = [latest, ...readList(reader, ITEMS_MAX, readPart)].map((part) => {
    const skipped = readList(reader, ITEMS_MAX, () => [readText(reader), 1] as const)
    return skipped.length > 0 ? { ...part, skipped } : part
  })
  const flags = reader.u8()
  const start =
    flags & HAS_START ? { boot: readText(reader), uptime: readNumber(reader) } : undefined
  const withTransient = (part: SavedPart): SavedPart =>
    flags & HAS_TRANSIENT ? { ...part, transient: readList(reader, ITEMS_MAX, readName) } : part
  const withCounts = (part: SavedPart): SavedPart =>
    flags & HAS_COUNTS
      ? { ...part, skipped: part.skipped?.map(([to]) => [to, readNumber(reader)]) }
      : part
  const isForgotten = (flags & IS_FORGOTTEN) > 0
  const position = { parts: parts.map(withTransient).map(withCounts), start, isForgotten }
  return flags & HAS_AGE ? { ...position, age: readAge(reader) } : position
}

function writeAge(writer: Writer, { boot, uptime, ageMs, marks }: SavedAge): void {
  writeNumber(writer.text1(boot), uptime)
  writeNumber(writer, ageMs)
  writeList(writer, marks, (_, [origin, mark]) => {
    writeName(writer, origin)
    writeEpochRanges(writer, [mark])
  })
}

function readAge(reader: Reader): SavedAge {
  const readMark = (): [string, EpochRange] => [
    readName(reader),
    readEpochRanges(reader)[0] as EpochRange,
  ]
  return {
    boot: readText(reader),
    uptime: readNumber(reader),
    ageMs: readNumber(reader),
    marks: readList(reader, ITEMS_MAX, readMark),
  }
}

function writePart(writer: Writer, { name, skipped, origins }: SavedPart): void {
  writer.text1(name).u8(Number(skipped?.length !== 0))
  writeList(writer, origins, (_, [origin, branchPositions]) => {
    writeName(writer, origin)
    writeBranchPositions(writer, branchPositions)
  })
}

function readPart(reader: Reader): SavedPart {
  const name = readText(reader)
  const hasSkipped = reader.u8() > 0
  const origins = readList(
    reader,
    ITEMS_MAX,
    () => [readName(reader), readBranchPositions(reader)] as const,
  )
  return { name, skipped: hasSkipped ? undefined : [], origins }
}

/**
 * Encodes peer state. Drops the oldest `declarations` and transient acknowledgements until those
 * fit into `spareBytesMax` (feeds.md 8.2).
 */
export function encodePeers(peers: SavedPeers, spareBytesMax: number): Uint8Array {
  let { declarations } = peers
  let transient = peers.acks.filter(({ isTransient }) => isTransient)
  for (let count = Math.max(declarations.length, transient.length); count > 0; ) {
    if (writePeers({ keepers: [], declarations, acks: transient }).size <= spareBytesMax) break
    count = Math.floor(count / 2)
    declarations = declarations.slice(Math.max(0, declarations.length - count))
    transient = transient.slice(Math.max(0, transient.length - count))
  }
  const kept = new Set(transient)
  const acks = peers.acks.filter((it) => !it.isTransient || kept.has(it))
  return writePeers({ ...peers, declarations, acks }).finish()
}

function writePeers({ keepers, declarations, acks, waitEndsAt }: SavedPeers): Writer {
  const writer = new Writer().u8(VERSION)
  writeList(writer, keepers, (_, keeper) => writer.text1(keeper))
  writeList(writer, declarations, writeLog)
  writeList(writer, acks, writeAck)
  writeAckTails(writer, acks)
  if (waitEndsAt !== undefined) writeNumber(writer, waitEndsAt)
  return writer
}

/** @throws WireError if it is of a later version. */
export function decodePeers(bytes: Uint8Array): SavedPeers {
  const reader = readerOfState(bytes)
  const keepers = readList(reader, ITEMS_MAX, readText)
  const declarations = readList(reader, ITEMS_MAX, readLog)
  const acks = readList(reader, ITEMS_MAX, readAck)
  const peers = { keepers, declarations, acks: readAckTails(reader, acks) }
  return reader.left > 0 ? { ...peers, waitEndsAt: readNumber(reader) } : peers
}

/** The replacements of devices that a node has handled. */
export interface SavedReplaced {
  /** The ids of the replaced devices whose readers the node has retired. */
  readonly ids: readonly string[]
  /** The folders of the readers that the node knew before any further replacement. */
  readonly folders: readonly string[]
}

/** Encodes the ids, and then their folders. */
export function encodeReplaced({ ids, folders }: SavedReplaced): Uint8Array {
  const writer = new Writer().u8(VERSION)
  writeList(writer, ids, (_, id) => writer.text1(id))
  writeList(writer, folders, writeName)
  return writer.finish()
}

/** @throws WireError if it is of a later version. */
export function decodeReplaced(bytes: Uint8Array): SavedReplaced {
  const reader = readerOfState(bytes)
  const ids = readList(reader, ITEMS_MAX, readText)
  return { ids, folders: reader.left > 0 ? readList(reader, ITEMS_MAX, readName) : [] }
}

/**
 * Begins to read a saved state.
 * @throws WireError if it is of a later version.
 */
export function readerOfState(bytes: Uint8Array): Reader {
  const reader = new Reader(bytes, RULE)
  const version = reader.u8()
  if (version !== VERSION) throw new WireError(RULE, `the format has version ${version}`)
  return reader
}
