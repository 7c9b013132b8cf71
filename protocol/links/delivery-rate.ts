// Estimates how many bytes a link delivers in a millisecond.
// Spec: links.md 2.

import { NEVER } from '../base/time.ts'
import { FRESH_MS } from './links.ts'

/** An unknown link is taken to deliver 128 KiB in 100 ms, which is about 10 Mbit/s. */
export const ASSUMED_RATE = 131_072 / FRESH_MS
/**
 * A sample counts as at least this long, because a PING can leave that long after its messages, and
 * because a shaper lets a short burst pass at any speed.
 */
const SAMPLE_MS_MIN = 100
/** A sample ends with the first answer after this time. */
const SAMPLE_MS = 250

/** What an answer has confirmed. */
export interface Delivery {
  readonly bytes: number
  /** When its PING left, if the link was idle before. Otherwise undefined. */
  readonly idleUntil: number | undefined
  /** Whether the PING waited in a queue, so that the link has set the pace and not the sender. */
  readonly wasQueued: boolean
}

/**
 * A link that is not full shows only a lower bound of its rate. On a full one, it takes two samples
 * in a row to change the rate, because a pause makes one sample too low and the next one too high.
 */
export class DeliveryRate {
  #bytesPerMs = ASSUMED_RATE
  /** The result of the former sample, or the rate if the link was not full during that sample. */
  #formerRate = ASSUMED_RATE
  #beganAt = -NEVER
  #bytes = 0
  #isFull = false

  get bytesPerMs(): number {
    return this.#bytesPerMs
  }

  handleDelivery({ bytes, idleUntil, wasQueued }: Delivery, now: number): void {
    if (idleUntil !== undefined && idleUntil - this.#beganAt >= SAMPLE_MS_MIN) {
      if (!this.#isFull) this.#formerRate = this.#bytesPerMs
      this.#begin(idleUntil)
    }

    // Queued answers can arrive in a batch, so they count only in a whole sample of their kind.
    if (this.#isFull && !wasQueued) this.#bytes = 0
    this.#bytes += bytes
    this.#isFull &&= wasQueued

    const ms = now - this.#beganAt
    const rate = this.#bytes / Math.max(ms, SAMPLE_MS_MIN)
    if (wasQueued && ms < SAMPLE_MS) return
    this.#bytesPerMs = this.#isFull
      ? median(this.#bytesPerMs, this.#formerRate, rate)
      : Math.max(this.#bytesPerMs, rate)
    if (ms < SAMPLE_MS) return

    this.#formerRate = this.#isFull ? rate : this.#bytesPerMs
    this.#begin(now)
  }

  /** Forgets that the link was slow. */
  recover(): void {
    this.#bytesPerMs = Math.max(this.#bytesPerMs, ASSUMED_RATE)
    this.#formerRate = this.#bytesPerMs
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
