// Keeps the encoded messages that were written to a connection, because they may have to be written
// again over the next one. Keeping the message objects instead takes three times as long.
// Spec: zmtp.md 8.

import { NO_BYTES } from '../base/bytes.ts'
import { SendBuffers } from '../base/send-buffers.ts'
import {
  COMMAND,
  LONG,
  LONG_HEADER_BYTES,
  longSize,
  MORE,
  SHORT_HEADER_BYTES,
} from './frame-reader.ts'

/**
 * Confirmed parts are removed from the list in steps of this size, because each removal moves all
 * others.
 */
const GAPS_MAX = 1_024

/** Everything that was written since the last confirmation. */
export class ResendBuffer {
  /** Everything that was written, in order. Confirmed parts are empty until they are removed. */
  readonly #parts: Uint8Array[] = []
  /** The index of the first part that is kept. */
  #first = 0
  /** The position at which that part begins. */
  #from = 0
  /** The position at which the last part ends. */
  #to = 0
  /** The position at which the first unconfirmed message begins. */
  #confirmedTo = 0
  /** The memory that contains the parts. */
  readonly #chunks: Uint8Array[] = []
  /** For each chunk, the position at which its last part ends. */
  readonly #chunkEnds: number[] = []

  /** How many bytes were written in total. */
  get position(): number {
    return this.#to
  }

  /** Bytes that are kept. */
  get bytes(): number {
    return this.#to - this.#from
  }

  /** Bytes that were written and are not confirmed. */
  get unconfirmedBytes(): number {
    return this.#to - this.#confirmedTo
  }

  /** Keeps bytes that were written. They must not change until they are confirmed. */
  add(part: Uint8Array): void {
    this.#parts.push(part)
    this.#to += part.length
  }

  /** Keeps a chunk of memory until everything up to the position `end` is confirmed. */
  addChunk(chunk: Uint8Array, end: number): void {
    this.#chunks.push(chunk)
    this.#chunkEnds.push(end)
  }

  /**
   * The other side has everything up to a position, which lies between two messages.
   * @returns chunks that can be used again.
   */
  confirm(position: number): Uint8Array[] {
    this.#confirmedTo = Math.max(this.#confirmedTo, position)
    const parts = this.#parts
    let first = this.#first
    for (; first < parts.length; first++) {
      const { length } = parts[first] as Uint8Array
      if (this.#from + length > position) break
      this.#from += length
      SendBuffers.confirm(parts[first] as Uint8Array)
      parts[first] = NO_BYTES
    }
    if (first === parts.length || first >= GAPS_MAX) {
      parts.splice(0, first)
      first = 0
    }
    this.#first = first
    let count = 0
    while (count < this.#chunks.length && (this.#chunkEnds[count] as number) <= position) count++
    this.#chunkEnds.splice(0, count)
    return this.#chunks.splice(0, count)
  }

  /** The unconfirmed messages, each as its frames. Commands between them are left out. */
  *messages(): Generator<Uint8Array[]> {
    const parts = this.#parts
    let skip = this.#confirmedTo - this.#from
    let frames: Uint8Array[] = []

    for (let index = this.#first; index < parts.length; index++) {
      const part = parts[index] as Uint8Array
      let at = Math.min(skip, part.length)
      skip -= at
      while (at < part.length) {
        const flags = part[at] as number
        const isLong = (flags & LONG) !== 0
        const size = isLong ? longSize(part, at + 1) : (part[at + 1] as number)
        at += isLong ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES

        // A large body is a separate part, which follows that of its header.
        const isApart = at + size > part.length
        const body = isApart ? (parts[++index] as Uint8Array) : part.subarray(at, at + size)
        if (isApart) SendBuffers.abandon(body)
        else at += size
        if ((flags & COMMAND) !== 0) continue
        frames.push(body)
        if ((flags & MORE) !== 0) continue
        yield frames
        frames = []
      }
    }
  }
}
