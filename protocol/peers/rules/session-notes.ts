// What two Lyre nodes tell each other about themselves when they resume a session.
// Spec: zmtp.md 10.2 and 11.2.

import { STOPPING_GROUP } from '../../channels/channels.ts'
import type { SessionNotes } from '../../zmtp/session-mechanism.ts'
import type { ConnectionId } from '../peer/connection-states.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { SessionOffer } from '../peer/session-resumption.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { addToGroup } from './incoming-messages.ts'

export function notesFor(state: PeerMachineState, peer: PeerRecord): SessionNotes {
  const stall = state.stalledSessions.claimFor(peer, state.now)
  return {
    ...(stall && { stall }),
    ...(state.groups.own.has(STOPPING_GROUP) && { isStopping: true }),
  }
}

/** Call it before the count of the handshake confirms any message. */
export function handleNotes(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  offer: SessionOffer,
): void {
  state.stalledSessions.handleContinued(peer, offer, state.now)
  if (!peer.present) return
  if (offer.isStopping) addToGroup(state, peer, STOPPING_GROUP)
  // Our own stop may have begun during the handshake.
  if (state.groups.own.has(STOPPING_GROUP)) state.effects.push({ type: 'stopping', connection })
}
