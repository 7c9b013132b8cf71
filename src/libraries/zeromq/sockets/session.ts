// A session links a pipe to its successive connections. It outlives its endpoint while messages
// linger.

import type { Carrier, Frames, Pipe } from '../../../../protocol/sockets/pipe.ts'
import type { Subscription } from '../../../../protocol/zmtp/subscriptions.ts'
import type { Timer } from '../../../host/host.ts'
import { deadlineOf, NEVER, weakTimer } from './timers.ts'
import type { EndpointOwner } from './types.ts'

/** What a session needs of a connection. */
export interface Connection extends Carrier {
  /** Whether messages, also those in the pipe, would be lost by close(). */
  readonly hasUnsent: boolean
  /** Whether the connection has sent messages, so that it must end gracefully with part(). */
  readonly hasSent: boolean
  /** Writes what was gathered. */
  flush(): void
  /**
   * Half-closes the connection. It calls `lose()` of its session later, when the peer has read
   * everything. It is idempotent.
   */
  part(): void
  /** It calls `lose()` of its session before it returns. */
  close(): void
}

export interface SessionOptions {
  /**
   * `accepted`: the session ends with its connection. `lasting`: one pipe for all connections.
   * `immediate`: one pipe per connection.
   */
  readonly kind: 'accepted' | 'lasting' | 'immediate'
  /** Whether process exit waits for this session's unsent messages. */
  readonly delaysExit: boolean
  /**
   * The linger time at process exit has run out, so nothing of this session may keep the process
   * alive.
   */
  handleExpiry?(): void
  /** Called once, and never by the constructor. */
  handleEnd(): void
}

const TAKEN_ID =
  'A Router has refused a peer whose routingId is in use, and its messages are lost. Give each peer its own id, or set handover.'
export const SECOND_PEER =
  'A socket has refused a further peer. A Pair has only one, and so has each routingId of connect().'
const UNBOUND =
  'A thread ends with unsent messages for an inproc address that no socket reads, and they are lost. Keep the other socket open, or set linger to 0.'
const EXITED =
  'The process exits with unsent ZeroMQ messages, and they are lost. Let the program end without process.exit(), or set linger to 0.'
const TOO_MANY_TOPICS =
  'A publisher has refused a subscriber with too many topics. Subscribe to prefixes, or use several subscribers.'

export class Session {
  readonly owner: EndpointOwner
  readonly #options: SessionOptions
  #pipe: Pipe | undefined
  #connection: Connection | undefined
  #state: 'working' | 'lingering' | 'ended' = 'working'
  #timer: Timer | undefined
  /** Whether the program has nothing left to do but to wait for this session. */
  #isExiting = false

  constructor(owner: EndpointOwner, options: SessionOptions) {
    this.owner = owner
    this.#options = options
    owner.context.sessions.add(this)
    if (options.kind === 'lasting') this.#attach()
  }

  get pipe(): Pipe | undefined {
    return this.#pipe
  }

  /** Whether its unsent messages wait for the next connection. */
  get isLasting(): boolean {
    return this.#options.kind === 'lasting' && this.owner.settings.reconnectInterval >= 0
  }

  get isEnded(): boolean {
    return this.#state === 'ended'
  }

  /** Whether the end of the program has to wait for this session. */
  get isAwaited(): boolean {
    return this.#options.delaysExit && !this.#isDelivered
  }

