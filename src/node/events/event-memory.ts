// The approximate memory of queued events.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import type { LyreEvent } from './events.ts'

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

export class EventMemory {
  count = 0
  bytes = 0
  /**
   * Snapshots of peers and receive buffers. Many events hold the same one, so each is counted once.
   */
  readonly #shared = new Map<Peer | ArrayBufferLike, Shared>()

  clear(): void {
    this.count = 0
    this.bytes = 0
    this.#shared.clear()
  }

  /** Adds the memory of an event when it is queued, and subtracts it when it is read. */
  weigh(event: LyreEvent, step: 1 | -1): void {
    this.count += step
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
    this.bytes += step * bytes
    // The sum drifts if the application transfers the buffer of a queued event.
    if (this.count === 0) this.clear()
  }

  #share(held: Peer | ArrayBufferLike, step: 1 | -1): void {
    let shared = this.#shared.get(held)
    if (shared === undefined) {
      const bytes = 'uuid' in held ? bytesOfPeer(held) : held.byteLength
      shared = { bytes: COSTS.shared + bytes, eventCount: 0 }
      this.#shared.set(held, shared)
      this.bytes += shared.bytes
    }
    shared.eventCount += step
    if (shared.eventCount > 0) return
    this.#shared.delete(held)
    this.bytes -= shared.bytes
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
