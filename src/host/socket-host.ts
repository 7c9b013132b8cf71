// What sockets need from a machine. src/host/system implements it for Node.js. Most members are
// those of a Host.

import type { Address, Clock, Host, Stream, StreamHandlers } from './host.ts'

/** A TCP address, or the path of a Unix socket. */
export type StreamAddress = Address | { readonly path: string }

/**
 * The host of ZeroMQ sockets. Its timers, servers and streams must not keep the process alive. Only
 * hold() does.
 */
export interface SocketHost
  extends Pick<Host, 'resolve' | 'interfaces' | 'allocate' | 'random' | 'ciphers'> {
  readonly clock: Pick<Clock, 'now' | 'timer' | 'defer'>
  /**
   * The total time for which the event loop has been busy. Absent on a host that never blocks, such
   * as a simulated one.
   */
  readonly busyMs?: () => number
  /** Returns a path for `ipc://*`. A host without this function has no paths as addresses. */
  readonly freePath?: () => string
  /** Says why this host cannot use a path, or returns undefined if it can. */
  readonly faultOfPath?: (path: string) => string | undefined
  /** A host without it has `inproc` only within a thread. */
  readonly threads?: SocketThreads
  /**
   * Starts a server.
   * @throws Error with the `code` of the system if `isUrgent` is set and the failure is known at
   *   once.
   */
  listen(
    at: StreamAddress,
    options: ListenOptions,
    accept: (stream: Stream) => StreamHandlers,
  ): SocketServer
  /** Begins to connect. The handlers get the result, always after this function has returned. */
  connect(to: StreamAddress, options: StreamOptions, handlers: StreamHandlers): Stream
  /** Keeps the process alive until each hold() has been matched by a release(). */
  hold(): void
  release(): void
  /**
   * Calls the handlers when the program becomes idle or exits.
   * @returns a function that unsubscribes.
   */
  watchProgram(handlers: ProgramHandlers): () => void
  /**
   * Prints a warning for the user.
   * @param isUrgent whether the event loop may never run again.
   */
  warn(message: string, isUrgent?: boolean): void
}

export interface StreamOptions {
  /**
   * How long TCP is idle before its first keepalive, or 0 for the default of the system. Undefined:
   * no keepalive.
   */
  readonly keepaliveMs: number | undefined
}

/** A server at `::` also accepts IPv4. */
export interface ListenOptions extends StreamOptions {
  readonly backlog: number
  /**
   * Whether the caller needs the port or the failure at once. A host that cannot do that reports
   * both later.
   */
  readonly isUrgent: boolean
}

export interface SocketServer {
  /** Rejects with an error that has the `code` of the system. */
  readonly listening: Promise<void>
  /** The bound port. Until the server listens, this is the requested port. */
  readonly port: number
  /** Accepts no more connections. Existing ones stay. */
  close(): void
}

/** Accepts a stream that is already open, and returns its handlers. */
export type StreamTaker = (stream: Stream) => StreamHandlers

/**
 * Opens a stream to the thread that has bound an `inproc` name. The stream closes if the name has
 * been unbound meanwhile.
 */
export type ThreadDial = (take: StreamTaker) => void

/** The names that the threads of a process share. */
export interface SocketThreads {
  /** Whether the process goes on when this thread ends. */
  isWorker(): boolean
  /**
   * Lets other threads dial a name.
   * @returns a function that withdraws the name, and leaves existing streams open.
   */
  offer(name: string, take: StreamTaker): () => void
  /**
   * Calls `find` asynchronously each time another thread is found to have bound the name.
   * @param find receives undefined if that thread is unreachable. The host then prints a warning.
   * @returns a function that stops the search.
   */
  seek(name: string, find: (dial: ThreadDial | undefined) => void): () => void
  /**
   * Registers that this thread has a ZAP handler.
   * @returns a function that unregisters it.
   */
  claimHandler(): () => void
  /** Whether another thread has a ZAP handler. It may wait for a busy thread. */
  hasHandler(): Promise<boolean>
}

export interface ProgramHandlers {
  /** The program has nothing left to do. It ends unless hold() is called. */
  idle(): void
  /** The process is exiting. Only data that is written during this call can still be sent. */
  exit(): void
}
