// The class of `socket.events`.

import { EventEmitter } from 'node:events'
import { Queue } from '../../../protocol/base/queue.ts'
import { SocketError } from '../../../protocol/sockets/errors.ts'
import { coreOf } from './core-socket-lookup.ts'
import { iterate } from './iteration.ts'
import type { CoreSocket } from './sockets/core-socket.ts'
import type { Event } from './sockets/events.ts'
import { PendingCall } from './sockets/pending-call.ts'

/** The names of all events. */
export type EventType = Event['type']

/** The event with this name. */
export type EventOfType<Type extends EventType = EventType> = Extract<Event, { type: Type }>

/** Something with `on()` and `off()` for the events of a socket. */
export interface EventSubscriber {
  on<Type extends EventType>(
    type: Type,
    listener: (event: EventOfType<Type>) => void,
  ): EventSubscriber
  off<Type extends EventType>(
    type: Type,
    listener: (event: EventOfType<Type>) => void,
  ): EventSubscriber
}

/**
 * The limit on unread events. A program may never read them, and a dialler without a peer produces
 * thirty per second.
 */
const UNREAD_MAX = 10_000
const EMITTING =
  'Observer is in event emitter mode. After a call to events.on() it is not possible to read events with events.receive().'

/**
 * The events of a socket, from the moment at which the observer is created. Read them either with
 * `receive()` and `for await`, or with `on()`. Both keep the process alive until the socket or the
 * observer is closed. It keeps the last 10,000 unread events.
 */
export class Observer implements EventSubscriber {
  readonly #core: CoreSocket
  readonly #events = new Queue<Event>()
  readonly #waiting: PendingCall
  #emitter: EventEmitter | undefined
  #isClosed = false
  #isWaking = false

  constructor(socket: { readonly events: Observer }) {
    this.#core = coreOf(socket)
    this.#waiting = new PendingCall(this.#core.context.host)
    if (this.#core.isClosed) this.#events.push({ type: 'end' })
    else this.#core.monitors.add(this.#handleEvent)
  }

  /** Whether `close()` was called or the event `end` was read. */
  get closed(): boolean {
    return this.#isClosed
  }

  /** Ends the events. The socket stays open. */
  close(): void {
    this.#stop()
    this.#waiting.giveUp()
  }

  /** Waits for the next event. */
  receive(): Promise<Event> {
    if (this.#emitter !== undefined) throw new Error(EMITTING)
    return this.#next()
  }

  on<Type extends EventType>(
    type: Type,
    listener: (event: EventOfType<Type>) => void,
  ): EventSubscriber {
    if (this.#emitter === undefined) {
      this.#emitter = new EventEmitter()
      this.#emitNext(this.#emitter)
    }
    this.#emitter.on(type, listener)
    return this
  }

  off<Type extends EventType>(
    type: Type,
    listener: (event: EventOfType<Type>) => void,
  ): EventSubscriber {
    this.#emitter?.off(type, listener)
    return this
  }

  [Symbol.asyncIterator](): AsyncIterator<Event, undefined> {
    return iterate(this)
  }

  readonly #handleEvent = (event: Event): void => {
    if (this.#events.length >= UNREAD_MAX) this.#events.shift()
    this.#events.push(event)
    if (this.#isWaking) return
    this.#isWaking = true
    this.#core.context.host.clock.defer(() => {
      this.#isWaking = false
      this.#waiting.retry()
    })
  }

  #next(): Promise<Event> {
    if (this.#isClosed) throw new SocketError('EBADF')
    if (this.#waiting.isBusy) throw new SocketError('EBUSY', 'Observer is busy reading')
    return new Promise((resolve, reject) => {
      const attempt = (): boolean => {
        const event = this.#events.shift()
        if (event?.type === 'end') this.#stop()
        if (event !== undefined) resolve(event)
        return event !== undefined
      }
      if (!attempt()) this.#waiting.begin({ attempt, failure: () => 'EAGAIN', reject }, -1)
    })
  }

  /** A listener that throws causes an unhandled rejection, and later events still arrive. */
  #emitNext(emitter: EventEmitter): void {
    if (this.#isClosed) return
    const emit = (event: Event): void => {
      try {
        emitter.emit(event.type, event)
      } finally {
        this.#emitNext(emitter)
      }
    }
    void this.#next().then(emit, () => {})
  }

  #stop(): void {
    this.#isClosed = true
    this.#core.monitors.delete(this.#handleEvent)
  }
}
