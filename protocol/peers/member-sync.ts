// A Sync ("wait") lasts until this node has met all nodes that its peers know, and has their answers. It distinguishes "not heard yet" from
// "not there".
// Spec: members.md 5.

import { cut, type Uuid } from '../base/bytes.ts'
import { publicGroups } from '../channels/channels.ts'
import { NO_HEADERS } from '../zre/zre.ts'
import { LISTEN_MS } from './discovery-progress.ts'
import { Witnesses } from './member-list-collector.ts'
import { isSecondHand, standingOf } from './member-list-responder.ts'
import { isLocated, type Member, type MemberList, NAME_BYTES_MAX } from './members.ts'
import type { Core } from './peer-machine-state.ts'
import type { Peer, PeerRecord } from './peer-record.ts'
import { Barriers } from './sync-barriers.ts'

/** The result of `lyre.synced()`. */
export interface Synced {
  /** Whether the search has ended and no node is missing. */
  readonly isComplete: boolean
  /** Nodes that are known to be there, but have not entered or not answered. A node without a known name has its endpoint as its name. */
  readonly missing: readonly Peer[]
}

/** Which nodes a Sync waits for. */
export interface SyncOptions {
  /** Wait only for members of this group. Empty: wait for all nodes. */
  readonly group: string
  /** Wait only for nodes with this name or uuid. Default: any name. */
  readonly name?: string | undefined
  /**
   * How long to listen for nodes if no peer has a complete member list. `now`: from the beginning of this wait, because a broken network
   * may just have healed. `start`: from the start of the node. `never`: wait only for nodes that are already known or listed.
   */
  readonly listens: 'now' | 'start' | 'never'
}

/** Whether the hubs and seeds that the program has named have answered. `failed`: none of them can be reached. */
export type SyncContacts = 'answered' | 'pending' | 'failed'

/** The result so far of a wait in `lyre.synced()`. */
export interface SyncState extends Synced {
  /** Whether a longer wait would not change the result. */
  readonly isFinal: boolean
}

/** A longer gap between two steps means that the process was suspended or blocked, and received nothing meanwhile. */
const STANDSTILL_MS = 1_000

/** Waits until this node has met all nodes. Its owner calls step() several times a second, and whenever a peer has answered. */
export class Sync {
  readonly #core: Core
  readonly #options: SyncOptions
  readonly #barriers: Barriers
  readonly #witnesses: Witnesses
  /** Nodes that had failed before this wait. They are reported as missing, but not awaited. */
  readonly #failed = new Set<Uuid>()
  /** The states that each awaited node has reached so far. Reaching a new state counts as progress. */
  readonly #reached = new Map<Uuid, Set<string>>()
  readonly #begunAt: number
  #steppedAt: number
  #progressAt: number
  #listensUntil: number

  /** @param now the time on the caller's clock, which keeps running while the process is suspended. */
  constructor(core: Core, options: SyncOptions, now: number) {
    this.#core = core
    this.#options = options
    this.#barriers = new Barriers(core)
    this.#witnesses = new Witnesses(core, options.group)
    this.#begunAt = now
    this.#steppedAt = now
    this.#progressAt = now
    this.#listensUntil = options.listens === 'now' ? now + LISTEN_MS : now
    for (const peer of core.peers.values()) {
      const hasFailed = peer.present ? peer.state !== 'entered' : peer.unreachable !== undefined
      if (hasFailed) this.#failed.add(peer.uuid)
      if (peer.present) core.search.handleReached(peer.uuid)
    }
  }

  handleList(peer: PeerRecord, list: MemberList): void {
    this.#witnesses.handleList(peer, list)
  }

  handleGoodbye(uuid: Uuid): void {
    this.#witnesses.handleGoodbye(uuid)
  }

