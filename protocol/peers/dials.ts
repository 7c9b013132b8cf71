// Decides when peers are dialled: it has the queue of waiting peers and the dials in progress, and keeps
// a single source from using all dials.
// Spec: harmony.md 2.8, 2.14, 7.3, 7.11, 7.12, 7.14 and 7.15.

import { isLoopback } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { Heap, type Heaped } from '../base/heap.ts'
import { NEVER } from '../base/time.ts'
import type { AwakeClock } from './awake-clock.ts'
import { type Attempt, FEW_PEERS, Pace, type Surroundings, TIMED_OUT_MS } from './pace.ts'
import type { PeerRecord, Source } from './peer-record.ts'

/** The first dials are spread over this time when a hundred or more nodes appear at once. */
const CROWD_SPREAD_MS = 200
/** How long a dial may take while other peers wait. */
const PATIENCE_MS = 5_000
/** Peers that wait for their first dial do not expire for this long after another peer has answered a dial. */
const SLOW_MS = 15_000
/** One address may cause a quarter of the dials in progress to nodes that never entered. */
const REPORTER_SHARE = 4
/** Each dial without an answer delays other peers of the same source by this time, which allows 20 a second. */
const VAIN_DIAL_MS = 50
/** How many unanswered dials one source may cause before its rate is limited, for each dial that may be in progress. */
const VAIN_DIALS_SHARE = 4
/** TCP and ZMTP take one round trip each. */
export const DIAL = { roundTripCount: 2, patienceMs: 50 }
/** Offset that moves a waiting peer ahead of or behind all peers of normal priority. */
const PLACES_APART = 2 ** 40
/** The order of waiting peers, by what is known about them and their source. */
const TRUSTED = 0
const UNTRIED = 1
const TRIED = 2

/** A waiting peer. Peers that have waited longer have smaller numbers. */
interface Turn extends Heaped {
  readonly peer: PeerRecord
  readonly number: number
  dialAt: number
  line: Line
}

/** A dial in progress. */
interface Dial {
  readonly beganAt: number
  /** Whether it goes over loopback, and so needs no pacing. */
  readonly isLocal: boolean
  /** The address (see holderOf()) whose quota of dials it counts against, if any. */
  readonly reporter: string | undefined
  /** The source that it delays if it gets no answer. */
  readonly source: Source | undefined
  readonly pace: Pace
}

/**
 * A queue of peers that share one rate limiter (Pace). The waiting ones are in two heaps, so that a node with a thousand peers does not
 * search all of them for each dial. A linear search takes a quarter of the time of a simulated cold start of 500 nodes, and more with more
 * nodes.
 */
interface Line {
  /** The dials in progress of its pool, the oldest first. */
  readonly dials: Map<PeerRecord, Dial>
  /** Peers whose time has not come, the next one first. */
  readonly later: Heap<Turn>
  /** Peers that can be dialled now, the one that has waited longest first. */
  readonly ripe: Heap<Turn>
  readonly pace: Pace
}

/** Peers that share a limit for dials in progress. */
interface DialPool {
  readonly dials: Map<PeerRecord, Dial>
  readonly usual: Line
  /** For peers whose last dial timed out, so that their retries neither delay other peers nor keep the network congested. */
  readonly retries: Line
}

/** An endpoint at which a peer was not found. */
interface Deserted {
  readonly peer: PeerRecord
  readonly at: number
}

/** The dials of one node. */
export class Dials {
  readonly #clock: AwakeClock
  readonly #surroundings: Surroundings
  readonly #uuid: Uuid
  readonly #dialsMax: number
  /** How much delay the unanswered dials of one source may add up to before its next dial has to wait. */
  readonly #vainMs: number
  readonly #waiting = new Map<PeerRecord, Turn>()
  #turnCount = 0
  /** For peers that have sent a HELLO before. */
  readonly #proven: DialPool
  /** For all other peers. */
  readonly #strange: DialPool
  readonly #lines: readonly Line[]
  /** Dials in progress to nodes that never entered, by the address that reported them (see holderOf()). */
  readonly #byReporter = new Map<string, number>()
  readonly #deserted = new Map<string, Deserted>()
  /** For each source of unverified discovery, until when its unanswered dials delay its other peers. */
  readonly #vainUntil = new Map<Source, number>()
  #wakeAt = NEVER

