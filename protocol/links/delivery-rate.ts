// Estimates how many bytes a link delivers in a millisecond.
// Spec: links.md 2.

import { NEVER } from '../base/time.ts'
import { FRESH_MS, QUEUE_MS, SHARED_WINDOW_BYTES_MIN } from './links.ts'

/** An unknown link is taken to deliver 128 KiB in 100 ms, which is about 10 Mbit/s. */
export const ASSUMED_RATE = 131_072 / FRESH_MS
/**
 * A rate sample counts as at least this long, because a PING can leave that long after its
 * messages, and because a shaper lets a short burst pass at any speed.
 */
const SAMPLE_MS_MIN = 100
/** A rate sample ends with the first answer after this time. */
const SAMPLE_MS = 250

/** The assumed rate of each of several links that are used together, and may share one radio. */
export function assumedRateOf(linkCount: number): number {
  return Math.max(ASSUMED_RATE / linkCount, SHARED_WINDOW_BYTES_MIN / QUEUE_MS)
}

/** What an answer has confirmed. */
export interface Delivery {
  readonly bytes: number
  /** When its PING left, if the link was idle before. Otherwise undefined. */
  readonly idleUntil: number | undefined
  /** Whether the PING waited in a queue, so that the link has set the pace and not the sender. */
  readonly wasQueued: boolean
}

/**
 * A link that is not full shows only a lower bound of its rate. On a full one, it takes two rate
 * samples in a row to change the rate, because a pause makes one rate sample too low and the next
 * one too high.
 */
export class DeliveryRate {
  /** The rate that the rate samples have shown. */
  #sampledRate = 0
  /** Whether the link may be as fast as assumed, because no rate samples of a full link deny it. */
  #isAssumed = true
  /** The result of the previous rate sample, if the link was full during that rate sample. */
  #previousRate: number | undefined = undefined
  /** The result of the last rate sample of a full link, however long ago. */
  #lastFullRate = NEVER
  #beganAt = -NEVER
  #bytes = 0
  #isFull = false

  get bytesPerMs(): number {
    return this.#isAssumed ? Math.max(this.#sampledRate, ASSUMED_RATE) : this.#sampledRate
  }

  /** The rate without any assumption. 0 before the first answer. */
  get shownBytesPerMs(): number {
    return this.#sampledRate
  }

  /**
   * The rate for senders that fill the link. One rate sample of a full link already replaces the
   * assumption here, because a second window of the assumed size could take many seconds.
   * @param linkCount how many links share the assumed rate.
   */
  cautiousBytesPerMs(linkCount: number): number {
    if (!this.#isAssumed) return this.#sampledRate
    return Math.max(this.#sampledRate, Math.min(assumedRateOf(linkCount), this.#lastFullRate))
  }

  handleDelivery({ bytes, idleUntil, wasQueued }: Delivery, now: number): void {
    if (idleUntil !== undefined && idleUntil - this.#beganAt >= SAMPLE_MS_MIN) {
      if (!this.#isFull) this.#previousRate = undefined
      this.#begin(idleUntil)
    }

    // Queued answers can arrive in a batch, so they count only in a whole rate sample of their
    // kind.
    if (this.#isFull && !wasQueued) this.#bytes = 0
    this.#bytes += bytes
    this.#isFull &&= wasQueued

    const ms = now - this.#beganAt
    const rate = this.#bytes / Math.max(ms, SAMPLE_MS_MIN)
    if (wasQueued && ms < SAMPLE_MS) return
    if (!this.#isFull) {
      this.#sampledRate = Math.max(this.#sampledRate, rate)
    } else if (this.#previousRate !== undefined) {
      this.#sampledRate = median(this.bytesPerMs, this.#previousRate, rate)
      this.#isAssumed = false
    }
    if (ms < SAMPLE_MS) return

    this.#previousRate = this.#isFull ? rate : undefined
    if (this.#isFull) this.#lastFullRate = rate
    this.#begin(now)
  }

  /**
   * Drops the present rate sample, because the time in which its bytes were delivered is unknown.
   */
  restartSample(now: number): void {
    this.#previousRate = undefined
    this.#begin(now)
  }

  /** Forgets that the link was slow. */
  recover(): void {
    this.#isAssumed = true
    this.#previousRate = undefined
    this.#lastFullRate = NEVER
  }

  #begin(at: number): void {
    this.#beganAt = at
    this.#bytes = 0
    this.#isFull = true
  }
}

function median(first: number, second: number, third: number): number {
  return Math.max(Math.min(first, second), Math.min(Math.max(first, second), third))
}
