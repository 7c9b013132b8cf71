// The inputs of the peer machine about connections, and its outputs.

import type { Uuid } from '../base/bytes.ts'
import type { WireErrorCode } from '../base/errors.ts'
import type { Claim } from '../devices/device.ts'
import type { HeartbeatList, HeartbeatListRequest } from '../zmtp/indirect-heartbeat-commands.ts'
import type { SessionNotes } from '../zmtp/session-mechanism.ts'
import type { Frames } from '../zre/zre.ts'
import type { ConnectionId } from './peer/connection-states.ts'
import type { ResendableMessages } from './peer/mailbox.ts'
import type { ExitCause, Peer } from './peer/peer-record.ts'
import type { SessionOffer } from './peer/session-resumption.ts'
import type { Mark } from './peer/written-messages.ts'

/** Something that happened to a connection. */
export type ConnectionChange =
  | {
      readonly type: 'up'
      /** The uuid that the other side sent in its handshake, if any. */
      readonly uuid: Uuid | undefined
      readonly address: string
      /** Whether the peer answers ZMTP PINGs. */
      readonly answers: boolean
      /** This node's own address on the connection, if known. */
      readonly localAddress?: string
      readonly session?: SessionOffer | undefined
      /** The device key that the other side has proved. */
      readonly claim?: Claim | undefined
    }
  | {
      readonly type: 'lost'
      readonly reason: string
      /** Whether the machine is there, but nothing listens at the endpoint. */
      readonly nobodyListens?: boolean
      /** Whether the other side closed the connection in order, and did not reset it. */
      readonly isClosed?: boolean
      /** Whether the other side closed the connection during the handshake. */
      readonly isEarly?: boolean
    }
  | {
      readonly type: 'refused'
      readonly reason: string
      /** The rule that the other side broke. */
      readonly rule?: string
      /** The `code` of the WireError, if it has one. */
      readonly errorCode?: WireErrorCode | undefined
      /** The `unreachableCode` that a peer gets if its dial ends this way. */
      readonly code?: 'list-refused' | 'handshake-lost' | undefined
      /** Whether the two sides have different keys. */
      readonly isKeyMismatch?: boolean
      /** The address of the other side. */
      readonly address?: string
    }
  | {
      readonly type: 'pong'
      readonly roundTripMs: number
      /**
       * The mailbox position at which the PING was sent, if the caller knows it more exactly than
       * the peer machine.
       */
      readonly mark?: Mark | undefined
      /** The bytes that arrived over this connection between the PING and its answer. */
      readonly incomingBytes?: number
    }

/** A connection is ready. */
export type Up = ConnectionChange & { readonly type: 'up' }

/** An event about a peer. */
export type PeerEvent =
  /** A peer is here: both sides can send. */
  | { readonly type: 'enter'; readonly peer: Peer }
  /** A peer has left, or is lost. */
  | {
      readonly type: 'exit'
      readonly peer: Peer
      readonly cause: ExitCause
      /**
       * How many messages the peer may not have received. They are not sent again (harmony.md 5.9).
       */
      readonly lost: number
    }
  /** A peer joined or left a group. */
  | { readonly type: 'join' | 'leave'; readonly peer: Peer; readonly group: string }
  /** A group that this node is in has elected a leader. */
  | { readonly type: 'leader'; readonly peer: Peer; readonly group: string }
  /** A peer sent a message to this node alone. */
  | { readonly type: 'whisper'; readonly peer: Peer; readonly content: Frames }
  /** A peer sent a message to a group that this node is in. */
  | {
      readonly type: 'shout'
      readonly peer: Peer
      readonly group: string
      readonly content: Frames
    }
  /**
   * Nothing has arrived from a peer for `evasiveTimeoutMs`, or for `silentTimeoutMs`. A node emits
   * `heard` if it comes back.
   */
  | { readonly type: 'evasive' | 'silent'; readonly peer: Peer }

/** The result of dialling a seed (harmony.md 8). */
export interface SeedOutcome {
  readonly endpoint: string
  /** The node at the endpoint, if known. */
  readonly uuid: Uuid | undefined
  /** Whether our HELLO was sent. */
  readonly greeted: boolean
  /** Why the dial failed; empty if it did not. */
  readonly reason: string
}

/** Messages of the channel of calls that have never reached a socket (harmony.md 5.21). */
export interface UnsentCalls {
  readonly uuid: Uuid
  /** Each without its mark. */
  readonly contents: readonly Frames[]
}

/** Something that the node did internally, for the option `trace`. */
export interface Trace {
  readonly type: string
  readonly uuid?: Uuid
  readonly endpoint?: string
  readonly reason?: string
  /**
   * With `lost`: how many of the messages came from the application itself, and not from a channel.
   */
  readonly count?: number
}

/** The data that a new connection needs to resume the session of an earlier one. */
export interface Continuation extends SessionNotes {
  /** Messages that were written and may not have been read. */
  readonly resendable: ResendableMessages
  /** How many messages this node has received from the peer. */
  readonly received: number
}

/** A task for the caller, or an event for the application. Handle all effects in order. */
export type Effect =
  | {
      readonly type: 'dial'
      readonly connection: ConnectionId
      readonly endpoint: string
      readonly continues?: Continuation | undefined
    }
  /**
   * `write`: the mailbox has messages. `hold`, `resume`: stop and restart reading. `zmtp-ping`:
   * send a PING. `share`: write the mailbox to this accepted connection from now on, skipping the
   * messages that the peer already has.
   */
  | {
      readonly type: 'write' | 'hold' | 'resume' | 'zmtp-ping' | 'share'
      readonly connection: ConnectionId
    }
  | { readonly type: 'close'; readonly connection: ConnectionId; readonly reason: string }
  /** Send the ZMTP command STOPPING. Emitted only for Lyre peers. */
  | { readonly type: 'stopping'; readonly connection: ConnectionId }
  /** Send this ZMTP command for indirect heartbeats. Emitted only for Lyre peers. */
  | {
      readonly type: 'heartbeat-list'
      readonly connection: ConnectionId
      readonly command: HeartbeatListRequest | HeartbeatList
    }
  /** A wait of the program may be over. */
  | { readonly type: 'check-waits' }
  /** A reader of the program is stuck, or none is any more (links.md 8.1). */
  | { readonly type: 'stuck'; readonly isStuck: boolean }
  /** The exit of that peer is the next effect. */
  | ({ readonly type: 'unsent-calls' } & UnsentCalls)
  | PeerEvent
  | ({ readonly type: 'seed' } & SeedOutcome)
  | { readonly type: 'trace'; readonly trace: Trace }
