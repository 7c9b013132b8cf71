// Congestion control for dials and PINGs. A hundred nodes that start together on one access point
// need half a minute of airtime to connect. If each dials as fast as it can, handshakes time out in
// full queues and restart, and the network never recovers. The congestion window says how many
// attempts may be in progress.
// Spec: harmony.md 7.12, 7.13 and 7.15.

import { NEVER } from '../../base/time.ts'
import type { RoundTripTimes } from './round-trip-times.ts'

/** Up to this many peers cannot congest a network, and may all be silent for unrelated reasons. */
export const FEW_PEERS = 12
/** An attempt that ends without an answer after this time has timed out. */
export const TIMED_OUT_MS = 2_000

/** The initial window: how many attempts may be in progress before one is answered. */
const INITIAL_WINDOW = 2
/**
 * Caps the sum of all nodes' windows. Needed because nodes that start on an already congested
 * network never measure the base delay.
 */
const CROWD_WINDOW_MAX = 250
/** The window grows only until attempts follow each other at this interval. */
const SPACING_MS = 25
/** Multiplicative decrease: a late answer shrinks the window by this factor. */
const DECREASE_FACTOR = 0.7
/**
 * A round trip is late if it exceeds the base delay by GROWTH_MS, and is also longer than
 * HARMLESS_MS.
 */
const GROWTH_MS = 50
const HARMLESS_MS = 125
/**
 * TCP retransmits its SYN after this time, so a longer round trip is never taken as the path's base
 * delay.
 */
const BASE_DELAY_MS_MAX = 1_000
/** An answer that takes this much longer than recent answers is taken as a sign of packet loss. */
const LOSS_MS = 400
/** After a loss, a round trip longer than this is attributed to queueing. */
const LOSSY_BASE_DELAY_MS_MAX = 250
/** If the window is 1, a late answer causes a pause of this multiple of its excess delay. */
const PAUSE_FACTOR = 4
const PAUSE_MS_MAX = 4_000
/**
 * After this many late answers in a row without a loss, backing off has not helped, so their delay
 * becomes the base delay.
 */
const LATE_COUNT_MAX = 6
/**
 * After this time without an attempt, the base delay is forgotten, because the network may have
 * changed.
 */
const MEMORY_MS = 5_000
/**
 * Until a first dial is answered or times out, the delay is guessed as this much per known node, up
 * to the maximum.
 */
const GUESS_MS_PER_NODE = 10
const GUESS_MS_MAX = 1_000

/** Describes one kind of attempt: a dial or a PING. */
export interface Attempt {
  /**
   * `first`: to a new node, whose path delay is unknown. `usual`: to a peer that was heard.
   * `retry`: to a peer whose last attempt timed out.
   */
  readonly kind: 'first' | 'usual' | 'retry'
  readonly roundTripCount: number
  /**
   * The minimum time for which an unanswered attempt occupies the window. It is short, so that dead
   * peers cost little.
   */
  readonly timeoutMs: number
}

/** The network conditions that pacing depends on. */
export interface Surroundings {
  /** How many nodes may be dialling or pinging at the same time. */
  readonly crowdCount: number
  readonly roundTrips: RoundTripTimes
}

/**
 * Paces one kind of attempt. Only the delay above the base delay (the lowest one measured) counts
 * as queueing.
 */
export class CongestionControl {
  readonly #attempt: Attempt
  readonly #surroundings: Surroundings
  /** When each attempt in progress began, the oldest first. */
  #beganAts: number[] = []
  #window = 1
  /**
   * Window growth earned by timely answers. Applied once no older attempt is open, because near
   * peers say nothing about far ones.
   */
  #windowGrowth = 0
  #leastMs = NEVER
  /** The delays of the last three answers. */
  #lastMs: number[] = []
  #lateCount = 0
  #isMeasured = false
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

