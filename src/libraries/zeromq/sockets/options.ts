// The options that sockets honour, with the names and defaults of the package `zeromq`. Times are
// in milliseconds.

import { NO_BYTES } from '../../../../protocol/base/bytes.ts'
import type { PatternOptions } from '../../../../protocol/sockets/pattern.ts'
import { PATTERN_OPTIONS } from '../../../../protocol/sockets/sockets.ts'

type Changeable<Type> = { -readonly [Name in keyof Type]: Type[Name] }

export interface SocketSettings extends Changeable<PatternOptions> {
  /** For `sendTimeout`, `receiveTimeout` and `linger`, -1 means no limit. */
  sendTimeout: number
  receiveTimeout: number
  linger: number
  immediate: boolean
  routingId: Uint8Array
  /** -1: never dial again. */
  reconnectInterval: number
  reconnectMaxInterval: number
  connectTimeout: number
  handshakeInterval: number
  heartbeatInterval: number
  /** -1: the same as `heartbeatInterval`. */
  heartbeatTimeout: number
  heartbeatTimeToLive: number
  /** -1: only the limit of Lyre. */
  maxMessageSize: number
  backlog: number
  ipv6: boolean
  /** 1 enables TCP keepalive. */
  tcpKeepalive: number
  /** In seconds. */
  tcpKeepaliveIdle: number
  mechanism: 'NULL' | 'PLAIN' | 'CURVE'
  /**
   * Whether this socket is the server of the security mechanism. Independent of which side binds or
   * connects.
   */
  isServer: boolean
  plainUsername: Uint8Array
  plainPassword: Uint8Array
  curvePublicKey: Uint8Array
  curveSecretKey: Uint8Array
  curveServerKey: Uint8Array
  zapDomain: Uint8Array
  zapEnforceDomain: boolean
}

export const SOCKET_SETTINGS: Readonly<SocketSettings> = {
  ...PATTERN_OPTIONS,
  sendTimeout: -1,
  receiveTimeout: -1,
  linger: -1,
  immediate: false,
  routingId: NO_BYTES,
  reconnectInterval: 100,
  reconnectMaxInterval: 0,
  connectTimeout: 0,
  handshakeInterval: 30_000,
  heartbeatInterval: 0,
  heartbeatTimeout: -1,
  heartbeatTimeToLive: 0,
  maxMessageSize: -1,
  backlog: 100,
  ipv6: false,
  tcpKeepalive: -1,
  tcpKeepaliveIdle: -1,
  mechanism: 'NULL',
  isServer: false,
  plainUsername: NO_BYTES,
  plainPassword: NO_BYTES,
  curvePublicKey: NO_BYTES,
  curveSecretKey: NO_BYTES,
  curveServerKey: NO_BYTES,
  zapDomain: NO_BYTES,
  zapEnforceDomain: false,
}

export interface ContextSettings {
  /** Whether new sockets linger for ever, or not at all. */
  blocky: boolean
  /** The default of new sockets. */
  ipv6: boolean
  maxSockets: number
  /** The limit for all sockets. */
  maxMessageSize: number
}

export const CONTEXT_SETTINGS: Readonly<ContextSettings> = {
  blocky: true,
  ipv6: false,
  maxSockets: 1_023,
  maxMessageSize: 2 ** 31 - 1,
}
