// The dial scheduler: queues the peers that wait for a dial, tracks the dials in progress, and
// keeps one source from using all slots.
// Spec: harmony.md 2.8, 2.14, 7.3, 7.11, 7.12, 7.14 and 7.15.

import { isLoopback } from '../../base/addresses.ts'
import type { Uuid } from '../../base/bytes.ts'
import { Heap, type Heaped } from '../../base/heap.ts'
import { NEVER } from '../../base/time.ts'
import type { AwakeClock } from '../liveness/awake-clock.ts'
import {
  type Attempt,
  CongestionControl,
  FEW_PEERS,
  type Surroundings,
  TIMED_OUT_MS,
} from '../liveness/congestion-control.ts'
import type { PeerRecord, Source } from '../peer/peer-record.ts'

/** The first dials are spread over this time when a hundred or more nodes appear at once. */
const CROWD_SPREAD_MS = 200
/** How long a dial may take before it is aborted for a waiting peer. */
const DIAL_TIMEOUT_MS = 5_000
/**
 * Peers that wait for their first dial do not expire for this long after another peer has answered
 * a dial.
 */
const SLOW_MS = 15_000
/**
 * Nodes that were reported by one address and never entered may use at most a quarter of the dial
 * slots.
 */
const REPORTER_SHARE = 4
/**
 * Each unanswered dial delays the other peers from the same discovery source by this time, which
 * allows 20 such dials a second.
 */
const UNANSWERED_DIAL_MS = 50
/**
 * How many unanswered dials one source may cause before it is rate-limited, as a multiple of
 * `dialsMax`.
 */
const UNANSWERED_BURST_FACTOR = 4
/** TCP and ZMTP take one round trip each. */
export const DIAL = { roundTripCount: 2, timeoutMs: 50 }
/** Offset that moves a waiting peer ahead of or behind all peers of normal priority. */
const PRIORITY_OFFSET = 2 ** 40
/** The order of waiting peers, by what is known about them and their source. */
const TRUSTED = 0
const UNTRIED = 1
const TRIED = 2

/** A peer that waits for its dial. Peers that have waited longer have a smaller `number`. */
interface QueuedDial extends Heaped {
  readonly peer: PeerRecord
  readonly number: number
  dialAt: number
  queue: DialQueue
}

/** A dial in progress. */
interface Dial {
  readonly beganAt: number
  /** Whether it goes over loopback, and so needs no pacing. */
  readonly isLocal: boolean
  /** The address (see quotaKeyOf()) whose quota of dials it counts against, if any. */
  readonly reporter: string | undefined
  /** The discovery source that is penalized if this dial gets no answer. */
  readonly source: Source | undefined
  readonly congestionControl: CongestionControl
}

/**
 * A queue of peers that share one rate limiter (CongestionControl). The waiting ones are in two
 * heaps, so that a node with a thousand peers does not search all of them for each dial. A linear
 * search takes a quarter of the time of a simulated cold start of 500 nodes, and more with more
 * nodes.
 */
interface DialQueue {
  /** The dials in progress of the DialPool that this queue belongs to, the oldest first. */
  readonly dials: Map<PeerRecord, Dial>
  /** Peers whose time has not come, the next one first. */
  readonly later: Heap<QueuedDial>
  /** Peers that can be dialled now, the one that has waited longest first. */
  readonly ready: Heap<QueuedDial>
  readonly congestionControl: CongestionControl
}

/** Peers that share a limit for dials in progress. */
interface DialPool {
  readonly dials: Map<PeerRecord, Dial>
  readonly usual: DialQueue
  /**
   * For peers whose last dial timed out, so that their retries neither delay other peers nor keep
   * the network congested.
   */
  readonly retries: DialQueue
}

/** An endpoint at which a peer was not found. */
interface VacantEndpoint {
  readonly peer: PeerRecord
  readonly at: number
}

