// Measures what one reader of a program has not handled yet.
// Spec: links.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'

/** This is high, so that a listener that uploads each picture for 200 ms keeps its concurrency. */
export const BEHIND_MESSAGES = 4_096
/** A reader is behind at this share of its limits. */
const BEHIND_SHARE = 1 / 4

export interface ReaderLimits {
  readonly eventsMax: number
  readonly eventBytesMax: number
}

/** Decides whether the senders have to wait. */
export interface BacklogWatcher {
  /** See `Backlog.isExcused()`. */
  isExcused(backlog: Backlog, sender: Uuid, excusedBytes: number): boolean
  handleMessage(backlog: Backlog, sender: Uuid, isLong: boolean): void
  handleProgress(backlog: Backlog): void
  handleCaughtUp(backlog: Backlog): void
}

export function bytesOfContent(content: Frames): number {
  let bytes = 0
  for (const frame of content) bytes += frame.length
  return bytes
}

/** The unhandled events of one reader: a loop over events(), or all async listeners together. */
export class Backlog {
  /** Whether the reader handles all its messages at the same time, as async listeners do. */
  readonly isConcurrent: boolean
  readonly #all: BacklogWatcher
  readonly #behindCount: number
  readonly #behindBytes: number
  #isRead: boolean

  /** @param reader a `pipe` may ignore all events, so it slows nobody until it has read. */
  constructor(all: BacklogWatcher, limits: ReaderLimits, reader: 'loop' | 'listeners' | 'pipe') {
    this.#all = all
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
    return this.#isRead && this.#all.isExcused(this, sender, excusedBytes)
  }

  /** A message has come. `count` and `bytes` measure all that waits now. */
  handleMessage(sender: Uuid, count: number, bytes: number): void {
    if (!this.#isRead) return
    this.#all.handleMessage(this, sender, count > this.#behindCount || bytes > this.#behindBytes)
  }

  /** The reader has taken an event. `count` and `bytes` measure the rest. */
  handleTaken(count: number, bytes: number): void {
    const isShort = count <= this.#behindCount / 2 && bytes <= this.#behindBytes / 2
    if (isShort) this.#all.handleCaughtUp(this)
    else this.#all.handleProgress(this)
  }

  /** The reader has made progress with messages that it took earlier. */
  handleProgress(): void {
    this.#isRead = true
    this.#all.handleProgress(this)
  }

  /** The reader gets no more messages, or has dropped those that waited. */
  close(): void {
    this.#all.handleCaughtUp(this)
  }
}
