// The class Socket, which has what all socket types share.

import { SocketError } from '../../../protocol/sockets/errors.ts'
import type { PatternType } from '../../../protocol/sockets/sockets.ts'
import { type Context, contextStateOf, context as defaultContext } from './context.ts'
import { coreOf, setCore } from './core-socket-lookup.ts'
import { framesOf, type MessageLike } from './messages.ts'
import { Observer } from './observer.ts'
import { assignOptions, checkOptions, defineProperties } from './properties.ts'
import { COMMON_OPTIONS } from './socket-options.ts'
import { CoreSocket } from './sockets/core-socket.ts'

/** The options of a constructor: the properties that can be set, and `context`. */
export type SocketOptions<Type extends Socket> = {
  [Name in keyof Type as Type[Name] extends (...args: never[]) => unknown
    ? never
    : Exclude<
        Name,
        | 'closed'
        | 'events'
        | 'lastEndpoint'
        | 'readable'
        | 'securityMechanism'
        | 'threadSafe'
        | 'type'
        | 'writable'
      >]?: Type[Name]
}

/** In the order of their numbers in libzmq. */
export const SOCKET_TYPES: readonly PatternType[] = [
  'PAIR',
  'PUB',
  'SUB',
  'REQ',
  'REP',
  'DEALER',
  'ROUTER',
  'PULL',
  'PUSH',
  'XPUB',
  'XSUB',
  'STREAM',
]

/**
 * The base of all socket types. Times are in milliseconds. Most options apply only to later calls
 * of `bind()` and `connect()`. A socket keeps the process alive only while a call of it waits.
 */
export abstract class Socket {
  /**
   * How long unsent messages may still leave after `close()`, `disconnect()` or the end of the
   * program. Default: -1, for ever.
   */
  declare linger: number
  /** Whether messages wait only for peers that are connected. Default: false. */
  declare immediate: boolean
  /** Whether `*` and names also stand for IPv6 addresses. Default: false. */
  declare ipv6: boolean
  /** The time before the socket dials again, or -1 for never. Default: 100. */
  declare reconnectInterval: number
  /**
   * If this is above `reconnectInterval`, the reconnect delay doubles after each failure, up to
   * this limit. Default: 0.
   */
  declare reconnectMaxInterval: number
  /** How long TCP may take to connect. Default: 0, as long as the system allows. */
  declare connectTimeout: number
  /** How long the peer may take for each step of the handshake, or 0 for ever. Default: 30,000. */
  declare handshakeInterval: number
  /** The time between two PINGs. Default: 0, none. */
  declare heartbeatInterval: number
  /**
   * A connection is closed if nothing arrives for this long after a PING. Default: -1, which means
   * `heartbeatInterval`.
   */
  declare heartbeatTimeout: number
  /**
   * Asks the peer to close the connection if nothing arrives from us for this long. Default: 0,
   * never.
   */
  declare heartbeatTimeToLive: number
  /**
   * A peer that announces a message with more bytes loses its connection. Default: -1, the limit of
   * the context.
   */
  declare maxMessageSize: number
  /** How many connections may wait until they are accepted. Default: 100. */
  declare backlog: number
  /** 1 switches on the keepalive of TCP. Default: -1. */
  declare tcpKeepalive: number
  /** Seconds before the first keepalive. Default: -1, as the system has it. */
  declare tcpKeepaliveIdle: number
  /**
   * Whether peers need a name and a password that the ZAP handler accepts. PLAIN does not encrypt.
   */
  declare plainServer: boolean
  declare plainUsername: string | null
  declare plainPassword: string | null
  /**
   * Whether this is the side of CURVE whose public key the peers know. It needs `curveSecretKey`.
   */
  declare curveServer: boolean
  /** Our public key in Z85. Lyre computes it from `curveSecretKey`. */
  declare curvePublicKey: string | null
  /** Our secret key in Z85. */
  declare curveSecretKey: string | null
  /** The public key of the server in Z85. It makes this socket a client of CURVE. */
  declare curveServerKey: string | null
  /**
   * The domain in requests to the ZAP handler. With it, the handler is also asked about peers
   * without a mechanism.
   */
  declare zapDomain: string | null
  /**
   * Whether a socket with `zapDomain` refuses all peers while there is no ZAP handler. Default:
   * false.
   */
  declare zapEnforceDomain: boolean
  /** The mechanism that the options have chosen. */
  declare readonly securityMechanism: null | 'plain' | 'curve' | 'gssapi'
  /** The address of the last `bind()` or `connect()`, with the port that the system chose. */
  declare readonly lastEndpoint: string | null
  /** Always false. */
  declare readonly threadSafe: boolean
  /** Not supported: setting it throws. */
  declare socksProxy: string | null
  /** Not supported: setting it throws. Bind the address or the name of the interface instead. */
  declare interface: string | null
  /** Not supported: setting it throws. A ZAP handler gets the address of each peer. */
  declare tcpAcceptFilter: string | null
  /** Ignored. */
  declare affinity: number
  /** Ignored. */
  declare rate: number
  /** Ignored. */
  declare recoveryInterval: number
  /** Ignored. */
  declare tcpKeepaliveCount: number
  /** Ignored. */
  declare tcpKeepaliveInterval: number
  /** Ignored. */
  declare tcpMaxRetransmitTimeout: number
  /** Ignored. */
  declare typeOfService: number
  /** Ignored. */
  declare multicastMaxTransportDataUnit: number
  /** Ignored. */
  declare vmciBufferSize: number
  /** Ignored. */
  declare vmciBufferMinSize: number
  /** Ignored. */
  declare vmciBufferMaxSize: number
  /** Ignored. */
  declare vmciConnectTimeout: number
  /** Ignored. */
  declare loopbackFastPath: boolean

