// A Sync ("wait") lasts until this node has met all nodes that its peers know, and has their
// answers. It distinguishes "not heard yet" from "not there".
// Spec: members.md 5 and 6.

import { cut, type Uuid } from '../../base/bytes.ts'
import { publicGroups, STARTING_GROUP } from '../../channels/channels.ts'
import { NO_HEADERS } from '../../zre/zre.ts'
import { DIAL } from '../dialling/dial-scheduler.ts'
import { LISTEN_MS } from '../dialling/discovery-progress.ts'
import { isLocated, type Member, type MemberList, NAME_BYTES_MAX } from '../members.ts'
import type { Peer, PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { answersIn, standingOf } from '../rules/member-list-responder.ts'
import { MemberListCollector } from './member-list-collector.ts'
import { mayBeMember } from './possible-members.ts'
import { SyncBarriers } from './sync-barriers.ts'

/** The result of `lyre.synced()`. */
export interface Synced {
  /** Whether the search has ended and no node is missing. */
  readonly isComplete: boolean
  /**
   * Nodes that are known to be there, but have not entered or not answered. A node without a known
   * name has its endpoint as its name.
   */
  readonly missing: readonly Peer[]
}

/** Which nodes a Sync waits for. */
export interface SyncOptions {
  /** Wait only for members of this group. Empty: wait for all nodes. */
  readonly group: string
  /** Wait only for nodes with this name or uuid. Default: any name. */
  readonly name?: string | undefined
  /**
   * How long to listen for nodes if no peer has a complete member list. `now`: from the beginning
   * of this wait, because a broken network may just have healed. `start`: from the start of the
   * node. `never`: wait only for nodes that are already known or listed. `once`: like `now`, unless
   * an earlier wait has searched for this group (members.md 6).
   */
  readonly listens: 'now' | 'once' | 'start' | 'never'
  /** Whether start() waits for this search. The waits right after it then need not listen again. */
  readonly isOfStart?: boolean | undefined
  /** The longest time to wait, in milliseconds. Default: as long as there is progress. */
  readonly timeoutMs?: number | undefined
  /** Replaces `timeoutMs` while a node that a witness names as a member has not answered. */
  readonly extendedMs?: number | undefined
  /** What the caller knows already. It counts only after a search with `once`. */
  readonly known?: KnownAnswers | undefined
}

/** Lets a caller that keeps the answers of nodes wait only for the others (members.md 6.4). */
export interface KnownAnswers {
  /** Whether the caller needs no answer of this node. */
  has(uuid: Uuid): boolean
  /** The peers to which the caller is about to send a request. */
  readonly witnesses: readonly Uuid[]
}

/**
 * Whether the hubs and seeds that the program has named have answered. `failed`: none of them can
 * be reached.
 */
export type SyncContacts = 'answered' | 'pending' | 'failed'

/** The result so far of a wait in `lyre.synced()`. */
export interface SyncState extends Synced {
  /** Whether a longer wait would not change the result. */
  readonly isFinal: boolean
}

/**
 * A longer gap between two steps means that the process was suspended or blocked, and received
 * nothing meanwhile.
 */
const STANDSTILL_MS = 1_000

/**
 * Waits until this node has met all nodes. Its owner calls step() several times a second, and
 * whenever a peer has answered.
 */
export class MemberSync {
  readonly #state: PeerMachineState
  readonly #options: SyncOptions
  readonly #barriers: SyncBarriers
  readonly #listCollector: MemberListCollector
  /** Nodes that had failed before this wait. They are reported as missing, but not awaited. */
  readonly #failed = new Set<Uuid>()
  /**
   * The states that each awaited node has reached so far. Reaching a new state counts as progress.
   */
  readonly #reached = new Map<Uuid, Set<string>>()
  /** Undefined unless an earlier wait has searched. */
  readonly #known: KnownAnswers | undefined
  /** Whether this wait relies on an earlier search, and so does not listen. */
  readonly #isRepeat: boolean
  /** Whether it continues a search, and its time ends before that search (members.md 6.6). */
  readonly #isTooShort: boolean
  readonly #begunAt: number
  #steppedAt: number
  #progressAt: number
  #listensUntil: number

  /**
   * @param now the time on the caller's clock, which keeps running while the process is suspended.
   */
  constructor(state: PeerMachineState, options: SyncOptions, now: number) {
    this.#state = state
    this.#options = options
    this.#barriers = new SyncBarriers(state, (peer) => this.#isKnown(peer))
    this.#listCollector = new MemberListCollector(state, options.group)
    this.#begunAt = now
    this.#steppedAt = now
    this.#progressAt = now

    const { group, listens, timeoutMs = Number.POSITIVE_INFINITY } = options
    const last = listens === 'once' ? state.discoveryProgress.lastFor(group) : undefined
    const isLater = last !== undefined && state.now >= last.countsAt
    const hasAnswers = last !== undefined && options.known !== undefined
    this.#isTooShort = hasAnswers && state.now + timeoutMs < last.countsAt
    this.#known = isLater ? options.known : undefined
    const listenMs = hasAnswers ? 0 : listenMsOf(state, options)
    this.#listensUntil = now + listenMs
    this.#isRepeat = isLater && listenMs === 0

    for (const peer of state.peers.values()) {
      const hasFailed = peer.present ? peer.state !== 'entered' : peer.unreachable !== undefined
      if (hasFailed) this.#failed.add(peer.uuid)
    }

    // These questions leave before the requests of the caller, so the lists precede the replies.
    for (const uuid of this.#known?.witnesses ?? []) {
      const peer = state.peers.get(uuid)
      if (peer !== undefined) this.#askForList(peer)
    }
  }

  handleList(peer: PeerRecord, list: MemberList): void {
    this.#listCollector.handleList(peer, list)
  }

  handleGoodbye(uuid: Uuid): void {
    this.#listCollector.handleGoodbye(uuid)
  }

  /** Sends what is due. Call it after the application has reacted to all events. */
  step(contacts: SyncContacts, now: number): SyncState {
    const { discoveryProgress, endpoint, options } = this.#state
    const { group, listens } = this.#options
    const hasStoodStill = now - this.#steppedAt > STANDSTILL_MS
    const cannotListenYet = endpoint === undefined || contacts === 'pending'
    if (hasStoodStill) this.#progressAt = now
    if (hasStoodStill || cannotListenYet) this.#listensUntil = now + LISTEN_MS

    this.#ask()
    const isVouched = contacts !== 'pending' && this.#listCollector.vouch
    const unheard = this.#missing(isVouched).filter((peer) => this.#isWanted(peer))
    const awaited = unheard.filter((peer) => this.#awaits(peer, now))
    const missing = unheard.filter(
      (peer) => !this.#isAbsentOnlooker(peer) || awaited.includes(peer),
    )
    if (missing.length > 0) this.#listCollector.askAgain()

    const needsNoSearch = isVouched || this.#known !== undefined
    const hasListened = now >= this.#listensUntil && this.#state.now >= discoveryProgress.endAt
    const hasSearched = needsNoSearch || hasListened || listens === 'never'
    // Listening counts as progress too, because a scan takes longer than #timeoutMs.
    if (!hasSearched && !cannotListenYet) this.#progressAt = now
    const isStuck = now - this.#progressAt >= this.#timeoutMs
    if (isStuck)
      for (const { uuid } of awaited) discoveryProgress.unreached.note(uuid, { isGivenUp: true })
    const longestMs = Math.min(
      this.#limitMs(awaited),
      2 * Math.max(options.expiredTimeoutMs, 30_000),
    )
    const isOver = isStuck || now >= this.#begunAt + longestMs
    const mayEnd = hasSearched || (this.#isTooShort && this.#listCollector.haveAnswered)
    const isAnswered = awaited.length === 0 && !this.#awaitsWitness() && !this.#awaitsStart(now)
    const isFinal = isOver || (mayEnd && isAnswered)
    this.#steppedAt = now

    // A wait that has run out of time counts too, or short waits would search for ever.
    if (isFinal && (isVouched || !cannotListenYet) && listens === 'once' && !this.#isRepeat)
      discoveryProgress.handleSearched(group, isVouched ? this.#state.now : discoveryProgress.endAt)
    const isComplete =
      hasSearched && missing.length === 0 && (needsNoSearch || contacts === 'answered')
    if (isFinal && hasSearched && this.#options.isOfStart) {
      discoveryProgress.startSearchedAt = this.#state.now
      if (isComplete) discoveryProgress.handleCompleteStart(this.#state.now)
    }
    if (isFinal) this.#noteUnreached()
    return { isComplete, missing, isFinal }
  }

  /** The time that the caller allows (members.md 5.9). */
  #limitMs(awaited: readonly Peer[]): number {
    const { timeoutMs = Number.POSITIVE_INFINITY, extendedMs = timeoutMs } = this.#options
    const { peers, refusals, now } = this.#state
    // A port that refuses is an answer: the program has ended, and the witness has yet to notice.
    const isAlive = ({ uuid, endpoint }: Peer): boolean =>
      this.#listCollector.listed.get(uuid)?.standing === 'member' &&
      peers.get(uuid)?.addressBook.isAbsent === false &&
      refusals.at(endpoint, now) === undefined
    return awaited.some(isAlive) ? extendedMs : timeoutMs
  }

  /** Keeps for later waits what the witnesses say of nodes that this one cannot dial. */
  #noteUnreached(): void {
    const { peers, discoveryProgress } = this.#state
    for (const [uuid, { standing }] of this.#listCollector.listed) {
      if (peers.get(uuid)?.unreachable === undefined || standing === 'entering') continue
      discoveryProgress.unreached.note(uuid, { isIsolated: standing === 'unreachable' })
      if (standing === 'member') discoveryProgress.unreached.note(uuid, { isGivenUp: true })
    }
  }

  /** How long the wait goes on without progress. */
  get #timeoutMs(): number {
    return 2 * Math.max(this.#state.options.evasiveTimeoutMs, LISTEN_MS)
  }

  /** Asks witnesses for their member lists, and advances the barriers of witnesses and members. */
  #ask(): void {
    const barriers = this.#barriers
    const listCollector = this.#listCollector
    const present = [...this.#state.peers.values()].filter((peer) => peer.present)
    const matters = (peer: PeerRecord): boolean =>
      listCollector.has(peer) ||
      (standingOf(peer, this.#options.group) !== 'outside' && this.#isWanted(peer))
    // Members come first as witnesses, because the wait needs their answers anyway.
    if (this.#isRepeat) present.sort((one, other) => Number(matters(other)) - Number(matters(one)))

    // Handle answers first, because a peer that has passed its barrier without a list frees a slot
    // for another witness.
    for (const peer of present) if (listCollector.has(peer)) barriers.advance(peer)
    for (const peer of present) {
      if (this.#known === undefined) this.#askForList(peer)
      if (matters(peer)) barriers.advance(peer)
    }
  }

  /** Makes a peer a witness, if another one is needed. */
  #askForList(peer: PeerRecord): void {
    const barriers = this.#barriers
    if (this.#listCollector.consider(peer, (other) => barriers.hasPassed(other)))
      barriers.renew(peer)
  }

  #isKnown({ uuid }: Pick<Peer, 'uuid'>): boolean {
    return this.#known?.has(uuid) === true
  }

  #isWanted(peer: Pick<Peer, 'uuid' | 'name' | 'endpoint'>): boolean {
    return this.#mayHaveName(peer) && !this.#isKnown(peer)
  }

  /**
   * Whether a node may have the wanted name. Loose, because the endpoint stands in for an unknown
   * name, and lists truncate names.
   */
  #mayHaveName({ uuid, name, endpoint }: Pick<Peer, 'uuid' | 'name' | 'endpoint'>): boolean {
    const wanted = this.#options.name ?? name
    if (uuid === wanted) return true
    return name === wanted || name === endpoint || name === cut(wanted, NAME_BYTES_MAX)
  }

  /**
   * Whether a witness has yet to answer. Even a witness outside the group is awaited, because its
   * list may name a member.
   */
  #awaitsWitness(): boolean {
    const hasEnough = this.#isRepeat && this.#listCollector.haveAnswered
    const isNeeded = (peer: PeerRecord): boolean =>
      this.#listCollector.has(peer) && (!hasEnough || answersIn(peer, this.#options.group))
    return [...this.#state.peers.values()].some(
      (peer) => isNeeded(peer) && peer.state === 'entered' && !this.#barriers.hasPassed(peer),
    )
  }

  /** Whether the group is empty, but a starting peer may be about to join it (members.md 5.10). */
  #awaitsStart(now: number): boolean {
    const { group, listens } = this.#options
    if (group === '' || listens === 'never' || this.#isRepeat || this.#isLate(now)) return false
    const present = [...this.#state.peers.values()].filter(({ state }) => state === 'entered')
    const isStarting = ({ groups }: PeerRecord): boolean => groups.has(STARTING_GROUP)
    return present.some(isStarting) && !present.some((peer) => answersIn(peer, group))
  }

  #missing(isVouched: boolean): Peer[] {
    const { peers } = this.#state
    const { listed, haveAnswered: hasList } = this.#listCollector
    const evidence = { group: this.#options.group, isRepeat: this.#isRepeat, hasList, isVouched }
    const missing: Peer[] = []
    for (const peer of peers.values()) {
      const member = listed.get(peer.uuid)
      if (peer.present) {
        const standing = standingOf(peer, this.#options.group)
        const hasAnswered = peer.resumable ? this.#barriers.hasPassed(peer) : standing === 'member'
        if (standing !== 'outside' && !hasAnswered) missing.push(peer.view())
      } else if (member?.standing === 'member' || member?.standing === 'evasive') {
        missing.push({ ...this.#viewOf(member), state: peer.state })
      } else if (mayBeMember(this.#state, peer, member?.standing, evidence)) {
        missing.push({ ...peer.view(), name: peer.name || member?.name || peer.endpoint })
      }
    }
    for (const [uuid, member] of listed) {
      if (!peers.has(uuid) && isLocated(member.standing)) missing.push(this.#viewOf(member))
    }
    return missing
  }

  /** Whether a missing node may still answer. Also records that node's progress. */
  #awaits({ uuid, state }: Peer, now: number): boolean {
    const peer = this.#state.peers.get(uuid)
    const member = this.#listCollector.listed.get(uuid)
    const hasFailed =
      this.#failed.has(uuid) || this.#state.discoveryProgress.unreached.about(uuid).isGivenUp
    const isHopeless = peer?.present
      ? state !== 'entered'
      : member?.standing === 'evasive' || member?.isAwaited === false || hasFailed
    if (isHopeless || this.#isBlockedGuest(uuid, now)) return false
    let reached = this.#reached.get(uuid)
    // Nodes that keep coming must not prolong the wait for ever.
    if (reached === undefined && this.#isLate(now)) return false
    reached ??= new Set()
    this.#reached.set(uuid, reached)
    const isSending = peer?.present && this.#state.now - peer.liveness.heardAt < STANDSTILL_MS
    // A dial counts as progress only when it is answered.
    const stage = state === 'dialling' ? 'discovered' : state
    if (isSending || !reached.has(stage)) this.#progressAt = now
    reached.add(stage)
    return true
  }

  /** Whether a guest has had the time to connect, and has not done so (members.md 5.8). */
  #isBlockedGuest(uuid: Uuid, now: number): boolean {
    const state = this.#state
    const peer = state.peers.get(uuid)
    if (!this.#listCollector.guests.has(uuid) || peer?.hasValidHello || peer?.isUp) return false
    const triedMs = peer === undefined ? now - this.#begunAt : state.now - peer.sinceAt
    return triedMs >= LISTEN_MS + DIAL.roundTripCount * this.#listCollector.roundTripMs
  }

  #isAbsentOnlooker({ uuid }: Peer): boolean {
    if (this.#state.peers.get(uuid)?.present) return false
    return this.#listCollector.guests.get(uuid)?.isOnlooker === true
  }

  #isLate(now: number): boolean {
    return (
      now - this.#listensUntil > this.#timeoutMs &&
      this.#state.now > this.#state.discoveryProgress.endAt
    )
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

/** How long a wait listens from its beginning, unless witnesses vouch (members.md 5.1 and 6.1). */
function listenMsOf(
  { discoveryProgress, peers, now }: PeerMachineState,
  { group, listens }: SyncOptions,
): number {
  if (listens !== 'once') return listens === 'now' ? LISTEN_MS : 0
  const last = discoveryProgress.lastFor(group)
  if (last === undefined && now < discoveryProgress.startSearchedAt + LISTEN_MS) return 0

  const members = [...peers.values()].filter((peer) => peer.present && answersIn(peer, group))
  if (last === undefined || last.hasLostMachine || members.length === 0) return LISTEN_MS

  // Machines often start together, so more members may follow one that has just entered.
  return members.reduce((ms, { sinceAt }) => Math.max(ms, sinceAt + LISTEN_MS - now), 0)
}
