// The queue behind `for await (const event of lyre.events())`. It is bounded, so that a slow reader
// cannot fill the memory.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import { type Backlog, bytesOfContent } from './backlog.ts'
import type { LyreEvent, OverrunEvent } from './events.ts'

/**
 * Bytes that each queued object takes in addition to its data, measured with Node.js 20 and rounded
 * up, so that `eventBytesMax` limits all of it. `memory` is an ArrayBuffer that one frame owns,
 * `shared` an object that several events hold, `item` an element of an array. Each character of a
 * text counts as two more bytes.
 */
const COSTS = { event: 96, frame: 112, memory: 120, shared: 320, item: 8, header: 64, text: 24 }

/** An object that several queued events hold. */
interface Shared {
  readonly bytes: number
  eventCount: number
}

/**
 * The events for one loop. It ends after `stop`, when its signal is aborted, or when the program
 * leaves the loop.
 */
export class EventStream implements AsyncIterableIterator<LyreEvent | OverrunEvent> {
  readonly backlog: Backlog | undefined
  readonly #limits: { readonly eventsMax: number; readonly eventBytesMax: number }
  readonly #ended: (stream: EventStream) => void
  readonly #overran: (() => void) | undefined
  /** An event that was read leaves a gap, so that its memory is free. */
  #events: (LyreEvent | undefined)[] = []
  #eventIndex = 0
  /** The approximate memory of the queued events. */
  #bytes = 0
  /**
   * Snapshots of peers and receive buffers. Many events hold the same one, so each is counted once.
   */
  readonly #shared = new Map<Peer | ArrayBufferLike, Shared>()
  #overrunCount = 0
  #done = false
  #waiting: ((result: IteratorResult<LyreEvent | OverrunEvent>) => void)[] = []

  /**
   * @param backlog undefined in a tab, which slows no sender.
   * @param overran is called for the first missed event of each overrun.
   */
  constructor(
    limits: { readonly eventsMax: number; readonly eventBytesMax: number },
    backlog: Backlog | undefined,
    ended: (stream: EventStream) => void,
    overran?: () => void,
  ) {
    this.backlog = backlog
    this.#limits = limits
    this.#ended = ended
    this.#overran = overran
  }