  /** Sends what is due. Call it after the application has reacted to all events. */
  step(contacts: SyncContacts, now: number): SyncState {
    const { search, endpoint, options } = this.#core
    const hasStoodStill = now - this.#steppedAt > STANDSTILL_MS
    const isDeaf = endpoint === undefined || contacts === 'pending'
    if (hasStoodStill) this.#progressAt = now
    if (hasStoodStill || isDeaf) this.#listensUntil = now + LISTEN_MS
    this.#ask()
    const isVouched = contacts !== 'pending' && this.#witnesses.vouch
    const missing = this.#missing(isVouched).filter((peer) => this.#mayHaveName(peer))
    const awaited = missing.filter((peer) => this.#awaits(peer, now))
    if (missing.length > 0) this.#witnesses.askAgain()
    const hasListened = now >= this.#listensUntil && this.#core.now >= search.endAt
    const hasSearched = isVouched || hasListened || this.#options.listens === 'never'
    // Listening counts as progress too, because a scan takes longer than #patienceMs.
    if (!hasSearched && !isDeaf) this.#progressAt = now
    const isStuck = now - this.#progressAt >= this.#patienceMs
    if (isStuck) for (const { uuid } of awaited) search.handleGivenUp(uuid)
    const isOver = isStuck || now - this.#begunAt >= 2 * Math.max(options.expiredTimeoutMs, 30_000)
    this.#steppedAt = now
    return {
      isComplete: hasSearched && missing.length === 0 && (isVouched || contacts === 'answered'),
      missing,
      isFinal: isOver || (hasSearched && awaited.length === 0 && !this.#awaitsWitness()),
    }
  }

  /** How long the wait goes on without progress. */
  get #patienceMs(): number {
    return 2 * Math.max(this.#core.options.evasiveTimeoutMs, LISTEN_MS)
  }

  /** Asks witnesses for their member lists, and advances the barriers of witnesses and members. */
  #ask(): void {
    const [barriers, witnesses] = [this.#barriers, this.#witnesses]
    const present = [...this.#core.peers.values()].filter((peer) => peer.present)
    const matters = (peer: PeerRecord): boolean =>
      witnesses.has(peer) ||
      (standingOf(peer, this.#options.group) !== 'outside' && this.#mayHaveName(peer))
    // Handle answers first, because a peer that has passed its barrier without a list frees a slot for another witness.
    for (const peer of present) if (witnesses.has(peer)) barriers.advance(peer)
    for (const peer of present) {
      if (witnesses.consider(peer, (other) => barriers.hasPassed(other))) barriers.renew(peer)
      else if (matters(peer)) barriers.advance(peer)
    }
  }

  /** Whether a node may have the wanted name. Loose, because the endpoint stands in for an unknown name, and lists truncate names. */
  #mayHaveName({ uuid, name, endpoint }: Pick<Peer, 'uuid' | 'name' | 'endpoint'>): boolean {
    const wanted = this.#options.name ?? name
    if (uuid === wanted) return true
    return name === wanted || name === endpoint || name === cut(wanted, NAME_BYTES_MAX)
  }

  /** Whether a witness has yet to answer. Even a witness outside the group is awaited, because its list may name a member. */
  #awaitsWitness(): boolean {
    return [...this.#core.peers.values()].some(
      (peer) =>
        this.#witnesses.has(peer) && peer.state === 'entered' && !this.#barriers.hasPassed(peer),
    )
  }

  #missing(isVouched: boolean): Peer[] {
    const { peers } = this.#core
    const { listed } = this.#witnesses
    const missing: Peer[] = []
    for (const peer of peers.values()) {
      const member = listed.get(peer.uuid)
      if (peer.present) {
        const standing = standingOf(peer, this.#options.group)
        const hasAnswered = peer.resumable ? this.#barriers.hasPassed(peer) : standing === 'member'
        if (standing !== 'outside' && !hasAnswered) missing.push(peer.view())
      } else if (member?.standing === 'member' || member?.standing === 'evasive') {
        missing.push({ ...this.#viewOf(member), state: peer.state })
      } else if (this.#isThere(peer, member, isVouched)) {
        missing.push({ ...peer.view(), name: peer.name || member?.name || peer.endpoint })
      }
    }
    for (const [uuid, member] of listed) {
      if (!peers.has(uuid) && isLocated(member.standing)) missing.push(this.#viewOf(member))
    }
    return missing
  }

  /** Whether to wait for a node that is not our peer yet, and that no witness lists as a member (members.md 5.2). */
  #isThere(peer: PeerRecord, member: Member | undefined, isVouched: boolean): boolean {
    const { refusals, options, now } = this.#core
    if (peer.isSeed || member?.standing === 'outside') return false
    if (refusals.at(peer.endpoint, now) !== undefined) return false
    if (peer.heard || (peer.contact === 'greeted' && peer.named)) return true
    if (member?.standing === 'unreachable') return false
    if (member?.standing === 'entering') return true
    const isUntried = peer.unreachable === undefined && !peer.met
    if (isSecondHand(peer)) return isUntried && !isVouched
    const isRequired = peer.source === 'manual' && !peer.met
    return isUntried || isRequired || now - peer.liveness.beaconAt < options.evasiveTimeoutMs / 2
  }

  /** Whether a missing node may still answer. Also records that node's progress. */
  #awaits({ uuid, state }: Peer, now: number): boolean {
    const peer = this.#core.peers.get(uuid)
    const member = this.#witnesses.listed.get(uuid)
    const hasFailed = this.#failed.has(uuid) || this.#core.search.hasGivenUp(uuid)
    const isHopeless = peer?.present
      ? state !== 'entered'
      : member?.standing === 'evasive' || member?.isAwaited === false || hasFailed
    if (isHopeless) return false
    let reached = this.#reached.get(uuid)
    // Nodes that keep coming must not prolong the wait for ever.
    if (reached === undefined && this.#isLate(now)) return false
    reached ??= new Set()
    this.#reached.set(uuid, reached)
    const isSending = peer?.present && this.#core.now - peer.liveness.heardAt < STANDSTILL_MS
    // A dial counts as progress only when it is answered.
    const stage = state === 'dialling' ? 'discovered' : state
    if (isSending || !reached.has(stage)) this.#progressAt = now
    reached.add(stage)
    return true
  }

  #isLate(now: number): boolean {
    return now - this.#listensUntil > this.#patienceMs && this.#core.now > this.#core.search.endAt
  }

  #viewOf({ uuid, name, endpoint, standing }: Member): Peer {
    const { group } = this.#options
    const groups = group === '' || standing === 'entering' ? [] : publicGroups([group])
    return {
      uuid,
      name: name || endpoint,
      endpoint,
      headers: NO_HEADERS,
      groups,
      state: 'discovered',
    }
  }
}
