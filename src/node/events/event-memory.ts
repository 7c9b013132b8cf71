// The approximate memory of queued events.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import type { LyreEvent, ReceivedMessage } from './events.ts'

/**
 * Bytes that each queued object takes in addition to its data, measured with Node.js 20 and rounded
 * up, so that `eventBytesMax` limits all of it. `memory` is an ArrayBuffer that one frame owns,
 * `shared` an object that several events hold, `item` an element of an array. Each character of a
 * text counts as two more bytes.
 */
const COSTS = { event: 96, frame: 112, memory: 120, shared: 320, item: 8, header: 64, text: 24 }

/** An object that several queued events hold. */
interface Shared {
  readonly held: Peer | ArrayBufferLike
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
  /** Most events share both with the one before, which saves looking them up. */
  #lastPeer: Shared | undefined
  #lastBuffer: Shared | undefined

  clear(): void {
    this.count = 0
    this.bytes = 0
    this.#shared.clear()
    this.#lastPeer = undefined
    this.#lastBuffer = undefined
  }

  /** Adds the memory of an event when it is queued, and subtracts it when it is read. */
  weigh(event: LyreEvent, step: 1 | -1): void {
    this.count += step
    const isMessage = event.type === 'whisper' || event.type === 'shout'
    const bytes = isMessage ? this.#weighMessage(event, step) : this.#weighChange(event, step)
    this.bytes += step * bytes
    // The sum drifts if the application transfers the buffer of a queued event.
    if (this.count === 0) this.clear()
  }

  /** @returns the bytes that the event shares with no other one. */
  #weighMessage(event: ReceivedMessage, step: 1 | -1): number {
    const { content } = event
    let bytes = COSTS.event + COSTS.frame * content.length
    if (event.type === 'shout') bytes += bytesOfText(event.group)
    this.#lastPeer = this.#share(event.peer, step, this.#lastPeer)
    for (let index = 0; index < content.length; index++) {
      const frame = content[index] as Uint8Array
      // A frame at offset 0 owns its buffer. Any other is a view, which keeps the whole receive
      // buffer in memory.
      if (frame.byteOffset === 0) bytes += COSTS.memory + frame.length
      else this.#lastBuffer = this.#share(frame.buffer, step, this.#lastBuffer)
    }
    return bytes
  }

  #weighChange(event: LyreEvent, step: 1 | -1): number {
    let bytes = COSTS.event
    if ('peer' in event) this.#lastPeer = this.#share(event.peer, step, this.#lastPeer)
    if ('group' in event) bytes += bytesOfText(event.group ?? '')
    if ('value' in event) bytes += bytesOfData(event.value) + bytesOfData(event.previous)
    if ('causes' in event) bytes += bytesOfWarning(event)
    return bytes
  }

  /** @returns the entry of `held`, if an event still holds it. */
  #share(held: Shared['held'], step: 1 | -1, last: Shared | undefined): Shared | undefined {
    const shared = last?.held === held ? last : (this.#shared.get(held) ?? this.#add(held))
    shared.eventCount += step
    if (shared.eventCount > 0) return shared
    this.#shared.delete(held)
    this.bytes -= shared.bytes
    return undefined
  }

  #add(held: Shared['held']): Shared {
    const bytes = COSTS.shared + ('uuid' in held ? bytesOfPeer(held) : held.byteLength)
    const shared = { held, bytes, eventCount: 0 }
    this.#shared.set(held, shared)
    this.bytes += bytes
    return shared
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
