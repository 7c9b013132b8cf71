// Decides when peers are dialled: it has the queue of waiting peers, the dials in progress and the pauses after failures, and
// keeps a single source from using all dials.
// Spec: harmony.md 2.8, 2.14, 7.3 and 7.11.

import { isLoopback } from '../base/addresses.ts'
import type { Uuid } from '../base/bytes.ts'
import { Heap, type Heaped } from '../base/heap.ts'
import { NEVER } from '../base/time.ts'
import type { PeerRecord, Source } from './peer-record.ts'

const BACKOFF_MIN_MS = 100
const BACKOFF_MAX_MS = 2_000
/** The first dials are spread over this time when a hundred or more nodes appear at once. */
const CROWD_SPREAD_MS = 200
/** How long a dial may take while other peers wait. */
const PATIENCE_MS = 5_000
/** One address may cause a quarter of the dials in progress to nodes that never entered. */
const REPORTER_SHARE = 4
/** Each dial without an answer delays other peers of the same source by this time, which allows 20 a second. */
const VAIN_DIAL_MS = 50
/** How many unanswered dials one source may cause before its rate is limited, for each dial that may be in progress. */
const VAIN_DIALS_SHARE = 4
/** The order of waiting peers, by what is known about them and their source. */
const TRUSTED = 0
const UNTRIED = 1
const TRIED = 2

/** A waiting peer. Peers that have waited longer have smaller numbers. */
interface Turn extends Heaped {
  readonly peer: PeerRecord
  readonly number: number
  /** Undefined until it waits for the first time. */
  line: DialPool | undefined
}

/**
 * Peers that share a limit for dials in progress. The waiting ones are in two heaps, so that a node with a thousand peers does
 * not search all of them for each dial. Searching took a quarter of the time of a simulated cold start of 500 nodes, and a larger
 * part with more nodes.
 */
interface DialPool {
  /** Dials in progress, the oldest first. */
  readonly dials: Set<PeerRecord>
  /** Peers whose time has not come, the next one first. */
  readonly later: Heap<Turn>
  /** Peers that can be dialled now, the one that has waited longest first. */
  readonly ripe: Heap<Turn>
}

/** An endpoint at which a peer was not found. */
interface Deserted {
  readonly peer: PeerRecord
  readonly at: number
}

/** The dials of one node. */
export class Dials {
  readonly #uuid: Uuid
  readonly #dialsMax: number
  /** How much delay the unanswered dials of one source may add up to before its next dial has to wait. */
  readonly #vainMs: number
  readonly #waiting = new Map<PeerRecord, Turn>()
  #turnCount = 0
  /** For peers that have sent a HELLO before. */
  readonly #proven = createLine()
  /** For all other peers. */
  readonly #strange = createLine()
  /** Dials in progress to nodes that never entered, by the holder of the address that reported them. */
  readonly #byReporter = new Map<string, number>()
  readonly #deserted = new Map<string, Deserted>()
  /** For each source of hearsay, until when its unanswered dials delay others. */
  readonly #vainUntil = new Map<Source, number>()
  /** The source of each dial in progress that may get no answer. */
  readonly #doubtful = new Map<PeerRecord, Source>()

  constructor({ uuid, dialsMax }: { readonly uuid: Uuid; readonly dialsMax: number }) {
    this.#uuid = uuid
    this.#dialsMax = dialsMax
    this.#vainMs = VAIN_DIAL_MS * VAIN_DIALS_SHARE * dialsMax
  }

  /** Dials in progress. */
  get count(): number {
    return this.#proven.dials.size + this.#strange.dials.size
  }

  isWaiting(peer: PeerRecord): boolean {
    return this.#waiting.has(peer)
  }

