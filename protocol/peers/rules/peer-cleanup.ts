// Cleanup of connections, messages and peer records. Each of these has to update several parts of
// the state.

import type { Uuid } from '../../base/bytes.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import type { PendingConnection } from '../pending-connections.ts'

/** Closes an accepted connection that belongs to no peer yet. */
export function closePending(
  state: PeerMachineState,
  pending: PendingConnection,
  reason: string,
): void {
  state.trace({ type: 'arrival-closed', uuid: pending.uuid, reason })
  state.pendingConnections.remove(pending)
  if (pending.hello !== undefined) state.probes.dismiss(pending)
  state.connections.close(pending.connection, reason)
}

/**
 * Counts a peer's waiting and unconfirmed messages as lost. Only a trace reports this, not an
 * event, and only if one came from the program. A stop does not wait for the confirmation of other
 * messages, such as the answers of a search, so they would warn of a loss after each short run.
 * @returns the number that it has reported.
 */
export function discardMessages(state: PeerMachineState, { uuid, mailbox }: PeerRecord): number {
  const { plainCount: count, unhandledCount, tracked, settledContentCount } = mailbox
  const isOfProgram =
    count + unhandledCount > 0 || Math.max(tracked.message, tracked.result) > settledContentCount
  const lost = mailbox.endSession() + mailbox.clear()
  if (lost === 0 || !isOfProgram) return 0
  state.trace({ type: 'lost', uuid, reason: `${lost} messages`, count })
  return lost
}

/**
 * Removes all data of a peer.
 * @param uuid if the peer was a seed, the node that was found there.
 */
export function forget(
  state: PeerMachineState,
  peer: PeerRecord,
  reason: string,
  uuid?: Uuid,
): void {
  const { endpoint, isSeed, session } = peer
  state.discoveryProgress.unreached.keepHello(peer)
  state.discoveryProgress.unreached.keepFailure(peer)
  state.connections.closeOutbound(peer, reason)
  state.connections.closeInbound(peer, reason)
  const newcomer = state.probes.close(peer)?.newcomer
  if (newcomer !== undefined) closePending(state, newcomer, reason)
  state.dials.remove(peer)
  state.stalledSessions.remove(peer)
  state.evictionCandidates.forget(peer)
  state.greeted.handleForgotten(peer)
  discardMessages(state, peer)
  if (state.peers.delete(peer.uuid) && peer.source === 'seed') state.seedCount--
  state.trace({ type: 'forgotten', uuid: peer.uuid, endpoint, reason })
  const greeted = session === 'hello-sent'
  if (isSeed) state.effects.push({ type: 'seed', endpoint, uuid, greeted, reason })
}
