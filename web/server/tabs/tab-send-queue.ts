// The send queue of one tab. Each line (a reply or an event) is kept until the tab confirms it, so
// that it can be resent on a new stream.

import { encodeJson } from '../../../src/json-lines/json-writer.ts'
import type { StreamData, TabLine } from '../../shared/tab-protocol.ts'

/** The high-water mark: with more unconfirmed bytes, a tab counts as behind. */
const UNSEEN_BYTES_MAX = 1_048_576
/** Above this total for all tabs, each tab's high-water mark drops to a sixteenth. */
const CROWDED_BYTES = 33_554_432
/** Above this total for all tabs, long messages are dropped. */
const TOTAL_BYTES_MAX = 268_435_456
/** The approximate memory overhead of a line. */
const LINE_COST_BYTES = 128

/** A server-sent event. Long ones are bytes, which live outside the JavaScript heap. */
export type EncodedEvent = string | Uint8Array

/** The event stream of a browser. */
export interface BrowserStream {
  write(event: EncodedEvent): void
  /** Whether lines have to wait until it drains. */
  isFull(): boolean
}

/** The bytes of the unconfirmed lines of all tabs. */
export interface LineTotal {
  bytes: number
}

/** Encodes a server-sent event. */
export function formatEvent(data: StreamData): EncodedEvent {
  const json = encodeJson(data, 'data: ', '\n\n')
  if (typeof json === 'string') return json
  return Buffer.concat(Array.from(json.pieces(), (piece) => Buffer.from(piece)))
}

/** Numbers the lines of a tab, and writes them as fast as its stream takes them. */
export class TabLines {
  readonly #tab: string
  readonly #total: LineTotal
  readonly #unseen = new Map<number, EncodedEvent>()
  #bytes = 0
  #stream: BrowserStream | undefined
  #attempt = 0
  #count = 0
  #seenCount = 0
  #writtenCount = 0

  constructor(tab: string, total: LineTotal) {
    this.#tab = tab
    this.#total = total
  }

  /**
   * Whether the tab's unconfirmed lines exceed the high-water mark, so that its commands and events
   * have to wait.
   */
  get isBehind(): boolean {
    return this.#bytes > UNSEEN_BYTES_MAX / (this.#total.bytes > CROWDED_BYTES ? 16 : 1)
  }

  /** Whether the server has the memory for a message of this size. */
  hasMemoryFor(bytes: number): boolean {
    return bytes <= UNSEEN_BYTES_MAX || this.#total.bytes + bytes <= TOTAL_BYTES_MAX
  }

  add(line: TabLine): void {
    const event = formatEvent({ tab: this.#tab, number: this.#count + 1, line })
    this.#unseen.set(++this.#count, event)
    this.#weigh(event, 1)
    this.flush()
  }

  /** Forgets the lines up to this number. */
  confirm(seen: number): void {
    while (this.#seenCount < Math.min(seen, this.#count)) {
      this.#weigh(this.#unseen.get(++this.#seenCount) as EncodedEvent, -1)
      this.#unseen.delete(this.#seenCount)
    }
    this.#writtenCount = Math.max(this.#writtenCount, this.#seenCount)
  }

  /**
   * Sets the tab's event stream. If the stream or the attempt is new, it resends all unconfirmed
   * lines, which the tab may have missed.
   */
  listen(stream: BrowserStream | undefined, attempt: number): void {
    if (stream !== this.#stream || attempt !== this.#attempt) this.#writtenCount = this.#seenCount
    this.#stream = stream
    this.#attempt = attempt
    this.flush()
  }

  /** Writes queued lines until the stream is full. */
  flush(): void {
    while (this.#writtenCount < this.#count && this.#stream?.isFull() === false) {
      this.#stream.write(this.#unseen.get(++this.#writtenCount) as EncodedEvent)
    }
  }

  #weigh({ length }: EncodedEvent, step: 1 | -1): void {
    this.#bytes += step * (length + LINE_COST_BYTES)
    this.#total.bytes += step * (length + LINE_COST_BYTES)
  }
}
