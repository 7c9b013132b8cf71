// The payloads and properties of statuses, values, shouts and calls. Decoders throw a WireError
// that names the cause.
// Spec: mqtt.md.

import { fromBase64, toBase64 } from '../base/base64.ts'
import { concatenate, fromUtf8, isUuid, NO_BYTES, type Uuid, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isObject, mapFields, toPlainData } from '../base/plain-data.ts'
import { parseForeignJson } from '../base/untrusted-json.ts'
import type { Frames } from '../zre/zre.ts'
import { decodeLevel, encodeLevel } from './topics.ts'

/** The largest payload that a bridge forwards, in either direction. */
export const PAYLOAD_BYTES_MAX = 262_144
/** The TTL of a site's `online` status, unless its bridge refreshes it. */
export const ONLINE_MS = 60_000
/** How often a bridge refreshes that status. */
export const ONLINE_REPEAT_MS = ONLINE_MS / 3
/** The default and the maximum timeout of a call. */
export const CALL_MS = { usual: 30_000, max: 3_600_000 }

const JSON_TYPE = 'application/json'
const BYTES_TYPE = 'application/octet-stream'
/**
 * The most frames of a shout. Their lengths are listed in a user property, which holds at most
 * 65,535 bytes.
 */
export const FRAMES_MAX = 8_192
const LITERALS_MAX = FRAMES_MAX

/** The properties of MQTT 5 that Lyre uses, with the names that mqtt.js gives them. */
export interface Properties {
  readonly contentType?: string
  readonly responseTopic?: string
  readonly correlationData?: Uint8Array
  /** In seconds. A broker subtracts the time for which it has kept the message. */
  readonly messageExpiryInterval?: number
  readonly userProperties?: Readonly<Record<string, string | readonly string[]>>
}

/** A message without its topic. */
export interface Body {
  readonly payload: Uint8Array
  readonly properties?: Properties | undefined
}

/** Published with the retain flag, it deletes the retained message of a topic. */
export const EMPTY: Body = { payload: NO_BYTES }

/** Deletes the status of a node for good (mqtt.md 2.9). */
export const FORGOTTEN: Body = withProperties(EMPTY, { forgotten: 'true' })

export function isForgotten(body: Body): boolean {
  return propertyOf(body, 'forgotten') !== undefined
}

/**
 * Any data as JSON. Bytes become `{"base64":...}`.
 * @throws TypeError if JSON would lose a part of it.
 */
export function encodeJson(data: unknown): Body {
  return jsonOf(toPlainData(data ?? null, base64Of))
}

function jsonOf(plain: unknown): Body {
  return { payload: utf8(JSON.stringify(plain)), properties: { contentType: JSON_TYPE } }
}

function base64Of(bytes: Uint8Array): Base64 {
  return { base64: toBase64(bytes) }
}

/**
 * Like encodeJson(), but the property `literal` marks real `{"base64":...}` objects, so they do not
 * decode as bytes (mqtt.md 5.5).
 */
export function encodeExactly(data: unknown, userProperties: Record<string, string> = {}): Body {
  const real = new Set<Base64>()
  const plain = toPlainData(data ?? null, (bytes) => {
    const field = base64Of(bytes)
    real.add(field)
    return field
  })
  const literals: number[] = []
  mapBase64(plain, (field, place) => real.has(field) || literals.push(place))
  if (literals.length > LITERALS_MAX) {
    throw new TypeError(`more than ${LITERALS_MAX} objects have only the field base64`)
  }
  const all = { ...userProperties, ...(literals.length > 0 && { literal: literals.join() }) }
  return Object.keys(all).length > 0 ? withProperties(jsonOf(plain), all) : jsonOf(plain)
}

/** Parses untrusted JSON within limits. */
export function decodeJson({ payload }: Body): unknown {
  try {
    return parseForeignJson(fromUtf8(payload), 16 * PAYLOAD_BYTES_MAX)
  } catch (error) {
    // The message of a SyntaxError quotes the payload, so it is not passed on.
    throw new WireError(
      'mqtt.md 6.1',
      error instanceof RangeError ? error.message : 'it is no JSON',
    )
  }
}

interface Base64 {
  readonly base64: string
}

/**
 * Replaces each `{"base64":...}` object. `place` is the index of the object among all such objects,
 * in document order.
 */
function mapBase64(whole: unknown, replace: (field: Base64, place: number) => unknown): unknown {
  let count = 0
  const map = (data: unknown): unknown => {
    if (!isObject(data)) return data
    if (Array.isArray(data)) return data.map(map)
    const isBase64 =
      typeof (data as Partial<Base64>).base64 === 'string' &&
      Object.values(data).filter((field) => field !== undefined).length === 1
    return isBase64 ? replace(data as Base64, count++) : mapFields(data, (_, field) => map(field))
  }
  return map(whole)
}

