/**
 * The sockets of ZeroMQ without native code, with the API of version 5 of the package `zeromq`.
 * @module lyre/zeromq/v5-compat
 */

import { context } from '../context.ts'
import { curveKeyPair } from '../index.ts'

export { version } from '../index.ts'
export type { MessageLike } from '../messages.ts'
export * from './constants.ts'
export type { Callback } from './message-flow.ts'
export { events } from './monitor.ts'
export { type NamedOptions, options } from './options.ts'
export { proxy } from './proxy.ts'
export {
  createSocket,
  createSocket as socket,
  Socket,
  type SocketConstructor,
  type SocketType,
  types,
} from './socket.ts'

/**
 * The options of the one context that all sockets use. It is also the default context of
 * `lyre/zeromq`.
 */
export class Context {
  private constructor() {
    throw new TypeError('All sockets use one context. Call the static methods of Context instead.')
  }

  static getMaxSockets(): number {
    return context.maxSockets
  }

  static setMaxSockets(count: number): void {
    context.maxSockets = count
  }

  static getMaxThreads(): number {
    return context.ioThreads
  }

  /** Only keeps the value, because Lyre has no threads for I/O. */
  static setMaxThreads(count: number): void {
    context.ioThreads = count
  }
}

/** Creates random keys for CURVE, as 40 characters of Z85 each. */
export function curveKeypair(): { public: string; secret: string } {
  const { publicKey, secretKey } = curveKeyPair()
  return { public: publicKey, secret: secretKey }
}
