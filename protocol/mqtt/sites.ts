// What a bridge knows of a linked site: its status, and the status and the info of each node,
// within a limit.
// Spec: sites.md.

import { type Digest, decodeDigest, hashOfMessage } from './digest.ts'
import { type Body, bridgeOf, decodeInfo, isOnline, type NodeInfo, ONLINE_MS } from './payloads.ts'

/** The memory for the statuses and infos of one site. It is enough for some thousand nodes. */
export const ROSTER_BYTES_MAX = 2_097_152
/** The approximate memory overhead of a node, excluding its name and its info. */
const NODE_BYTES = 512

/** The decoded `online` status of a site. */
export interface SiteStatus {
  /** The time until it expires. */
  readonly leftMs: number
  /** The current time on its bridge's clock, if the status has a timestamp. */
  readonly time: number | undefined
  readonly digest: Digest | undefined
  /**
   * False if the properties were lost on the way, as between brokers that speak MQTT 3.1.1 with
   * each other.
   */
  readonly hasProperties: boolean
}

/** Reads the status of a site (sites.md 1.1, 1.2). Undefined unless it is online. */
export function decodeSiteStatus(body: Body): SiteStatus | undefined {
  if (!isOnline(body)) return undefined
  const { messageExpiryInterval = ONLINE_MS, userProperties } = body.properties ?? {}
  const leftMs = Math.min(1_000 * messageExpiryInterval, ONLINE_MS)
  const sentAt = Number(userProperties?.['sent-at'])
  const time = Number.isFinite(sentAt) ? sentAt + ONLINE_MS - leftMs : undefined
  return { leftMs, time, digest: decodeDigest(body), hasProperties: bridgeOf(body) !== undefined }
}

interface Entry {
  readonly isOnline: boolean
  readonly info: NodeInfo | undefined
  readonly infoBytes: number
  readonly infoHash: number
}

const UNKNOWN: Entry = { isOnline: false, info: undefined, infoBytes: 0, infoHash: 0 }

/** The nodes of one site. Their statuses and infos arrive in any order. */
export class SiteRoster {
  readonly #entries = new Map<string, Entry>()
  #bytes = 0

  /** The names of all nodes, also of those that are offline. */
  names(): string[] {
    return [...this.#entries.keys()]
  }

  /** The last info of a node, also if it is offline. */
  infoOf(node: string): NodeInfo | undefined {
    return this.#entries.get(node)?.info
  }

  /** What the info of a node adds to the digest. */
  infoHashOf(node: string): number {
    return this.#entries.get(node)?.infoHash ?? 0
  }

  isOnline(node: string): boolean {
    return this.#entries.get(node)?.isOnline === true
  }

  /** @returns false if the node exceeds the memory limit (sites.md 1.3). */
  handleStatus(node: string, body: Body): boolean {
    return this.#change(node, { isOnline: isOnline(body) })
  }

  /**
   * @returns false if the info exceeds the memory limit.
   * @throws WireError if it is broken; then nothing has changed.
   */
  handleInfo(node: string, body: Body & { readonly topic: string }): boolean {
    const info = decodeInfo(body)
    const infoHash = info === undefined ? 0 : hashOfMessage(body.topic, body)
    return this.#change(node, { info, infoBytes: body.payload.length, infoHash })
  }

  #change(node: string, change: Partial<Entry>): boolean {
    const former = this.#entries.get(node) ?? UNKNOWN
    const entry = { ...former, ...change }
    const bytes = this.#bytes - bytesOf(node, former) + bytesOf(node, entry)
    if (bytes > ROSTER_BYTES_MAX) return false
    this.#bytes = bytes
    if (bytesOf(node, entry) === 0) this.#entries.delete(node)
    else this.#entries.set(node, entry)
    return true
  }
}

function bytesOf(node: string, { isOnline, info, infoBytes }: Entry): number {
  return isOnline || info !== undefined ? NODE_BYTES + 2 * node.length + infoBytes : 0
}