  readonly #context: Context
  #events: Observer | undefined

  /** @param type the number of the type in libzmq. */
  protected constructor(type: number, options: object = {}) {
    if (typeof type !== 'number') throw new TypeError('Socket type must be a number')
    checkOptions(options)
    const { context = defaultContext, ...others } = options as { readonly context?: Context }
    const name = SOCKET_TYPES[type]
    if (name === undefined) throw new SocketError('EINVAL')
    const core = new CoreSocket(name, contextStateOf(context))
    this.#context = context
    setCore(this, core)
    try {
      assignOptions(this, others)
    } catch (error) {
      core.close()
      throw error
    }
  }

  /** The number of the type in libzmq. */
  get type(): number {
    return SOCKET_TYPES.indexOf(coreOf(this).type)
  }

  get context(): Context {
    return this.#context
  }

  /** What happens to the connections of this socket, from the first use of this property on. */
  get events(): Observer {
    this.#events ??= new Observer(this)
    return this.#events
  }

  get closed(): boolean {
    return coreOf(this).isClosed
  }

  /** Whether `receive()` would not wait. */
  get readable(): boolean {
    return coreOf(this).isReadable
  }

  /** Whether `send()` would not wait. */
  get writable(): boolean {
    return coreOf(this).isWritable
  }

  /**
   * Accepts peers at an address such as `tcp://*:5555`, `ipc:///run/jobs` or `inproc://jobs`. Await
   * it before the next bind().
   */
  bind(address: string): Promise<void> {
    return coreOf(this).bind(checkAddress(address))
  }

  /** Like `bind()`, but `lastEndpoint` has the port when it returns. */
  bindSync(address: string): void {
    coreOf(this).bindSync(checkAddress(address))
  }

  /** Stops accepting peers at an address, and disconnects the peers that connected to it. */
  unbind(address: string): Promise<void> {
    return coreOf(this).unbind(checkAddress(address))
  }

  unbindSync(address: string): void {
    coreOf(this).unbindSync(checkAddress(address))
  }

  /**
   * Dials an address in the background, and again whenever the connection ends. The peer need not
   * be there yet.
   */
  connect(address: string): void {
    coreOf(this).connect(checkAddress(address))
  }

  /** Ends a `connect()`. Unread messages of that peer are dropped. */
  disconnect(address: string): void {
    coreOf(this).disconnect(checkAddress(address))
  }

  /**
   * Waiting calls fail with `EAGAIN`, and `for await` ends. Unsent messages can still leave within
   * `linger`.
   */
  close(): void {
    coreOf(this).close()
  }

  /**
   * Socket types that can send make this method public. On other types it rejects with `ENOTSUP`.
   */
  protected send(message: MessageLike | MessageLike[]): Promise<void> {
    return coreOf(this).send(framesOf(message))
  }
}

defineProperties(Socket, COMMON_OPTIONS, coreOf)

export function checkAddress(address: unknown): string {
  if (typeof address !== 'string') throw new TypeError('Address must be a string')
  return address
}
