// The interface of everything in a node that is not on the path of messages: discovery, logs,
// metrics, the state folder. node-parts.ts lists the parts, and the node calls them. To add a
// feature, implement this interface in a new file and add it to that list.

import type { Uuid } from '../../protocol/base/bytes.ts'
import type { ConnectionChange, PeerEvent, Trace } from '../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import type { Headers } from '../../protocol/zre/zre.ts'
import type { NodeAddresses } from './node-addresses.ts'
import type { WarningEvent } from './warnings/warning-event.ts'

/** An event about a peer, except its messages. */
export type PeerChange = Exclude<PeerEvent, { readonly type: 'whisper' | 'shout' }>

/** A change of a connection to or from a peer. */
export type ConnectionNotice =
  | ConnectionChange
  /** This node begins to dial. */
  | { readonly type: 'dial'; readonly endpoint: string }
  /** This node closes the connection. */
  | { readonly type: 'closed'; readonly reason: string }

/** Why follow() is called. */
export interface AddressChange {
  /** Whether the node's addresses or ports have changed. */
  readonly isElsewhere: boolean
  /**
   * An address has returned, or the machine slept. Sockets may no longer receive anything, so open
   * new ones.
   */
  readonly isBack: boolean
}

/** How late the timer of the node fired. */
export interface Delay {
  readonly lateMs: number
  /** How long the machine or the process slept. 0 if it did not. */
  readonly sleptMs: number
}

/**
 * A part of a node. It lives as long as the node, over all its starts and stops. All members are
 * optional.
 * @typeParam Fields the type of diagnostics(). node-parts.ts checks that it fits.
 */
export interface NodePart<Fields = object> {
  /** Headers for the HELLO of this node, beside those of the application. */
  readonly headers?: Headers

  // The steps of a start and of a stop, in order. Those of a stop also follow a start that has
  // failed halfway.

  /** The node starts, but has no address yet. If this throws or rejects, the start fails. */
  prepare?(): void | Promise<void>
  /** The node has its addresses and listens there. The start waits for the promise. */
  start?(at: NodeAddresses): void | Promise<void>
  /** The node is about to say goodbye. Connections to peers still work. */
  leave?(): void | Promise<void>
  /** The connections to peers are closed. The last part stops first. */
  stop?(lingerMs: number): void | Promise<void>
  /** The start failed. All parts have stopped. */
  handleFailure?(error: unknown): void

  // Changes of the machine.

  /** The addresses of the machine changed, the machine slept, or this part `isPartial`. */
  follow?(at: NodeAddresses, change: AddressChange): void | Promise<void>
  /** Whether start() could not do everything. The node then calls follow() every two seconds. */
  readonly isPartial?: boolean

  // Timers. If pollTimeout() moves earlier outside of these methods, the part has to call
  // `PartHandlers.sooner`.

  /** When to call handleTimeout(). Infinity: never. */
  pollTimeout?(): number
  /** Handles due timeouts, before Harmony handles its own. May be called before pollTimeout(). */
  handleTimeout?(now: number): void
  /**
   * Called after handleTimeout(), when Harmony has handled the time too. Emit events here: the
   * application may call the node.
   */
  report?(now: number): void
  /** Reports how late the timer fired. Called before each handleTimeout(). */
  handleDelay?(delay: Delay): void
  /** The machine slept. Called after handleTimeout(). */
  handleWake?(now: number): void

  // Events in the node.

  /**
   * A connection changes. Harmony does not know it yet.
   * @param peer the peer at the other end, if it has entered.
   */
  handleConnection?(
    connection: ConnectionId,
    change: ConnectionNotice,
    peer: Uuid | undefined,
  ): void
  /** Called for each peer event except messages, before the application gets it. */
  handlePeer?(event: PeerChange, now: number): void
  /** Called for each warning, before the application gets it. */
  handleWarning?(warning: WarningEvent): void
  handleTrace?(trace: Trace, now: number): void

  /** The fields of this part in `lyre.diagnostics()`. */
  diagnostics?(): Fields
}

/** The callbacks from a part to its node. */
export interface PartHandlers {
  /** The current time, in step with the time that Harmony gets. */
  readonly now: () => number
  /** Call this after each command to Harmony. */
  readonly run: () => void
  /** Tells the node to reset its timer, because pollTimeout() may have moved earlier. */
  readonly rearmTimer: () => void
}
