// Tracks the progress of this node's discovery, and the machines that it has lost. Both decide
// whether others can rely on its member list.
// Spec: members.md 2.

import { isLoopback } from '../../base/addresses.ts'
import { parseEndpoint } from '../../base/endpoints.ts'
import { RecentMap } from '../../base/recent-map.ts'
import { NEVER } from '../../base/time.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import { UnreachedNodes } from './unreached-nodes.ts'

/**
 * How long a node listens for others if no peer can tell it who is there: two beacons of a node
 * with default options. This is the only guess about when all nodes have been heard.
 */
export const LISTEN_MS = 2_000
/** A round of a scan takes 13 s on a network with 256 addresses. */
export const SCAN_ROUND_MS = 15_000

/**
 * How long a lost machine is remembered. Limited, so that a machine that is gone for good does not
 * slow down every Sync for ever.
 */
const MISSED_MS = 86_400_000
const MISSED_MAX = 256
const SEEDS_MAX = 1_024
const GROUPS_MAX = 256

/** A search for the members of one group, whose wait has ended. */
interface GroupSearch {
  /** Identifies the run of discovery during which it was made. */
  readonly endAt: number
  /** When it begins to count. That is in the future if its wait has ended before discovery. */
  readonly countsAt: number
  /** Whether a peer on another machine has expired since. */
  hasLostMachine: boolean
}

/** The progress of one node's discovery. */
export class DiscoveryProgress {
  /** The discovery mechanisms in use, such as `beacon:5670`. */
  ways: readonly string[] = []
  /** When these mechanisms will have had time to find all nodes. */
  endAt = NEVER
  /**
   * When the search of the node's start has ended, unless it was cut short (members.md, "The
   * start").
   */
  startSearchedAt = -NEVER
  /** When a search of the start has found all nodes, and the `endAt` of that time. */
  #completed: { readonly at: number; readonly endAt: number } | undefined
  /** When a peer last expired, by its host. Undefined until one does. */
  #expiredAt: RecentMap<string, number> | undefined
  /** The endpoints that this node has dialled as seeds. Undefined until it does. */
  #seeds: RecentMap<string, true> | undefined
  /** The last search for the members of each group. Undefined until one has ended. */
  #searches: RecentMap<string, GroupSearch> | undefined
  readonly unreached = new UnreachedNodes()

  get hasStartSearched(): boolean {
    return this.startSearchedAt > -NEVER
  }

  /** From when on the node can be a witness. A move or a sleep ends that (members.md 2.1). */
  get searchedAt(): number {
    const completed = this.#completed
    return completed?.endAt === this.endAt ? Math.min(completed.at, this.endAt) : this.endAt
  }

  /** The search of the node's start has ended, and no node is missing. */
  handleCompleteStart(now: number): void {
    this.#completed = { at: now, endAt: this.endAt }
  }

  /** Whether the search of the node's start has found the peers that had entered by this time. */
  wasFoundAtStart(enteredAt: number): boolean {
    return this.#completed?.endAt === this.endAt && enteredAt <= this.#completed.at
  }

  /** A Sync has searched for the members of a group (members.md 6). */
  handleSearched(group: string, at: number): void {
    const countsAt = Math.min(at, this.lastFor(group)?.countsAt ?? at)
    this.#searches ??= new RecentMap(GROUPS_MAX)
    this.#searches.set(group, { endAt: this.endAt, countsAt, hasLostMachine: false })
  }

  /** The last search for the members of a group, unless discovery has begun again since. */
  lastFor(group: string): Readonly<GroupSearch> | undefined {
    const last = this.#searches?.get(group)
    return last?.endAt === this.endAt ? last : undefined
  }

  handleSeed(endpoint: string): void {
    this.#seeds ??= new RecentMap(SEEDS_MAX)
    this.#seeds.set(endpoint, true)
  }

  isSeed(endpoint: string): boolean {
    return this.#seeds?.has(endpoint) === true
  }

  /**
   * Remembers the machine of an expired peer as lost, because the network may be broken. Loopback
   * peers are ignored.
   */
  handleExpired(peer: PeerRecord, now: number): void {
    const host = hostOf(peer.endpoint)
    if (isLoopback(host)) return
    this.#expiredAt ??= new RecentMap(MISSED_MAX)
    this.#expiredAt.set(host, now)
    for (const search of this.#searches?.values() ?? []) search.hasLostMachine = true
  }

  /**
   * Whether a machine has fallen silent, and has not come back.
   * @param endpoints of this node and its present peers.
   */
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
    this.startSearchedAt = -NEVER
    this.#completed = undefined
    this.#expiredAt = undefined
    this.#seeds = undefined
    this.#searches = undefined
    this.unreached.clear()
  }
}

/** The host of an endpoint, or the empty string if that is malformed. */
export function hostOf(endpoint: string): string {
  return parseEndpoint(endpoint)?.host ?? ''
}
