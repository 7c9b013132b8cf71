// The messages by which logs go over the contact of two Lyre nodes.
// Spec: log.md 7.

import { bytesToUuid, cut, Reader, type Uuid, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import { LOG_LEVELS } from './log.ts'

/** With this header, a node says that the collector of its header X-ZRELOG also takes records in the channel. */
export const LOG_CHANNEL_HEADER = 'lyre-collector'
/** What a message has beside its entries, at most: its own head, the header of a WHISPER and the mark of the channel. */
export const BATCH_HEAD_BYTES = 400
/** What an entry has beside its record, at most. */
export const ENTRY_HEAD_BYTES = 26

/** What a collector wants of a node, and what it has got. */
export interface LogWish {
  readonly type: 'wish'
  /** Tells apart the collectors of one node. */
  readonly reader: number
  /** The least severe level. 0 ends the wish. */
  readonly level: number
  /** Whether it saves the records. Otherwise it only looks. */
  readonly keeps: boolean
  /** The largest message that it takes. */
  readonly bytesMax: number
  /** Its clock, in milliseconds since 1970. */
  readonly timeMs: number
  /** The number of a batch up to which it has received all, or 0. */
  readonly confirmed: number
  /** The same for the batches that it has saved. */
  readonly kept: number
}

/** A record, or the place of records that the node no longer has. `ageMs` is the time from the last of them to the batch. */
export type BatchEntry =
  | { readonly type: 'record'; readonly ageMs: number; readonly octets: Uint8Array }
  | {
      readonly type: 'gap'
      readonly ageMs: number
      readonly level: number
      readonly sequence: number
      readonly count: number
    }

/** Records of one run of a node. */
export interface LogBatch {
  readonly type: 'batch'
  readonly reader: number
  /** 0 if the node wants no confirmation of this batch. That of a later one covers it. */
  readonly number: number
  /** When it was sent, by the uptime of the node. */
  readonly sentAt: number
  /** The same by its clock. */
  readonly timeMs: number
  readonly node: Uuid
  readonly epoch: number
  /** The time from the beginning of the run to the batch. */
  readonly ageMs: number
  readonly name: string
  readonly entries: readonly BatchEntry[]
}

/** `offer`: a node has begun to log, and asks for wishes. */
export type LogMessage = LogWish | LogBatch | { readonly type: 'offer' }

const RULE = 'log.md 7.1'
const [WISH, BATCH, OFFER] = [1, 2, 3]
const [RECORD, GAP] = [1, 2]
/** The end of the year 9999. */
const MS_MAX = 253_402_300_799_999
/** The place of the level in a record (log.md 2.4). */
const LEVEL_AT = 3

/** Whether an entry is an error or a warning, which a collector saves soon. */
export function isSevere(entry: BatchEntry): boolean {
  return entry.type === 'record' && Number(entry.octets[LEVEL_AT]) <= LOG_LEVELS.warning
}

/** Times are rounded, and kept within what the wire has. */
export function encodeLogMessage(message: LogMessage): Uint8Array {
  const writer = new Writer()
  if (message.type === 'offer') return writer.u8(OFFER).finish()
  if (message.type === 'wish') {
    const { reader, level, keeps, bytesMax, timeMs, confirmed, kept } = message
    writer.u8(WISH).u32(reader).u8(level).u8(Number(keeps)).u64(bytesMax)
    return writer.u64(whole(timeMs)).u32(confirmed).u32(kept).finish()
  }
  const { reader, number, sentAt, timeMs, node, epoch, ageMs, name, entries } = message
  writer.u8(BATCH).u32(reader).u32(number).u64(whole(sentAt)).u64(whole(timeMs))
  writer.bytes(uuidToBytes(node)).u64(epoch).u64(whole(ageMs)).text1(cut(name, TEXT_BYTES_MAX))
  for (const entry of entries) {
    writer.u8(entry.type === 'record' ? RECORD : GAP).u64(whole(entry.ageMs))
    if (entry.type === 'record') writer.u32(entry.octets.length).bytes(entry.octets)
    else writer.u8(entry.level).u64(entry.sequence).u64(entry.count)
  }
  return writer.finish()
}

/** @returns undefined for a kind of a later version. @throws WireError */
export function decodeLogMessage(bytes: Uint8Array): LogMessage | undefined {
  const from = new Reader(bytes, RULE)
  const kind = from.u8()
  if (kind === OFFER) return { type: 'offer' }
  if (kind === WISH) {
    const [reader, level, keeps, bytesMax] = [from.u32(), from.u8(), from.u8() !== 0, from.u64()]
    const [timeMs, confirmed, kept] = [msFrom(from), from.u32(), from.u32()]
    return { type: 'wish', reader, level, keeps, bytesMax, timeMs, confirmed, kept }
  }
  if (kind !== BATCH) return undefined
  const [reader, number, sentAt, timeMs] = [from.u32(), from.u32(), msFrom(from), msFrom(from)]
  const [node, epoch] = [bytesToUuid(from.bytes(16)), from.u64()]
  const [ageMs, name] = [msFrom(from), from.text1()]
  const entries: BatchEntry[] = []
  while (from.left > 0) entries.push(entryFrom(from))
  return { type: 'batch', reader, number, sentAt, timeMs, node, epoch, ageMs, name, entries }
}

function entryFrom(from: Reader): BatchEntry {
  const [kind, ageMs] = [from.u8(), msFrom(from)]
  if (kind === RECORD) return { type: 'record', ageMs, octets: from.bytes(from.u32()) }
  const [level, sequence, count] = [from.u8(), from.u64(), from.u64()]
  const isSound = Math.min(level, sequence, count) > 0 && Number.isSafeInteger(sequence + count)
  if (kind !== GAP || !isSound) throw new WireError(RULE, 'an entry that is neither record nor gap')
  return { type: 'gap', ageMs, level, sequence, count }
}

function msFrom(from: Reader): number {
  const ms = from.u64()
  if (ms > MS_MAX) throw new WireError('log.md 2.5', 'a time after the year 9999')
  return ms
}

function whole(ms: number): number {
  return Math.min(MS_MAX, Math.max(0, Math.round(ms)))
}
