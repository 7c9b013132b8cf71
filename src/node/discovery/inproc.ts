// Streams within a process, for gossip hubs at `inproc://NAME`. Only nodes of the same process can
// connect to them. Messages between peers still use TCP.

import { NetworkError } from '../../errors.ts'
import type { Host, Stream, StreamHandlers } from '../../host/host.ts'

type Accept = (stream: Stream) => StreamHandlers

/** The inproc listeners of each host, by name. All nodes of a process share one host. */
const listening = new WeakMap<Host, Map<string, Accept>>()

/**
 * Listens at `inproc://name`.
 * @returns a function that stops listening.
 * @throws NetworkError if the name is taken.
 */
export function listenInproc(
  host: Host,
  { name, accept }: { readonly name: string; readonly accept: Accept },
): () => void {
  const names = listening.get(host) ?? new Map<string, Accept>()
  listening.set(host, names)
  if (names.has(name)) throw new NetworkError(`cannot listen at inproc://${name}: it is taken`)
  names.set(name, accept)
  return () => void names.delete(name)
}

/** Begins to connect to a name. Handlers are called only after this returns. */
export function connectInproc(
  host: Host,
  { name, handlers }: { readonly name: string; readonly handlers: StreamHandlers },
): Stream {
  const near = new InprocStream(host)
  near.handlers = handlers
  near.push(() => {
    const accept = listening.get(host)?.get(name)
    if (accept === undefined) {
      near.finish(`nobody listens at inproc://${name}`)
      return
    }
    const far = new InprocStream(host)
    far.other = near
    near.other = far
    far.handlers = accept(far)
    near.handlers?.open()
  })
  return near
}

/**
 * One end of an in-process stream. Its events are delivered in the next turn of the event loop, and
 * held back while it is paused.
 */
class InprocStream implements Stream {
  readonly localAddress = ''
  readonly remoteAddress = ''
  readonly #host: Host
  #waiting: (() => void)[] = []
  #isPaused = false
  #isDue = false
  other: InprocStream | undefined
  /** Undefined after the end. */
  handlers: StreamHandlers | undefined
  /** Bytes that the other end has not read. */
  backlogBytes = 0

  constructor(host: Host) {
    this.#host = host
  }

  /** Queues an event for this end. */
  push(event: () => void): void {
    this.#waiting.push(event)
    this.#arm()
  }

  write(...parts: readonly Uint8Array[]): boolean {
    for (const part of parts) {
      const copy = part.slice()
      this.backlogBytes += copy.length
      this.other?.push(() => this.#deliver(copy))
    }
    return true
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#arm()
  }

  end(): void {
    this.other?.push(() => this.other?.finish('closed by the peer'))
  }

  destroy(): void {
    const { other } = this
    this.#waiting = []
    this.#isPaused = false
    other?.push(() => other.finish('closed by the peer'))
    this.push(() => this.finish('closed by us'))
  }

  /** Ends this end of the stream. */
  finish(reason: string): void {
    const { handlers } = this
    this.handlers = undefined
    handlers?.close(reason)
  }

  #deliver(bytes: Uint8Array): void {
    this.backlogBytes -= bytes.length
    this.other?.handlers?.receive(bytes)
    if (this.backlogBytes === 0) this.handlers?.drain()
  }

  #arm(): void {
    if (this.#isDue) return
    this.#isDue = true
    this.#host.clock.defer(() => {
      this.#isDue = false
      // Events that are queued meanwhile belong to the next turn.
      for (let left = this.#waiting.length; left > 0 && !this.#isPaused; left--) {
        this.#waiting.shift()?.()
      }
      if (this.#waiting.length > 0 && !this.#isPaused) this.#arm()
    })
  }
}
