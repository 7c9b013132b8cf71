// Cleanup of connections, messages and peer records. Each of these has to update several parts of the core.

import type { Uuid } from '../base/bytes.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord } from './peer-record.ts'
import type { PendingConnection } from './pending-connections.ts'

/** Closes an accepted connection that belongs to no peer yet. */
export function closePending(core: Core, pending: PendingConnection, reason: string): void {
  core.trace({ type: 'arrival-closed', uuid: pending.uuid, reason })
  core.pendingConnections.remove(pending)
  if (pending.hello !== undefined) core.probes.dismiss(pending)
  core.connections.close(pending.connection, reason)
}

/** Counts a peer's waiting and unconfirmed messages as lost. Only a trace reports this, not an event. */
export function discardMessages(core: Core, peer: PeerRecord): void {
  const count = peer.mailbox.plainCount
  const lost = peer.mailbox.forsake() + peer.mailbox.clear()
  if (lost > 0) core.trace({ type: 'lost', uuid: peer.uuid, reason: `${lost} messages`, count })
}

/** Removes all data of a peer. @param uuid if the peer was a seed, the node that was found there. */
export function forget(core: Core, peer: PeerRecord, reason: string, uuid?: Uuid): void {
  const { endpoint, isSeed, contact } = peer
  core.search.unreached.keepHello(peer)
  core.search.unreached.keepFailure(peer)
  core.connections.closeOutbound(peer, reason)
  core.connections.closeInbound(peer, reason)
  const newcomer = core.probes.close(peer)?.newcomer
  if (newcomer !== undefined) closePending(core, newcomer, reason)
  core.dials.remove(peer)
  core.jams.remove(peer)
  core.strangers.forget(peer)
  core.greeted.handleForgotten(peer)
  discardMessages(core, peer)
  if (core.peers.delete(peer.uuid) && peer.source === 'seed') core.seedCount--
  core.trace({ type: 'forgotten', uuid: peer.uuid, endpoint, reason })
  const greeted = contact === 'greeted'
  if (isSeed) core.effects.push({ type: 'seed', endpoint, uuid, greeted, reason })
}
