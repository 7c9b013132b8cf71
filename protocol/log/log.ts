// Log records of a node and its application. Version 1 is the format of the ZeroMQ guide. Version 2
// has uuids, exact times, and sequence numbers that reveal missing records.
// Spec: log.md, after zguide chapter 8 and 20/ZRELOG.

import { isAddress, withoutZone } from '../base/addresses.ts'
import { bytesToUuid, cut, Reader, type Uuid, utf8, uuidToBytes, Writer } from '../base/bytes.ts'
import { formatEndpoint, parseEndpoint } from '../base/endpoints.ts'
import { WireError } from '../base/errors.ts'
import { JSON_BYTES_MAX } from '../base/json-size.ts'
import { parseForeignJson } from '../base/untrusted-json.ts'
import { TEXT_BYTES_MAX } from '../zre/zre.ts'
import { FIELDS_DEPTH_MAX, FIELDS_VALUES_MAX, LOG_FIELDS_BYTES_MAX } from './field-conversion.ts'
import type { LogFields } from './fields.ts'
import { fitEnds } from './middle-cut.ts'

export { LOG_FIELDS_BYTES_MAX } from './field-conversion.ts'
export { jsonFor, type LogFields } from './fields.ts'
export { withoutMiddle } from './middle-cut.ts'

/** Ends the name of the visitor that delivers the records of a crashed run (log.md 8.5). */
export const VISITOR_SUFFIX = '/last-run'

/**
 * The levels and their numbers on the wire. A collector of one level also gets the more severe
 * ones.
 */
export const LOG_LEVELS = { error: 1, warning: 2, info: 3, debug: 4 } as const
/** The name of a level. */
export type LogLevel = keyof typeof LOG_LEVELS

/** The events and their numbers on the wire. Those from 16 on are Lyre's own. */
export const LOG_EVENTS = {
  join: 1,
  leave: 2,
  enter: 3,
  exit: 4,
  send: 5,
  recv: 6,
  text: 16,
  start: 17,
  stop: 18,
  evasive: 19,
  silent: 20,
  dropped: 21,
  refused: 22,
  epoch: 23,
  leader: 24,
  trace: 25,
  warning: 26,
  status: 27,
  late: 28,
  crash: 29,
} as const
/** The name of an event. */
export type LogEventName = keyof typeof LOG_EVENTS

/** A log record in version 1 of the format, which names nodes by hashes of their endpoints. */
export interface LogRecordV1 {
  readonly version: 1
  /** 1 to 255. LOG_LEVELS has the names. */
  readonly level: number
  /** 1 to 255. LOG_EVENTS has the names. */
  readonly event: number
  /** A hash of 16 bits. */
  readonly node: number
  /** A hash of 16 bits, or 0 if the record is about no peer. */
  readonly peer: number
  /** As on the wire, mostly in seconds. timeMsOf() converts it to milliseconds. */
  readonly time: number
  /** At most 255 bytes of UTF-8. */
  readonly text: string
}

/** A log record in version 2 of the format, which has uuids and counts the records. */
export interface LogRecordV2 {
  readonly version: 2
  /** LOG_LEVELS has the names. */
  readonly level: number
  /** LOG_EVENTS has the names. */
  readonly event: number
  /**
   * When the node began to count, in milliseconds since 1970. It changes when the node restarts.
   */
  readonly epoch: number
  /** Counts from 1, for each level separately. */
  readonly sequence: number
  /** Milliseconds since 1970, by the clock of the node. */
  readonly timeMs: number
  readonly node: Uuid
  /** The peer that the record is about. */
  readonly peer: Uuid | undefined
  /** Empty if the record is about no group. */
  readonly group: string
  /** At most 16,384 bytes of UTF-8. */
  readonly text: string
  readonly fields: LogFields | undefined
}

/** A log record of either version. */
export type LogRecord = LogRecordV1 | LogRecordV2

/**
 * The node that a PUB socket logs for, and the time by its clock, as sent in the READY command of
 * the ZMTP handshake.
 */
export interface LogSource {
  readonly node: Uuid
  readonly name: string
  readonly timeMs: number
}

/**
 * The header with which a collector publishes its endpoint, and the property with which a PUB
 * identifies its node (log.md 5.2, 5.7).
 */
export const LOG_HEADER = 'X-ZRELOG'
/** The longest text in version 2, in bytes of UTF-8 (log.md 4.3). */
export const LOG_TEXT_BYTES_MAX = 16_384
/** Bytes of the longest record. */
export const LOG_RECORD_BYTES_MAX =
  5 + 3 * 8 + 2 * 16 + 1 + TEXT_BYTES_MAX + 4 + LOG_TEXT_BYTES_MAX + 4 + LOG_FIELDS_BYTES_MAX

