// Moves the messages of one socket: from its queue into the CoreSocket, and from there to its
// listeners.

import type { EventEmitter } from 'node:events'
import { Queue } from '../../../../protocol/base/queue.ts'
import { SocketError, type SocketErrorCode } from '../../../../protocol/sockets/errors.ts'
import { type Frames, keepFrames } from '../../../../protocol/sockets/pipe.ts'
import { messagesOf } from '../messages.ts'
import type { CoreSocket } from '../sockets/core-socket.ts'
import { LoopPace } from '../sockets/event-loop-budget.ts'
import type { Event } from '../sockets/events.ts'
import { emissionOf } from './monitor.ts'

/** Receives an error, or nothing on success. Always called asynchronously. */
export type Callback = (error?: Error) => void

interface Outgoing {
  frames: Frames
  readonly callbacks: Callback[]
}

/**
 * The send queue and receive loop of one version 5 socket. Keeps the process alive from
 * construction on.
 */
export class MessageFlow {
  readonly core: CoreSocket
  readonly #emitter: EventEmitter
  readonly #pace: LoopPace
  /** For a loop that awaits the callback of each send(). */
  readonly #callbackPace: LoopPace
  readonly #unsent = new Queue<Outgoing>()
  /** The message whose last frame has not been sent yet. */
  #partial: Outgoing | undefined
  #isPaused = false
  #isTurnPlanned = false
  #isHolding = false
  /** Stays set after close(), whose events are emitted a turn later. */
  #isMonitored = false
  #isClosed = false

  constructor(core: CoreSocket, emitter: EventEmitter) {
    this.core = core
    this.#emitter = emitter
    this.#pace = new LoopPace(core.context.host)
    this.#callbackPace = new LoopPace(core.context.host)
    core.watch(() => this.#planTurn())
    this.keepAlive(true)
  }

  /**
   * True as soon as close() is called, whereas the CoreSocket stays open until a pending bind has
   * ended.
   */
  get isClosed(): boolean {
    return this.#isClosed
  }

  keepAlive(isWanted: boolean): void {
    if (this.#isClosed || this.#isHolding === isWanted) return
    this.#isHolding = isWanted
    if (isWanted) this.core.context.host.hold()
    else this.core.context.host.release()
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#write()
    this.#planTurn()
  }

  send(frames: Frames, hasMore: boolean, callback: Callback | undefined): void {
    const message = this.#partial ?? { frames, callbacks: [] }
    if (message === this.#partial) message.frames = message.frames.concat(frames)
    if (callback) message.callbacks.push(callback)
    this.#partial = hasMore ? message : undefined
    if (this.#isClosed && !hasMore) this.#drop(message, 'EBADF')
    else if (hasMore || this.#isPaused || this.#unsent.length > 0 || !this.#offer(message, true)) {
      message.frames = keepFrames(message.frames)
      if (!hasMore) this.#unsent.push(message)
    }
  }

  read(): Buffer[] | null {
    const frames = this.#isClosed ? undefined : this.core.tryReceive()
    if (frames === undefined) return null
    // A REQ can send its next request now.
    if (this.#unsent.length > 0) this.#planTurn()
    return messagesOf(frames)
  }

  monitor(isWanted: boolean): void {
    this.#isMonitored = isWanted
    if (isWanted) this.core.monitors.add(this.#handleEvent)
    else this.core.monitors.delete(this.#handleEvent)
  }

  /** Reports the end of a bind or an unbind. */
  follow(work: Promise<void>, event: string, address: string, callback?: Callback): void {
    // Call back outside the promise chain, so that an error thrown by the program is an uncaught
    // exception, as with any callback.
    const later = (call: () => void): void => process.nextTick(call)
    work.then(
      () => {
        later(() => this.#emitter.emit(event, address))
        if (callback) later(callback)
      },
      (error: Error) => (callback ? later(() => callback(error)) : this.#fail(error)),
    )
  }

  close(): void {
    if (this.#isClosed) return
    // Lift the high-water mark, so that our queued messages move into the CoreSocket and can linger
    // there, if it has a peer for them.
    this.core.settings.sendHighWaterMark = 0
    this.#write()
    this.keepAlive(false)
    this.#isClosed = true
    if (this.#partial !== undefined) this.#unsent.push(this.#partial)
    this.#partial = undefined
    for (let message = this.#unsent.shift(); message; message = this.#unsent.shift()) {
      this.#drop(message, 'EAGAIN')
    }
    this.core.watch(undefined)
    this.core.close()
  }

  readonly #handleEvent = (event: Event): void => {
    const emission = emissionOf(event)
    if (emission === undefined) return
    this.core.context.host.clock.defer(() => {
      if (this.#isMonitored) this.#emitter.emit(...emission)
    })
  }

  #planTurn(): void {
    if (this.#isTurnPlanned) return
    this.#isTurnPlanned = true
    this.core.context.host.clock.defer(this.#takeTurn)
  }

  /**
   * Sends and emits messages for one event loop turn. If a listener throws, the turn ends, so that
   * the error precedes the next message.
   */
  readonly #takeTurn = (): void => {
    let hasMore = true
    this.#pace.beginTurn()
    try {
      do {
        this.#write()
        const message = this.#isPaused || this.core.mustWait() ? null : this.read()
        if (message === null) hasMore = false
        else this.#emitter.emit('message', ...message)
      } while (hasMore && !this.#pace.step())
    } catch (error) {
      this.#fail(error)
    }
    this.#isTurnPlanned = false
    if (hasMore) this.#planTurn()
  }

  #write(): void {
    if (this.#isPaused) return
    for (let message = this.#unsent.first; message; message = this.#unsent.first) {
      if (!this.#offer(message)) return
      this.#unsent.shift()
    }
  }

  /**
   * @param mayThrow whether the program's call of send() is running.
   * @returns false if the message has to wait.
   */
  #offer(message: Outgoing, mayThrow = false): boolean {
    const result = message.frames.length > 0 ? this.core.trySend(message.frames) : 'sent'
    if (result === 'EAGAIN' || result === 'EFSM') return false
    if (mayThrow && result !== 'sent' && message.callbacks.length === 0) {
      if (this.#emitter.listenerCount('error') === 0) throw new SocketError(result)
    }
    this.#settle(message, result === 'sent' ? undefined : result)
    // A REP can read its next request now.
    if (this.core.isReadable) this.#planTurn()
    return true
  }

  /** As in version 5, a closed socket emits no error. */
  #drop(message: Outgoing, code: SocketErrorCode): void {
    if (message.callbacks.length > 0) this.#settle(message, code)
  }

  #settle({ callbacks }: Outgoing, code: SocketErrorCode | undefined): void {
    const error = code && new SocketError(code)
    if (error && callbacks.length === 0) this.#fail(error)
    for (const callback of callbacks) {
      const call = (): void => process.nextTick(() => callback.call(this.#emitter, error))
      if (this.#callbackPace.step()) void this.#callbackPace.nextTurn().then(call)
      else call()
    }
  }

  /**
   * Emits `error` on the next tick, so that the exception thrown when there is no listener cannot
   * interrupt the socket.
   */
  #fail(error: unknown): void {
    process.nextTick(() => this.#emitter.emit('error', error))
  }
}
