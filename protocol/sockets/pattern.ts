// The base class of all socket types. A pattern is a state machine with synchronous callbacks: it
// decides which pipe gets a message, and which message the program gets next. Spec: sockets.md 2
// and 3.

import { NO_BYTES } from '../base/bytes.ts'
import type { Subscription } from '../zmtp/subscriptions.ts'
import { FairQueue } from './fair-queue.ts'
import { type Frames, type HighWaterMarks, Pipe } from './pipe.ts'

/**
 * The options that patterns read, with their names in the package `zeromq`. They may change at any
 * time.
 */
export interface PatternOptions extends HighWaterMarks {
  readonly conflate: boolean
  readonly correlate: boolean
  readonly handover: boolean
  readonly invertMatching: boolean
  readonly mandatory: boolean
  readonly noDrop: boolean
  readonly notify: boolean
  readonly probeRouter: boolean
  readonly relaxed: boolean
  readonly verbosity: 'allSubs' | 'allSubsUnsubs' | null
  readonly welcomeMessage: Uint8Array | null
}

export interface PatternHandlers {
  /** A send or receive that has failed may succeed now. Do not call the pattern from here. */
  change(): void
  /**
   * Called when the pattern no longer needs a pipe. The owner detaches the pipe, delivers its
   * messages, and closes its connection.
   */
  dismiss(pipe: Pipe): void
}

/**
 * The result of send(). On any error code, nothing has changed. A message that the socket type
 * drops counts as `sent`.
 */
export type SendResult = 'sent' | 'EAGAIN' | 'EFSM' | 'EHOSTUNREACH' | 'EINVAL' | 'ENOTSUP'

/**
 * The lifecycle of a pipe is `attach()`; then `admit()`, `greet()` and `handleLoss()` for each
 * connection; and finally `detach()`. Without overrides, this class behaves as a PULL socket.
 */
export class Pattern {
  protected readonly options: PatternOptions
  protected readonly handlers: PatternHandlers
  protected readonly incoming: FairQueue = new FairQueue()

  constructor(options: PatternOptions, handlers: PatternHandlers) {
    this.options = options
    this.handlers = handlers
  }

  get isReadable(): boolean {
    return this.incoming.next !== undefined
  }

  get isWritable(): boolean {
    return false
  }

  /** Whether attach() would succeed for an accepted peer. */
  get takesPeer(): boolean {
    return true
  }

  /** Why receive() returns nothing. */
  get receiveFailure(): 'EAGAIN' | 'EFSM' {
    return 'EAGAIN'
  }

  protected get marks(): HighWaterMarks {
    return this.options
  }

  /**
   * Creates a pipe.
   * @returns undefined if the socket takes no further peer.
   */
  attach(fixedId?: Uint8Array): Pipe | undefined {
    const pipe = new Pipe(this.marks, this.options.conflate, this.handlers.change, fixedId)
    if (!this.add(pipe)) return undefined
    this.handlers.change()
    return pipe
  }

  /**
   * A handshake has ended.
   * @returns false if the connection has to be closed.
   */
  admit(_pipe: Pipe, _identity: Uint8Array): boolean {
    return true
  }

  /**
   * The pipe has a connection now. Sends the messages that have to precede the queued ones, such as
   * a probe or subscriptions.
   */
  greet(pipe: Pipe): void {
    if (this.options.probeRouter) pipe.carrier?.offer([NO_BYTES], true)
  }

  /** The connection of a pipe that was greeted has ended. */
  handleLoss(_pipe: Pipe): void {}

  /**
   * The pipe gets no more messages. Those that it has received can still be read. It is idempotent.
   */
  detach(pipe: Pipe): void {
    if (pipe.isDetached) return
    pipe.isDetached = true
    this.remove(pipe)
    this.handlers.change()
    pipe.wake()
  }

  /**
   * A withdrawn pipe gets no new jobs or requests. It still gets replies, and its messages are
   * read.
   */
  setWithdrawn(pipe: Pipe, isWithdrawn: boolean): void {
    pipe.isWithdrawn = isWithdrawn
    this.handlers.change()
  }

  /** Drops the received messages of a pipe. */
  discard(pipe: Pipe): void {
    pipe.dropUnread()
  }

  /** Takes ownership of the array. */
  handleMessage(pipe: Pipe, frames: Frames): void {
    this.incoming.put(pipe, frames)
    this.handlers.change()
  }

  /** @returns false if the peer has too many topics, so that its connection has to be closed. */
  handleSubscription(_pipe: Pipe, _subscription: Subscription): boolean {
    return true
  }

  /**
   * Whether send() would drop this message for a peer that is still in its handshake and may want
   * it.
   */
  mayMiss(_frames: Frames): boolean {
    return false
  }

  /** Changes neither the array nor the frames. */
  send(_frames: Frames): SendResult {
    return 'ENOTSUP'
  }

  /** The array belongs to the caller, but the frames may be views of shared memory. */
  receive(): Frames | undefined {
    return this.incoming.take()
  }

  protected add(_pipe: Pipe): boolean {
    return true
  }

  protected remove(_pipe: Pipe): void {}
}
