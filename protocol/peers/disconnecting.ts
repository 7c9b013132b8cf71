// Closes the connections of peers, and forgets peers. All other parts use these functions.

import type { Uuid } from '../base/bytes.ts'
import type { Arrival } from './arrivals.ts'
import type { Core } from './core.ts'
import type { ConnectionId, PeerRecord } from './peer-record.ts'

/** Closes our connection to a peer, or ends its dial. */
export function closeOutbound(core: Core, peer: PeerRecord, reason: string): void {
  const { outbound } = peer
  if (outbound === 0) return
  if (outbound === peer.inbound) peer.inbound = 0
  detach(core, peer)
  close(core, outbound, reason)
}

/** Closes the connection that came from a peer. */
export function closeInbound(core: Core, peer: PeerRecord, reason: string): void {
  const { inbound } = peer
  if (inbound === 0) return
  if (inbound === peer.outbound) detach(core, peer)
  peer.inbound = 0
  close(core, inbound, reason)
}

/** Our connection to a peer ended. */
export function detach(core: Core, peer: PeerRecord): void {
  if (peer.link === 'dialling') core.dials.end(peer, { isAnswered: false })
  else peer.downAt = core.now
  core.addressBook.vacate(peer)
  core.confirmations.remove(peer)
  peer.link = 'down'
  peer.outbound = 0
  peer.measured = undefined
  peer.mailbox.detach()
}

/** Closes any connection. */
export function close(core: Core, connection: ConnectionId, reason: string): void {
  core.connections.delete(connection)
  core.effects.push({ type: 'close', connection, reason })
}

/** Closes an accepted connection that belongs to no peer yet. */
export function closeArrival(core: Core, arrival: Arrival, reason: string): void {
  core.trace({ type: 'arrival-closed', uuid: arrival.uuid, reason })
  core.arrivals.remove(arrival)
  if (arrival.hello !== undefined) core.probes.dismiss(arrival)
  close(core, arrival.connection, reason)
}

/** Connects to a resumable peer again. Its contact goes on. */
export function renewOutbound(core: Core, peer: PeerRecord, reason: string): void {
  core.trace({ type: 'link-lost', uuid: peer.uuid, reason })
  closeOutbound(core, peer, reason)
  core.dials.retrySoon(peer)
}

/** The messages for a peer are lost. The application only sees this in its counters. */
export function abandon(core: Core, peer: PeerRecord): void {
  const lost = peer.mailbox.forsake() + peer.mailbox.clear()
  if (lost > 0) core.trace({ type: 'lost', uuid: peer.uuid, reason: `${lost} messages` })
}

/** Removes all data of a peer. @param uuid if the peer was a seed, the node that was found there. */
export function forget(core: Core, peer: PeerRecord, reason: string, uuid?: Uuid): void {
  const { endpoint, isSeed, contact } = peer
  closeOutbound(core, peer, reason)
  closeInbound(core, peer, reason)
  const newcomer = core.probes.close(peer)?.newcomer
  if (newcomer !== undefined) closeArrival(core, newcomer, reason)
  core.dials.remove(peer)
  core.addressBook.forget(peer)
  abandon(core, peer)
  core.peers.delete(peer.uuid)
  core.trace({ type: 'forgotten', uuid: peer.uuid, endpoint, reason })
  const greeted = contact === 'greeted'
  if (isSeed) core.effects.push({ type: 'seed', endpoint, uuid, greeted, reason })
}
