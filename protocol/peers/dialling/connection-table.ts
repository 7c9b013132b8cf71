// Knows which connections belong to which peer, and is the only place that changes that. A peer has
// an outbound connection, over which this node sends, and an inbound connection, over which the
// peer sends. One connection may be both (harmony.md 5.11).
// Spec: harmony.md 2.10.

import type { Queue } from '../../base/queue.ts'
import type { DeliveryConfirmations } from '../delivery/delivery-confirmations.ts'
import type { Effect, Up } from '../effects.ts'
import type { AwakeClock } from '../liveness/awake-clock.ts'
import type { QuietPeerQueue } from '../liveness/quiet-peer-queue.ts'
import type { ConnectionId, Outbound } from '../peer/connection-states.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { DialScheduler } from './dial-scheduler.ts'

/** The components of the peer machine that are notified when an outbound connection changes. */
interface Listeners {
  readonly clock: AwakeClock
  readonly confirmations: DeliveryConfirmations
  readonly dials: DialScheduler
  readonly effects: Queue<Effect>
  readonly quietPeers: QuietPeerQueue
}

/** Whether the other side dialled a connection. */
export function isAccepted(connection: ConnectionId): boolean {
  return connection < 0
}

/**
 * The connections whose peer is known. Until then, an accepted connection is in PendingConnections.
 */
export class ConnectionTable {
  readonly #listeners: Listeners
  readonly #peers = new Map<ConnectionId, PeerRecord>()
  /**
   * The peer that owns each endpoint. There is only one, because an inbox keeps only one connection
   * from this node.
   */
  readonly #owners = new Map<string, PeerRecord>()
  #dialCount = 0

  constructor(listeners: Listeners) {
    this.#listeners = listeners
  }

  get count(): number {
    return this.#peers.size
  }

  peerAt(connection: ConnectionId): PeerRecord | undefined {
    return this.#peers.get(connection)
  }

  /** The peer that is connected or dialled at an endpoint. */
  ownerOf(endpoint: string): PeerRecord | undefined {
    return this.#owners.get(endpoint)
  }

  // Outbound connections.

  /**
   * Begins a dial to the endpoint of a peer.
   * @returns its connection.
   */
  dial(peer: PeerRecord): ConnectionId {
    const connection = ++this.#dialCount
    const { outbound } = peer
    const downAt = 'downAt' in outbound ? outbound.downAt : this.#listeners.clock.now
    this.#occupy(peer, { state: 'dialling', connection, downAt })
    return connection
  }

  /** The dial has reached its peer. */
  handleReached(
    peer: PeerRecord,
    connection: ConnectionId,
    { uuid, answers, localAddress }: Up,
  ): void {
    this.#listeners.dials.end(peer, { isAnswered: true })
    peer.outbound = { state: 'own', connection, answers, localAddress }
    peer.hasNamedInbox = uuid !== undefined
  }

  /** The connection that came from a peer becomes its outbound connection. */
  share(peer: PeerRecord, connection: ConnectionId): void {
    this.#listeners.dials.remove(peer)
    peer.outbound = { state: 'shared', connection }
    peer.hasNamedInbox = true
    this.#listeners.effects.push({ type: 'share', connection })
  }

  /**
   * Moves our outbound connection from one peer record to another, because it turned out to lead to
   * `to`.
   */
  handOver(from: PeerRecord, to: PeerRecord): void {
    const { outbound } = from
    if (outbound.state !== 'own') return
    this.#listeners.confirmations.handOver(from, to)
    this.#detach(from)
    this.#listeners.dials.remove(to)
    this.#occupy(to, outbound)
    to.hasNamedInbox = false
  }

  #occupy(peer: PeerRecord, outbound: Outbound & { readonly state: 'dialling' | 'own' }): void {
    peer.outbound = outbound
    this.#peers.set(outbound.connection, peer)
    this.#owners.set(peer.endpoint, peer)
  }

  // Inbound connections.

  /**
   * A peer has sent its HELLO over a connection. If our outbound connection is not up, its downtime
   * counts from now.
   */
  accept(peer: PeerRecord, connection: ConnectionId): void {
    const { outbound } = peer
    if ('downAt' in outbound) peer.outbound = { ...outbound, downAt: this.#listeners.clock.now }
    this.#peers.set(connection, peer)
    peer.inboundId = connection
  }

  /** A peer sends over another connection from now on. */
  replaceInbound(peer: PeerRecord, connection: ConnectionId, reason: string): void {
    this.closeInbound(peer, reason)
    this.#peers.set(connection, peer)
    peer.inboundId = connection
  }

  // Closing.

  /** Closes the outbound connection of a peer, or ends its dial. */
  closeOutbound(peer: PeerRecord, reason: string): void {
    if (peer.outbound.state !== 'down') this.close(peer.outbound.connection, reason)
  }

  /** Closes the connection over which a peer sends. */
  closeInbound(peer: PeerRecord, reason: string): void {
    if (peer.inboundId !== undefined) this.close(peer.inboundId, reason)
  }

  /** Closes any connection. */
  close(connection: ConnectionId, reason: string): void {
    this.handleLoss(connection)
    this.#listeners.effects.push({ type: 'close', connection, reason })
  }

  /** A connection is no longer there. */
  handleLoss(connection: ConnectionId): void {
    const peer = this.#peers.get(connection)
    if (peer === undefined) return
    this.#peers.delete(connection)
    if (connection === peer.inboundId) peer.inboundId = undefined
    if (connection === peer.outbound.connection) this.#detach(peer)
  }

  #detach(peer: PeerRecord): void {
    const { clock, confirmations, dials, quietPeers } = this.#listeners
    const { outbound, endpoint } = peer
    if (outbound.state === 'dialling') dials.end(peer, { isAnswered: false })
    if (this.#owners.get(endpoint) === peer) this.#owners.delete(endpoint)
    confirmations.remove(peer)
    quietPeers.remove(peer, this.#listeners.clock.now)
    peer.outbound = { state: 'down', downAt: 'downAt' in outbound ? outbound.downAt : clock.now }
    peer.mailbox.detach()
  }

  /** The node stops. Only the connections that can carry a GOODBYE are remembered. */
  stop(): void {
    this.#owners.clear()
    for (const [connection, { outboundId }] of this.#peers) {
      if (connection !== outboundId) this.#peers.delete(connection)
    }
  }

  /**
   * Forgets the connections that stop() kept.
   * @returns their peers.
   */
  finish(): PeerRecord[] {
    const peers = [...this.#peers.values()]
    this.#peers.clear()
    return peers
  }
}
