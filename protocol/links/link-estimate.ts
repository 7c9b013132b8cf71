// What a link can carry, as the answers to its PINGs show it. The estimate is advice to senders: it
// holds no message back. Start here to read this folder.
// Spec: links.md.

import { ASSUMED_RATE, DeliveryRate } from './delivery-rate.ts'
import { FRESH_MS, LITTLE_BYTES, type PingRound, STANDING_MS } from './links.ts'
import { OwnRoundTrip } from './own-round-trip.ts'
import { Pauses } from './pauses.ts'
import { StandingQueue } from './standing-queue.ts'

/** A link that has had no queue for this long may be a faster one by now. */
const MEMORY_MS = 10_000
/**
 * On a shared connection, an answer waits behind the messages of the peer. A sender that took this
 * for its own queue would give up the link, so it may send this share of what the peer sends.
 */
const INCOMING_SHARE = 0.9
/** While there is a queue, this many PINGs are on their way with it. */
export const PINGS_PER_WINDOW = 4
/** The `pingBytes` of a link without an estimate. */
export const PING_BYTES_ASSUMED = ASSUMED_RATE * FRESH_MS

/** The estimate for the link to one peer. It needs no timer, because only answers change it. */
export class LinkEstimate {
  readonly #rate = new DeliveryRate()
  readonly #ownRoundTrip: OwnRoundTrip
  readonly #standingQueue = new StandingQueue()
  readonly #pauses = new Pauses()
  #last: PingRound | undefined = undefined
  #lastAt = 0
  #isQueued = false
  /** When a PING last waited in a queue. */
  #queuedAt: number

  /** @param idleRoundTripMs a round trip with little in front of it, if there was one. */
  constructor(idleRoundTripMs: number | undefined, now: number) {
    this.#ownRoundTrip = new OwnRoundTrip(idleRoundTripMs, now)
    this.#queuedAt = now
  }

  /** The round trip of the link without a queue. */
  get roundTripMs(): number {
    return this.#ownRoundTrip.ms
  }

  /** Whether the last answered PING has waited in a queue. */
  get isQueued(): boolean {
    return this.#isQueued
  }

  /** After this many bytes, a PING should follow. */
  get pingBytes(): number {
    return this.windowBytes(FRESH_MS) / (this.#isQueued ? PINGS_PER_WINDOW : 1)
  }

  /**
   * The most bytes that should be on their way. Undefined unless the link has shown a standing
   * queue. A library only sends later for it, so one long round is enough there.
   * @param bytes all that are on their way now.
   */
  boundBytes(bytes: number, isLibrary = false): number | undefined {
    const queue = this.#standingQueue
    if (!queue.isStanding(bytes) && !(isLibrary && queue.hasBeenLong)) return undefined

    const incomingBytes = this.#last?.incomingBytes ?? 0
    return Math.max(this.windowBytes(STANDING_MS + this.#pauses.ms), INCOMING_SHARE * incomingBytes)
  }

  /** How many bytes on their way fill the link, and a queue of this length in front of it. */
  windowBytes(queueMs: number): number {
    if (this.#ownRoundTrip.isDraining) return LITTLE_BYTES
    return Math.max(LITTLE_BYTES, this.#rate.bytesPerMs * (this.roundTripMs + queueMs))
  }

  /** How long a message waits behind this many bytes, beyond the link's own round trip. */
  queueMs(bytes: number): number {
    return bytes / this.#rate.bytesPerMs - this.roundTripMs
  }

  /** @returns whether a PING has to leave now, in front of all further messages. */
  handleRound(round: PingRound, now: number): boolean {
    const { roundTripMs, position, aheadBytes } = round
    const last = this.#last
    const queueMs = roundTripMs - this.roundTripMs
    this.#last = round
    this.#isQueued = queueMs > FRESH_MS && aheadBytes > LITTLE_BYTES

    if (now - this.#queuedAt > MEMORY_MS && !this.#isQueued) this.#rate.recover()
    if (this.#isQueued) this.#queuedAt = now

    const bytes = last === undefined ? aheadBytes : position - last.position
    const wasIdle = last === undefined || last.behindBytes <= LITTLE_BYTES
    const idleUntil = wasIdle ? now - roundTripMs : undefined
    const waitedMs = Math.min(now - this.#lastAt, queueMs)
    this.#lastAt = now
    this.#pauses.handleAnswer(waitedMs - bytes / this.#rate.bytesPerMs, now)
    this.#rate.handleDelivery({ bytes, idleUntil, wasQueued: this.#isQueued }, now)
    this.#standingQueue.handleRound(round, queueMs, now)
    return this.#ownRoundTrip.handleRound(round, now)
  }
}
