// The digest of a site: checksums of its retained state, with which a linked site detects messages
// that the broker has dropped.
// Spec: mqtt.md 7.

import { utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { type Body, decodeJson, encodeJson, isOnline, propertyOf } from './payloads.ts'
import { parseTopic } from './topics.ts'

/**
 * The part of a digest that covers which nodes are online, and their infos. The parts 1 to 16 cover
 * values.
 */
export const ROSTER = 0
const PART_COUNT = 17
/** The numbers of all parts. */
export const PARTS: readonly number[] = Array.from({ length: PART_COUNT }, (_, part) => part)

/** A sum of hashes for each part. */
export type Digest = readonly number[]

/** What a node that is online adds to the digest. */
export interface Summary {
  readonly name: string
  /** The hash of its info; 0 if it has none. */
  readonly info: number
  /** The sum of the hashes of its values. */
  readonly values: number
}

/**
 * FNV-1a, followed by the MurmurHash3 finalizer. Without the finalizer, two changes could cancel
 * out in a sum of hashes.
 */
function hashOfBytes(...pieces: readonly Uint8Array[]): number {
  let hash = 0x811c9dc5
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at++) {
      hash = Math.imul(hash ^ (piece[at] as number), 0x01000193)
    }
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/**
 * The hash of a retained message (mqtt.md 7.1). It includes `sent-at`, so setting the same value
 * again changes it.
 */
export function hashOfMessage(topic: string, body: Body): number {
  return hashOfBytes(utf8(`${topic}#${propertyOf(body, 'sent-at') ?? ''}#`), body.payload)
}

/** The part that covers the values of a node (mqtt.md 7.2). */
export function partOf(name: string): number {
  return 1 + (hashOfBytes(utf8(name)) % (PART_COUNT - 1))
}

/** The digest of the nodes that are online. */
export function digestOf(nodes: Iterable<Summary>): Digest {
  const sums = PARTS.map(() => 0)
  const add = (part: number, hash: number) => {
    sums[part] = ((sums[part] as number) + hash) >>> 0
  }
  for (const { name, info, values } of nodes) {
    add(ROSTER, hashOfBytes(utf8(name)) + info)
    add(partOf(name), values)
  }
  return sums
}

/** The property `digest` of a site's `online` (mqtt.md 7.3). */
export function encodeDigest(digest: Digest): string {
  return digest.map((sum) => (sum === 0 ? '' : sum.toString(36))).join()
}

/** Undefined if the status has no digest. */
export function decodeDigest(status: Body): Digest | undefined {
  const sums = propertyOf(status, 'digest')?.split(',', PART_COUNT + 1) ?? []
  if (sums.length !== PART_COUNT || !sums.every((sum) => /^[0-9a-z]{0,7}$/.test(sum))) {
    return undefined
  }
  return sums.map((sum) => Number.parseInt(sum || '0', 36))
}

/** Asks a site to publish these parts of its state again (mqtt.md 7.4). */
export function encodeResend(parts: readonly number[]): Body {
  return encodeJson(parts)
}

/**
 * The parts that a request names.
 * @throws WireError if it is broken.
 */
export function decodeResend(body: Body): readonly number[] {
  if (body.payload.length === 0) return PARTS
  const parts = decodeJson(body)
  if (Array.isArray(parts) && parts.every((part) => PARTS.includes(part))) return parts
  throw new WireError('mqtt.md 7.4', 'it is neither empty nor an array of numbers from 0 to 16')
}

interface SentNode {
  isOnline: boolean
  /** The hashes of the node's status, info and values, by topic. */
  readonly hashes: Map<string, number>
  info: number
  values: number
}

/**
 * The hashes of the retained messages that one connection has published about the nodes of its
 * site.
 */
export class RetainedHashes {
  readonly #nodes = new Map<string, SentNode>()

  /** A message was retained. Topics that are not about a node are ignored. */
  handleRetained(text: string, body: Body): void {
    const topic = parseTopic(text)
    if (topic?.kind !== 'status' && topic?.kind !== 'info' && topic?.kind !== 'value') return
    const node = this.#nodes.get(topic.node) ?? {
      isOnline: false,
      hashes: new Map(),
      info: 0,
      values: 0,
    }
    const hash = body.payload.length === 0 ? 0 : hashOfMessage(text, body)
    if (topic.kind === 'status') node.isOnline = isOnline(body)
    else if (topic.kind === 'info') node.info = hash
    else node.values = (node.values - (node.hashes.get(text) ?? 0) + hash) >>> 0
    if (hash === 0) node.hashes.delete(text)
    else node.hashes.set(text, hash)
    this.#nodes.set(topic.node, node)
  }

  /** Whether `body` is the message last retained on `topic`. */
  has(node: string, topic: string, body: Body): boolean {
    const hash = body.payload.length === 0 ? undefined : hashOfMessage(topic, body)
    return this.#nodes.get(node)?.hashes.get(topic) === hash
  }

  /**
   * Forgets offline nodes without values. `isKept` spares those that may return without publishing
   * a new info.
   */
  prune(isKept: (node: string) => boolean): void {
    for (const [name, { isOnline, values }] of this.#nodes) {
      if (!isOnline && values === 0 && !isKept(name)) this.#nodes.delete(name)
    }
  }

  digest(): Digest {
    const online = [...this.#nodes].filter(([, { isOnline }]) => isOnline)
    return digestOf(online.map(([name, { info, values }]) => ({ name, info, values })))
  }
}
