// The two queues that a socket has for one peer.
// Spec: sockets.md 2.

import { Queue } from '../base/queue.ts'
import type { Subscription } from '../zmtp/subscriptions.ts'

/** A message: at least one frame. */
export type Frames = Uint8Array[]

/** The connection that serves a pipe at the moment. */
export interface Carrier {
  /**
   * @param isGreeting whether the message is only valid on this connection, and so cannot be queued
   *   in the pipe.
   * @returns false if the carrier cannot accept the message now. It then calls the pipe's `flush()`
   *   later.
   */
  offer(frames: Frames, isGreeting?: boolean): boolean
  /** Sends a subscription at once, even if messages are queued. */
  subscribe(subscription: Subscription): void
  /** The receive queue has drained, so the connection may read again. */
  resume(): void
}

/** The most messages in each queue, or 0 for no limit. They may change at any time. */
export interface HighWaterMarks {
  readonly sendHighWaterMark: number
  readonly receiveHighWaterMark: number
}

/**
 * Programs may use a buffer of up to this size again as soon as they have sent it (sockets.md 2.4).
 */
export const COPIED_BYTES_MAX = 128
/**
 * The size of the slabs that copied frames share. Allocating an ArrayBuffer per frame would take
 * several times as long.
 */
const SLAB_BYTES = 8_192
let slab = new ArrayBuffer(0)
let slabUsed = SLAB_BYTES

/**
 * Copies the small frames of a message, so that it can be queued while the program reuses its
 * buffers.
 */
export function keepFrames(frames: Frames): Frames {
  return frames.map(keepFrame)
}

function keepFrame(frame: Uint8Array): Uint8Array {
  const { length } = frame
  if (length > COPIED_BYTES_MAX) return frame
  if (slabUsed + length >= SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES)
    slabUsed = 0
  }
  const copy = new Uint8Array(slab, slabUsed, length)
  copy.set(frame)
  slabUsed += length
  return copy
}

export class Pipe {
  carrier: Carrier | undefined
  /** The name by which a ROUTER or STREAM knows the peer. */
  routingId: Uint8Array | undefined
  /** Whether the pipe is in the fair queue, waiting to be read. */
  isInFairQueue = false
  /** Whether the pipe has left its pattern, so that new messages of the peer are dropped. */
  isDetached = false
  /** Whether the program has connected to this peer. */
  isDialled = false
  /** Whether round-robin skips this pipe. */
  isWithdrawn = false
  /** The routing id that the program gave in `connect()`. */
  readonly fixedId: Uint8Array | undefined
  readonly #marks: HighWaterMarks
  readonly #conflates: boolean
  readonly #handleDrain: () => void
  #inbox = new Queue<Frames>()
  #outbox = new Queue<Frames>()
  #isPaused = false

  /** @param handleDrain is called when waiting messages have left. */
  constructor(
    marks: HighWaterMarks,
    conflates: boolean,
    handleDrain: () => void,
    fixedId?: Uint8Array,
  ) {
    this.#marks = marks
    this.#conflates = conflates
    this.#handleDrain = handleDrain
    this.fixedId = fixedId
  }

  get unsentCount(): number {
    return this.#outbox.length
  }

  get canWrite(): boolean {
    const highWaterMark = this.#marks.sendHighWaterMark
    return this.#outbox.length < highWaterMark || highWaterMark === 0 || this.#conflates
  }

  /** Sends or queues a message, even above the high-water mark. */
  write(frames: Frames): void {
    if (this.#outbox.length === 0 && this.carrier?.offer(frames)) return
    if (this.#conflates) this.#outbox.shift()
    this.#outbox.push(keepFrames(frames))
  }

  /** Gives the carrier as many waiting messages as it takes. */
  flush(): void {
    const outbox = this.#outbox
    if (outbox.length === 0) return
    while (outbox.length > 0 && this.carrier?.offer(outbox.first as Frames)) outbox.shift()
    this.#handleDrain()
  }

  /** Removes all waiting messages. */
  *takeUnsent(): Iterable<Frames> {
    while (this.#outbox.length > 0) yield this.#outbox.shift() as Frames
    this.#handleDrain()
  }

  dropUnsent(): void {
    this.#outbox = new Queue()
  }

  /** Whether the carrier has to stop reading. If so, it is resumed later (sockets.md 2.2). */
  mustPause(): boolean {
    const highWaterMark = this.#marks.receiveHighWaterMark
    if (
      this.#inbox.length < highWaterMark ||
      highWaterMark === 0 ||
      this.#conflates ||
      this.isDetached
    )
      return false
    this.#isPaused = true
    return true
  }

  /** Peeks at the oldest received message. */
  get first(): Frames | undefined {
    return this.#inbox.first
  }

  /** Queues a received message, even above the high-water mark. */
  put(frames: Frames): void {
    if (this.#conflates) this.#inbox.shift()
    this.#inbox.push(frames)
  }

  /** Removes the oldest received message. Call wake() afterwards. */
  take(): Frames | undefined {
    return this.#inbox.shift()
  }

  dropUnread(): void {
    this.#inbox = new Queue()
  }

  /**
   * Resumes a paused carrier once the queue is half empty. New messages may arrive during this
   * call.
   */
  wake(): void {
    if (!this.#isPaused) return
    if (!this.isDetached && 2 * this.#inbox.length > this.#marks.receiveHighWaterMark) return
    this.#isPaused = false
    this.carrier?.resume()
  }
}