  /** Queues an event, or counts it as missed if the queue is full. */
  push(event: LyreEvent): void {
    // While the reader waits, the queue is empty: it gets the event directly.
    const resolve = this.#waiting.shift()
    if (resolve !== undefined) resolve({ done: false, value: event })
    else if (this.#overrunCount > 0) this.#overrunCount++
    else if (!this.#queue(event)) {
      this.#overrunCount = 1
      this.#overran?.()
    }
  }

  /** Ends the stream. The reader still gets the queued events. */
  end(): void {
    if (this.#done) return
    this.#done = true
    this.backlog?.close()
    this.#ended(this)
    this.#settle()
  }

  next(): Promise<IteratorResult<LyreEvent | OverrunEvent>> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      this.#settle()
    })
  }

  return(): Promise<IteratorResult<LyreEvent | OverrunEvent>> {
    this.#clear()
    this.#overrunCount = 0
    this.end()
    return Promise.resolve({ done: true, value: undefined })
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #settle(): void {
    while (this.#waiting.length > 0) {
      const event = this.#shift()
      if (event === undefined && !this.#done) return
      const resolve = this.#waiting.shift()
      resolve?.(
        event === undefined ? { done: true, value: undefined } : { done: false, value: event },
      )
    }
  }

  /** @returns false if the queue is full. An empty queue takes an event of any size. */
  #queue(event: LyreEvent): boolean {
    const count = this.#events.length - this.#eventIndex
    if (count >= this.#limits.eventsMax) return false
    this.#weigh(event, 1)
    if (count > 0 && this.#bytes > this.#limits.eventBytesMax) {
      this.#weigh(event, -1)
      return false
    }
    this.#events.push(event)
    if ('content' in event) this.backlog?.add(event.peer.uuid, bytesOfContent(event.content))
    return true
  }

  /**
   * Also resets the byte count, which drifts if the application transfers the buffer of a queued
   * event.
   */
  #clear(): void {
    this.#events = []
    this.#eventIndex = 0
    this.#bytes = 0
    this.#shared.clear()
  }

  /** Adds the memory of an event when it is queued, and subtracts it when it is read. */
  #weigh(event: LyreEvent, step: 1 | -1): void {
    let bytes = COSTS.event
    if ('peer' in event) this.#share(event.peer, step)
    if ('group' in event) bytes += bytesOfText(event.group ?? '')
    if ('value' in event) bytes += bytesOfData(event.value) + bytesOfData(event.previous)
    if ('causes' in event) bytes += bytesOfWarning(event)
    if ('content' in event) {
      bytes += COSTS.frame * event.content.length
      for (const frame of event.content) {
        // A frame at offset 0 owns its buffer. Any other is a view, which keeps the whole receive
        // buffer in memory.
        if (frame.byteOffset === 0) bytes += COSTS.memory + frame.length
        else this.#share(frame.buffer, step)
      }
    }
    this.#bytes += step * bytes
  }

  #share(held: Peer | ArrayBufferLike, step: 1 | -1): void {
    let shared = this.#shared.get(held)
    if (shared === undefined) {
      const bytes = 'uuid' in held ? bytesOfPeer(held) : held.byteLength
      shared = { bytes: COSTS.shared + bytes, eventCount: 0 }
      this.#shared.set(held, shared)
      this.#bytes += shared.bytes
    }
    shared.eventCount += step
    if (shared.eventCount > 0) return
    this.#shared.delete(held)
    this.#bytes -= shared.bytes
  }

  #shift(): LyreEvent | OverrunEvent | undefined {
    const first = this.#events[this.#eventIndex]
    if (first !== undefined) {
      this.#weigh(first, -1)
      this.#events[this.#eventIndex] = undefined
      // Removing each event as it is read would move all the others each time.
      if (++this.#eventIndex === this.#events.length) this.#clear()
      else if (this.#eventIndex >= 1_024 && 2 * this.#eventIndex >= this.#events.length) {
        this.#events.splice(0, this.#eventIndex)
        this.#eventIndex = 0
      }
      if ('content' in first) this.backlog?.remove(bytesOfContent(first.content))
      return first
    }
    if (this.#overrunCount === 0) return undefined
    const count = this.#overrunCount
    this.#overrunCount = 0
    return { type: 'overrun', count }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'EventStream'
  }
}

/**
 * Strings are counted again for each snapshot of a peer, because any snapshot may be the last one
 * that keeps them alive.
 */
function bytesOfPeer({ name, endpoint, headers, groups }: Peer): number {
  let bytes = bytesOfText(name) + bytesOfText(endpoint)
  for (const group of groups) bytes += COSTS.item + bytesOfText(group)
  for (const [key, value] of Object.entries(headers)) {
    bytes += COSTS.header + bytesOfText(key) + bytesOfText(value)
  }
  return bytes
}

function bytesOfWarning({ text, causes }: WarningEvent): number {
  let bytes = bytesOfText(text)
  for (const { seen, why, remedy } of causes) {
    bytes += COSTS.event + bytesOfText(seen) + bytesOfText(why) + bytesOfText(remedy)
  }
  return bytes
}

/** The memory of a live value. Its depth is limited (values.md 3.1). */
function bytesOfData(data: unknown): number {
  if (typeof data === 'string') return bytesOfText(data)
  if (typeof data !== 'object' || data === null) return COSTS.item
  if (data instanceof Uint8Array) return COSTS.memory + data.length
  let bytes = COSTS.header
  for (const [key, value] of Object.entries(data)) {
    bytes += COSTS.item + bytesOfText(key) + bytesOfData(value)
  }
  return bytes
}

function bytesOfText(text: string): number {
  return COSTS.text + 2 * text.length
}
