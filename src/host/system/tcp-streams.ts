// TCP connections of Node.js. Bytes are read directly into the memory of their receiver, which
// saves a copy. Where Node.js cannot do that, it passes a `Buffer`.

import { once } from 'node:events'
import { createServer, isIP, Socket, type SocketConstructorOpts } from 'node:net'
import { NetworkError } from '../../errors.ts'
import { CLOSED_BY_PEER } from '../close-reasons.ts'
import type { Stream, StreamHandlers, Streams } from '../host.ts'
import { addHandle, removeHandle } from './node-handles.ts'
import { beginRead, endRead } from './write-coalescing.ts'

/**
 * How many connections may wait until they are accepted. It is high, because all nodes of a network
 * may dial a new one at once.
 */
const BACKLOG = 1_024
/**
 * The memory for reads whose receiver offers none. The bytes are copied at once, so all streams can
 * share it.
 */
const shared = new Uint8Array(65_536)
const NOTHING = new Uint8Array(0)

/** TCP connections of node:net. */
export const systemStreams: Streams = {
  async listen({ address, port }, accept) {
    // Connections start paused, so that nothing is read before they have handlers.
    const server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
      const stream = new SystemStream()
      stream.attach(takeOver(socket, stream) ?? socket)
      stream.start(accept(stream))
    })
    try {
      server.listen({ host: address, port, backlog: BACKLOG, exclusive: true, ipv6Only: true })
      await once(server, 'listening')
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause)
      throw new NetworkError(`cannot listen at TCP port ${port} of ${address}: ${reason}`, {
        cause,
        resource: { type: 'tcp-port', address, port },
      })
    }
    // If a connection breaks before it is accepted, its peer dials again.
    server.on('error', () => {})
    addHandle(server)
    const bound = server.address()
    return {
      port: typeof bound === 'object' && bound !== null ? bound.port : port,
      // A server whose sockets were taken over never emits `close`.
      close: () => removeHandle(server.close()),
    }
  },

  connect({ address, port }, handlers) {
    const stream = new SystemStream(address)
    const socket = new Tcp(stream, {})
    stream.attach(socket)
    stream.start(handlers)
    socket.connect({ host: address, port })
    return stream
  },
}

type Done = (error?: Error | null) => void

const CLOSED_BY_US = new Error('closed by us')

/** A connection of node:net as a Stream. */
export class SystemStream implements Stream {
  #socket!: Socket
  #handlers: StreamHandlers | undefined
  /**
   * The address of the other side. It is kept here, because asking a socket for it makes Node.js
   * keep a larger object.
   */
  #remoteAddress = ''
  /** Why the stream was closed. Undefined if the peer closed it. */
  #failure: NodeJS.ErrnoException | undefined = undefined
  /** Whether the next bytes are read into `shared`. */
  #isShared = true
  /** Whether an empty write is queued whose callback calls `drain`. */
  #isDrainAwaited = false
  #delaysWriteErrors = false
  readonly #dialled: string

  /** @param dialled the address that we dial. Empty for accepted connections. */
  constructor(dialled = '') {
    this.#dialled = dialled
  }

  attach(socket: Socket): void {
    addHandle(socket)
    this.#socket = socket
    this.#remoteAddress = addressOf(socket, 'remoteAddress')
    if (socket instanceof Tcp) return
    for (const event of ['connect', 'drain', 'data', 'error', 'close'] as const) {
      socket.on(event, (about?: unknown) => this.handleEvent(event, about))
    }
  }

  /** Sets the handlers and begins to read. */
  start(handlers: StreamHandlers): void {
    this.#handlers = handlers
    this.#socket.resume()
  }