const SIGNATURE = 0xaaa2
/** Times of at least this value are in milliseconds, others in seconds (log.md 3.2). */
const MILLISECONDS_MIN = 100_000_000_000
/** The end of the year 9999, in milliseconds. */
const TIME_MAX = 253_402_300_799_999
const NOBODY = new Uint8Array(16)
const TEXT_LIMIT = { bytesMax: LOG_TEXT_BYTES_MAX, rule: 'log.md 4.3' }
const FIELDS_LIMIT = { bytesMax: LOG_FIELDS_BYTES_MAX, rule: 'log.md 4.3' }
const LEVEL_NAMES = namesOf(LOG_LEVELS)
const EVENT_NAMES = namesOf(LOG_EVENTS)

function namesOf(numbers: Readonly<Record<string, number>>): ReadonlyMap<number, string> {
  return new Map(Object.entries(numbers).map(([name, number]) => [number, name]))
}

/** The name of a level, or its number if it has no name. */
export function nameOfLevel(level: number): string {
  return LEVEL_NAMES.get(level) ?? String(level)
}

/** The name of an event, or its number if it has no name. */
export function nameOfEvent(event: number): string {
  return EVENT_NAMES.get(event) ?? String(event)
}

/** The topic to subscribe to for one level of one version (log.md 2.4). */
export function topicOf(version: 1 | 2, level: number): Uint8Array {
  return new Writer().u16(SIGNATURE).u8(version).u8(level).finish()
}

/** The modified Bernstein hash of an endpoint, 16 bits (log.md 3.1). */
export function hashOf(endpoint: string): number {
  let hash = 0
  for (const octet of utf8(endpoint)) hash = ((33 * hash) ^ octet) & 0xffff
  return hash
}

/** When the record was made, in milliseconds since 1970, by the clock of its node (log.md 3.2). */
export function timeMsOf(record: LogRecord): number {
  if (record.version === 2) return record.timeMs
  return record.time >= MILLISECONDS_MIN ? record.time : record.time * 1_000
}

/**
 * Reads one message.
 * @returns undefined if its version is unknown (log.md 2.2).
 * @throws WireError unless it is exactly one record (log.md 2.1, 2.3, 2.5, 4.3).
 */
export function decodeLog(frames: readonly Uint8Array[]): LogRecord | undefined {
  const [frame] = frames
  if (frame === undefined || frames.length > 1) {
    throw new WireError('log.md 2.1', `a message of ${frames.length} frames`)
  }
  const reader = new Reader(frame, 'log.md 2.1')
  if (reader.u16() !== SIGNATURE) throw new WireError('log.md 2.1', 'this is not a log record')
  const version = reader.u8()
  if (version !== 1 && version !== 2) return undefined
  const level = reader.u8()
  const event = reader.u8()
  if (level === 0 || event === 0) throw new WireError('log.md 2.3', 'a level or event of 0')
  const record = version === 1 ? decodeV1(reader, level, event) : decodeV2(reader, level, event)
  reader.end()
  return record
}

function decodeV1(reader: Reader, level: number, event: number): LogRecordV1 {
  const node = reader.u16()
  const peer = reader.u16()
  const time = timeFrom(reader)
  return { version: 1, level, event, node, peer, time, text: reader.text1() }
}

function decodeV2(reader: Reader, level: number, event: number): LogRecordV2 {
  const epoch = reader.u64()
  const sequence = reader.u64()
  if (sequence === 0) throw new WireError('log.md 2.1', 'a sequence of 0')
  const timeMs = timeFrom(reader)
  const node = bytesToUuid(reader.bytes(16))
  const octets = reader.bytes(16)
  const peer = octets.every((octet) => octet === 0) ? undefined : bytesToUuid(octets)
  const group = reader.text1()
  const text = reader.text4(TEXT_LIMIT)
  const fields = decodeFields(reader.text4(FIELDS_LIMIT))
  return { version: 2, level, event, epoch, sequence, timeMs, node, peer, group, text, fields }
}

/** @throws WireError if the time is after the year 9999. */
function timeFrom(reader: Reader): number {
  const time = reader.u64()
  if (time > TIME_MAX) throw new WireError('log.md 2.5', 'a time after the year 9999')
  return time
}

