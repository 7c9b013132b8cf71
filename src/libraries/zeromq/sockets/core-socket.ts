// A socket on a SocketHost. The entries in src/libraries/zeromq/ give it the API of a package.

import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { Pattern, SendResult } from '../../../../protocol/sockets/pattern.ts'
import { type Frames, keepFrames } from '../../../../protocol/sockets/pipe.ts'
import { createPattern, type PatternType } from '../../../../protocol/sockets/sockets.ts'
import { SubscribingPattern } from '../../../../protocol/sockets/subscriber-patterns.ts'
import type { Subscription } from '../../../../protocol/zmtp/subscriptions.ts'
import { noteDone } from '../../../base/work-observer.ts'
import { ConflateBacklog } from './conflate-backlog.ts'
import { LoopPace } from './event-loop-budget.ts'
import type { Event } from './events.ts'
import { SOCKET_SETTINGS, type SocketSettings } from './options.ts'
import { PendingCall } from './pending-call.ts'
import { secure } from './security.ts'
import { BLOCK_MS, LONG_BLOCK_MS } from './send-hold-after-block.ts'
import { SocketEndpoints } from './socket-endpoints.ts'
import type { ContextState, EndpointOwner } from './types.ts'

const DONE = Promise.resolve()
const TOO_MANY =
  'A context has reached its maxSockets. Call close() on each socket that you no longer need, or raise that option.'
const MISSED =
  'A peer could not connect while this program blocked the event loop, and has missed the messages that were sent right afterwards. Wait with a timer in place of a blocking call.'
const UNKNOWN =
  'A socket could not connect while this program blocked the event loop, so its peer has dropped what it sent meanwhile. Wait for the event handshake before a long computation, or move that to a worker thread.'
const STUCK =
  'A socket sends in a loop that never returns to the event loop, so no new peer can connect, and its messages are dropped. Await each send(), or continue with setImmediate().'
/** A loop that sends for this long without yielding is probably endless, and causes a warning. */
const STUCK_MS = 2_000
/**
 * A peer that connected while the event loop was blocked finishes its handshake within this time.
 */
const LATE_MS = 1_000
const BUSY_WRITING =
  'Socket is busy writing; only one send operation may be in progress at any time'
const BUSY_READING =
  'Socket is busy reading; only one receive operation may be in progress at any time'

/** Its methods throw a SocketError. Frames that it returns may be views of shared memory. */
export class CoreSocket {
  readonly type: PatternType
  readonly context: ContextState
  /**
   * The options. Whoever sets one has to validate it. Each endpoint keeps the values from the time
   * of its bind or connect.
   */
  readonly settings: SocketSettings
  /** Monitors are called in the middle of socket operations, so they must only queue the events. */
  readonly monitors: Set<(event: Event) => void> = new Set()
  readonly #pattern: Pattern
  readonly #endpoints: SocketEndpoints
  readonly #sending: PendingCall
  readonly #receiving: PendingCall
  readonly #pace: LoopPace
  readonly #backlog: ConflateBacklog
  readonly #warnings = new Set<string>()
  #watcher: (() => void) | undefined
  /**
   * Sends the message that is held until the event loop has polled, so that the pattern only
   * chooses peers that are still connected.
   */
  #sendHeld: (() => void) | undefined
  /**
   * The time of the last send, after a blocked event loop, that a peer still in its handshake may
   * have missed.
   */
  #missedAt = Number.NEGATIVE_INFINITY
  #isWaking = false
  #state: 'open' | 'binding' | 'closing' | 'closed' = 'open'

