// What a link can carry, as the answers to its PINGs show it. The estimate is advice to senders: it
// holds no message back. As in TCP BBR, it consists of a delivery rate and a minimum round trip,
// and their product is the data that fills the link. Start here to read this folder.
// Spec: links.md.

import { NEVER } from '../base/time.ts'
import { ASSUMED_RATE, assumedRateOf, DeliveryRate } from './delivery-rate.ts'
import { FRESH_MS, LITTLE_BYTES, QUEUE_MS, type RttSample } from './links.ts'
import { MinimumRtt } from './minimum-rtt.ts'
import { Pauses } from './pauses.ts'

/** A link that has had no queue for this long may be a faster one by now. */
const MEMORY_MS = 10_000
/**
 * On a shared connection, an answer waits behind the messages of the peer. A sender that took this
 * for its own queue would give up the link, so it may send this share of what the peer sends.
 */
const INCOMING_SHARE = 0.9
/** While there is a queue, this many PINGs are in flight with it. */
export const PINGS_PER_WINDOW = 4
/** The `pingBytes` of a link without an estimate. */
export const PING_BYTES_ASSUMED = ASSUMED_RATE * FRESH_MS

/** The `boundBytes()` of a link without an estimate. */
export function assumedBoundBytes(linkCount: number): number {
  return assumedRateOf(linkCount) * QUEUE_MS
}

/** The estimate for the link to one peer. It needs no timer, because only answers change it. */
export class LinkEstimate {
  readonly #rate = new DeliveryRate()
  readonly #minimumRtt: MinimumRtt
  readonly #pauses = new Pauses()
  #last: RttSample | undefined = undefined
  #lastAt = 0
  #isQueued = false
  #hasBeenQueued = false
  /** When a PING last waited in a queue. */
  #queuedAt: number
  /** The most bytes that were in flight during the present drain. 0 without a drain. */
  #drainPeakBytes = 0

  /** @param idleRoundTripMs a round trip with little in front of it, if there was one. */
  constructor(idleRoundTripMs: number | undefined, now: number) {
    this.#minimumRtt = new MinimumRtt(idleRoundTripMs, now)
    this.#queuedAt = now
  }

  /** The round trip of the link without a queue. */
  get roundTripMs(): number {
    return this.#minimumRtt.ms
  }

  /** Whether any PING behind some data has been answered. */
  get isMeasured(): boolean {
    return this.#last !== undefined
  }

  /** Whether the last answered PING has waited in a queue. */
  get isQueued(): boolean {
    return this.#isQueued
  }

  /** Whether any PING has waited in a queue. */
  get hasBeenQueued(): boolean {
    return this.#hasBeenQueued
  }

  /** How many bytes the link delivers in a millisecond. */
  get bytesPerMs(): number {
    return this.#rate.bytesPerMs
  }

  /** After this many bytes, a PING should follow. */
  get pingBytes(): number {
    return this.windowBytes(FRESH_MS) / (this.#isQueued ? PINGS_PER_WINDOW : 1)
  }

  /**
   * The most bytes that should be in flight.
   * @param linkCount how many links share the assumed rate.
   */
  boundBytes(linkCount = 1): number {
    const rate = this.#rate.cautiousBytesPerMs(linkCount)
    const fullBytes = this.#windowBytesAt(rate, QUEUE_MS + this.#pauses.ms)
    // Senders that stay below the bound gain nothing from a drain, and would skip messages for it.
    const windowBytes = this.#drainPeakBytes > fullBytes ? LITTLE_BYTES : fullBytes
    return Math.max(windowBytes, INCOMING_SHARE * (this.#last?.incomingBytes ?? 0))
  }

  /** How many bytes in flight fill the link, and a queue of this length in front of it. */
  windowBytes(queueMs: number): number {
    if (this.#minimumRtt.isDraining) return LITTLE_BYTES
    return this.#windowBytesAt(this.bytesPerMs, queueMs)
  }

  #windowBytesAt(bytesPerMs: number, queueMs: number): number {
    return Math.max(LITTLE_BYTES, bytesPerMs * (this.roundTripMs + queueMs))
  }

  /** The round trip of a PING behind this many bytes, at a rate that the link has really shown. */
  answerMs(aheadBytes: number): number {
    const rate = this.#rate.shownBytesPerMs
    return rate > 0 ? this.roundTripMs + aheadBytes / rate : NEVER
  }

  /** How long a message waits behind this many bytes, beyond the link's minimum RTT. */
  queueMs(bytes: number): number {
    return bytes / this.bytesPerMs - this.roundTripMs
  }

  /** @returns whether a PING has to leave now, in front of all further messages. */
  handleSample(sample: RttSample, now: number): boolean {
    const { roundTripMs, position, aheadBytes } = sample
    const last = this.#last
    const queueMs = roundTripMs - this.roundTripMs
    this.#last = sample
    this.#isQueued = queueMs > FRESH_MS && aheadBytes > LITTLE_BYTES

    if (now - this.#queuedAt > MEMORY_MS && !this.#isQueued) this.#rate.recover()
    if (this.#isQueued) this.#queuedAt = now
    this.#hasBeenQueued ||= this.#isQueued

    const bytes = last === undefined ? aheadBytes : position - last.position
    const wasIdle = last === undefined || last.behindBytes <= LITTLE_BYTES
    const idleUntil = wasIdle ? now - roundTripMs : undefined
    const waitedMs = Math.min(now - this.#lastAt, queueMs)
    this.#lastAt = now
    this.#pauses.handleAnswer(waitedMs - bytes / this.bytesPerMs, now)
    if (sample.isResumed) this.#rate.restartSample(now)
    else this.#rate.handleDelivery({ bytes, idleUntil, wasQueued: this.#isQueued }, now)

    const needsPing = this.#minimumRtt.handleSample(sample, now)
    const peakBytes = Math.max(this.#drainPeakBytes, bytes + sample.behindBytes)
    this.#drainPeakBytes = this.#minimumRtt.isDraining ? peakBytes : 0
    return needsPing
  }
}
