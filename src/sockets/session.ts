// A session joins a pipe to the connections that serve it, one after the other. It outlives its endpoint while messages linger.

import type { Carrier, Frames, Pipe } from '../../protocol/sockets/pipe.ts'
import type { Subscription } from '../../protocol/zmtp/subscriptions.ts'
import type { Timer } from '../host.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'
import type { EndpointOwner } from './types.ts'

/** What a session needs of a connection. */
export interface Connection extends Carrier {
  /** Whether messages, also those in the pipe, would be lost by close(). */
  readonly hasUnsent: boolean
  /** Writes what was gathered. */
  flush(): void
  /** It calls `lose()` of its session before it returns. */
  close(): void
}

export interface SessionOptions {
  /** `accepted`: it ends with its connection. `lasting`: it has one pipe from the start. `immediate`: each connection has its own pipe. */
  readonly kind: 'accepted' | 'lasting' | 'immediate'
  /** Whether the end of the program waits for its messages. */
  readonly delaysExit: boolean
  /** Called once, and never by the constructor. */
  handleEnd(): void
}

export class Session {
  readonly owner: EndpointOwner
  readonly #options: SessionOptions
  #pipe: Pipe | undefined
  #connection: Connection | undefined
  #state: 'working' | 'lingering' | 'ended' = 'working'
  #timer: Timer | undefined

  constructor(owner: EndpointOwner, options: SessionOptions) {
    this.owner = owner
    this.#options = options
    owner.context.sessions.add(this)
    if (options.kind === 'lasting') this.#attach()
  }

  get pipe(): Pipe | undefined {
    return this.#pipe
  }

  get isEnded(): boolean {
    return this.#state === 'ended'
  }

  /** Whether the end of the program has to wait for this session. */
  get isAwaited(): boolean {
    return this.#options.delaysExit && this.#hasUnsent
  }

  get #hasUnsent(): boolean {
    if (this.#pipe === undefined) return false
    return this.#connection?.hasUnsent ?? this.#pipe.unsentCount > 0
  }

  /** A connection begins. From now on, the session closes it when it ends. */
  begin(connection: Connection): void {
    this.#connection = connection
  }

  /** The handshake has ended. Call start() next. @returns false if the pattern refuses the peer. */
  admit(identity: Uint8Array): boolean {
    const pipe = this.#pipe ?? this.#attach()
    if (pipe === undefined) return false
    if (!pipe.isDetached && !this.owner.pattern.admit(pipe, identity)) return false
    pipe.carrier = this.#connection
    return true
  }

  /** Sends the first messages. */
  start(): void {
    const pipe = this.#pipe
    if (pipe?.isDetached === false) this.owner.pattern.greet(pipe)
    this.pump()
  }

  /** The connection takes messages again, or has sent all of them. */
  pump(): void {
    this.#pipe?.flush()
    if (this.#state === 'lingering' && !this.#hasUnsent) this.end()
    this.owner.context.sessions.handleProgress(this)
  }

  deliver(frames: Frames): void {
    const pipe = this.#pipe
    if (pipe?.isDetached === false) this.owner.pattern.handleMessage(pipe, frames)
  }

  /** @returns false if the connection has to be closed. */
  subscribe(subscription: Subscription): boolean {
    const pipe = this.#pipe
    return pipe?.isDetached !== false || this.owner.pattern.handleSubscription(pipe, subscription)
  }

  /** The connection has ended. */
  lose(): void {
    const pipe = this.#pipe
    this.#connection = undefined
    if (pipe?.carrier !== undefined) {
      pipe.carrier = undefined
      if (!pipe.isDetached) this.owner.pattern.handleLoss(pipe)
    }
    if (this.#options.kind === 'immediate') this.#dropPipe()
    if (this.#options.kind === 'accepted') this.end()
    else if (this.#state !== 'ended') this.pump()
  }

  flush(): void {
    this.#connection?.flush()
  }

  /** The program gives up this peer, with the messages that it has not read. */
  leave(): void {
    if (this.#pipe !== undefined) this.owner.pattern.discard(this.#pipe)
    this.linger()
  }

  /** Takes no more messages, and ends when the waiting ones have left or `linger` has passed. */
  linger(): void {
    if (this.#state !== 'working') return
    this.#state = 'lingering'
    if (this.#pipe !== undefined) this.owner.pattern.detach(this.#pipe)
    this.flush()
    const lingerMs = this.owner.lingerMs()
    if (lingerMs === 0 || !this.#hasUnsent) this.end()
    else this.endAfterLinger()
  }

  /** Starts the time of `linger`, unless it runs. */
  endAfterLinger(): void {
    if (this.#timer !== undefined || this.#state === 'ended') return
    const { host } = this.owner.context
    this.#timer = weakTimer(host, () => this.end())
    this.#timer.set(deadlineOf(host, this.owner.lingerMs()))
  }

  /** The program goes on after all, so an open socket keeps its peer. */
  stay(): void {
    if (this.#state !== 'working') return
    this.#timer?.set(NEVER)
    this.#timer = undefined
  }

  /** Closes the connection and drops the unsent messages. It is idempotent. */
  end(): void {
    if (this.#state === 'ended') return
    this.#state = 'ended'
    this.#timer?.set(NEVER)
    this.#connection?.close()
    this.#dropPipe()
    this.owner.context.sessions.remove(this)
    this.#options.handleEnd()
  }

  #attach(): Pipe | undefined {
    const pipe = this.owner.pattern.attach(this.owner.peerId)
    this.#pipe = pipe
    if (pipe !== undefined) this.owner.context.sessions.link(pipe, this)
    return pipe
  }

  #dropPipe(): void {
    const pipe = this.#pipe
    if (pipe === undefined) return
    this.#pipe = undefined
    pipe.dropUnsent()
    this.owner.pattern.detach(pipe)
  }
}
