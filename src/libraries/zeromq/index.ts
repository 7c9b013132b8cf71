/**
 * The sockets of ZeroMQ without native code, with the API of version 6 of the package `zeromq`.
 * @module lyre/zeromq
 */

import { encodeZ85 } from '../../../protocol/security/certificate.ts'
import { createKeyPair } from '../../host/system/ciphers.ts'
import { systemSocketHost } from '../../host/system/socket-host.ts'

export { Context, type ContextOptions, context } from './context.ts'
export type { Message, MessageLike } from './messages.ts'
export { type EventOfType, type EventSubscriber, type EventType, Observer } from './observer.ts'
export { Proxy } from './proxy.ts'
export type {
  DuplexSocket,
  Readable,
  ReceivingSocket,
  SendingSocket,
  Writable,
} from './send-receive-sockets.ts'
export { Socket, type SocketOptions } from './socket.ts'
export {
  Dealer,
  Pair,
  Publisher,
  Pull,
  Push,
  Reply,
  Request,
  Router,
  type RouterConnectOptions,
  Stream,
  type StreamConnectOptions,
  Subscriber,
  XPublisher,
  XSubscriber,
} from './socket-types.ts'
export type { AuthError, ErrnoError, Event, ProtoError } from './sockets/events.ts'

/** The version of libzmq whose behaviour these sockets have. */
export const version: string = '4.3.5'

/** The optional transports and mechanisms that are available. */
export const capability: Partial<
  Record<'ipc' | 'pgm' | 'tipc' | 'norm' | 'curve' | 'gssapi' | 'draft', boolean>
> = {
  ipc: systemSocketHost.freePath !== undefined,
  pgm: false,
  tipc: false,
  norm: false,
  curve: true,
  gssapi: false,
  draft: false,
}

/** Creates random keys for CURVE, as 40 characters of Z85 each. */
export function curveKeyPair(): { publicKey: string; secretKey: string } {
  const { publicKey, secretKey } = createKeyPair()
  return { publicKey: encodeZ85(publicKey), secretKey: encodeZ85(secretKey) }
}
