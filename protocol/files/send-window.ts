// Decides how many bytes of files may be on their way to one peer, so that they hardly delay other messages.
// Spec: files.md.

import { Queue } from '../base/queue.ts'
import { PART_BYTES } from './files.ts'

/** Above this, the limits for requests count. */
const BYTES_MAX = 4_194_304
/** If fewer bytes than the first wait on the way, the window grows. If more than the second do, it shrinks. */
const WAITING_MIN = 0.6 * PART_BYTES
const WAITING_MAX = 1.25 * PART_BYTES
/** Times vary this much without any queue, because both sides also hash pieces. */
const NOISE_MS = 1.4
/** How much of a part the window changes with each answer. */
const STEP = 1 / 2
/** How long the shortest time counts. A peer that moves to a slower network has a longer one. */
const MEMORY_MS = 4_000

interface SentPart {
  readonly bytes: number
  readonly at: number
}

/** The window for one peer. It follows the time that parts take to arrive. */
export class SendWindow {
  readonly #sent = new Queue<SentPart>()
  #sentBytes = 0
  #window = PART_BYTES
  /** How long a part takes when nothing else is on its way: measured since `#measuredAt`, and in the time before. */
  #shortestMs = Number.POSITIVE_INFINITY
  #formerMs = Number.POSITIVE_INFINITY
  #measuredAt = Number.NEGATIVE_INFINITY

  /** Whether another part of this size may be sent. */
  hasRoomFor(bytes: number): boolean {
    return this.#sentBytes + bytes <= this.#window
  }

  handleSent(bytes: number, now: number): void {
    this.#sent.push({ bytes, at: now })
    this.#sentBytes += bytes
  }

  /** The peer has read the oldest part. */
  handleTaken(now: number): void {
    const part = this.#sent.shift()
    if (part === undefined) return
    const { bytes, at } = part
    this.#sentBytes -= bytes
    if (now - this.#measuredAt > MEMORY_MS) this.#measureAgain(now)
    this.#shortestMs = Math.min(this.#shortestMs, now - at)
    const shortestMs = Math.min(this.#shortestMs, this.#formerMs)
    // The rest of the window is what the network can carry at once.
    const waitingBytes = this.#window * (1 - (shortestMs + NOISE_MS) / (now - at || 1))
    if (waitingBytes < WAITING_MIN) this.#window = Math.min(BYTES_MAX, this.#window + bytes * STEP)
    else if (waitingBytes > WAITING_MAX) {
      this.#window = Math.max(PART_BYTES, this.#window - bytes * STEP)
    }
  }

  /** Our own parts lengthen the times, so only one is on its way at first. */
  #measureAgain(now: number): void {
    this.#formerMs = this.#shortestMs
    this.#shortestMs = Number.POSITIVE_INFINITY
    this.#measuredAt = now
    this.#window = PART_BYTES
  }
}
