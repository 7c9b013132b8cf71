// The messages that carry logs over the session (`contact`) between two Lyre nodes.
// Spec: log.md 7.

import { bytesToUuid, cut, Reader, type Uuid, uuidToBytes, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import { LOG_LEVELS } from './log.ts'

/**
 * The header by which a node announces that its collector (see X-ZRELOG) also accepts records over
 * the log channel.
 */
export const LOG_CHANNEL_HEADER = 'lyre-collector'
/**
 * The maximum overhead of a message in addition to its entries: its own header, that of a WHISPER,
 * and the channel prefix.
 */
export const BATCH_HEAD_BYTES = 400
/** The maximum overhead of an entry in addition to its record. */
export const ENTRY_HEAD_BYTES = 26

/** A collector's subscription to the log of a node. It also acknowledges batches. */
export interface LogSubscription {
  readonly type: 'subscription'
  /** Tells apart the collectors of one node. */
  readonly reader: number
  /** The least severe level. 0 unsubscribes. */
  readonly level: number
  /** Whether the collector saves the records. False for a viewer. */
  readonly keeps: boolean
  /** The largest message that the collector accepts. */
  readonly bytesMax: number
  /** The collector's wall clock, in milliseconds since 1970. */
  readonly timeMs: number
  /**
   * A cumulative acknowledgement: the collector has received all batches up to this number. 0
   * acknowledges none.
   */
  readonly confirmed: number
  /** Like `confirmed`, but for the batches that the collector has saved. */
  readonly kept: number
}

/**
 * A record, or a gap for records that the node no longer has. `ageMs` is the age of the record, or
 * a gap's last record, when sent.
 */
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
  /**
   * 0 if the node wants no acknowledgement of this batch. Acknowledging a later batch covers this
   * one too.
   */
  readonly number: number
  /** When it was sent, by the uptime of the node. */
  readonly sentAt: number
  /** When it was sent, by the wall clock of the node. */
  readonly timeMs: number
  readonly node: Uuid
  readonly epoch: number
  /** The time from the beginning of the run to the batch. */
  readonly ageMs: number
  readonly name: string
  readonly entries: readonly BatchEntry[]
}

/** `offer`: a node has begun to log, and invites collectors to subscribe. */
export type LogMessage = LogSubscription | LogBatch | { readonly type: 'offer' }

const RULE = 'log.md 7.1'
const SUBSCRIPTION = 1
const BATCH = 2
const OFFER = 3
const RECORD = 1
const GAP = 2
/** The end of the year 9999. */
const MS_MAX = 253_402_300_799_999
/** The byte offset of the level in a record (log.md 2.4). */
const LEVEL_AT = 3

/** Whether an entry is an error or a warning, which a collector saves soon. */
export function isSevere(entry: BatchEntry): boolean {
  return entry.type === 'record' && Number(entry.octets[LEVEL_AT]) <= LOG_LEVELS.warning
}

/** Times are rounded, and clamped to the range of the wire format. */
export function encodeLogMessage(message: LogMessage): Uint8Array {
  const writer = new Writer()
  if (message.type === 'offer') return writer.u8(OFFER).finish()
  if (message.type === 'subscription') {
    const { reader, level, keeps, bytesMax, timeMs, confirmed, kept } = message
    writer.u8(SUBSCRIPTION).u32(reader).u8(level).u8(Number(keeps)).u64(bytesMax)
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

/**
 * @returns undefined for an unknown message type, which comes from a later version.
 * @throws WireError
 */
export function decodeLogMessage(bytes: Uint8Array): LogMessage | undefined {
  const from = new Reader(bytes, RULE)
  const kind = from.u8()
  if (kind === OFFER) return { type: 'offer' }
  if (kind === SUBSCRIPTION) {
    const reader = from.u32()
    const level = from.u8()
    const keeps = from.u8() !== 0
    const bytesMax = from.u64()
    const timeMs = msFrom(from)
    const confirmed = from.u32()
    const kept = from.u32()
    return { type: 'subscription', reader, level, keeps, bytesMax, timeMs, confirmed, kept }
  }
  if (kind !== BATCH) return undefined
  const reader = from.u32()
  const number = from.u32()
  const sentAt = msFrom(from)
  const timeMs = msFrom(from)
  const node = bytesToUuid(from.bytes(16))
  const epoch = from.u64()
  const ageMs = msFrom(from)
  const name = from.text1()
  const entries: BatchEntry[] = []
  while (from.left > 0) entries.push(entryFrom(from))
  return { type: 'batch', reader, number, sentAt, timeMs, node, epoch, ageMs, name, entries }
}

function entryFrom(from: Reader): BatchEntry {
  const kind = from.u8()
  const ageMs = msFrom(from)
  if (kind === RECORD) return { type: 'record', ageMs, octets: from.bytes(from.u32()) }
  const level = from.u8()
  const sequence = from.u64()
  const count = from.u64()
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
