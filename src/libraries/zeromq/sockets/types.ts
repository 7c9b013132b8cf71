// The interfaces between a socket, its context and its transports.

import type { ZapMechanism, ZapVerdict } from '../../../../protocol/security/zap.ts'
import type { Pattern } from '../../../../protocol/sockets/pattern.ts'
import type { PatternType } from '../../../../protocol/sockets/sockets.ts'
import type { Mechanism } from '../../../../protocol/zmtp/mechanism.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import type { TurnBudget } from './event-loop-budget.ts'
import type { Event } from './events.ts'
import type { ContextSettings, SocketSettings } from './options.ts'
import type { SendHold } from './send-hold-after-block.ts'
import type { Sessions } from './session-registry.ts'

/** The state that all sockets of a context share. */
export interface ContextState {
  readonly host: SocketHost
  readonly settings: ContextSettings
  /** By the name before `://`. */
  readonly transports: Map<string, Transport>
  readonly sessions: Sessions
  readonly sendHold: SendHold
  /**
   * Shared, because with one budget per socket, a loop over two sockets would pass only one message
   * in two turns of a busy program.
   */
  readonly budget: TurnBudget
  socketCount: number
}

/**
 * A transport such as `tcp`. Its methods take the part of the address after `://`, and throw a
 * SocketError on failure.
 */
export interface Transport {
  /** @param isUrgent whether the address or the failure is needed at once. */
  bind(path: string, owner: EndpointOwner, isUrgent: boolean): Binding
  connect(path: string, owner: EndpointOwner): Endpoint
  /** Whether a socket has bound this name. ZAP asks `inproc` for its handler. */
  isBound?(path: string): boolean | Promise<boolean>
}

/** The result of one `bind()` or `connect()`. */
export interface Endpoint {
  /** The whole address, without wildcards. */
  readonly address: string
  /**
   * Stops accepting or dialling peers, and closes all sessions. Their unsent messages may linger.
   */
  close(): void
}

export interface Binding extends Endpoint {
  /** Settles when the address is final. Undefined if the address is final from the start. */
  readonly listening?: Promise<void>
}

/** A socket, as one of its endpoints sees it. A transport may pass on a changed copy. */
export interface EndpointOwner {
  readonly context: ContextState
  readonly type: PatternType
  readonly pattern: Pattern
  /** The socket's settings at the time of `bind()` or `connect()`. */
  readonly settings: Readonly<SocketSettings>
  /** The id that a ROUTER or STREAM gave to this peer in `connect()`. */
  readonly peerId?: Uint8Array | undefined
  /**
   * Whether Lyre chose the heartbeats. They must then not close the connection to a busy peer that
   * sends none.
   */
  readonly hasDefaultHeartbeats?: boolean
  /** The present value of the option `linger`. */
  lingerMs(): number
  /**
   * Creates the security mechanism for one connection.
   * @param inner the base mechanism, which carries our ZMTP properties.
   */
  secure(inner: Mechanism): Handshake | Promise<Handshake>
  report(event: Event): void
  /** A connection has read some bytes. */
  handleInput(): void
  /** A peer has finished a handshake that a blocked event loop delayed by this time. */
  handleLatePeer(lateMs: number): void
  /**
   * Prints a warning, once for each message and socket.
   * @param isUrgent see `SocketHost.warn()`.
   */
  warn(message: string, isUrgent?: boolean): void
}

export interface Handshake {
  readonly mechanism: Mechanism
  /**
   * Calls back when the seal of the mechanism may have lapsed.
   * @returns a function that ends this.
   */
  readonly watch?: (listener: () => void) => () => void
  /** Set only if a ZAP handler has to approve the peer. */
  readonly zap?: {
    readonly mechanism: ZapMechanism
    /**
     * Asks the ZAP handler, and calls `answer` asynchronously.
     * @returns a function that cancels the request.
     */
    ask(
      credentials: readonly Uint8Array[],
      address: string,
      answer: (verdict: ZapVerdict) => void,
    ): () => void
  }
}
