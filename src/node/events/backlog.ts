// Measures what one reader of a program has not handled yet. If that is too much, the peer machine
// tells the senders. The node keeps reading, because the program may await the answer to a call.
// Spec: links.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Reader } from '../../../protocol/peers/delivery/slow-readers.ts'
import type { Flow } from '../../../protocol/peers/sending/flow.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'

/** This is high, so that a listener that uploads each picture for 200 ms keeps its concurrency. */
export const BEHIND_MESSAGES = 4_096
/** A reader is behind at this share of its limits. */
const BEHIND_SHARE = 1 / 4

export interface ReaderLimits {
  readonly eventsMax: number
  readonly eventBytesMax: number
}

export interface BacklogNode {
  readonly flow: Flow
  now(): number
  /** Carries out the effects of the peer machine. */
  run(): void
  defer(callback: () => void): void
}

export function bytesOfContent(content: Frames): number {
  let bytes = 0
  for (const frame of content) bytes += frame.length
  return bytes
}

/** The unhandled events of one reader: a loop over events(), or all async listeners together. */
export class Backlog implements Reader {
  readonly isConcurrent: boolean
  bytes = 0
  readonly #node: BacklogNode
  readonly #behindCount: number
  readonly #behindBytes: number
  #isRead: boolean

  /** @param reader a `pipe` may ignore all events, so it slows nobody until it has read. */
  constructor(node: BacklogNode, limits: ReaderLimits, reader: 'loop' | 'listeners' | 'pipe') {
    this.#node = node
    this.#behindCount = Math.min(BEHIND_MESSAGES, limits.eventsMax * BEHIND_SHARE)
    this.#behindBytes = limits.eventBytesMax * BEHIND_SHARE
    this.#isRead = reader !== 'pipe'
    this.isConcurrent = reader === 'listeners'
  }

  /** Whether the reader is known to read at all. */
  get isRead(): boolean {
    return this.#isRead
  }

  /**
   * Whether the message that has just come must not be dropped, because its sender could not know
   * better.
   * @param excusedBytes the memory of such messages that wait already.
   */
  isExcused(sender: Uuid, excusedBytes: number): boolean {
    return this.#isRead && this.#node.flow.isExcused(this, sender, excusedBytes)
  }

  /** A message has come. `count` and `bytes` measure all that waits now. */
  handleMessage(sender: Uuid, count: number, bytes: number): void {
    const node = this.#node
    this.bytes = bytes
    const isLong = count > this.#behindCount || bytes > this.#behindBytes
    if (!this.#isRead || !(isLong || node.flow.isSlow(this))) return
    // A write can cause events, which must not overtake this message on its way to the listeners.
    if (node.flow.handleBehind(this, sender, node.now())) node.defer(node.run)
  }

  /** The reader has taken an event. `count` and `bytes` measure the rest. */
  handleTaken(count: number, bytes: number): void {
    this.bytes = bytes
    if (count <= this.#behindCount / 2 && bytes <= this.#behindBytes / 2) this.close()
    else if (this.#isRead) this.handleProgress()
  }

  /** The reader has made progress with messages that it took earlier. */
  handleProgress(): void {
    const node = this.#node
    this.#isRead = true
    if (!node.flow.isSlow(this)) return
    node.flow.handleProgress(this, node.now())
    node.run()
  }

  /** The reader has caught up, gets no more messages, or has dropped those that waited. */
  close(): void {
    const node = this.#node
    if (!node.flow.isSlow(this)) return
    node.flow.handleCaughtUp(this, node.now())
    node.run()
  }
}
