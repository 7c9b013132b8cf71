// What a mesh gets from its node, and what it tells the node.

import type { LinkChange } from '../../protocol/peers/effects.ts'
import type { Mailbox } from '../../protocol/peers/mailbox.ts'
import type { ConnectionId } from '../../protocol/peers/peer-record.ts'
import type { ZreMessage } from '../../protocol/zre/zre.ts'
import type { ContactWith, LinkOptions } from './link.ts'

/** Who the node is, and how much others can make it store. */
export interface MeshOptions extends LinkOptions {
  /** The most accepted connections whose handshake is not done. */
  readonly handshakesMax: number
  /** The most unsent bytes of a stream. Above it, messages stay in their mailbox, which has limits of its own. */
  readonly backlogBytesMax: number
  /** The most bytes of unfinished and unread messages, over all connections. */
  readonly unreadBytesMax: number
  /** The most unconfirmed bytes of a connection. Above it, messages stay in their mailbox. */
  readonly keptBytesMax: number
}

/**
 * The functions that the mesh calls. While one of its own methods runs, it calls only `mailbox`, `contactWith`, `written` and
 * `sooner`.
 */
export interface MeshHandlers {
  link(connection: ConnectionId, change: LinkChange): void
  /** Bytes arrived. The calls for the messages in them follow with the same `now`, and then heard(). */
  activity(connection: ConnectionId, now: number): void
  message(connection: ConnectionId, message: ZreMessage, now: number): void
  /** All messages that arrived have been reported. */
  heard(): void
  /** @returns the messages to write over a connection. */
  mailbox(connection: ConnectionId): Mailbox | undefined
  /** @returns what a node has to prove to continue its contact over a new connection. */
  readonly contactWith: ContactWith
  /** The mesh wrote as much to the connection as it takes. */
  written(connection: ConnectionId): void
  /** pollTimeout() is now earlier than before. */
  sooner(): void
}