  constructor(
    clock: AwakeClock,
    { uuid, dialsMax }: { readonly uuid: Uuid; readonly dialsMax: number },
    surroundings: Surroundings,
  ) {
    this.#clock = clock
    this.#uuid = uuid
    this.#dialsMax = dialsMax
    this.#surroundings = surroundings
    this.#proven = createPool('usual', surroundings)
    this.#strange = createPool('first', surroundings)
    this.#lines = [this.#proven, this.#strange].flatMap(({ usual, retries }) => [usual, retries])
    this.#vainMs = VAIN_DIAL_MS * VAIN_DIALS_SHARE * dialsMax
  }

  /** Dials in progress. */
  get count(): number {
    return this.#proven.dials.size + this.#strange.dials.size
  }

  /**
   * Plans the first dial to a peer. Nodes that start together discover each other in the same order, so without jitter they would all dial
   * the same few at once.
   */
  waitFirst(peer: PeerRecord): void {
    const crowd = Math.min(1, (this.#waiting.size + this.count) / 100)
    this.waitUntil(peer, this.#clock.now + Math.floor(CROWD_SPREAD_MS * crowd * this.#share(peer)))
  }

  /** Plans the next dial to a peer. Call this again if the waiting peer sends a HELLO or gets another reporter. */
  waitUntil(peer: PeerRecord, dialAt: number): void {
    const line = this.#lineOf(peer)
    let turn = this.#waiting.get(peer)
    if (turn === undefined) {
      turn = {
        peer,
        number: ++this.#turnCount + PLACES_APART * this.#placeOf(peer),
        dialAt,
        line,
        place: -1,
      }
      this.#waiting.set(peer, turn)
    } else {
      takeOut(turn)
      turn.dialAt = dialAt
      turn.line = line
    }
    line.later.push(turn)
    this.#wakeAt = Math.min(this.#wakeAt, dialAt)
  }

  /** Plans the next dial within this time. An earlier plan stays. */
  waitAtMost(peer: PeerRecord, ms: number): void {
    const plannedAt = this.#waiting.get(peer)?.dialAt ?? NEVER
    this.waitUntil(peer, Math.min(plannedAt, this.#clock.now + ms))
  }

  /** Plans the next dial after a failure. */
  retry(peer: PeerRecord): void {
    this.waitUntil(peer, peer.backoff.handleFailure(this.#clock.now, this.#share(peer)))
  }

  /** Plans the next dial as soon as that is allowed. */
  retrySoon(peer: PeerRecord): void {
    this.waitUntil(peer, peer.backoff.soonest(this.#clock.now))
  }

  /** The peer was heard, so it need not wait for the rest of a pause. */
  hurry(peer: PeerRecord): void {
    if (peer.backoff.failureCount === 0) return
    const turn = this.#waiting.get(peer)
    if (turn !== undefined && peer.backoff.soonest(this.#clock.now) < turn.dialAt)
      this.retrySoon(peer)
  }

  /**
   * A peer was not found at an endpoint. Other peers that were reported there wait until its next dial (harmony.md 2.14).
   */
  desert(endpoint: string, peer: PeerRecord): void {
    if (this.#waiting.has(peer)) this.#deserted.set(endpoint, { peer, at: this.#clock.now })
  }

  /**
   * Until when a peer waits because another one was not found at its endpoint. -Infinity if the peer was heard since, or need not
   * wait.
   */
  desertedUntil(peer: PeerRecord): number {
    const deserted = this.#deserted.get(peer.endpoint)
    if (deserted === undefined || deserted.peer === peer) return -NEVER
    const isHeard = peer.inbound !== undefined || peer.liveness.beaconAt >= deserted.at
    return isHeard ? -NEVER : (this.#waiting.get(deserted.peer)?.dialAt ?? -NEVER)
  }

  /** Forgets endpoints for which no peer waits. */
  sweep(): void {
    for (const [endpoint, { peer }] of this.#deserted) {
      if (!this.#waiting.has(peer)) this.#deserted.delete(endpoint)
    }
  }

  /**
   * The next peer that can be dialled now. Peers whose reporter caused the fewest dials in progress come first. Call this until
   * there is none.
   */
  due(): PeerRecord | undefined {
    const { now } = this.#clock
    let next: Turn | undefined
    for (const line of this.#lines) {
      const turn = this.#dueIn(line, now)
      if (turn !== undefined && (next === undefined || this.#isBefore(turn, next))) next = turn
    }
    if (next !== undefined) return next.peer
    this.#wakeAt = Math.min(...this.#lines.map((line) => this.#nextAt(line)))
    return undefined
  }

  /** When to call due(). May fire early, at most once per waiting peer. */
  pollTimeout(): number {
    return this.#wakeAt
  }

  /** A dial begins. @returns an older dial that has to end for it, if any. */
  begin(peer: PeerRecord): PeerRecord | undefined {
    const { now } = this.#clock
    const { dials, pace } = this.#waiting.get(peer)?.line ?? this.#lineOf(peer)
    this.remove(peer)
    const [oldest] = dials.keys()
    const isFull = dials.size >= this.#dialsMax
    const { reportedBy, reporterHolder } = peer.addressBook
    const isLocal = isLoopback(reportedBy)
    const reporter = peer.met || isLocal ? undefined : reporterHolder
    const source = sourceOf(peer)
    dials.set(peer, { beganAt: now, isLocal, reporter, source, pace })
    peer.backoff.handleDial(now)
    if (!isLocal) pace.handleBegin(now)
    if (reporter) this.#byReporter.set(reporter, (this.#byReporter.get(reporter) ?? 0) + 1)
    if (source !== undefined) {
      this.#vainUntil.set(source, Math.max(now, this.#vainUntilOf(source)) + VAIN_DIAL_MS)
    }
    return isFull ? oldest : undefined
  }

  /** A dial ended. Another peer may be waiting for its slot. @param isAnswered whether the peer answered. */
  end(peer: PeerRecord, { isAnswered }: { readonly isAnswered: boolean }): void {
    const { now } = this.#clock
    const { dials } = this.#proven.dials.has(peer) ? this.#proven : this.#strange
    const { beganAt, isLocal, source, reporter = '', pace } = dials.get(peer) as Dial
    if (!isLocal && isAnswered) {
      this.#surroundings.roundTrips.add((now - beganAt) / DIAL.roundTripCount, now)
      pace.handleAnswer(beganAt, now)
    } else if (!isLocal) pace.handleEnd(beganAt, now)
    peer.backoff.hasTimedOut = !isLocal && !isAnswered && now - beganAt >= TIMED_OUT_MS
    if (source !== undefined && isAnswered) {
      this.#vainUntil.set(source, this.#vainUntilOf(source) - VAIN_DIAL_MS)
    }
    const told = this.#byReporter.get(reporter) ?? 0
    dials.delete(peer)
    if (told > 1) this.#byReporter.set(reporter, told - 1)
    else this.#byReporter.delete(reporter)
    if (this.#waiting.size > 0) this.#wakeAt = now
  }

  /** Whether a slow network keeps a peer waiting for its first dial, or for its retry after a timeout. */
  isHeldBack(peer: PeerRecord): boolean {
    const { dialledAt, failureCount, hasTimedOut } = peer.backoff
    const isUntried = hasTimedOut || (dialledAt === -NEVER && failureCount === 0)
    const answeredAt = this.#waiting.get(peer)?.line.pace.answeredAt ?? -NEVER
    return isUntried && this.#clock.now < answeredAt + SLOW_MS
  }

  /** Whether most peers of a source do not answer where it reports them. */
  isDoubted(source: Source): boolean {
    return this.#vainUntilOf(source) - this.#clock.now > this.#vainMs / 2
  }

  /** The peer no longer has to be dialled. */
  remove(peer: PeerRecord): void {
    const turn = this.#waiting.get(peer)
    if (turn === undefined) return
    takeOut(turn)
    this.#waiting.delete(peer)
  }

  clear(): void {
    for (const peer of this.#waiting.keys()) this.remove(peer)
    for (const { dials, pace } of this.#lines) {
      dials.clear()
      pace.clear()
    }
    this.#byReporter.clear()
    this.#deserted.clear()
    this.#wakeAt = NEVER
    this.#vainUntil.clear()
  }

  /** The next peer of a line that can be dialled now, if there is one. */
  #dueIn(line: Line, now: number): Turn | undefined {
    const { later, ripe } = line
    for (let turn = later.first; turn && now >= turn.dialAt; turn = later.first) {
      later.remove(turn)
      ripe.push(turn)
    }
    const { first } = ripe
    if (first === undefined || now < this.#placeAt(line)) return undefined
    // Usually no source is in doubt, and the peer that has waited longest is next.
    if (this.#told(first.peer) === 0 && !this.#hasDoubts()) return first
    let next: Turn | undefined
    for (const turn of ripe.items) {
      if (now < this.#readyAt(turn)) continue
      if (next === undefined || this.#isBefore(turn, next)) next = turn
    }
    return next
  }

  #nextAt(line: Line): number {
    const { later, ripe } = line
    let at = later.first?.dialAt ?? NEVER
    for (const turn of ripe.items) {
      at = Math.min(at, this.#readyAt(turn))
      if (at === -NEVER) break
    }
    return Math.max(at, this.#placeAt(line))
  }

  /** When another dial can begin: as the queue's Pace allows if a slot is free, otherwise when the oldest dial may be aborted. */
  #placeAt({ dials, pace }: Line): number {
    if (dials.size < this.#dialsMax) return pace.nextAt
    const [oldest] = dials.values()
    return (oldest as Dial).beganAt + PATIENCE_MS
  }

  #isBefore(one: Turn, other: Turn): boolean {
    const more = this.#told(one.peer) - this.#told(other.peer)
    if (more !== 0) return more < 0
    const rank = this.#rankOf(one)
    const otherRank = this.#rankOf(other)
    if (rank !== otherRank) return rank < otherRank
    return one.number < other.number !== (rank === UNTRIED)
  }

  /**
   * The rank of a peer while most dials for its source get no answer. Peers that were never tried come first, the newest before
   * the others, so that a flood that came earlier does not delay them.
   */
  #rankOf({ peer }: Turn): number {
    const source = sourceOf(peer)
    if (source === undefined || !this.isDoubted(source)) return TRUSTED
    return peer.backoff.failureCount === 0 ? UNTRIED : TRIED
  }

  #hasDoubts(): boolean {
    for (const source of this.#vainUntil.keys()) if (this.isDoubted(source)) return true
    return false
  }

  #vainUntilOf(source: Source): number {
    return this.#vainUntil.get(source) ?? -NEVER
  }

  /**
   * When a waiting peer may be dialled, after the limits for its reporter and its source. They keep one address that reports many
   * false nodes from using all dials.
   */
  #readyAt({ peer }: Turn): number {
    const told = this.#told(peer)
    if (told > 0 && told * REPORTER_SHARE >= this.#dialsMax) return NEVER
    const source = sourceOf(peer)
    return source === undefined ? -NEVER : this.#vainUntilOf(source) - this.#vainMs
  }

  /** Dials in progress because of the same reporter. 0 for peers that have entered before. */
  #told({ met, addressBook }: PeerRecord): number {
    return met ? 0 : (this.#byReporter.get(addressBook.reporterHolder) ?? 0)
  }

  /**
   * Priority in the queue. A peer that has our HELLO goes first, because it would soon time out. Of two nodes that have not met, one dials
   * early and the other late, so that they rarely dial simultaneously. Each node is the early one for half of its peers.
   */
  #placeOf(peer: PeerRecord): -1 | 0 | 1 {
    if (peer.mailbox.kept !== undefined) return -1
    return this.#uuid < peer.uuid === this.#share(peer) < 0.5 || peer.isSeed ? 0 : 1
  }

  #lineOf({ proven, backoff }: PeerRecord): Line {
    const { usual, retries } = proven ? this.#proven : this.#strange
    return backoff.hasTimedOut && this.#surroundings.crowdCount > FEW_PEERS ? retries : usual
  }

  /** The jitter for this node and a peer, from 0 to 1. */
  #share(peer: PeerRecord): number {
    return shareOf(this.#uuid, peer.uuid)
  }
}

/** The source of a peer that never entered. Undefined if the application named the peer. */
function sourceOf({ met, proven, source }: PeerRecord): Source | undefined {
  if (met || source === 'manual' || source === 'seed') return undefined
  return proven ? 'hello' : source
}

function createPool(kind: Attempt['kind'], surroundings: Surroundings): DialPool {
  const dials = new Map<PeerRecord, Dial>()
  const isFirst = (one: Turn, other: Turn) => one.number < other.number
  const isSooner = (one: Turn, other: Turn) => {
    const gapMs = one.dialAt - other.dialAt
    return gapMs < 0 || (gapMs === 0 && isFirst(one, other))
  }
  const lineOf = (kind: Attempt['kind']): Line => ({
    dials,
    later: new Heap(isSooner),
    ripe: new Heap(isFirst),
    pace: new Pace({ ...DIAL, kind }, surroundings),
  })
  return { dials, usual: lineOf(kind), retries: lineOf('retry') }
}

function takeOut(turn: Turn): void {
  turn.line.later.remove(turn)
  turn.line.ripe.remove(turn)
}

/** Deterministic jitter from 0 to 1 for a node or a pair of nodes, so that many nodes do not act at the same time. */
export function shareOf(uuid: Uuid, other: Uuid = '0'): number {
  return (tail(uuid) ^ tail(other)) / 0x10000
}

function tail(uuid: Uuid): number {
  return Number.parseInt(uuid.slice(-4), 16)
}
