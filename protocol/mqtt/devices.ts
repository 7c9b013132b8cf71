// Decodes a device's message into its name, its values and its availability. Also encodes the
// payload of a command.
// Spec: devices.md.

import { fromUtf8, isEqual, NO_BYTES, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isBytes, isObject, isRecord } from '../base/plain-data.ts'
import { partsOf, type TopicParts } from './device-patterns.ts'
import type { DeviceRule } from './device-rules.ts'
import { decodeJson, encodeJson } from './payloads.ts'

/**
 * The age given to a value from a retained message, because MQTT has no timestamps. It is the
 * largest possible age.
 */
export const UNKNOWN_AGE_MS = 2 ** 32 - 1

/** The meaning of one message. */
export interface DeviceReport {
  /**
   * The device's name. Empty for a gateway, or if the name comes from the payload and the payload
   * is missing.
   */
  readonly node: string
  /** `cleared`: the payload is empty, which deletes the values that this topic has set. */
  readonly type: 'values' | 'online' | 'offline' | 'cleared'
  readonly values: readonly (readonly [key: string, value: unknown])[]
  /** Whether the keys are fields of the payload. */
  readonly hasFields: boolean
  /** The topic without the device name. Distinguishes values that share a key. */
  readonly source: string
}

type Meaning = Pick<DeviceReport, 'type' | 'values' | 'hasFields'>

/**
 * Topic levels that report availability when they directly follow the device name. There, `false`
 * and `0` also mean offline.
 */
const PRESENCE_LEVEL = /^\$?(online|availability|lwt)$/i
/** A JSON string, or a bare word or number outside of strings. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|[\w.+-]+/g
/** Numbers that firmware prints but JSON does not allow, such as `nan` or `007`. */
const NO_JSON_NUMBER = /^[+-]?(nan|inf|infinity|0\d[\d.]*)$/i

/**
 * A hex tag id such as `12e4`, which JSON would parse as a number. Firmware prints real exponents
 * with a sign or a point.
 */
const HEXADECIMAL = /^\d+e\d+$/i

/** The last level of a topic, without regard to a slash at its end. */
export function lastLevelOf(topic: string): string {
  return topic.replace(/\/$/, '').split('/').at(-1) as string
}

/**
 * Reads a message whose topic matches `rule`.
 * @throws WireError if it names no device, or if it begins like a JSON object but is not valid
 *   JSON.
 */
export function decodeReport(rule: DeviceRule, topic: string, payload: Uint8Array): DeviceReport {
  const parts = partsOf(rule.levels, topic) as TopicParts
  if (parts.node.includes('')) {
    throw new WireError('devices.md 1.1', 'the level that names the device is empty')
  }
  const source = sourceOf(rule, parts)
  const fields = rule.role === 'values' ? rule.fields : []
  if (payload.length === 0) {
    const node = fields.length > 0 ? '' : parts.node.join('/')
    return { node, source, type: 'cleared', values: [], hasFields: false }
  }
  const data = decodeData(payload)
  const node = [...parts.node, ...namesIn(data, fields)].join('/')
  return { node, source, ...meaningOf(rule, parts, lastLevelOf(topic), data) }
}

/**
 * The topic without the device name. Omits a pattern's `+` before the name: it matches a receiver
 * or prefix, not another device.
 */
function sourceOf(rule: DeviceRule, { before, after }: TopicParts): string {
  const isPlain = rule.role === 'values' && rule.isPlain
  const isKept = (kind: string, index: number): boolean =>
    isPlain || kind !== 'any' || (after.length === 0 && index === before.length - 1)
  const kept = before.filter(({ kind }, index) => isKept(kind, index))
  return [...kept.map(({ text }) => text), ...after].join('/')
}

function meaningOf(rule: DeviceRule, parts: TopicParts, last: string, data: unknown): Meaning {
  const key = parts.key.join('/') || last
  const fields = isRecord(data) ? Object.entries(data) : undefined
  const state = fields?.length === 1 && fields[0]?.[0] === 'state' ? fields[0][1] : data
  const presence = presenceOf(rule, parts, state, data)
  if (presence !== undefined) return { type: presence, values: [[key, state]], hasFields: false }
  const hasFields = fields !== undefined && parts.key.length === 0
  return { type: 'values', values: hasFields ? fields : [[key, data]], hasFields }
}

/**
 * Undefined if the message says nothing about its device's availability (devices.md 1.3, 3.1, 3.2).
 */
function presenceOf(
  rule: DeviceRule,
  { key, after }: TopicParts,
  state: unknown,
  data: unknown,
): 'online' | 'offline' | undefined {
  const word = wordOf(state)
  if ('words' in rule) {
    const fields = isRecord(data) ? Object.entries(data) : []
    const heard = [word, ...fields.map(([name, field]) => `${name.toLowerCase()}:${wordOf(field)}`)]
    return ['offline', ...rule.words].some((one) => heard.includes(one)) ? 'offline' : 'online'
  }
  // A reading such as NAME/sensor/printer/state may be `offline` without its device being offline.
  if (key.length > 0 && after.length > 1) return undefined
  if (word === 'online' || word === 'offline') return word
  if (!PRESENCE_LEVEL.test(after.join('/'))) return undefined
  if (word === 'false' || word === '0') return 'offline'
  return word === 'true' || word === '1' ? 'online' : undefined
}

function wordOf(data: unknown): string {
  return isObject(data) ? '' : String(data).trim().toLowerCase()
}

/** The parts of the device's name that come from fields of the payload (devices.md 2.3). */
function namesIn(data: unknown, fields: readonly string[]): string[] {
  const fieldOf = (outer: unknown, name: string): unknown =>
    isRecord(outer) && Object.hasOwn(outer, name) ? outer[name] : undefined
  const names = fields
    .map((path) => path.split('.').reduce(fieldOf, data))
    .filter((name) => typeof name === 'number' || (typeof name === 'string' && name !== ''))
  if (names.length > 0 || fields.length === 0) return names.map(String)
  throw new WireError('devices.md 2.3', `it has no field that names it: ${fields.join(', ')}`)
}

/** JSON data, else text, else bytes (devices.md 1.2, 1.5). */
function decodeData(payload: Uint8Array): unknown {
  const text = fromUtf8(payload)
  // Firmware often has a degree sign in Latin-1, which must not cost the other fields.
  const isText = isEqual(utf8(text), payload) || /^\s*\{\s*"/.test(text)
  return isText ? decodeText(text) : new Uint8Array(payload)
}

function decodeText(text: string): unknown {
  if (HEXADECIMAL.test(text)) return text
  const isMeantAsObject = /^\s*\{/.test(text)
  try {
    const data = decodeJson({ payload: utf8(text) })
    return typeof data === 'number' && !Number.isFinite(data) ? text : data
  } catch {
    if (!isMeantAsObject) return text
  }
  const quoted = text.replace(TOKEN, (token) => (NO_JSON_NUMBER.test(token) ? `"${token}"` : token))
  return decodeJson({ payload: utf8(quoted) })
}

/**
 * The payload of a command (devices.md 4.3).
 * @throws TypeError if JSON would lose a part of it.
 */
export function encodeCommand(argument: unknown): Uint8Array {
  if (argument === undefined) return NO_BYTES
  if (typeof argument === 'string') return utf8(argument)
  return isObject(argument) && isBytes(argument) ? argument : encodeJson(argument).payload
}
