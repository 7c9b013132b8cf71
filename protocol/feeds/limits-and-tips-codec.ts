// The two states that a store saves for itself: its limits, and where its logs end. storage.md,
// sections 8 and 9.

import { Writer } from '../base/bytes.ts'
import type { EpochRange } from './epoch-ranges.ts'
import {
  readEpochRanges,
  readList,
  readName,
  readNumber,
  readText,
  writeEpochRanges,
  writeList,
  writeName,
  writeNumber,
} from './field-codecs.ts'
import { LOGS_MAX } from './retention.ts'
import { readerOfState } from './saved-state.ts'

const VERSION = 1

/** The configured limits of a feed. 0 means no limit was given. */
export interface SavedLimits {
  readonly bytesMax: number
  readonly keepMs: number
  /** Whether own entries stay until they are read. */
  readonly keepsUnread: boolean
  /** The largest size that the feed has had at a moment when its disk was full. */
  readonly fullBytes: number
}

/** What a writer needs to continue its log after the segment files are lost. */
export interface OwnTip {
  readonly id: string
  readonly origin: string
  readonly writer: string
  readonly since: number
  /** The first number of its oldest segment. */
  readonly first: number
  readonly epochRanges: readonly EpochRange[]
}

/** Where each log ended, counting only fsynced entries. */
export interface SavedTips {
  readonly own: readonly OwnTip[]
  readonly copies: readonly { readonly id: string; readonly last: number }[]
}

/** Encodes limits. */
export function encodeLimits({
  bytesMax,
  keepMs,
  keepsUnread,
  fullBytes,
}: SavedLimits): Uint8Array {
  const writer = new Writer().u8(VERSION).u8(Number(keepsUnread))
  for (const number of [bytesMax, keepMs, fullBytes]) writeNumber(writer, number)
  return writer.finish()
}

/** @throws WireError if they are of a later version. */
export function decodeLimits(bytes: Uint8Array): SavedLimits {
  const reader = readerOfState(bytes)
  const keepsUnread = reader.u8() > 0
  const bytesMax = readNumber(reader)
  const keepMs = readNumber(reader)
  const fullBytes = readNumber(reader)
  return { bytesMax, keepMs, keepsUnread, fullBytes }
}

/** Encodes tips. */
export function encodeTips({ own, copies }: SavedTips): Uint8Array {
  const writer = new Writer().u8(VERSION)
  writeList(writer, own, (_, tip) => {
    for (const name of [tip.id, tip.origin]) writeName(writer, name)
    writer.text1(tip.writer)
    for (const number of [tip.since, tip.first]) writeNumber(writer, number)
    writeEpochRanges(writer, tip.epochRanges)
  })
  writeList(writer, copies.slice(-LOGS_MAX), (_, { id, last }) => {
    writeName(writer, id)
    writeNumber(writer, last)
  })
  return writer.finish()
}

/** @throws WireError if they are of a later version. */
export function decodeTips(bytes: Uint8Array): SavedTips {
  const reader = readerOfState(bytes)
  const own = readList(reader, 1, () => {
    const id = readName(reader)
    const origin = readName(reader)
    const writer = readText(reader)
    const since = readNumber(reader)
    const first = readNumber(reader)
    return { id, origin, writer, since, first, epochRanges: readEpochRanges(reader) }
  })
  const readCopy = () => ({ id: readName(reader), last: readNumber(reader) })
  return { own, copies: readList(reader, LOGS_MAX, readCopy) }
}
