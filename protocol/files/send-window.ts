// Delay-based congestion control: limits the file bytes in flight to one peer, so that they hardly
// delay other messages.
// Spec: files.md.

import { Queue } from '../base/queue.ts'
import { PART_BYTES } from './files.ts'

/** The largest window. Beyond it, the receiver's limits on open requests are the bottleneck. */
const BYTES_MAX = 4_194_304
/**
 * The window grows while fewer than WAITING_MIN parts are queued on the path, and shrinks while
 * more than WAITING_MAX are.
 */
const WAITING_MIN = 0.6
const WAITING_MAX = 1.25
/**
 * In a crowd, a part is what its pair moves in this time. So on a shared medium, the waiting parts
 * of all pairs together take about as long.
 */
const PART_MS = 20
/** Smaller parts would waste too much on their headers and answers. */
const PART_BYTES_MIN = 4_096
/**
 * The smallest windows of all pairs together. They keep a crowd going beside a download that fills
 * the queue, and take 144 ms at 10 Mbit/s.
 */
const CROWD_BYTES = 180_224
/** Round-trip times vary this much without any queue, because both sides also hash pieces. */
const NOISE_MS = 1.4
/** The fraction of a part by which each acknowledgement changes the window. */
const STEP = 1 / 2
/**
 * How often the minimum round-trip time is measured again, because a peer may move to a slower
 * network.
 */
const MEMORY_MS = 4_000

interface SentPart {
  readonly bytes: number
  readonly at: number
}

/** The send window for one peer. It adapts to the round-trip time of parts. */
export class SendWindow {
  readonly #sent = new Queue<SentPart>()
  #sentBytes = 0
  #window = 0
  /** The smallest window, and the smallest part. */
  #floorBytes = PART_BYTES
  /** What the pair moves in PART_MS. */
  #shareBytes = 0
  /** The minimum round-trip time of a part: since `#measuredAt`, and in the period before. */
  #shortestMs = Number.POSITIVE_INFINITY
  #formerMs = Number.POSITIVE_INFINITY
  #measuredAt = Number.NEGATIVE_INFINITY

  /**
   * Sets how many pairs of a holder and a fetcher may share the network with this one, including
   * it.
   */
  setPairCount(count: number): void {
    this.#floorBytes = Math.min(PART_BYTES, Math.max(PART_BYTES_MIN, CROWD_BYTES / count))
    this.#window = Math.max(this.#window, this.#floorBytes)
  }

  /** The size of the next part. */
  get partBytes(): number {
    return Math.floor(Math.max(this.#floorBytes, Math.min(this.#shareBytes, this.#window)))
  }

  /** Whether another part of this size may be sent. */
  hasCapacityFor(bytes: number): boolean {
    return this.#sentBytes === 0 || this.#sentBytes + bytes <= this.#window
  }

  handleSent(bytes: number, now: number): void {
    this.#sent.push({ bytes, at: now })
    this.#sentBytes += bytes
  }

  /** The peer has acknowledged the oldest part. */
  handleTaken(now: number): void {
    const part = this.#sent.shift()
    if (part === undefined) return
    const { bytes, at } = part
    this.#sentBytes -= bytes
    const tripMs = now - at || 1
    if (now - this.#measuredAt > MEMORY_MS) this.#measureAgain(now)
    this.#shortestMs = Math.min(this.#shortestMs, tripMs)
    this.#shareBytes = Math.min(PART_BYTES, (this.#window * PART_MS) / tripMs)

    // Estimates the queued bytes. The rest of the window is the bandwidth-delay product.
    const shortestMs = Math.min(this.#shortestMs, this.#formerMs)
    const waitingBytes = this.#window * (1 - (shortestMs + NOISE_MS) / tripMs)
    const unitBytes = this.#floorBytes === PART_BYTES ? PART_BYTES : this.#shareBytes
    if (waitingBytes < WAITING_MIN * unitBytes) {
      this.#window = Math.min(BYTES_MAX, this.#window + bytes * STEP)
    } else if (waitingBytes > WAITING_MAX * unitBytes) {
      this.#window = Math.max(this.#floorBytes, this.#window - bytes * STEP)
    }
  }

  /**
   * Starts a new measurement of the minimum round-trip time. Shrinks the window to one part, as
   * queued parts inflate that time.
   */
  #measureAgain(now: number): void {
    this.#formerMs = this.#shortestMs
    this.#shortestMs = Number.POSITIVE_INFINITY
    this.#measuredAt = now
    this.#window = this.partBytes
  }
}
