// The limited bandwidth that all connections of a path share. They take turns, packet by packet, so
// a small message does not wait for the download of another connection.

import { ClockTimer, type VirtualClock } from './clock.ts'
import { PACKET_BYTES } from './retransmission.ts'

/** Data of a connection that has not passed yet. */
interface Waiting {
  bytes: number
  readonly pass: () => void
}

/** Its link is read for each packet, so a change also reaches the data that waits. */
interface NarrowPath {
  readonly link: { readonly sharedBandwidthBytes: number }
}

/** The narrow part of one direction between two machines. */
export class Bottleneck {
  readonly #clock: VirtualClock
  readonly #path: NarrowPath
  /** The data of each connection. The first connection has the next turn. */
  readonly #queues = new Map<object, Waiting[]>()
  readonly #timer = new ClockTimer(() => this.#endTurn())
  /** The packet that is passing. */
  #turn: { readonly sender: object; readonly bytes: number } | undefined

  constructor(clock: VirtualClock, path: NarrowPath) {
    this.#clock = clock
    this.#path = path
  }

  /** Whether data of this sender waits. */
  holds(sender: object): boolean {
    return this.#queues.has(sender)
  }

  /** Queues data, and calls `pass` when its last byte has passed. */
  send(sender: object, bytes: number, pass: () => void): void {
    const queue = this.#queues.get(sender) ?? []
    queue.push({ bytes, pass })
    this.#queues.set(sender, queue)
    if (this.#turn === undefined) this.#beginTurn()
  }

  /** Forgets the data of a sender, which frees its share. */
  drop(sender: object): void {
    this.#queues.delete(sender)
    if (this.#turn?.sender === sender) this.#beginTurn()
  }

  #beginTurn(): void {
    const [next] = this.#queues
    if (next === undefined) {
      this.#turn = undefined
      return
    }

    const [sender, queue] = next
    let bytes = 0
    for (const waiting of queue) {
      bytes = Math.min(PACKET_BYTES, bytes + waiting.bytes)
      if (bytes === PACKET_BYTES) break
    }
    this.#turn = { sender, bytes }
    const takesUs = Math.ceil((bytes * 1_000_000) / this.#path.link.sharedBandwidthBytes)
    this.#clock.set(this.#timer, this.#clock.nowUs + takesUs)
  }

  #endTurn(): void {
    if (this.#turn === undefined) return
    const { sender } = this.#turn
    const queue = this.#queues.get(sender) as Waiting[]

    let { bytes } = this.#turn
    let passedCount = 0
    for (const waiting of queue) {
      const taken = Math.min(bytes, waiting.bytes)
      waiting.bytes -= taken
      bytes -= taken
      if (waiting.bytes > 0) break
      passedCount++
    }
    for (const { pass } of queue.splice(0, passedCount)) pass()

    this.#queues.delete(sender)
    if (queue.length > 0) this.#queues.set(sender, queue)
    this.#beginTurn()
  }
}
