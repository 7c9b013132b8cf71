// The Socket of version 5. It is a function and no class, because programs inherit from it with
// `Socket.call(this, type)`.

import { EventEmitter } from 'node:events'
import { SocketError } from '../../../../protocol/sockets/errors.ts'
import { context, contextStateOf } from '../context.ts'
import { frameOf, type MessageLike } from '../messages.ts'
import { checkAddress, SOCKET_TYPES } from '../socket.ts'
import { CoreSocket } from '../sockets/core-socket.ts'
import * as zmq from './constants.ts'
import { type Callback, MessageFlow } from './message-flow.ts'
import { getOption, type NamedOptions, options, setOption } from './options.ts'

/** The names of the socket types. `xreq` is `dealer`, and `xrep` is `router`. */
export type SocketType =
  | 'pair'
  | 'pub'
  | 'sub'
  | 'req'
  | 'rep'
  | 'dealer'
  | 'xreq'
  | 'router'
  | 'xrep'
  | 'pull'
  | 'push'
  | 'xpub'
  | 'xsub'
  | 'stream'

/**
 * A socket emits `message` with one `Buffer` for each frame, and drops messages while it has no
 * listener. It also emits `bind`, `unbind`, and `error` for a failure without a callback or a
 * listener of `message` that throws. It keeps the process alive until it is closed.
 */
export interface Socket extends EventEmitter, NamedOptions {
  type: SocketType
  readonly closed: boolean
  /** Accepts peers at an address. Wait for the callback or the event `bind` before the next one. */
  bind(address: string, callback?: Callback): this
  bindSync(address: string): this
  unbind(address: string, callback?: Callback): this
  unbindSync(address: string): this
  connect(address: string): this
  disconnect(address: string): this
  /**
   * Sends a message, or with `ZMQ_SNDMORE` its first frames. If the socket cannot take it yet, it
   * waits in a queue without a limit. The callback is called when it has left that queue.
   */
  send(message: MessageLike | MessageLike[], flags?: number | null, callback?: Callback): this
  /** Returns the next message of a paused socket, or null if there is none. */
  read(): Buffer[] | null
  subscribe(topic: string | Buffer): this
  unsubscribe(topic: string | Buffer): this
  /** @param option a constant such as `ZMQ_LINGER`, or a name such as `linger`. */
  setsockopt(option: number | string, value: number | boolean | string | Buffer): this
  getsockopt(option: number | string): number | string
  /** Stops sending and emitting messages until `resume()`. */
  pause(): void
  resume(): void
  /** Undoes `unref()`. */
  ref(): void
  /** Lets the process end while the socket is open. */
  unref(): void
  /**
   * Emits the {@link events} of connections, each with a number, an address, and perhaps an error.
   * The arguments are ignored.
   */
  monitor(intervalMs?: number, count?: number): this
  unmonitor(): this
  /**
   * Messages that the socket has taken can still leave within `linger`. The callbacks of those in
   * the queue get `EAGAIN`.
   */
  close(): this
}

/** The type of {@link Socket:var | Socket}. */
export interface SocketConstructor {
  new (type: SocketType): Socket
  (this: Socket, type: SocketType): void
  readonly prototype: Socket
}

/** The number of each socket type. */
export const types: Readonly<Record<SocketType, number>> = {
  pair: zmq.ZMQ_PAIR,
  pub: zmq.ZMQ_PUB,
  sub: zmq.ZMQ_SUB,
  req: zmq.ZMQ_REQ,
  rep: zmq.ZMQ_REP,
  dealer: zmq.ZMQ_DEALER,
  xreq: zmq.ZMQ_XREQ,
  router: zmq.ZMQ_ROUTER,
  xrep: zmq.ZMQ_XREP,
  pull: zmq.ZMQ_PULL,
  push: zmq.ZMQ_PUSH,
  xpub: zmq.ZMQ_XPUB,
  xsub: zmq.ZMQ_XSUB,
  stream: zmq.ZMQ_STREAM,
}

const FLOW = Symbol('flow')
type Instance = Socket & { readonly [FLOW]: MessageFlow }
type Methods = Omit<Socket, keyof EventEmitter | keyof NamedOptions | 'type' | 'closed'>

/** Creates a socket without options. */
export const Socket = function Socket(this: Socket, type: SocketType): void {
  const name = Object.hasOwn(types, type) ? SOCKET_TYPES[types[type]] : undefined
  if (name === undefined) throw new SocketError('EINVAL', `Invalid socket type: ${type}`)
  Reflect.apply(EventEmitter, this, [])
  this.type = type
  const core = new CoreSocket(name, contextStateOf(context))
  Object.defineProperty(this, FLOW, { value: new MessageFlow(core, this) })
} as SocketConstructor

const METHODS: Methods & ThisType<Instance> = {
  bind(address, callback) {
    const flow = this[FLOW]
    flow.follow(flow.core.bind(checkAddress(address)), 'bind', address, callback)
    return this
  },
  bindSync(address) {
    this[FLOW].core.bindSync(checkAddress(address))
    return this
  },
  unbind(address, callback) {
    const flow = this[FLOW]
    flow.follow(flow.core.unbind(checkAddress(address)), 'unbind', address, callback)
    return this
  },
  unbindSync(address) {
    this[FLOW].core.unbindSync(checkAddress(address))
    return this
  },
  connect(address) {
    this[FLOW].core.connect(checkAddress(address))
    return this
  },
  disconnect(address) {
    this[FLOW].core.disconnect(checkAddress(address))
    return this
  },
  send(message, flags, callback) {
    const frames = Array.isArray(message) ? Array.from(message, frameOf) : [frameOf(message)]
    this[FLOW].send(frames, ((flags ?? 0) & zmq.ZMQ_SNDMORE) !== 0, callback)
    return this
  },
  read() {
    return this[FLOW].read()
  },
  subscribe(topic) {
    return this.setsockopt(zmq.ZMQ_SUBSCRIBE, topic)
  },
  unsubscribe(topic) {
    return this.setsockopt(zmq.ZMQ_UNSUBSCRIBE, topic)
  },
  setsockopt(option, value) {
    setOption(this[FLOW].core, option, value)
    return this
  },
  getsockopt(option) {
    return getOption(this[FLOW].core, option) as number | string
  },
  pause() {
    this[FLOW].pause()
  },
  resume() {
    this[FLOW].resume()
  },
  ref() {
    this[FLOW].keepAlive(true)
  },
  unref() {
    this[FLOW].keepAlive(false)
  },
  monitor() {
    this[FLOW].monitor(true)
    return this
  },
  unmonitor() {
    this[FLOW].monitor(false)
    return this
  },
  close() {
    this[FLOW].close()
    return this
  },
}

Object.setPrototypeOf(Socket, EventEmitter)
Object.setPrototypeOf(Object.assign(Socket.prototype, METHODS), EventEmitter.prototype)
Object.defineProperty(Socket.prototype, 'closed', {
  configurable: true,
  get(this: Instance): boolean {
    return this[FLOW].isClosed
  },
})
for (const name of Object.keys(options)) {
  Object.defineProperty(Socket.prototype, name, {
    configurable: true,
    get(this: Instance): unknown {
      return getOption(this[FLOW].core, name)
    },
    set(this: Instance, value: unknown): void {
      setOption(this[FLOW].core, name, value)
    },
  })
}

/** Creates a socket, and sets these of its properties. */
export function createSocket(type: SocketType, properties: Partial<NamedOptions> = {}): Socket {
  const socket = new Socket(type)
  try {
    return Object.assign(socket, properties)
  } catch (error) {
    socket.close()
    throw error
  }
}
