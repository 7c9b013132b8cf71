// What the message of a device says: its name, its values, and whether it is there.
// Spec: devices.md.

import { fromUtf8, isEqual, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isObject } from '../base/plain-data.ts'
import { decodeJson } from './payloads.ts'

/** The meaning of one message. */
export interface DeviceReport {
  /** `cleared`: the payload is empty, which takes back what the topic has said. */
  readonly type: 'values' | 'online' | 'offline' | 'cleared'
  readonly values: readonly (readonly [key: string, value: unknown])[]
}

/** The name of the device in a topic that matches `filter` (devices.md 1.1). @throws WireError if it is empty. */
export function deviceOf(filter: string, topic: string): string {
  const name = topic.split('/')[filter.split('/').indexOf('+')]
  if (!name) throw new WireError('devices.md 1.1', 'the level that names the device is empty')
  return name
}

/** The last level of a topic, without regard to a slash at its end. */
export function lastLevelOf(topic: string): string {
  return topic.replace(/\/$/, '').split('/').at(-1) as string
}

/** Reads a message (devices.md 1.2 to 1.4). @throws WireError if it begins like a JSON object and is none. */
export function decodeReport(topic: string, payload: Uint8Array): DeviceReport {
  if (payload.length === 0) return { type: 'cleared', values: [] }
  const key = lastLevelOf(topic)
  const text = fromUtf8(payload)
  if (!isEqual(utf8(text), payload)) {
    return { type: 'values', values: [[key, new Uint8Array(payload)]] }
  }
  const data = parse(payload, text)
  const fields = isObject(data) && !Array.isArray(data) ? Object.entries(data) : undefined
  const said = fields?.length === 1 && fields[0]?.[0] === 'state' ? fields[0][1] : data
  const word = typeof said === 'string' ? said.toLowerCase() : undefined
  if (word === 'online' || word === 'offline') return { type: word, values: [[key, said]] }
  return { type: 'values', values: fields ?? [[key, data]] }
}

function parse(payload: Uint8Array, text: string): unknown {
  try {
    return decodeJson({ payload })
  } catch (error) {
    if (/^\s*\{/.test(text)) throw error
    return text
  }
}
