// How far the discovery of this node has come, and which machines the node has lost. Both decide whether others can rely on its peers.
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

/** A machine that is gone for good must not slow down all questions for ever. */
const MISSED_MS = 86_400_000
const MISSED_MAX = 256
const SEEDS_MAX = 1_024

/** The search of one node for others. */
export class Search {
  /** The ways in which the node finds strangers, such as `beacon:5670`. */
  ways: readonly string[] = []
  /** When these ways have had the time to hear all nodes. */
  endAt = NEVER
  /** When a peer last expired, by its host. Undefined until one does. */
  #expiredAt: RecentMap<string, number> | undefined
  /** The endpoints that this node has dialled as seeds. Undefined until it does. */
  #seeds: RecentMap<string, true> | undefined
  /** The nodes for which a wait has waited in vain. Undefined until one does. */
  #givenUp: RecentMap<Uuid, true> | undefined

  /** A wait has given up on a node. Its record ends soon, and the next list would make it look new. */
  handleGivenUp(uuid: Uuid): void {
    this.#givenUp ??= new RecentMap(MISSED_MAX)
    this.#givenUp.set(uuid, true)
  }

  hasGivenUp(uuid: Uuid): boolean {
    return this.#givenUp?.has(uuid) === true
  }

  /** A node that a wait had given up on is a peer now. */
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

  /** A peer has expired. A broken network may be the cause, unless it ran on this machine. */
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
