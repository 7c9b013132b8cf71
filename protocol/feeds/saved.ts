// The two states that a feed saves beside its logs: the position of its reader, and what it remembers of other nodes.
// Spec: feeds.md.

import { Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  type HeldLog,
  type Receipt,
  readLog,
  readReceipt,
  readReceiptFlags,
  writeLog,
  writeReceipt,
  writeReceiptFlags,
} from './feeds.ts'
import {
  readList,
  readName,
  readText,
  readTrails,
  writeList,
  writeName,
  writeTrails,
} from './fields.ts'
import type { Trail } from './history.ts'

const VERSION = 1
const RULE = 'feeds.md 8.1'
const ITEMS_MAX = 65_536

/** The position of a reader on the disk. */
export interface SavedPosition {
  /** The name of the node. */
  readonly name: string
  /** Whether the reader has skipped an entry for another node. */
  readonly hasSkipped: boolean
  readonly origins: readonly (readonly [string, readonly Trail[]])[]
}

/** What a node remembers of other nodes. Each list has the oldest first. */
export interface SavedPeers {
  readonly keepers: readonly string[]
  readonly words: readonly HeldLog[]
  readonly receipts: readonly Receipt[]
}

/** Encodes a position. */
export function encodePosition({ name, hasSkipped, origins }: SavedPosition): Uint8Array {
  const writer = new Writer().u8(VERSION).text1(name).u8(Number(hasSkipped))
  writeList(writer, origins, (_, [origin, trails]) => {
    writeName(writer, origin)
    writeTrails(writer, trails)
  })
  return writer.finish()
}

/** @throws WireError if it is of a later version. */
export function decodePosition(bytes: Uint8Array): SavedPosition {
  const reader = readerOf(bytes)
  const [name, hasSkipped] = [readText(reader), reader.u8() > 0]
  const origins = readList(reader, ITEMS_MAX, () => [readName(reader), readTrails(reader)] as const)
  return { name, hasSkipped, origins }
}

/** Encodes what a node remembers. Beyond `bytesMax`, the oldest items of the longest lists are left out. */
export function encodePeers(peers: SavedPeers, bytesMax: number): Uint8Array {
  const { keepers, words, receipts } = peers
  const writer = new Writer().u8(VERSION)
  writeList(writer, keepers, (_, keeper) => writer.text1(keeper))
  writeList(writer, words, writeLog)
  writeList(writer, receipts, writeReceipt)
  for (const receipt of receipts) writeReceiptFlags(writer, receipt)
  const countMax = Math.max(keepers.length, words.length, receipts.length)
  if (writer.size <= bytesMax || countMax === 0) return writer.finish()
  const newer = <Item>(items: readonly Item[]) =>
    items.slice(Math.max(0, items.length - Math.floor(countMax / 2)))
  const fewer = { keepers: newer(keepers), words: newer(words), receipts: newer(receipts) }
  return encodePeers(fewer, bytesMax)
}

/** @throws WireError if it is of a later version. */
export function decodePeers(bytes: Uint8Array): SavedPeers {
  const reader = readerOf(bytes)
  const keepers = readList(reader, ITEMS_MAX, readText)
  const words = readList(reader, ITEMS_MAX, readLog)
  const receipts = readList(reader, ITEMS_MAX, readReceipt)
  return { keepers, words, receipts: receipts.map((each) => readReceiptFlags(reader, each)) }
}

function readerOf(bytes: Uint8Array): Reader {
  const reader = new Reader(bytes, RULE)
  const version = reader.u8()
  if (version !== VERSION) throw new WireError(RULE, `the format has version ${version}`)
  return reader
}
