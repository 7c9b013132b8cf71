// The events of the option `wire`: each message between the node and its peers, changes of
// connections, and how much peers have read. Without that option, the node creates no WireReporter.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { ZreMessage } from '../../../protocol/zre/zre.ts'
import type { Clock } from '../../host/host.ts'
import type { ConnectionNotice, NodePart } from '../node-part.ts'
import type { Passage } from '../transport/traffic-counters.ts'
import { TracedPieces } from './traced-pieces.ts'

/** The fields that all events of the option `wire` have. */
export interface WireMoment {
  /**
   * Milliseconds since 1970, with microseconds as decimals. It never goes back, and does not change
   * when somebody sets the clock of the machine.
   */
  readonly time: number
  /** The uuid of this node. */
  readonly node: Uuid
  /**
   * Positive if this node dialled the connection and sends over it. Negative if it accepted the
   * connection and receives over it.
   */
  readonly connection: ConnectionId
  /** The node at the other end, or null while it is unknown. */
  readonly peer: Uuid | null
}

/**
 * A message was sent or received; the node has not acted on it yet. Do not change its content: it
 * is not a copy.
 */
export interface WireMessage extends WireMoment {
  readonly type: 'message'
  readonly direction: 'in' | 'out'
  /** Bytes of its frames; an estimate in a simulation with fidelity `message`. */
  readonly bytes: number
  readonly message: ZreMessage
}

/** A connection changed. */
export interface WireLink extends WireMoment {
  readonly type: 'link'
  /**
   * `dial`: this node began to dial. `up`: the handshake is done. `lost`: the connection broke.
   * `refused`: one side broke the protocol. `closed`: this node closed it.
   */
  readonly change: 'dial' | 'up' | 'lost' | 'refused' | 'closed'
  /** For `dial` the endpoint, for `up` null, else why the connection ended. */
  readonly reason: string | null
}

/** The peer confirmed that it has read all messages of this connection up to `sequence`. */
export interface WireConfirmation extends WireMoment {
  readonly type: 'confirmed'
  readonly sequence: number
}

/** An event of the option `wire`. */
export type WireEvent = WireMessage | WireLink | WireConfirmation

/** Calls the callback of the option `wire`. */
export class WireReporter implements NodePart {
  readonly #clock: Clock
  readonly #originMs: number
  readonly #uuid: Uuid
  readonly #harmony: Harmony
  readonly #report: (event: WireEvent) => void
  /** The sequence of the last `confirmed` event of each connection. */
  readonly #read = new Map<ConnectionId, number>()
  /**
   * The peer of each connection, because Harmony has already forgotten it when a stopping node says
   * goodbye.
   */
  readonly #peers = new Map<ConnectionId, Uuid>()
  readonly #pieces = new Map<Uuid | null, Record<Passage['direction'], TracedPieces>>()

  constructor(
    clock: Clock,
    { uuid, harmony }: { readonly uuid: Uuid; readonly harmony: Harmony },
    report: (event: WireEvent) => void,
  ) {
    this.#clock = clock
    this.#originMs = clock.wall() - clock.now()
    this.#uuid = uuid
    this.#harmony = harmony
    this.#report = report
  }

  readonly tap = (passage: Passage): void => {
    const { direction, connection } = passage
    const moment = this.#moment(connection)
    const shown = this.#piecesOf(moment.peer, passage)[direction].pass(passage)
    if (shown === undefined) return
    const { bytes, message } = shown
    this.#report({ type: 'message', ...moment, direction, bytes, message: plain(message) })
  }

  handleConnection(connection: ConnectionId, change: ConnectionNotice): void {
    const { type } = change
    switch (type) {
      case 'pong':
        return
      case 'dial':
        this.#reportConnection(connection, type, change.endpoint)
        break
      case 'up':
        this.#read.delete(connection)
        // On an accepted connection, the handshake carries the uuid of the node that dialled.
        if (change.uuid !== undefined) this.#peers.set(connection, change.uuid)
        this.#reportConnection(connection, type, null)
        break
      default:
        this.#reportConnection(connection, type, change.reason)
        this.#read.delete(connection)
        this.#peers.delete(connection)
        for (const uuid of this.#pieces.keys())
          if (uuid === null || this.#harmony.peer(uuid) === undefined) this.#pieces.delete(uuid)
    }
  }

  /** A peer answered, so it may have confirmed more messages. */
  handleAnswer(connection: ConnectionId): void {
    const read = this.#harmony.readTo(connection)
    if (read === undefined || this.#read.get(read.connection) === read.sequence) return
    this.#read.set(read.connection, read.sequence)
    const { sequence } = read
    this.#report({ type: 'confirmed', ...this.#moment(read.connection), sequence })
  }

  /** A HELLO begins a session, which has none of the earlier pieces. */
  #piecesOf(
    peer: Uuid | null,
    { direction, message }: Passage,
  ): Record<Passage['direction'], TracedPieces> {
    const pieces = this.#pieces.get(peer) ?? { in: new TracedPieces(), out: new TracedPieces() }
    if (message.type === 'hello') pieces[direction] = new TracedPieces()
    this.#pieces.set(peer, pieces)
    return pieces
  }

  #moment(connection: ConnectionId): WireMoment {
    const time = Math.round((this.#originMs + this.#clock.now()) * 1_000) / 1_000
    const known = this.#harmony.uuidAt(connection)
    if (known !== undefined) this.#peers.set(connection, known)
    const peer = known ?? this.#peers.get(connection) ?? null
    return { time, node: this.#uuid, connection, peer }
  }

  #reportConnection(
    connection: ConnectionId,
    change: WireLink['change'],
    reason: string | null,
  ): void {
    this.#report({ type: 'link', ...this.#moment(connection), change, reason })
  }
}

/** A message without the fields that it only needs in the queue. */
function plain(message: ZreMessage): ZreMessage {
  if (!('referenceCount' in message)) return message
  const queued = message as ZreMessage & Record<string, unknown>
  const { referenceCount: _, bytes: __, isTimed: ___, ...rest } = queued
  return rest as ZreMessage
}
