/** A host for sockets without I/O, whose streams and time are in the hands of a case. */

import type { Stream, StreamHandlers } from '../../src/host/host.ts'
import type { SocketHost } from '../../src/host/socket-host.ts'
import { allocate } from '../../src/host/system/allocate.ts'
import { expect } from './trial.ts'

const NEVER = Number.POSITIVE_INFINITY
const ADDRESS = '127.0.0.1'
/** More than the longest chain of promises in a socket. */
const PROMISE_TURNS = 6
const TURNS_MAX = 1_000

/** The end of a connection that the socket has. */
export class MockStream implements Stream {
  readonly localAddress = ADDRESS
  readonly remoteAddress = ADDRESS
  readonly backlogBytes = 0
  /** What the socket has written, and the peer has not read. */
  readonly written: Uint8Array[] = []
  handlers: StreamHandlers | undefined
  isPaused = false
  isClosed = false
  /** Whether write() reports that its bytes wait. */
  isFull = false
  #owesDrain = false
  readonly #defer: (callback: () => void) => void

  constructor(defer: (callback: () => void) => void) {
    this.#defer = defer
  }

  write(...parts: readonly Uint8Array[]): boolean {
    for (const part of parts) this.written.push(new Uint8Array(part))
    this.#owesDrain ||= this.isFull
    return !this.#owesDrain
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
  }

  end(): void {}

  destroy(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.#defer(() => this.handlers?.close('closed'))
  }

  drain(): void {
    const owesDrain = this.#owesDrain
    this.isFull = false
    this.#owesDrain = false
    if (owesDrain && !this.isClosed) this.handlers?.drain()
  }

  /**
   * Passes bytes of the peer as a real stream does, into the memory of the socket if that has some.
   * @returns the rest.
   */
  deliver(bytes: Uint8Array): Uint8Array {
    const room = this.handlers?.room?.()
    const count = Math.min(bytes.length, room?.length ?? NEVER)
    if (room === undefined) this.handlers?.receive(bytes.slice())
    else {
      room.set(bytes.subarray(0, count))
      this.handlers?.filled?.(count)
    }
    return bytes.subarray(count)
  }
}

export class SocketWorld {
  readonly host: SocketHost
  /** The streams that the socket has dialled, and that no peer has answered. */
  readonly dialled: MockStream[] = []
  now = 0
  holdCount = 0
  readonly #timers = new Map<{ readonly callback: () => void }, number>()
  readonly #deferred: (() => void)[] = []
  #accept: ((stream: Stream) => StreamHandlers) | undefined

  constructor() {
    this.host = {
      clock: {
        now: () => this.now,
        defer: this.#defer,
        timer: (callback) => {
          const timer = { callback }
          return {
            set: (at) =>
              void (at === NEVER ? this.#timers.delete(timer) : this.#timers.set(timer, at)),
          }
        },
      },
      // Each function has its own budget.
      allocate: (bytes) => allocate(bytes),
      random: (count) => new Uint8Array(count),
      resolve: async () => [],
      interfaces: () => [],
      ciphers: () => Promise.reject(new Error('this host has no ciphers')),
      listen: (_at, _options, accept) => {
        this.#accept = accept
        const close = (): void => {
          this.#accept = undefined
        }
        return { listening: Promise.resolve(), port: 1, close }
      },
      connect: (_to, _options, handlers) => {
        const stream = Object.assign(new MockStream(this.#defer), { handlers })
        this.dialled.push(stream)
        return stream
      },
      hold: () => void this.holdCount++,
      release: () => void this.holdCount--,
      watchProgram: () => () => {},
      warn() {},
    }
  }

  get timerCount(): number {
    return this.#timers.size
  }

  /** Opens a stream that the socket has dialled, or else dials the socket. */
  open(): MockStream | undefined {
    const dialled = this.dialled.shift()
    if (dialled?.isClosed === false) {
      dialled.handlers?.open()
      return dialled
    }
    if (this.#accept === undefined) return undefined
    const stream = new MockStream(this.#defer)
    stream.handlers = this.#accept(stream)
    return stream
  }

  /** Advances time, and runs what is due then. */
  async pass(ms: number): Promise<void> {
    this.now += ms
    for (const [timer, at] of [...this.#timers]) {
      if (at > this.now || this.#timers.get(timer) !== at) continue
      this.#timers.delete(timer)
      timer.callback()
    }
    let turns = 0
    do {
      expect(turns++ < TURNS_MAX, 'a socket comes to rest')
      for (const callback of this.#deferred.splice(0)) callback()
      for (let count = 0; count < PROMISE_TURNS; count++) await undefined
    } while (this.#deferred.length > 0)
  }

  readonly #defer = (callback: () => void): void => void this.#deferred.push(callback)
}