function withBytes(data: unknown, body: Body): unknown {
  const literals = placesIn(body, 'literal')
  return mapBase64(data, (field, place) => {
    if (literals.has(place)) return field
    try {
      return fromBase64(field.base64)
    } catch {
      throw new WireError('mqtt.md 5.3', 'the value of "base64" is no base64')
    }
  })
}

function placesIn(body: Body, name: string): Set<number> {
  return new Set(propertyOf(body, name)?.match(/\d+/g)?.map(Number))
}

/** A user property. */
export function propertyOf({ properties }: Body, name: string): string | undefined {
  const value = properties?.userProperties?.[name]
  return typeof value === 'string' ? value : undefined
}

/** A user property that is a whole number. */
export function countOf(body: Body, name: string): number | undefined {
  const text = propertyOf(body, name) ?? ''
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

/** The body with these user properties. */
export function withProperties(body: Body, userProperties: Record<string, string>): Body {
  return { payload: body.payload, properties: { ...body.properties, userProperties } }
}

/**
 * Updates the timestamp and the ages of a message that is sent later than it was encoded.
 * @param now as for encodeValue().
 */
export function restamp(body: Body, now: number): Body {
  const sentAt = countOf(body, 'sent-at')
  const ages = ['age-ms', 'gone-ms'].filter((name) => countOf(body, name) !== undefined)
  if (sentAt === undefined || ages.length === 0) return body
  const lateMs = Math.round(now) - sentAt
  const later = ['sent-at', ...ages].map((name) => [name, `${(countOf(body, name) ?? 0) + lateMs}`])
  return withProperties(body, { ...body.properties?.userProperties, ...Object.fromEntries(later) })
}

/** The status of a site or a node. */
export function encodeStatus(isOnline: boolean): Body {
  return { payload: utf8(isOnline ? 'online' : 'offline') }
}

/**
 * The `online` of a site. It expires unless its bridge repeats it (mqtt.md 2.2).
 * @param now as for encodeValue().
 */
export function encodeSiteOnline(bridge: Uuid, now: number, digest: string): Body {
  const properties = { messageExpiryInterval: ONLINE_MS / 1_000 }
  return withProperties(
    { ...encodeStatus(true), properties },
    { bridge, 'sent-at': `${Math.round(now)}`, digest },
  )
}

/** The bridge that has published a site's `online`. */
export function bridgeOf(status: Body): Uuid | undefined {
  return propertyOf(status, 'bridge')
}

/** Whether a status says `online`. */
export function isOnline({ payload }: Body): boolean {
  return payload.length === 6 && fromUtf8(payload) === 'online'
}

/** What a site publishes about a node. */
export interface NodeInfo {
  readonly uuid: Uuid
  /** Its groups that the bridge lists. */
  readonly groups: readonly string[]
  /** Its methods that the bridge lists, by service. */
  readonly methods: Readonly<Record<string, readonly string[]>>
}

/** Reads the `info` of a node, which encodeJson() writes. Undefined if the node was forgotten. */
export function decodeInfo(body: Body): NodeInfo | undefined {
  if (body.payload.length === 0) return undefined
  const { uuid, groups, methods } = Object(decodeJson(body))
  const isNames = (names: unknown) =>
    Array.isArray(names) && names.every((name) => typeof name === 'string' && name !== '')
  if (
    isUuid(uuid) &&
    isNames(groups) &&
    isObject(methods) &&
    Object.values(methods).every(isNames)
  ) {
    return { uuid, groups, methods: methods as NodeInfo['methods'] }
  }
  throw new WireError('mqtt.md 2.3', 'it needs the fields uuid, groups and methods')
}

/** A live value that a bridge forwards. */
export interface BridgedValue {
  readonly value: unknown
  readonly group: string | undefined
  readonly keepMs: number
  readonly ageMs: number
}

/**
 * Sent before the empty message that deletes a value, because Home Assistant ignores empty messages
 * (mqtt.md 3.3).
 */
export const VALUE_GONE: Body = withProperties(encodeJson(null), { gone: 'true' })

/** @param now the uptime of the bridge, because the time of day can jump (mqtt.md 3.2). */
export function encodeValue({ value, group, keepMs, ageMs }: BridgedValue, now: number): Body {
  const user = {
    'age-ms': `${Math.round(ageMs)}`,
    'sent-at': `${Math.round(now)}`,
    ...(group !== undefined && { group: encodeLevel(group) }),
    ...(keepMs > 0 && { 'keep-ms': `${Math.round(keepMs)}` }),
  }
  if (!(value instanceof Uint8Array)) return withProperties(encodeJson(value), user)
  // An empty payload would delete the value.
  if (value.length === 0) return withProperties(encodeJson(''), { ...user, empty: 'true' })
  return { payload: value, properties: { contentType: BYTES_TYPE, userProperties: user } }
}

/**
 * Decodes a bridged value. Undefined if the value is gone.
 * @param now the current time on the sender's clock. Pass it for a stored message, to add the time
 *   that it has spent at the broker.
 */
export function decodeValue(body: Body, now?: number): BridgedValue | undefined {
  if (body.payload.length === 0 || propertyOf(body, 'gone') === 'true') return undefined
  const isBytes = body.properties?.contentType === BYTES_TYPE
  const decoded = isBytes ? new Uint8Array(body.payload) : decodeJson(body)
  const storedMs = now === undefined ? 0 : now - (countOf(body, 'sent-at') ?? now)
  return {
    value: propertyOf(body, 'empty') === 'true' ? NO_BYTES : decoded,
    group: decodeLevel(propertyOf(body, 'group') ?? '') || undefined,
    keepMs: countOf(body, 'keep-ms') ?? 0,
    ageMs: (countOf(body, 'age-ms') ?? 0) + Math.max(0, storedMs),
  }
}

/** The content of a shout. One frame needs no property. */
export function encodeShout(content: Frames): Body {
  if (content.length === 1) return { payload: content[0] as Uint8Array }
  const frames = JSON.stringify(content.map((frame) => frame.length))
  return { payload: concatenate(content), properties: { userProperties: { frames } } }
}

/** The frames are views of the payload. */
export function decodeShout(body: Body): Frames {
  const { payload } = body
  const frames = propertyOf(body, 'frames')
  if (frames === undefined) return [payload]
  const isList = /^\[[\d,]*\]$/.test(frames)
  const lengths = (frames.match(/\d+/g) ?? []).map(Number)
  if (!isList || lengths.reduce((sum, length) => sum + length, 0) !== payload.length) {
    throw new WireError(
      'mqtt.md 4.1',
      'its property frames does not list the lengths of its frames',
    )
  }
  let end = 0
  return lengths.map((length) => {
    end += length
    return payload.subarray(end - length, end)
  })
}

/** The arguments of a call, and how long its caller waits. */
export interface BridgedCall {
  readonly args: readonly unknown[]
  readonly timeoutMs: number
}

/**
 * The caller adds `responseTopic` and `correlationData`.
 * @throws TypeError as encodeJson() does.
 */
export function encodeCall({ args, timeoutMs }: BridgedCall): Body {
  const ms = Math.ceil(Math.min(timeoutMs, CALL_MS.max))
  const missing = [...args.keys()].filter((place) => args[place] === undefined).join()
  const data = Array.from(args, (argument) => argument ?? null)
  return encodeExactly(data, { 'timeout-ms': `${ms}`, ...(missing !== '' && { missing }) })
}

/** Reads a call (mqtt.md 5.2). */
export function decodeCall(body: Body): BridgedCall {
  // Reject an empty payload: it may be a late cancellation of a call, and must not run the method.
  if (body.payload.length === 0) {
    throw new WireError('mqtt.md 5.2', 'it is empty: send [] for no arguments')
  }
  const given = withBytes(decodeJson(body), body)
  if (!Array.isArray(given)) throw new WireError('mqtt.md 5.2', 'it is no JSON array')
  const missing = placesIn(body, 'missing')
  const args = given.map((argument, place) => (missing.has(place) ? undefined : argument))
  return { args, timeoutMs: Math.min(countOf(body, 'timeout-ms') ?? CALL_MS.usual, CALL_MS.max) }
}

/** The answer to a call, which encodeExactly() writes. The code of a timeout is `timeout`. */
export type Answer =
  | { readonly result?: unknown }
  | { readonly error: { readonly code: string; readonly message: string } }

/** Reads the answer to a call. */
export function decodeAnswer(body: Body): Answer {
  const answer = decodeJson(body)
  if (!isObject(answer)) throw new WireError('mqtt.md 5.3', 'it is no JSON object')
  const { result, error } = answer as { readonly result?: unknown; readonly error?: unknown }
  if (error === undefined) return { result: withBytes(result, body) }
  const { code, message } = Object(error)
  if (typeof code === 'string' && typeof message === 'string') return { error: { code, message } }
  throw new WireError('mqtt.md 5.3', 'its error needs the fields code and message')
}