  /**
   * Plans the first dial to a peer. All nodes of a crowd hear of each other in the same order, so without a random part they
   * would all dial the same few at once.
   */
  waitFirst(peer: PeerRecord, now: number): void {
    const crowd = Math.min(1, (this.#waiting.size + this.count) / 100)
    this.wait(peer, now + Math.floor(CROWD_SPREAD_MS * crowd * this.#share(peer)))
  }

  /** Plans the next dial to a peer. Call this again if the waiting peer sends a HELLO or gets another reporter. */
  wait(peer: PeerRecord, dialAt: number): void {
    const turn = this.#waiting.get(peer) ?? this.#enqueue(peer)
    takeOut(turn)
    peer.dialAt = dialAt
    turn.line = this.#lineOf(peer)
    turn.line.later.push(turn)
  }

  #enqueue(peer: PeerRecord): Turn {
    const turn = { peer, number: ++this.#turnCount, line: undefined, place: -1 }
    this.#waiting.set(peer, turn)
    return turn
  }

  /**
   * Plans the next dial after a failure or a lost connection. Both sides lose a connection at the same time, so each pair of
   * nodes waits a different time.
   */
  waitLonger(peer: PeerRecord, now: number): void {
    const backoffMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** peer.failureCount)
    peer.failureCount++
    peer.failedAt = now
    this.wait(peer, now + Math.round(backoffMs * (0.5 + this.#share(peer) / 2)))
  }

  /**
   * A peer was not found at an endpoint. Other peers that were reported there wait until it has been looked for (harmony.md
   * 2.14).
   */
  desert(endpoint: string, peer: PeerRecord, now: number): void {
    if (this.isWaiting(peer)) this.#deserted.set(endpoint, { peer, at: now })
  }

  /**
   * Until when a peer waits because another one was not found at its endpoint. -Infinity if the peer was heard since, or need not
   * wait.
   */
  desertedUntil(peer: PeerRecord): number {
    const { endpoint, inbound, beaconAt } = peer
    const deserted = this.#deserted.get(endpoint)
    if (deserted === undefined || deserted.peer === peer) return -NEVER
    const isHeard = inbound !== 0 || beaconAt >= deserted.at
    return isHeard || !this.isWaiting(deserted.peer) ? -NEVER : deserted.peer.dialAt
  }

  /** Forgets endpoints for which no peer waits. */
  sweep(): void {
    for (const [endpoint, { peer }] of this.#deserted) {
      if (!this.isWaiting(peer)) this.#deserted.delete(endpoint)
    }
  }

  /** The peer was heard, so its next dial can be earlier. A minimum pause remains, so that a peer cannot keep us busy. */
  hurry(peer: PeerRecord, now: number): void {
    if (!this.#waiting.has(peer) || peer.failureCount === 0) return
    const soonest = this.soonest(peer, now)
    if (soonest < peer.dialAt) this.wait(peer, soonest)
  }

  /** The earliest time for the next dial to a peer. */
  soonest(peer: PeerRecord, now: number): number {
    return Math.max(now, peer.failedAt + BACKOFF_MIN_MS)
  }

  /** The next peer that can be dialled now. Peers whose reporter caused the fewest dials in progress come first. */
  due(now: number): PeerRecord | undefined {
    const one = this.#dueIn(this.#proven, now)
    const other = this.#dueIn(this.#strange, now)
    const next = one && other && this.#isBefore(other, one, now) ? other : (one ?? other)
    return next?.peer
  }

  /** When to call due(). May fire early, at most once per waiting peer. */
  pollTimeout(): number {
    return Math.min(this.#wakeAt(this.#proven), this.#wakeAt(this.#strange))
  }

  /** A dial begins. @returns an older dial that has to end for it, if any. */
  begin(peer: PeerRecord, now: number): PeerRecord | undefined {
    this.remove(peer)
    const { dials } = this.#lineOf(peer)
    const [oldest] = dials
    const isFull = dials.size >= this.#dialsMax
    dials.add(peer)
    peer.dialAt = NEVER
    peer.dialledAt = now
    peer.dialReporter = peer.met || isLoopback(peer.reportedBy) ? '' : peer.reporterHolder
    if (peer.dialReporter !== '') {
      this.#byReporter.set(peer.dialReporter, (this.#byReporter.get(peer.dialReporter) ?? 0) + 1)
    }
    const source = sourceOf(peer)
    if (source !== undefined) {
      this.#doubtful.set(peer, source)
      this.#vainUntil.set(source, Math.max(now, this.#vainUntilOf(source)) + VAIN_DIAL_MS)
    }
    return isFull ? oldest : undefined
  }

  /** A dial ended. @param isAnswered whether the peer answered. @returns whether another peer waits for the free place. */
  end(peer: PeerRecord, { isAnswered }: { readonly isAnswered: boolean }): boolean {
    const source = this.#doubtful.get(peer)
    this.#doubtful.delete(peer)
    if (source !== undefined && isAnswered) {
      this.#vainUntil.set(source, this.#vainUntilOf(source) - VAIN_DIAL_MS)
    }
    const told = this.#byReporter.get(peer.dialReporter) ?? 0
    const proven = this.#proven.dials
    const strange = this.#strange.dials
    const fullest = Math.max(proven.size, strange.size, told * REPORTER_SHARE)
    proven.delete(peer)
    strange.delete(peer)
    if (told > 1) this.#byReporter.set(peer.dialReporter, told - 1)
    else this.#byReporter.delete(peer.dialReporter)
    return fullest >= this.#dialsMax && this.#waiting.size > 0
  }

  /** Whether most peers of a source do not answer where it reports them. */
  isDoubted(source: Source, now: number): boolean {
    return this.#vainUntilOf(source) - now > this.#vainMs / 2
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
    this.#proven.dials.clear()
    this.#strange.dials.clear()
    this.#byReporter.clear()
    this.#deserted.clear()
    this.#doubtful.clear()
    this.#vainUntil.clear()
  }

  /** The next peer of a pool that can be dialled now, if there is one. */
  #dueIn(line: DialPool, now: number): Turn | undefined {
    const { later, ripe } = line
    for (let turn = later.first; turn && now >= turn.peer.dialAt; turn = later.first) {
      later.remove(turn)
      ripe.push(turn)
    }
    const { first } = ripe
    if (first === undefined || now < this.#placeAt(line)) return undefined
    // Usually no source is in doubt, and the peer that has waited longest is next.
    if (this.#told(first.peer) === 0 && !this.#hasDoubts(now)) return first
    let next: Turn | undefined
    for (const turn of ripe.items) {
      if (now < this.#readyAt(turn)) continue
      if (next === undefined || this.#isBefore(turn, next, now)) next = turn
    }
    return next
  }

  #wakeAt({ later, ripe, dials }: DialPool): number {
    let at = later.first?.peer.dialAt ?? NEVER
    for (const turn of ripe.items) {
      at = Math.min(at, this.#readyAt(turn))
      if (at === -NEVER) break
    }
    return Math.max(at, this.#placeAt({ dials }))
  }

  /** When another dial can begin: now if there is room, otherwise when the oldest dial has had its time. */
  #placeAt({ dials }: Pick<DialPool, 'dials'>): number {
    if (dials.size < this.#dialsMax) return -NEVER
    const [oldest] = dials
    return (oldest as PeerRecord).dialledAt + PATIENCE_MS
  }

  #isBefore(one: Turn, other: Turn, now: number): boolean {
    const more = this.#told(one.peer) - this.#told(other.peer)
    if (more !== 0) return more < 0
    const rank = this.#rankOf(one, now)
    const otherRank = this.#rankOf(other, now)
    if (rank !== otherRank) return rank < otherRank
    return one.number < other.number !== (rank === UNTRIED)
  }

  /**
   * The rank of a peer while most dials for its source get no answer. Peers that were never tried come first, the newest before
   * the others, so that a flood that came earlier does not delay them.
   */
  #rankOf({ peer }: Turn, now: number): number {
    const source = sourceOf(peer)
    if (source === undefined || !this.isDoubted(source, now)) return TRUSTED
    return peer.failureCount === 0 ? UNTRIED : TRIED
  }

  #hasDoubts(now: number): boolean {
    for (const source of this.#vainUntil.keys()) if (this.isDoubted(source, now)) return true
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
  #told({ met, reporterHolder }: PeerRecord): number {
    return met ? 0 : (this.#byReporter.get(reporterHolder) ?? 0)
  }

  #lineOf({ proven }: PeerRecord): DialPool {
    return proven ? this.#proven : this.#strange
  }

  /** A number from 0 to 1 for each pair of nodes, which spreads the actions of a crowd over time. */
  #share(peer: PeerRecord): number {
    return (tail(this.#uuid) ^ tail(peer.uuid)) / 0x10000
  }
}

/** The source of a peer that never entered. Undefined if the application named the peer. */
function sourceOf({ met, proven, source }: PeerRecord): Source | undefined {
  if (met || source === 'manual' || source === 'seed') return undefined
  return proven ? 'hello' : source
}

function createLine(): DialPool {
  const isFirst = (one: Turn, other: Turn) => one.number < other.number
  const isSooner = (one: Turn, other: Turn) => {
    const gapMs = one.peer.dialAt - other.peer.dialAt
    return gapMs < 0 || (gapMs === 0 && isFirst(one, other))
  }
  return { dials: new Set(), later: new Heap(isSooner), ripe: new Heap(isFirst) }
}

function takeOut(turn: Turn): void {
  turn.line?.later.remove(turn)
  turn.line?.ripe.remove(turn)
}

function tail(uuid: Uuid): number {
  return Number.parseInt(uuid.slice(-4), 16)
}