  /** Handles an event of the socket. */
  handleEvent(event: string, about: unknown): void {
    switch (event) {
      case 'connect':
        this.#remoteAddress =
          isIP(this.#dialled) > 0 ? this.#dialled : addressOf(this.#socket, 'remoteAddress')
        this.#handlers?.open()
        break
      case 'drain':
        this.#handlers?.drain()
        break

      case 'data': {
        // A plain view of the same bytes, because slice() of a Buffer does not copy, as
        // applications expect of a Uint8Array.
        const { buffer, byteOffset, length } = about as Buffer
        this.#handlers?.receive(new Uint8Array(buffer, byteOffset, length))
        break
      }

      case 'error':
        this.#failure = about as NodeJS.ErrnoException
        break
      case 'close':
        removeHandle(this.#socket)
        this.#handlers?.close(
          this.#failure?.message ?? CLOSED_BY_PEER,
          this.#failure?.code === 'ECONNREFUSED',
        )
        break
    }
  }

  /** Returns the memory for the next read. */
  room(): Uint8Array {
    const room = this.#handlers?.room?.()
    this.#isShared = room === undefined
    return room ?? shared
  }

  /** `count` bytes were read into the memory that room() returned. */
  filled(count: number): void {
    if (this.#isShared) this.#handlers?.receive(shared.slice(0, count))
    else this.#handlers?.filled?.(count)
  }

  get localAddress(): string {
    return addressOf(this.#socket, 'localAddress')
  }

  get remoteAddress(): string {
    return this.#remoteAddress
  }

  get backlogBytes(): number {
    return this.#socket.writableLength
  }

  write(...parts: readonly Uint8Array[]): boolean {
    const socket = this.#socket
    if (parts.length === 1) {
      socket.write(parts[0] as Uint8Array)
    } else {
      socket.cork()
      for (const part of parts) socket.write(part)
      socket.uncork()
    }
    if (socket.writableLength === 0) return true
    this.#awaitDrain()
    return false
  }

  /**
   * Calls `drain` when everything has left. Node.js emits that event only if its buffer had reached
   * a certain size, which depends on its version. Below that size, we write an empty part, whose
   * callback runs after everything before it has left.
   */
  #awaitDrain(): void {
    const socket = this.#socket
    if (this.#isDrainAwaited || socket.writableNeedDrain) return
    this.#isDrainAwaited = true
    socket.write(NOTHING, (error) => {
      this.#isDrainAwaited = false
      if (error) return
      if (socket.writableLength > 0) this.#awaitDrain()
      else this.#handlers?.drain()
    })
  }

  pause(): void {
    this.delayWriteErrors()
    this.#socket.pause()
  }

  /**
   * Delays each write error until all input is read, because Node.js destroys the socket with its
   * unread data when a write fails. Only the first call has an effect.
   * @param failed is called when an error begins to wait.
   */
  protected delayWriteErrors(failed?: () => void): void {
    if (this.#delaysWriteErrors) return
    this.#delaysWriteErrors = true

    const socket = this.#socket
    const guard =
      (done: Done): Done =>
      (error) => {
        if (!error || !socket.readable) return done(error)
        socket.once('end', () => done(error))
        failed?.()
      }
    const { _write: write, _writev: writeAll } = socket
    socket._write = (part, encoding, done) => write.call(socket, part, encoding, guard(done))
    if (writeAll) socket._writev = (parts, done) => writeAll.call(socket, parts, guard(done))
  }

  resume(): void {
    this.#socket.resume()
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#failure = CLOSED_BY_US
    this.#socket.destroy()
  }
}

/**
 * The read callback, with the socket as `this`. All sockets share it, because a closure per socket
 * would cost a hundred bytes.
 */
function handleRead(this: unknown, count: number): boolean {
  const { stream } = this as Tcp
  beginRead()
  try {
    stream.filled(count)
  } finally {
    endRead()
  }
  return true
}

/**
 * A socket that passes its events to its stream without listeners, so that an idle one takes 1 KiB
 * less.
 */
export class Tcp extends Socket {
  readonly stream: SystemStream

  constructor(stream: SystemStream, options: SocketConstructorOpts) {
    const onread = { buffer: stream.room.bind(stream), callback: handleRead }
    super({ ...options, onread } as SocketConstructorOpts)
    this.stream = stream
    // Disable Nagle's algorithm. Otherwise, the second of two small writes may wait 40 ms for the
    // acknowledgement of the first.
    this.setNoDelay(true)
  }

  override emit(event: string | symbol, ...about: unknown[]): boolean {
    // Node.js throws an `error` that has no listener.
    const hasListener = event === 'error' || super.emit(event as string, ...about)
    // The stream is still undefined while the constructor of the socket runs. No event that matters
    // comes then.
    this.stream?.handleEvent(event as string, about[0])
    return hasListener
  }
}

/**
 * Moves an accepted connection to a Tcp socket, which reads into the memory of its receiver.
 * Node.js offers that only for connections that we dial, so this uses the handle of the socket,
 * which is not part of the public API. Without it, receiving takes a tenth longer up to 100 KiB,
 * and twice as long at 1 MiB.
 * @returns undefined if this version of Node.js has no such handle. Then the socket is read in the
 *   usual way.
 */
export function takeOver(socket: Socket, stream: SystemStream): Tcp | undefined {
  const owner = socket as unknown as { _handle?: { readonly useUserBuffer?: unknown } | null }
  const handle = owner._handle
  if (typeof handle?.useUserBuffer !== 'function') return undefined
  owner._handle = null
  return new Tcp(stream, { handle } as SocketConstructorOpts)
}

/** Empty if it is not known. Node.js throws for a link-local address whose interface is gone. */
function addressOf(socket: Socket, side: 'localAddress' | 'remoteAddress'): string {
  try {
    return socket[side] ?? ''
  } catch {
    return ''
  }
}
