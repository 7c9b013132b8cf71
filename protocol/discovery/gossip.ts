// The messages of gossip. Nodes connect to hubs over TCP, and the hubs tell them the endpoints of
// all nodes, for networks without broadcast. The format is that of czmq's zgossip. gossip-table.ts
// decides which messages to believe.
// Spec: gossip.md, after czmq's zgossip and what C Zyre says by it.

import { Reader, Writer } from '../base/bytes.ts'
import { formatEndpoint, parseEndpoint, publicEndpoint } from '../base/endpoints.ts'
import { WireError } from '../base/errors.ts'
import { fits, TEXT_BYTES_MAX } from '../zre/zre.ts'

/**
 * A message between a node and a hub. `ttlMs` has a meaning only if both sides understand leases
 * (gossip.md 4.1).
 */
export type GossipMessage =
  | { readonly type: 'hello' | 'ping' | 'pong' | 'invalid' }
  | {
      readonly type: 'publish'
      readonly key: string
      readonly value: string
      readonly ttlMs: number
    }

/**
 * The READY property with which a node sends its uuid and announces support for leases
 * (gossip.md 4.1 and 3.10).
 */
export const LEASE_PROPERTY = 'X-Gossip-Lease'
/** The READY property with which a node announces support for goodbyes (gossip.md 4.9). */
export const GOODBYE_PROPERTY = 'X-Gossip-Goodbye'
/** If both sides support goodbyes, this value of `ttlMs` means that the node has left. */
export const GOODBYE_TTL = 0xffff_ffff
/**
 * The longest value that is read, in bytes of UTF-8. A valid location has at most 296
 * (gossip.md 2.2).
 */
export const GOSSIP_VALUE_BYTES_MAX = 65_536
/** The longest lease (gossip.md 4.6). */
export const LEASE_MAX_MS = 600_000

const SIGNATURE = 0xaaa0
const VERSION = 1
const IDS = { hello: 1, publish: 2, ping: 3, pong: 4, invalid: 5 } as const
const TYPES = ['hello', 'publish', 'ping', 'pong', 'invalid'] as const
const VALUE_LIMIT = { bytesMax: GOSSIP_VALUE_BYTES_MAX, rule: 'gossip.md 2.2' }

/**
 * Reads a message, which has one frame.
 * @throws WireError unless it is exactly one of the five messages (gossip.md 2.1, 2.2).
 */
export function decodeGossip(frames: readonly Uint8Array[]): GossipMessage {
  const [frame] = frames
  if (frame === undefined || frames.length > 1) {
    throw new WireError('gossip.md 2.1', `a message of ${frames.length} frames`)
  }
  const reader = new Reader(frame, 'gossip.md 2.1')
  const signature = reader.u16()
  const type = TYPES[reader.u8() - 1]
  if (signature !== SIGNATURE || type === undefined || reader.u8() !== VERSION) {
    throw new WireError('gossip.md 2.1', 'this is not a gossip message of version 1')
  }
  if (type !== 'publish') {
    reader.end()
    return { type }
  }
  const message = { type, key: reader.text1(), value: reader.text4(VALUE_LIMIT) }
  const ttlMs = reader.u32()
  reader.end()
  return { ...message, ttlMs }
}

/**
 * Encodes a message as one frame. Limits: 255 bytes for a key, GOSSIP_VALUE_BYTES_MAX for a value,
 * 32 bits for `ttlMs`.
 */
export function encodeGossip(message: GossipMessage): Uint8Array {
  const writer = new Writer().u16(SIGNATURE).u8(IDS[message.type]).u8(VERSION)
  if (message.type === 'publish') {
    writer.text1(message.key).text4(message.value).u32(message.ttlMs)
  }
  return writer.finish()
}

/** The place of a node: `tcp://host:port`, and its public CURVE key if it published one. */
export interface Location {
  readonly endpoint: string
  /** 40 characters of Z85. */
  readonly publicKey: string | undefined
}

const Z85_KEY = /^[0-9a-zA-Z.\-:+=^!/*?&<>()[\]{}@%$#]{40}$/

/**
 * Formats the value of a gossip entry: the endpoint, followed by `|` and the public key if there is
 * one.
 */
export function formatLocation(endpoint: string, publicKey: string | undefined): string {
  return publicKey === undefined ? endpoint : `${endpoint}|${publicKey}`
}

/** Parses the value of a tuple. Undefined if it is not a location (gossip.md 3.7). */
export function parseLocation(value: string): Location | undefined {
  const bar = value.indexOf('|')
  const text = bar < 0 ? value : value.slice(0, bar)
  const publicKey = bar < 0 ? undefined : value.slice(bar + 1)
  const place = parseEndpoint(text)
  if (place === undefined || !fits(text, TEXT_BYTES_MAX)) return undefined
  if (publicKey !== undefined && !Z85_KEY.test(publicKey)) return undefined
  // Remove the zone, which has a meaning only on the machine that published it (harmony.md 2.12).
  return { endpoint: publicEndpoint(formatEndpoint(place.host, place.port)), publicKey }
}