  /** When the next attempt may begin. */
  get nextAt(): number {
    const beganAt = this.#beganAts.at(-this.#effectiveWindow)
    return Math.max(this.#pausedUntil, beganAt === undefined ? -NEVER : beganAt + this.#timeoutMs)
  }

  handleBegin(now: number): void {
    if (now - this.#activeAt > MEMORY_MS) {
      this.#window = this.#attempt.kind === 'retry' ? 1 : INITIAL_WINDOW
      this.#windowGrowth = 0
      this.#leastMs = NEVER
      this.#lastMs = []
      this.#isMeasured = false
    }
    this.#activeAt = now
    this.#beganAts.push(now)
  }

  /** An attempt has ended without an answer. */
  handleEnd(beganAt: number, now: number): void {
    this.#remove(beganAt, now)
    if (now - beganAt < TIMED_OUT_MS) return
    this.#isMeasured = true
    if (this.#attempt.kind !== 'retry') return
    this.#window = 1
    this.#pausedUntil = now + PAUSE_MS_MAX
  }

  handleAnswer(beganAt: number, now: number): void {
    const ms = now - beganAt
    const windowSize = this.#effectiveWindow
    const wasFull = this.#beganAts.length >= windowSize
    const isOldest = !this.#beganAts.some((at) => at < beganAt && now - at < this.#timeoutMs)
    this.#remove(beganAt, now)
    this.#answeredAt = now
    this.#isMeasured = true
    const { isLate, excessMs } = this.#recordDelay(ms)
    if (!isLate) {
      // Grow only a window that was full, because unused capacity says nothing about the network.
      if (wasFull) this.#windowGrowth++
      if (!isOldest) return
      const usefulWindow = Math.floor(ms / SPACING_MS)
      this.#window = Math.max(windowSize, Math.min(windowSize + this.#windowGrowth, usefulWindow))
    } else if (windowSize === 1 || excessMs > BASE_DELAY_MS_MAX) {
      this.#window = 1
      this.#pausedUntil = now + Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * excessMs)
    } else if (beganAt >= this.#lateAt) {
      // Shrink only once per congestion event: attempts that began before the last decrease met the
      // same queue.
      this.#lateAt = now
      this.#window = Math.floor(windowSize * DECREASE_FACTOR)
    }
    this.#windowGrowth = 0
  }

  clear(): void {
    this.#beganAts = []
    this.#activeAt = -NEVER
    this.#pausedUntil = -NEVER
  }

  #remove(beganAt: number, now: number): void {
    this.#beganAts.splice(this.#beganAts.indexOf(beganAt), 1)
    this.#activeAt = now
  }

  get #effectiveWindow(): number {
    return Math.max(
      1,
      Math.min(this.#window, Math.floor(CROWD_WINDOW_MAX / this.#surroundings.crowdCount)),
    )
  }

  get #timeoutMs(): number {
    const { kind, roundTripCount, timeoutMs } = this.#attempt
    if (kind === 'retry') return NEVER
    const { crowdCount, roundTrips } = this.#surroundings
    const slowMs = roundTripCount * Math.min(PAUSE_MS_MAX, 2 * roundTrips.longestMs)
    const isGuessed = kind === 'first' && !this.#isMeasured
    const guessMs = isGuessed ? Math.min(GUESS_MS_MAX, GUESS_MS_PER_NODE * crowdCount) : 0
    return Math.max(timeoutMs, slowMs, guessMs)
  }

  /**
   * Records the delay of an answer.
   * @returns `excessMs`: how late recent answers are. It uses the median, to ignore one lost
   *   packet.
   */
  #recordDelay(ms: number): { readonly isLate: boolean; readonly excessMs: number } {
    this.#lastMs = [...this.#lastMs.slice(-2), ms]
    const sorted = this.#lastMs.toSorted((one, other) => one - other)
    const { roundTripCount } = this.#attempt
    const shortestMs = sorted[0] ?? ms
    const medianMs = sorted[sorted.length >> 1] ?? ms
    const isLoss = ms - shortestMs >= LOSS_MS
    if (this.#lateCount >= LATE_COUNT_MAX) this.#leastMs = shortestMs
    // Use the median, so that one nearby peer does not make the answers of all distant peers look
    // late.
    const baseDelayMsMax = roundTripCount * (isLoss ? LOSSY_BASE_DELAY_MS_MAX : BASE_DELAY_MS_MAX)
    const leastMs = Math.min(this.#leastMs, medianMs, baseDelayMsMax)
    const timelyMs = Math.max(leastMs + roundTripCount * GROWTH_MS, roundTripCount * HARMLESS_MS)
    this.#leastMs = leastMs
    this.#lateCount = ms > timelyMs && !isLoss ? this.#lateCount + 1 : 0
    return { isLate: ms > timelyMs, excessMs: Math.min(ms, medianMs) - timelyMs }
  }
}
