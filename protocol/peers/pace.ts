// How fast a node dials or pings a crowd. A hundred nodes that start together on one access point need half a minute of air to
// connect. If each dials as fast as it can, handshakes time out in full queues and begin again, and the air never clears.
// Spec: harmony.md 7.12 and 7.13.

import { NEVER } from '../base/time.ts'

/** How many attempts may be in progress before one is answered. */
const ROOM_FIRST = 4
/** The attempts of a whole crowd. Its nodes may all begin in a full queue, and then none of them ever measures the least delay. */
const CROWD_ROOM = 250
/** The share of the room that a late answer leaves. */
const ROOM_SHARE = 0.7
/** A round trip is late if it exceeds the least one by this time, and also the second time. */
const [GROWTH_MS, HARMLESS_MS] = [50, 125]
/** If there is room for only one attempt, a late answer causes a pause of this multiple of its excess. */
const PAUSE_FACTOR = 4
const PAUSE_MS_MAX = 4_000
/** After so many late answers in a row, holding back has not helped, so their delay is that of the way. */
const LATE_COUNT_MAX = 6
/** After this time without an attempt, the least delay is forgotten, because the network may be another one. */
const MEMORY_MS = 5_000
/** Before the first answer of any peer, an attempt keeps its place for this time for each node of the crowd. */
const [PATIENCE_MS_PER_NODE, PATIENCE_MS_FIRST_MAX] = [8, 1_000]

/** What one attempt is. */
export interface Attempt {
  readonly roundTripCount: number
  /** The least time for which it keeps its place without an answer. It is short, so that dead peers cost little. */
  readonly patienceMs: number
}

/** What a node knows of its network. */
export interface Surroundings {
  /** How many nodes may be doing the same. */
  readonly crowdCount: number
  /** The last round trip to any peer. */
  readonly roundTripMs: number | undefined
}

/** The pace of one kind of attempt. A delay counts as a full queue only as far as it exceeds the least one. */
export class Pace {
  readonly #attempt: Attempt
  readonly #surroundings: Surroundings
  /** When each attempt in progress began, the oldest first. */
  #beganAts: number[] = []
  #room = ROOM_FIRST
  #leastMs = NEVER
  /** The delays of the last three answers. */
  #lastMs: number[] = []
  #lateCount = 0
  #lateAt = -NEVER
  #activeAt = -NEVER
  #answeredAt = -NEVER
  #pausedUntil = -NEVER

  constructor(attempt: Attempt, surroundings: Surroundings) {
    this.#attempt = attempt
    this.#surroundings = surroundings
  }

  get answeredAt(): number {
    return this.#answeredAt
  }

  /** Whether the last answer took so long that a crowd needs seconds. */
  get isSlow(): boolean {
    return (this.#lastMs.at(-1) ?? 0) > this.#attempt.roundTripCount * GROWTH_MS
  }

  /** When the next attempt may begin. */
  get nextAt(): number {
    const beganAt = this.#beganAts.at(-this.#roomNow) ?? -NEVER
    return Math.max(this.#pausedUntil, beganAt + this.#patienceMs)
  }

  handleBegin(now: number): void {
    if (now - this.#activeAt > MEMORY_MS) {
      this.#room = ROOM_FIRST
      this.#leastMs = NEVER
      this.#lastMs = []
    }
    this.#activeAt = now
    this.#beganAts.push(now)
  }

  /** An attempt has ended without an answer. */
  handleEnd(beganAt: number): void {
    this.#beganAts.splice(this.#beganAts.indexOf(beganAt), 1)
  }

  handleAnswer(beganAt: number, now: number): void {
    const [ms, room] = [now - beganAt, this.#roomNow]
    const wasFull = this.#beganAts.length >= room
    this.handleEnd(beganAt)
    this.#activeAt = now
    this.#answeredAt = now
    const excessMs = this.#excessOf(ms)
    this.#lateCount = excessMs > 0 ? this.#lateCount + 1 : 0
    if (excessMs <= 0) {
      // Room that was not used says nothing about the network.
      if (wasFull) this.#room = room + 1
    } else if (room === 1) {
      this.#pausedUntil = now + Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * excessMs)
    } else if (beganAt >= this.#lateAt) {
      // Attempts that began before the room last shrank have met the same queue.
      this.#lateAt = now
      this.#room = Math.floor(room * ROOM_SHARE)
    }
  }

  clear(): void {
    this.#beganAts = []
    this.#activeAt = -NEVER
    this.#pausedUntil = -NEVER
  }

  get #roomNow(): number {
    return Math.max(1, Math.min(this.#room, Math.floor(CROWD_ROOM / this.#surroundings.crowdCount)))
  }

  get #patienceMs(): number {
    const { roundTripCount, patienceMs } = this.#attempt
    const { crowdCount, roundTripMs } = this.#surroundings
    const usualMs = Math.max(this.#lastMs.at(-1) ?? 0, roundTripCount * (roundTripMs ?? 0))
    const isUnknown = roundTripMs === undefined && this.#lastMs.length === 0
    const firstMs = Math.min(PATIENCE_MS_FIRST_MAX, PATIENCE_MS_PER_NODE * crowdCount)
    return Math.max(patienceMs, isUnknown ? firstMs : Math.min(PAUSE_MS_MAX, 2 * usualMs))
  }

  /** Takes in a delay. @returns by how much it is late. */
  #excessOf(ms: number): number {
    this.#lastMs = [...this.#lastMs.slice(-2), ms]
    const sorted = this.#lastMs.toSorted((one, other) => one - other)
    if (this.#lateCount >= LATE_COUNT_MAX) this.#leastMs = sorted[0] as number
    // The median, so that one near peer does not make all far ones late.
    this.#leastMs = Math.min(this.#leastMs, sorted[sorted.length >> 1] as number)
    const { roundTripCount } = this.#attempt
    return ms - Math.max(this.#leastMs + roundTripCount * GROWTH_MS, roundTripCount * HARMLESS_MS)
  }
}
