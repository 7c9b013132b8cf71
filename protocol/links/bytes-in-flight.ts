// Counts the bytes that are in flight to one peer, and whose they are. A message is in flight
// from when it is sent until the peer has confirmed it.
// Spec: links.md 1 and 5.

import { Queue } from '../base/queue.ts'

/** Names a library, or a group with the policy `keep-latest`. Undefined is the program. */
export type Sender = string | undefined

/** What the count needs of a message. */
export interface CountedMessage {
  /** Bytes of its content. */
  readonly bytes: number
  readonly sender?: Sender
}

/** Written messages of one sender that follow each other, between two positions. */
interface Stretch {
  readonly sender: string
  start: number
  end: number
}

/** Added to each message, because empty ones also take the time of the link and of the peer. */
export const OVERHEAD_BYTES = 64

/** A position is the number of bytes that were written before it. */
export class BytesInFlight {
  /** All bytes that the program has sent. A message that was left out counts as an empty one. */
  programBytes = 0
  #waitingBytes = 0
  #position = 0
  #confirmedPosition = 0
  /** Undefined until a sender other than the program has sent something. */
  #named: NamedSenders | undefined = undefined

  /** The position behind the last written message. */
  get position(): number {
    return this.#position
  }

  /** The position behind the last waiting message, once that is written. */
  get endPosition(): number {
    return this.#position + this.#waitingBytes
  }

  /** The bytes that were written and not confirmed. */
  get unconfirmedBytes(): number {
    return this.#position - this.#confirmedPosition
  }

  /** All bytes that are in flight. */
  get bytes(): number {
    return this.#waitingBytes + this.#position - this.#confirmedPosition
  }

  /** The bytes of one sender that are in flight. */
  bytesOf(sender: Sender): number {
    if (sender !== undefined) return this.#named?.bytesOf(sender) ?? 0
    return this.bytes - (this.#named?.bytes ?? 0)
  }

  /** A message begins to wait. */
  add({ bytes, sender }: CountedMessage): void {
    this.#waitingBytes += bytes + OVERHEAD_BYTES
    if (sender === undefined) this.programBytes += bytes + OVERHEAD_BYTES
    else this.#namedSenders().add(sender, bytes + OVERHEAD_BYTES)
  }

  /** A waiting message is dropped. */
  remove({ bytes, sender }: CountedMessage): void {
    this.#waitingBytes -= bytes + OVERHEAD_BYTES
    if (sender !== undefined) this.#named?.add(sender, -bytes - OVERHEAD_BYTES)
  }

  /**
   * A message is written. If it has waited, call remove() first.
   * @param count how many messages have these bytes together.
   */
  write({ bytes, sender }: CountedMessage, count = 1): void {
    const start = this.#position
    this.#position += bytes + count * OVERHEAD_BYTES
    if (sender !== undefined) this.#namedSenders().write(sender, start, this.#position)
  }

  /** The messages before a position are confirmed or lost. */
  confirm(position: number): void {
    this.#confirmedPosition = Math.max(this.#confirmedPosition, position)
    this.#named?.confirm(position)
    if (this.#named?.bytes === 0) this.#named = undefined
  }

  #namedSenders(): NamedSenders {
    this.#named ??= new NamedSenders()
    return this.#named
  }
}

/**
 * The bytes of all senders except the program, whose messages have to cost as little as they can.
 */
class NamedSenders {
  bytes = 0
  readonly #bytesBySender = new Map<string, number>()
  readonly #stretches = new Queue<Stretch>()
  #lastStretch: Stretch | undefined = undefined

  bytesOf(sender: string): number {
    return this.#bytesBySender.get(sender) ?? 0
  }

  add(sender: string, bytes: number): void {
    const sum = this.bytesOf(sender) + bytes
    this.bytes += bytes
    if (sum === 0) this.#bytesBySender.delete(sender)
    else this.#bytesBySender.set(sender, sum)
  }

  write(sender: string, start: number, end: number): void {
    const last = this.#stretches.length > 0 ? this.#lastStretch : undefined
    this.add(sender, end - start)
    if (last?.sender === sender && last.end === start) {
      last.end = end
    } else {
      this.#lastStretch = { sender, start, end }
      this.#stretches.push(this.#lastStretch)
    }
  }

  confirm(position: number): void {
    const stretches = this.#stretches
    for (let first = stretches.first; first && first.start < position; first = stretches.first) {
      const end = Math.min(first.end, position)
      this.add(first.sender, first.start - end)
      first.start = end
      if (end === first.end) stretches.shift()
    }
  }
}
