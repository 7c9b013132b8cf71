// Tracks the progress of this node's discovery, and the machines that it has lost. Both decide whether others can rely on its member list.
// Spec: members.md 2.

import { isLoopback } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { parseEndpoint } from '../base/endpoints.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import type { PeerRecord } from './peer-record.ts'

/**
 * How long a node listens for others if no peer can tell it who is there: two beacons of a node with default options. This is the only
 * guess about when all nodes have been heard.
 */
export const LISTEN_MS = 2_000

/** How long a lost machine is remembered. Limited, so that a machine that is gone for good does not slow down every Sync for ever. */
const MISSED_MS = 86_400_000
const MISSED_MAX = 256
const SEEDS_MAX = 1_024

/** The progress of one node's discovery. */
export class Search {
  /** The discovery mechanisms in use, such as `beacon:5670`. */
  ways: readonly string[] = []
  /** When these mechanisms will have had time to find all nodes. */
  endAt = NEVER
  /** When a peer last expired, by its host. Undefined until one does. */
  #expiredAt: RecentMap<string, number> | undefined
  /** The endpoints that this node has dialled as seeds. Undefined until it does. */
  #seeds: RecentMap<string, true> | undefined
  /** The nodes on which a Sync has timed out. Undefined until that happens. */
  #givenUp: RecentMap<Uuid, true> | undefined

  /** Remembers a node on which a Sync has given up. Its peer record expires soon, and the next member list would make it look new. */
  handleGivenUp(uuid: Uuid): void {
    this.#givenUp ??= new RecentMap(MISSED_MAX)
    this.#givenUp.set(uuid, true)
  }

  hasGivenUp(uuid: Uuid): boolean {
    return this.#givenUp?.has(uuid) === true
  }

  /** A node that a Sync had given up on is a peer now. */
  handleReached(uuid: Uuid): void {
    this.#givenUp?.delete(uuid)
  }

  handleSeed(endpoint: string): void {
    this.#seeds ??= new RecentMap(SEEDS_MAX)
    this.#seeds.set(endpoint, true)
  }

  isSeed(endpoint: string): boolean {
    return this.#seeds?.has(endpoint) === true
  }

  /** Remembers the machine of an expired peer as lost, because the network may be broken. Loopback peers are ignored. */
  handleExpired(peer: PeerRecord, now: number): void {
    const host = hostOf(peer.endpoint)
    if (isLoopback(host)) return
    this.#expiredAt ??= new RecentMap(MISSED_MAX)
    this.#expiredAt.set(host, now)
  }

  /** Whether a machine has fallen silent, and has not come back. @param endpoints of this node and its present peers. */
  missesMachine(endpoints: readonly string[], now: number): boolean {
    const missed = this.#expiredAt
    if (missed === undefined) return false
    for (const endpoint of endpoints) missed.delete(hostOf(endpoint))
    for (const [host, at] of missed) if (now - at >= MISSED_MS) missed.delete(host)
    return missed.size > 0
  }

  clear(): void {
    this.ways = []
    this.endAt = NEVER
    this.#expiredAt = undefined
    this.#seeds = undefined
    this.#givenUp = undefined
  }
}

/** The host of an endpoint, or the empty string if that is malformed. */
export function hostOf(endpoint: string): string {
  return parseEndpoint(endpoint)?.host ?? ''
}