  get #isDelivered(): boolean {
    return !this.#hasUnsent && this.#connection?.hasSent !== true
  }

  get #hasUnsent(): boolean {
    if (this.#pipe === undefined) return false
    return this.#connection?.hasUnsent ?? this.#pipe.unsentCount > 0
  }

  /** Attaches a new connection. From now on, ending the session also closes the connection. */
  begin(connection: Connection): void {
    this.#connection = connection
  }

  /**
   * Called when the handshake has succeeded. Call start() next.
   * @returns false if the pattern refuses the peer.
   */
  admit(identity: Uint8Array): boolean {
    const pipe = this.#pipe ?? this.#attach()
    if (pipe === undefined) return false
    if (!pipe.isDetached && !this.owner.pattern.admit(pipe, identity)) {
      this.owner.warn(TAKEN_ID)
      return false
    }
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
    const isLingering = this.#state === 'lingering'
    if (isLingering && this.#isDelivered) this.end()
    else if ((isLingering || this.#isExiting) && !this.#hasUnsent && !this.#isDelivered) {
      this.#connection?.part()
    }
    this.owner.context.sessions.handleProgress(this)
  }

  deliver(frames: Frames): void {
    const pipe = this.#pipe
    if (pipe?.isDetached === false) this.owner.pattern.handleMessage(pipe, frames)
  }

  /** @returns false if the connection has to be closed. */
  subscribe(subscription: Subscription): boolean {
    const pipe = this.#pipe
    if (pipe?.isDetached !== false) return true
    if (this.owner.pattern.handleSubscription(pipe, subscription)) return true
    this.owner.warn(TOO_MANY_TOPICS)
    return false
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

  /** Called on process exit, when only synchronous writes can still leave. */
  handleProcessEnd(): void {
    this.#connection?.flush()
    const isLost = this.#options.delaysExit && this.#hasUnsent && this.owner.lingerMs() !== 0
    if (isLost) this.owner.warn(EXITED, true)
  }

  /** The peer gets no new jobs or requests while this is set. See sockets.md 3.2. */
  setWithdrawn(isWithdrawn: boolean): void {
    if (this.#pipe !== undefined) this.owner.pattern.setWithdrawn(this.#pipe, isWithdrawn)
  }

  /** The program disconnects from this peer, and its unread messages are dropped. */
  leave(): void {
    if (this.#pipe !== undefined) this.owner.pattern.discard(this.#pipe)
    this.linger()
  }

  /** Takes no more messages, and ends when the waiting ones have left or `linger` has passed. */
  linger(): void {
    if (this.#state !== 'working') return
    this.#state = 'lingering'
    if (this.#pipe !== undefined) this.owner.pattern.detach(this.#pipe)
    if (this.owner.lingerMs() === 0) this.owner.context.sendHold.release()
    this.#connection?.flush()
    if (this.owner.lingerMs() === 0) this.end()
    else this.#deliver()
  }

  /**
   * Called when the program exits without waiting for this session. Warns if unsent messages are
   * lost.
   */
  abandon(): void {
    if (this.#hasUnsent && this.owner.lingerMs() !== 0) this.owner.warn(UNBOUND)
  }

  /**
   * Called when the program has nothing left to do. Unsent messages get up to `linger` to be sent.
   */
  exit(): void {
    this.#isExiting = true
    this.#deliver()
  }

  /**
   * Process exit no longer waits for this session. The program may continue after all, so an open
   * socket keeps its peer.
   */
  stay(): void {
    this.#isExiting = false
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

  #deliver(): void {
    const { host } = this.owner.context
    if (this.#timer === undefined) {
      this.#timer = weakTimer(host, () => this.#expire())
      this.#timer.set(deadlineOf(host, this.owner.lingerMs()))
    }
    this.pump()
  }

  #expire(): void {
    this.owner.context.sendHold.release()
    if (this.#state === 'lingering') this.end()
    else {
      this.#pipe?.dropUnsent()
      this.#options.handleExpiry?.()
      this.#connection?.close()
      this.pump()
    }
  }

  #attach(): Pipe | undefined {
    const pipe = this.owner.pattern.attach(this.owner.peerId)
    this.#pipe = pipe
    if (pipe === undefined) this.owner.warn(SECOND_PEER)
    else {
      pipe.isDialled = this.#options.kind !== 'accepted'
      this.owner.context.sessions.link(pipe, this)
    }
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
