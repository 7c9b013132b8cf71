// Counts the messages that one reader of a program has not handled yet.
// Spec: links.md 8.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'

/**
 * These are high, so that a listener that uploads each picture for 200 ms keeps its concurrency.
 */
export const BEHIND_MESSAGES = 4_096
export const BEHIND_BYTES = 8_388_608

/** Decides whether the senders have to wait. */
export interface BacklogWatcher {
  handleMessage(backlog: Backlog, sender: Uuid, isLong: boolean): void
  handleProgress(backlog: Backlog): void
  handleCaughtUp(backlog: Backlog): void
}

export function bytesOfContent(content: Frames): number {
  let bytes = 0
  for (const frame of content) bytes += frame.length
  return bytes
}

/** The unhandled messages of one reader: a loop over events(), or all async listeners together. */
export class Backlog {
  readonly #all: BacklogWatcher
  #count = 0
  #bytes = 0
  #isRead: boolean

  /** @param isRead false if the reader may ignore all events. It slows nobody until it has read. */
  constructor(all: BacklogWatcher, isRead: boolean) {
    this.#all = all
    this.#isRead = isRead
  }

  /** Whether the reader is known to read at all. */
  get isRead(): boolean {
    return this.#isRead
  }

  add(sender: Uuid, bytes: number): void {
    this.#count++
    this.#bytes += bytes
    if (!this.#isRead) return
    const isLong = this.#count > BEHIND_MESSAGES || this.#bytes > BEHIND_BYTES
    this.#all.handleMessage(this, sender, isLong)
  }

  remove(bytes: number): void {
    this.#count--
    this.#bytes -= bytes
    const isShort = this.#count <= BEHIND_MESSAGES / 2 && this.#bytes <= BEHIND_BYTES / 2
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