/** The dials of one node. */
export class DialScheduler {
  readonly #clock: AwakeClock
  readonly #surroundings: Surroundings
  readonly #uuid: Uuid
  readonly #dialsMax: number
  /**
   * How much delay the unanswered dials of one source may add up to before its next dial has to
   * wait.
   */
  readonly #penaltyMsMax: number
  readonly #waiting = new Map<PeerRecord, QueuedDial>()
  #queuedCount = 0
  /** The pool for peers that have sent a HELLO before. */
  readonly #proven: DialPool
  /** The pool for peers that have never sent a HELLO. */
  readonly #unproven: DialPool
  readonly #queues: readonly DialQueue[]
  /**
   * Dials in progress to nodes that never entered, by the address that reported them (see
   * quotaKeyOf()).
   */
  readonly #byReporter = new Map<string, number>()
  readonly #vacant = new Map<string, VacantEndpoint>()
  /**
   * For each source of unverified discovery, until when its unanswered dials delay its other peers.
   */
  readonly #penaltyUntil = new Map<Source, number>()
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
    this.#unproven = createPool('first', surroundings)
    this.#queues = [this.#proven, this.#unproven].flatMap(({ usual, retries }) => [usual, retries])
    this.#penaltyMsMax = UNANSWERED_DIAL_MS * UNANSWERED_BURST_FACTOR * dialsMax
  }

  /** Dials in progress. */
  get count(): number {
    return this.#proven.dials.size + this.#unproven.dials.size
  }

  /**
   * Plans the first dial to a peer. Nodes that start together discover each other in the same
   * order, so without jitter they would all dial the same few at once.
   */
  waitFirst(peer: PeerRecord): void {
    const crowd = Math.min(1, (this.#waiting.size + this.count) / 100)
    this.waitUntil(peer, this.#clock.now + Math.floor(CROWD_SPREAD_MS * crowd * this.#jitter(peer)))
  }

  /**
   * Plans the next dial to a peer. Call this again if the waiting peer sends a HELLO or gets
   * another reporter.
   */
  waitUntil(peer: PeerRecord, dialAt: number): void {
    const queue = this.#queueOf(peer)
    let entry = this.#waiting.get(peer)
    if (entry === undefined) {
      entry = {
        peer,
        number: ++this.#queuedCount + PRIORITY_OFFSET * this.#priorityOf(peer),
        dialAt,
        queue,
        place: -1,
      }
      this.#waiting.set(peer, entry)
    } else {
      takeOut(entry)
      entry.dialAt = dialAt
      entry.queue = queue
    }
    queue.later.push(entry)
    this.#wakeAt = Math.min(this.#wakeAt, dialAt)
  }

  /** Plans the next dial within this time. An earlier plan stays. */
  waitAtMost(peer: PeerRecord, ms: number): void {
    const plannedAt = this.#waiting.get(peer)?.dialAt ?? NEVER
    this.waitUntil(peer, Math.min(plannedAt, this.#clock.now + ms))
  }

  /** Plans the next dial after a failure. */
  retry(peer: PeerRecord): void {
    this.waitUntil(peer, peer.backoff.handleFailure(this.#clock.now, this.#jitter(peer)))
  }

  /** Plans the next dial as soon as that is allowed. */
  retrySoon(peer: PeerRecord): void {
    this.waitUntil(peer, peer.backoff.soonest(this.#clock.now))
  }

  /** The peer was heard, so its remaining backoff is skipped. */
  hurry(peer: PeerRecord): void {
    if (peer.backoff.failureCount === 0) return
    const entry = this.#waiting.get(peer)
    if (entry !== undefined && peer.backoff.soonest(this.#clock.now) < entry.dialAt)
      this.retrySoon(peer)
  }

  /**
   * Records that `peer` was not found at an endpoint. Other peers reported there then wait for the
   * next dial to `peer` (harmony.md 2.14).
   */
  markVacant(endpoint: string, peer: PeerRecord): void {
    if (this.#waiting.has(peer)) this.#vacant.set(endpoint, { peer, at: this.#clock.now })
  }

  /**
   * Until when a peer's dial is deferred because another peer was not found at the same endpoint.
   * -Infinity if it is not deferred, for instance because the peer was heard since.
   */
  vacantUntil(peer: PeerRecord): number {
    const vacant = this.#vacant.get(peer.endpoint)
    if (vacant === undefined || vacant.peer === peer) return -NEVER
    const isHeard = peer.inboundId !== undefined || peer.liveness.beaconAt >= vacant.at
    return isHeard ? -NEVER : (this.#waiting.get(vacant.peer)?.dialAt ?? -NEVER)
  }

  /** Forgets endpoints for which no peer waits. */
  sweep(): void {
    for (const [endpoint, { peer }] of this.#vacant) {
      if (!this.#waiting.has(peer)) this.#vacant.delete(endpoint)
    }
  }

  /**
   * The next peer that can be dialled now. Peers whose reporter caused the fewest dials in progress
   * come first. Call this until there is none.
   */
  due(): PeerRecord | undefined {
    const { now } = this.#clock
    let next: QueuedDial | undefined
    for (const queue of this.#queues) {
      const entry = this.#dueIn(queue, now)
      if (entry !== undefined && (next === undefined || this.#isBefore(entry, next))) next = entry
    }
    if (next !== undefined) return next.peer
    this.#wakeAt = Math.min(...this.#queues.map((queue) => this.#nextAt(queue)))
    return undefined
  }

  /** When to call due(). May fire early, at most once per waiting peer. */
  pollTimeout(): number {
    return this.#wakeAt
  }

  /**
   * Records the start of a dial.
   * @returns the oldest dial's peer if all slots were taken. The caller has to abort that dial.
   */
  begin(peer: PeerRecord): PeerRecord | undefined {
    const { now } = this.#clock
    const { dials, congestionControl } = this.#waiting.get(peer)?.queue ?? this.#queueOf(peer)
    this.remove(peer)
    const [oldest] = dials.keys()
    const isFull = dials.size >= this.#dialsMax
    const { reportedBy, reporterKey } = peer.addressBook
    const isLocal = isLoopback(reportedBy)
    const reporter = peer.hasEverEntered || isLocal ? undefined : reporterKey
    const source = sourceOf(peer)
    dials.set(peer, { beganAt: now, isLocal, reporter, source, congestionControl })
    peer.backoff.handleDial(now)
    if (!isLocal) congestionControl.handleBegin(now)
    if (reporter) this.#byReporter.set(reporter, (this.#byReporter.get(reporter) ?? 0) + 1)
    if (source !== undefined) {
      this.#penaltyUntil.set(
        source,
        Math.max(now, this.#penaltyUntilOf(source)) + UNANSWERED_DIAL_MS,
      )
    }
    return isFull ? oldest : undefined
  }

  /**
   * A dial ended. Another peer may be waiting for its slot.
   * @param isAnswered whether the peer answered.
   */
  end(peer: PeerRecord, { isAnswered }: { readonly isAnswered: boolean }): void {
    const { now } = this.#clock
    const { dials } = this.#proven.dials.has(peer) ? this.#proven : this.#unproven
    const { beganAt, isLocal, source, reporter = '', congestionControl } = dials.get(peer) as Dial
    if (!isLocal && isAnswered) {
      this.#surroundings.roundTrips.add((now - beganAt) / DIAL.roundTripCount, now)
      congestionControl.handleAnswer(beganAt, now)
    } else if (!isLocal) congestionControl.handleEnd(beganAt, now)
    peer.backoff.hasTimedOut = !isLocal && !isAnswered && now - beganAt >= TIMED_OUT_MS
    if (source !== undefined && isAnswered) {
      this.#penaltyUntil.set(source, this.#penaltyUntilOf(source) - UNANSWERED_DIAL_MS)
    }
    const dialCount = this.#byReporter.get(reporter) ?? 0
    dials.delete(peer)
    if (dialCount > 1) this.#byReporter.set(reporter, dialCount - 1)
    else this.#byReporter.delete(reporter)
    if (this.#waiting.size > 0) this.#wakeAt = now
  }

  /**
   * Whether a slow network keeps a peer waiting for its first dial, or for its retry after a
   * timeout.
   */
  isHeldBack(peer: PeerRecord): boolean {
    const { dialledAt, failureCount, hasTimedOut } = peer.backoff
    const isUntried = hasTimedOut || (dialledAt === -NEVER && failureCount === 0)
    const answeredAt = this.#waiting.get(peer)?.queue.congestionControl.answeredAt ?? -NEVER
    return isUntried && this.#clock.now < answeredAt + SLOW_MS
  }

  /** Whether a discovery source is unreliable: most of the peers that it reports do not answer. */
  isUnreliable(source: Source): boolean {
    return this.#penaltyUntilOf(source) - this.#clock.now > this.#penaltyMsMax / 2
  }

  /** The peer no longer has to be dialled. */
  remove(peer: PeerRecord): void {
    const entry = this.#waiting.get(peer)
    if (entry === undefined) return
    takeOut(entry)
    this.#waiting.delete(peer)
  }

  clear(): void {
    for (const peer of this.#waiting.keys()) this.remove(peer)
    for (const { dials, congestionControl } of this.#queues) {
      dials.clear()
      congestionControl.clear()
    }
    this.#byReporter.clear()
    this.#vacant.clear()
    this.#wakeAt = NEVER
    this.#penaltyUntil.clear()
  }

  /** The next peer of a queue that can be dialled now, if there is one. */
  #dueIn(queue: DialQueue, now: number): QueuedDial | undefined {
    const { later, ready } = queue
    for (let entry = later.first; entry && now >= entry.dialAt; entry = later.first) {
      later.remove(entry)
      ready.push(entry)
    }
    const { first } = ready
    if (first === undefined || now < this.#slotAt(queue)) return undefined
    // Fast path: usually no source is unreliable, so the peer that has waited longest is next.
    if (this.#reporterDialCount(first.peer) === 0 && !this.#hasUnreliableSource()) return first
    let next: QueuedDial | undefined
    for (const entry of ready.items) {
      if (now < this.#readyAt(entry)) continue
      if (next === undefined || this.#isBefore(entry, next)) next = entry
    }
    return next
  }

  #nextAt(queue: DialQueue): number {
    const { later, ready } = queue
    const slotAt = this.#slotAt(queue)
    let at = later.first?.dialAt ?? NEVER
    for (const entry of ready.items) {
      if (at <= slotAt) break
      at = Math.min(at, this.#readyAt(entry))
    }
    return Math.max(at, slotAt)
  }

  /**
   * When another dial can begin: as the queue's CongestionControl allows if a slot is free,
   * otherwise when the oldest dial may be aborted.
   */
  #slotAt({ dials, congestionControl }: DialQueue): number {
    if (dials.size < this.#dialsMax) return congestionControl.nextAt
    const [oldest] = dials.values()
    return (oldest as Dial).beganAt + DIAL_TIMEOUT_MS
  }

  #isBefore(one: QueuedDial, other: QueuedDial): boolean {
    const more = this.#reporterDialCount(one.peer) - this.#reporterDialCount(other.peer)
    if (more !== 0) return more < 0
    const rank = this.#rankOf(one)
    const otherRank = this.#rankOf(other)
    if (rank !== otherRank) return rank < otherRank
    return one.number < other.number !== (rank === UNTRIED)
  }

  /**
   * The rank of a waiting peer. Peers from an unreliable source come last. Among them, untried
   * peers come first, newest first, so that an earlier flood of false reports does not delay them.
   */
  #rankOf({ peer }: QueuedDial): number {
    const source = sourceOf(peer)
    if (source === undefined || !this.isUnreliable(source)) return TRUSTED
    return peer.backoff.failureCount === 0 ? UNTRIED : TRIED
  }

  #hasUnreliableSource(): boolean {
    for (const source of this.#penaltyUntil.keys()) if (this.isUnreliable(source)) return true
    return false
  }

  #penaltyUntilOf(source: Source): number {
    return this.#penaltyUntil.get(source) ?? -NEVER
  }

  /**
   * When a waiting peer may be dialled, after the limits for its reporter and its source. They keep
   * one address that reports many false nodes from using all dials.
   */
  #readyAt({ peer }: QueuedDial): number {
    const dialCount = this.#reporterDialCount(peer)
    if (dialCount > 0 && dialCount * REPORTER_SHARE >= this.#dialsMax) return NEVER
    const source = sourceOf(peer)
    return source === undefined ? -NEVER : this.#penaltyUntilOf(source) - this.#penaltyMsMax
  }

  /**
   * How many dials in progress were caused by the address that reported this peer. 0 for peers that
   * have entered before.
   */
  #reporterDialCount({ hasEverEntered, addressBook }: PeerRecord): number {
    return hasEverEntered ? 0 : (this.#byReporter.get(addressBook.reporterKey) ?? 0)
  }

  /**
   * Priority in the queue. A peer that has our HELLO goes first, because it would soon time out. Of
   * two nodes that have not met, one dials early and the other late, so that they rarely dial
   * simultaneously. Each node is the early one for half of its peers.
   */
  #priorityOf(peer: PeerRecord): -1 | 0 | 1 {
    if (peer.mailbox.resendable !== undefined) return -1
    return this.#uuid < peer.uuid === this.#jitter(peer) < 0.5 || peer.isSeed ? 0 : 1
  }

  #queueOf({ hasEverSentHello, backoff }: PeerRecord): DialQueue {
    const { usual, retries } = hasEverSentHello ? this.#proven : this.#unproven
    return backoff.hasTimedOut && this.#surroundings.crowdCount > FEW_PEERS ? retries : usual
  }

  /** The jitter for this node and a peer, from 0 to 1. */
  #jitter(peer: PeerRecord): number {
    return jitterOf(this.#uuid, peer.uuid)
  }
}

/** The source of a peer that never entered. Undefined if the application named the peer. */
function sourceOf({ hasEverEntered, hasEverSentHello, source }: PeerRecord): Source | undefined {
  if (hasEverEntered || source === 'manual' || source === 'seed') return undefined
  return hasEverSentHello ? 'hello' : source
}

function createPool(kind: Attempt['kind'], surroundings: Surroundings): DialPool {
  const dials = new Map<PeerRecord, Dial>()
  const isFirst = (one: QueuedDial, other: QueuedDial) => one.number < other.number
  const isSooner = (one: QueuedDial, other: QueuedDial) => {
    const gapMs = one.dialAt - other.dialAt
    return gapMs < 0 || (gapMs === 0 && isFirst(one, other))
  }
  const queueOf = (kind: Attempt['kind']): DialQueue => ({
    dials,
    later: new Heap(isSooner),
    ready: new Heap(isFirst),
    congestionControl: new CongestionControl({ ...DIAL, kind }, surroundings),
  })
  return { dials, usual: queueOf(kind), retries: queueOf('retry') }
}

function takeOut(entry: QueuedDial): void {
  entry.queue.later.remove(entry)
  entry.queue.ready.remove(entry)
}

/**
 * Deterministic jitter from 0 to 1 for a node or a pair of nodes, so that many nodes do not act at
 * the same time.
 */
export function jitterOf(uuid: Uuid, other: Uuid = '0'): number {
  return (tail(uuid) ^ tail(other)) / 0x10000
}

function tail(uuid: Uuid): number {
  return Number.parseInt(uuid.slice(-4), 16)
}