  constructor(type: PatternType, context: ContextState) {
    const { blocky, ipv6, maxSockets } = context.settings
    if (context.socketCount >= maxSockets) {
      context.host.warn(TOO_MANY)
      throw new SocketError('EMFILE')
    }
    if (context.socketCount++ === 0) context.sendHold.start()
    this.type = type
    this.context = context
    this.settings = { ...SOCKET_SETTINGS, ipv6, linger: blocky && type !== 'SUB' ? -1 : 0 }
    this.#pattern = createPattern(type, this.settings, {
      change: () => this.handleChange(),
      dismiss: (pipe) => context.sessions.dismiss(pipe),
    })
    this.#endpoints = new SocketEndpoints(context.transports)
    this.#sending = new PendingCall(context.host)
    this.#receiving = new PendingCall(context.host)
    this.#pace = new LoopPace(context.host, context.budget)
    this.#backlog = new ConflateBacklog(context.host, () => this.handleChange())
  }

  get isClosed(): boolean {
    return this.#state === 'closed'
  }

  get isReadable(): boolean {
    return !this.isClosed && this.#pattern.isReadable
  }

  get isWritable(): boolean {
    return !this.isClosed && this.#pattern.isWritable
  }

  /** Whether it is bound or connected. */
  get hasEndpoints(): boolean {
    return !this.#endpoints.isEmpty
  }

  get lastEndpoint(): string | undefined {
    return this.#endpoints.lastAddress
  }

  /** Whether a send() or receive() is pending, or watch() has set a watcher. */
  get isInUse(): boolean {
    return this.#sending.isBusy || this.#receiving.isBusy || this.#watcher !== undefined
  }

  checkOpen(): void {
    if (this.isClosed) throw new SocketError('EBADF')
  }

  bind(address: string): Promise<void> {
    return this.#exclusively(() => this.#endpoints.bind(address, this.#owner(), false))
  }

  /**
   * Binds at once. If the host reports a failure asynchronously, that causes only the event
   * `bind:error` and a warning.
   */
  bindSync(address: string): void {
    this.#checkIdle()
    this.#endpoints.bind(address, this.#owner(), true).catch((error: Error) => {
      this.context.host.warn(`bindSync() could not bind ${address}: ${error.message}`)
    })
  }

  unbind(address: string): Promise<void> {
    return this.#exclusively(() => this.#endpoints.remove(address, true))
  }

  unbindSync(address: string): void {
    this.#checkIdle()
    this.#endpoints.remove(address, true)
  }

  /** @param peerId the routing id that the peer gets in a ROUTER or STREAM. */
  connect(address: string, peerId?: Uint8Array): void {
    this.checkOpen()
    this.#endpoints.connect(address, { ...this.#owner(), peerId })
  }

  disconnect(address: string): void {
    this.checkOpen()
    this.#release()
    this.#endpoints.remove(address, false)
  }

  subscribe(subscription: Subscription): void {
    this.checkOpen()
    if (!(this.#pattern instanceof SubscribingPattern)) throw new SocketError('EINVAL')
    this.#pattern.subscribe(subscription)
  }

  /** Sends without waiting. After a failure, mayPass() tells whether a retry can succeed. */
  trySend(frames: Frames): SendResult {
    if (this.isClosed) return 'EAGAIN'
    this.#prepare(frames)
    return this.#handToPattern(frames)
  }

  tryReceive(): Frames | undefined {
    return this.isClosed ? undefined : this.#takeFromPattern()
  }

  /**
   * Whether receiving must wait until a held send has gone out. If so, pending calls and the
   * watcher are retried afterwards.
   */
  mustWait(): boolean {
    const { sendHold } = this.context
    if (sendHold.hasHeld) sendHold.afterHold(this.#handleRelease)
    return sendHold.hasHeld
  }

  /**
   * Whether waiting can help after trySend() has failed. As in `zeromq`, a ROUTER with no writable
   * peer waits for one.
   */
  mayPass(result: SendResult): boolean {
    if (result === 'EHOSTUNREACH') return !this.#pattern.isWritable
    return result === 'EAGAIN' || result === 'EFSM'
  }

  send(frames: Frames): Promise<void> {
    this.checkOpen()
    this.#release()
    this.#checkWriting()
    const { sendHold } = this.context
    const isTurnOver = this.#pace.step()
    if (isTurnOver || sendHold.pause !== undefined) this.#prepare(frames)
    if (!sendHold.isHolding) return this.#sendNow(frames, isTurnOver)
    const kept = keepFrames(frames)
    return new Promise((resolve) => {
      this.#sendHeld = () => {
        this.#pace.beginTurn()
        resolve(this.#sendNow(kept, false))
      }
      sendHold.afterHold(this.#release)
    })
  }

  /**
   * @param convert builds the result from the frames. Passing it in saves the second promise that
   *   then() would create.
   */
  receive<Result>(convert: (frames: Frames) => Result): Promise<Result> {
    this.checkOpen()
    // Flush a held send first: REQ and REP alternate strictly, so what they may receive depends on
    // the last send.
    if (this.type === 'REQ' || this.type === 'REP') this.#release()
    if (this.#receiving.isBusy) this.#receiving.retry()
    if (this.#receiving.isBusy) throw new SocketError('EBUSY', BUSY_READING)
    const frames = this.#take(this.settings.receiveTimeout === 0)
    if (frames === undefined) return this.#awaitReceive(convert)
    return Promise.resolve(this.#paced(convert(frames)))
  }

  /**
   * Calls back in a microtask when trySend() or tryReceive() may succeed again, and after close().
   * It does not keep the process alive.
   */
  watch(watcher: (() => void) | undefined): void {
    this.#watcher = watcher
  }

  /** Lets waiting calls and the watcher try again. Call it after a change of the settings. */
  handleChange(): void {
    if (this.#isWaking || !this.isInUse) return
    this.#isWaking = true
    void DONE.then(this.#wake)
  }

  /** During a bind or unbind, the socket closes when that has ended. It is idempotent. */
  close(): void {
    if (this.#state === 'binding') this.#state = 'closing'
    if (this.#state !== 'open') return
    this.#release()
    this.#state = 'closed'
    if (--this.context.socketCount === 0) this.context.sendHold.stop()
    this.#sending.giveUp()
    this.#receiving.giveUp()
    this.#endpoints.close()
    this.#report({ type: 'end' })
    this.monitors.clear()
    this.handleChange()
  }

  readonly #wake = (): void => {
    this.#isWaking = false
    this.#receiving.retry()
    this.#sending.retry()
    this.#watcher?.()
  }

  readonly #release = (): void => {
    const send = this.#sendHeld
    this.#sendHeld = undefined
    send?.()
  }

  #checkWriting(): void {
    if (this.#sending.isBusy) this.#sending.retry()
    if (this.#sending.isBusy) throw new SocketError('EBUSY', BUSY_WRITING)
  }

  /** Detects a blocked event loop before a message is sent. */
  #prepare(frames: Frames): void {
    const { sendHold, host } = this.context
    sendHold.handleSend(this.settings.sendHighWaterMark)
    if (sendHold.pause === undefined || !this.#pattern.mayMiss(frames)) return
    if (sendHold.stuckMs >= STUCK_MS) this.#warn(STUCK, true)
    if (sendHold.turnMs >= BLOCK_MS) this.#missedAt = host.clock.now()
  }

  #handToPattern(frames: Frames): SendResult {
    const result = this.#pattern.send(frames)
    if (result === 'sent') noteDone('messages')
    return result
  }

  #takeFromPattern(): Frames | undefined {
    const frames = this.#pattern.receive()
    if (frames !== undefined) noteDone('messages')
    return frames
  }

  #sendNow(frames: Frames, isTurnOver: boolean): Promise<void> {
    const result = this.#handToPattern(frames)
    if (result === 'sent') return isTurnOver ? this.#pace.nextTurn() : DONE
    if (!this.mayPass(result)) return this.#refuse(new SocketError(result))
    return this.#awaitSend(keepFrames(frames), result)
  }

  #awaitSend(frames: Frames, firstFailure: Exclude<SendResult, 'sent'>): Promise<void> {
    let failure = firstFailure
    return new Promise((resolve) => {
      const reject = (error: SocketError): void => resolve(this.#refuse(error))
      const attempt = (): boolean => {
        const result = this.#handToPattern(frames)
        if (result === 'sent') resolve(this.#paced(undefined))
        else if (!this.mayPass(result)) reject(new SocketError(result))
        else {
          failure = result
          return false
        }
        return true
      }
      this.#sending.begin({ attempt, failure: () => failure, reject }, this.settings.sendTimeout)
    })
  }

  #awaitReceive<Result>(convert: (frames: Frames) => Result): Promise<Result> {
    return new Promise((resolve) => {
      const reject = (error: SocketError): void => resolve(this.#refuse(error))
      const attempt = (isLast: boolean): boolean => {
        const frames = this.#take(isLast)
        if (frames === undefined) return false
        resolve(this.#paced(convert(frames)))
        return true
      }
      const call = { attempt, failure: () => this.#pattern.receiveFailure, reject }
      this.#receiving.begin(call, this.settings.receiveTimeout)
    })
  }

  /**
   * Returns the next message, if any.
   * @param isUrgent whether the call cannot wait for a held send or a newer conflated message.
   */
  #take(isUrgent: boolean): Frames | undefined {
    const pattern = this.#pattern
    if (!isUrgent && this.mustWait()) return undefined
    if (!this.settings.conflate) return this.#takeFromPattern()
    if (!pattern.isReadable || !(isUrgent || this.#backlog.isRead())) return undefined
    this.#backlog.handleTaken()
    return this.#takeFromPattern()
  }

  readonly #handleRelease = (): void => this.handleChange()

  #paced<Result>(result: Result): Result | Promise<Result> {
    return this.#pace.step() ? this.#pace.nextTurn().then(() => result) : result
  }

  /**
   * Rejects with `error`, but yields when the turn's budget is spent, so that a retry loop cannot
   * starve the event loop.
   */
  #refuse(error: SocketError): Promise<never> {
    return Promise.resolve(this.#paced(undefined)).then(() => Promise.reject(error))
  }

  #checkIdle(): void {
    this.checkOpen()
    this.#release()
    if (this.#state !== 'open') throw new SocketError('EBUSY')
  }

  #exclusively(work: () => Promise<void> | void): Promise<void> {
    this.#checkIdle()
    this.#state = 'binding'
    const run = async (): Promise<void> => work()
    return run().finally(() => {
      const isClosing = this.#state === 'closing'
      this.#state = 'open'
      if (isClosing) this.close()
    })
  }

  #owner(): EndpointOwner {
    const { context, type } = this
    const settings = { ...this.settings }
    return {
      context,
      type,
      pattern: this.#pattern,
      settings,
      lingerMs: () => this.settings.linger,
      secure: (inner) => secure(inner, settings, context),
      report: (event) => this.#report(event),
      handleInput: () => this.#backlog.handleInput(),
      handleLatePeer: (lateMs) => this.#handleLatePeer(lateMs),
      warn: (message, isUrgent) => this.#warn(message, isUrgent),
    }
  }

  #handleLatePeer(lateMs: number): void {
    const { type, settings, context } = this
    // Whether the peer drops messages for us until we are connected: a publisher does, and so does
    // a ROUTER that addresses us by id.
    const isAwaited = type.endsWith('SUB') || (type !== 'REQ' && settings.routingId.length > 0)
    if (context.host.clock.now() - this.#missedAt < LATE_MS) this.#warn(MISSED)
    else if (isAwaited && lateMs >= LONG_BLOCK_MS) this.#warn(UNKNOWN)
  }

  #warn(message: string, isUrgent = false): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    this.context.host.warn(message, isUrgent)
  }

  #report(event: Event): void {
    for (const monitor of this.monitors) monitor(event)
  }
}
