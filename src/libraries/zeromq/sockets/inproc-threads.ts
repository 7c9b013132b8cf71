// The part of `inproc` that crosses threads. It speaks ZMTP over a stream of the host.

import { ZAP_NAME } from '../../../../protocol/security/zap.ts'
import type { Timer } from '../../../host/host.ts'
import type { SocketThreads, ThreadDial } from '../../../host/socket-host.ts'
import { Acceptor } from './acceptor.ts'
import { MessageConnection } from './message-connection.ts'
import { RawConnection } from './raw-connection.ts'
import type { Session } from './session.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'
import type { EndpointOwner } from './types.ts'

/**
 * The delay before redialling after a connection ends, so that a binder that refuses the dialler is
 * not flooded.
 */
const RETRY_MS = 100
/**
 * How long an exiting worker waits for another socket to bind the name, after losing its
 * connection.
 */
const SUCCESSOR_MS = 1_000

/**
 * A copy of `owner` for connections between threads. Like `inproc` within a thread, they have no
 * security, heartbeats, size limit or events. The handshake has no timeout, because the other
 * thread may be busy.
 */
export function threadOwnerOf(owner: EndpointOwner): EndpointOwner {
  return {
    ...owner,
    settings: {
      ...owner.settings,
      handshakeInterval: 0,
      heartbeatInterval: 0,
      maxMessageSize: Number.MAX_SAFE_INTEGER,
    },
    secure: (mechanism) => ({ mechanism }),
    report(event) {
      // This event is the only sign of incompatible socket types.
      if (event.type === 'handshake:error:protocol') owner.report(event)
    },
  }
}

/**
 * Accepts connections from other threads.
 * @returns a function that stops accepting, and closes those connections.
 */
export function bindForThreads(
  threads: SocketThreads,
  name: string,
  owner: EndpointOwner,
): () => void {
  let acceptor: Acceptor | undefined
  const release = name === ZAP_NAME ? threads.claimHandler() : undefined
  const withdraw = threads.offer(name, (stream) => {
    acceptor ??= new Acceptor(threadOwnerOf(owner))
    return acceptor.accept(stream, `inproc://${name}`)
  })
  return () => {
    withdraw()
    release?.()
    acceptor?.close()
  }
}

export interface ThreadDiallerHandlers {
  /** The session has a connection to another thread. */
  connect(): void
  /** That connection has ended. */
  lose(): void
}

/**
 * Searches other threads for a socket that has bound the name, while no socket in this thread has.
 */
export class ThreadDialler {
  readonly #threads: SocketThreads
  readonly #name: string
  readonly #session: Session
  readonly #handlers: ThreadDiallerHandlers
  readonly #retry: Timer
  readonly #patience: Timer
  #endSearch: (() => void) | undefined
  /**
   * `first`: never connected to a binder yet. `alone`: no longer expects a binder in another
   * thread.
   */
  #state: 'first' | 'connected' | 'lost' | 'alone' = 'first'
  #isSeeking = false

  constructor(
    threads: SocketThreads,
    name: string,
    session: Session,
    handlers: ThreadDiallerHandlers,
  ) {
    const { host } = session.owner.context
    this.#threads = threads
    this.#name = name
    this.#session = session
    this.#handlers = handlers
    this.#retry = weakTimer(host, () => this.#search())
    this.#patience = weakTimer(host, () => this.expectNobody())
  }

  /**
   * Whether exit should wait, because another thread may still read the session's messages. Only
   * workers wait for a binder to appear: none can come after the main thread ends.
   */
  get delaysExit(): boolean {
    if (this.#state === 'connected') return true
    return this.#isSeeking && this.#state !== 'alone' && this.#threads.isWorker()
  }

  start(): void {
    if (this.#isSeeking) return
    this.#isSeeking = true
    if (this.#state === 'first') this.#search()
    else this.#retry.set(deadlineOf(this.#session.owner.context.host, RETRY_MS))
  }

  stop(): void {
    this.#isSeeking = false
    this.#retry.set(NEVER)
    this.#endSearch?.()
    this.#endSearch = undefined
  }

  /** Stops delaying this thread's exit while no binder is found. The search continues. */
  expectNobody(): void {
    this.#state = 'alone'
    this.#session.owner.context.sessions.handleProgress(this.#session)
  }

  #search(): void {
    this.#endSearch = this.#threads.seek(this.#name, (dial) => {
      if (dial === undefined) this.expectNobody()
      else this.#connect(dial)
    })
  }

  #connect(dial: ThreadDial): void {
    const session = this.#session
    const Connection = session.owner.type === 'STREAM' ? RawConnection : MessageConnection
    this.#state = 'connected'
    this.#patience.set(NEVER)
    this.#handlers.connect()
    dial((stream) => {
      const connection = new Connection(session, stream, `inproc://${this.#name}`, () => {
        this.#state = 'lost'
        if (!session.isEnded) {
          this.#patience.set(deadlineOf(session.owner.context.host, SUCCESSOR_MS))
        }
        this.#handlers.lose()
        session.pump()
      })
      connection.start()
      return connection.handlers
    })
  }
}
