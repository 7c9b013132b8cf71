/**
 * A simulated connection whose writes a test can count and delay, and whose reads it can cut into
 * pieces.
 */

import type { TcpSocket } from '../../sim/world/tcp-connections.ts'
import type { Stream, StreamHandlers } from '../../src/host/host.ts'

/** The size of a read if the receiver offers no memory. */
const SHARED_BYTES = 65_536

/** What the streams of a test share. */
export interface Watch {
  readonly streams: readonly WatchedStream[]
  /** If set, data is written into memory of its receivers, in pieces of the returned size. */
  readonly pieceBytes: ((bytesMax: number) => number) | undefined
  defer(task: () => void): void
  later(task: () => void): void
  /** Whether the next write has to wait for a turn. */
  isLate(): boolean
}

export class WatchedStream implements Stream {
  /** The handlers of the owner. Undefined after the close. */
  owner: StreamHandlers | undefined
  /** For the simulated stream. */
  readonly handlers: StreamHandlers = {
    open: () => this.owner?.open(),
    receive: (bytes) => this.#read(bytes),
    drain: () => void (this.backlogBytes === 0 && this.owner?.drain()),
    close: (reason, nobodyListens) => {
      const { owner } = this
      this.owner = undefined
      this.#isOver = true
      owner?.close(reason, nobodyListens)
    },
  }
  readonly simulated: TcpSocket
  writeCount = 0
  readonly #watch: Watch
  /** Delayed parts. They are not copied, which reveals memory that was reused too early. */
  #delayed: Uint8Array[] = []
  #isStalled = false
  #isEnding = false
  #isOver = false
  #isPaused = false
  /** The memory for the next data, as the receiver offered it. */
  #room: Uint8Array | undefined
  /** The pieces of a read that were left when the owner paused. */
  #rest: Uint8Array = new Uint8Array(0)

  constructor(watch: Watch, simulated: (handlers: StreamHandlers) => Stream) {
    this.#watch = watch
    this.simulated = simulated(this.handlers) as TcpSocket
  }

  /** The other side, once it has accepted. */
  get other(): WatchedStream | undefined {
    const { incoming } = this.simulated
    return this.#watch.streams.find((one) => one !== this && one.simulated === incoming)
  }

  get localAddress(): string {
    return this.simulated.localAddress
  }

  get remoteAddress(): string {
    return this.simulated.remoteAddress
  }

  get backlogBytes(): number {
    return this.#delayed.reduce((sum, { length }) => sum + length, this.simulated.backlogBytes)
  }

  /** Writes and end() wait until flow(). */
  stall(): void {
    this.#isStalled = true
  }

  flow(): void {
    this.#isStalled = false
    this.#release()
  }

  write(...parts: readonly Uint8Array[]): boolean {
    if (this.#isOver || this.#isEnding) throw new Error('written after the end')
    this.writeCount++
    if (!this.#isStalled && this.#delayed.length === 0) {
      if (!this.#watch.isLate()) return this.simulated.write(...parts)
      this.#watch.later(() => this.#release())
    }
    this.#delayed.push(...parts)
    return false
  }

  pause(): void {
    this.#isPaused = true
    this.simulated.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#watch.defer(() => {
      this.#read(this.#rest)
      if (!this.#isPaused) this.simulated.resume()
    })
  }

  end(): void {
    this.#isEnding = true
    if (this.#delayed.length === 0) this.#release()
  }

  destroy(): void {
    this.#isOver = true
    this.#delayed = []
    this.simulated.destroy()
  }

  #release(): void {
    if (this.#isStalled) return
    const parts = this.#delayed.splice(0)
    const hasLeft = this.simulated.write(...parts)
    if (this.#isEnding) this.simulated.end()
    if (parts.length > 0 && hasLeft) this.handlers.drain()
  }

  #read(bytes: Uint8Array): void {
    const { pieceBytes } = this.#watch
    this.#rest = bytes
    while (this.#rest.length > 0 && !this.#isPaused && this.owner !== undefined) {
      const room = this.#room
      const bytesMax = Math.min(this.#rest.length, room?.length ?? SHARED_BYTES)
      const piece = this.#rest.subarray(0, pieceBytes?.(bytesMax))
      this.#rest = this.#rest.subarray(piece.length)
      room?.set(piece)
      if (room === undefined) this.owner.receive(piece)
      else this.owner.filled?.(piece.length)
      // Like a real host, it asks for memory long before data arrives.
      this.#room = pieceBytes && this.owner?.room?.()
      if (this.#room?.length === 0) throw new Error('a receiver has no room')
    }
  }
}