function decodeFields(json: string): LogFields | undefined {
  if (json === '') return undefined
  let fields: unknown
  try {
    fields = parseForeignJson(json, JSON_BYTES_MAX)
  } catch {
    throw new WireError('log.md 4.3', 'fields that are not valid JSON')
  }
  const fault = faultOf(fields)
  if (fault !== undefined) throw new WireError('log.md 4.3', `fields with ${fault}`)
  return fields as LogFields
}

/** Says why received fields are refused. Undefined if they are valid. */
function faultOf(fields: unknown): string | undefined {
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) {
    return 'a value that is not an object'
  }
  let valuesCount = 0
  const fault = (value: unknown, depth: number): string | undefined => {
    if (++valuesCount > FIELDS_VALUES_MAX) return `more than ${FIELDS_VALUES_MAX} values`
    if (typeof value === 'number' && !Number.isFinite(value)) return 'a number that is too large'
    if (typeof value !== 'object' || value === null) return undefined
    if (depth > FIELDS_DEPTH_MAX) return `more than ${FIELDS_DEPTH_MAX} nested objects`
    for (const each of Object.values(value)) {
      const found = fault(each, depth + 1)
      if (found !== undefined) return found
    }
    return undefined
  }
  for (const value of Object.values(fields)) {
    const found = fault(value, 2)
    if (found !== undefined) return found
  }
  return undefined
}

/**
 * Encodes a record that keeps to the limits, as one frame.
 * @param json its fields, if they were converted before.
 */
export function encodeLog(
  record: LogRecord,
  json = record.version === 2 && record.fields !== undefined ? JSON.stringify(record.fields) : '',
): Uint8Array {
  const { version, level, event } = record
  const writer = new Writer().u16(SIGNATURE).u8(version).u8(level).u8(event)
  if (version === 1) {
    const { node, peer, time, text } = record
    return writer.u16(node).u16(peer).u64(time).text1(text).finish()
  }
  const { epoch, sequence, timeMs, node, peer, group, text } = record
  writer.u64(epoch).u64(sequence).u64(timeMs).bytes(uuidToBytes(node))
  writer.bytes(peer === undefined ? NOBODY : uuidToBytes(peer))
  return writer.text1(group).text4(text).text4(json).finish()
}

/** Shortens a text so that it fits into a record of version 2 (log.md 4.4). */
export function textFor(text: string): string {
  if (3 * text.length <= LOG_TEXT_BYTES_MAX) return text
  const bytesOf = (some: string): number => utf8(some).length
  if (text.length <= LOG_TEXT_BYTES_MAX && bytesOf(text) <= LOG_TEXT_BYTES_MAX) return text
  return fitEnds(text, LOG_TEXT_BYTES_MAX, bytesOf)
}

/** The value of the property with which a PUB identifies its node in READY (log.md 5.2). */
export function encodeSource({ node, name, timeMs }: LogSource): Uint8Array {
  const writer = new Writer().u8(2).bytes(uuidToBytes(node)).u64(timeMs)
  return writer.text1(cut(name, TEXT_BYTES_MAX)).finish()
}

/**
 * Decodes that value.
 * @returns undefined if there is none, or if its format is unknown.
 */
export function decodeSource(value: Uint8Array | undefined): LogSource | undefined {
  if (value === undefined || (value[0] as number) < 2) return undefined
  const reader = new Reader(value, 'log.md 5.2')
  try {
    reader.skip(1)
    const node = bytesToUuid(reader.bytes(16))
    const timeMs = timeFrom(reader)
    return { node, timeMs, name: reader.text1() }
  } catch {
    return undefined
  }
}

/**
 * The endpoint at which a peer with this header receives records. Undefined if the header is no
 * endpoint, or has an address that is not the peer's own (log.md 5.7).
 * @param addresses addresses at which we are certainly connected to the peer, the best one first.
 * @param isOwn whether the header is our own: then any address is accepted (log.md 5.9).
 */
export function collectorOf(
  header: string,
  addresses: readonly string[],
  isOwn = false,
): string | undefined {
  const at = parseEndpoint(header)
  const [best] = addresses
  if (at === undefined || best === undefined) return undefined
  if (at.host === '*') return formatEndpoint(best, at.port)
  if (isOwn) return isAddress(at.host) ? formatEndpoint(at.host, at.port) : undefined
  // Ignore the zone in the header, which names an interface of the other machine (harmony.md 2.12).
  // Our connection has our zone.
  const announced = withoutZone(at.host)
  const own = addresses.find((address) => withoutZone(address) === announced)
  return own === undefined ? undefined : formatEndpoint(own, at.port)
}
