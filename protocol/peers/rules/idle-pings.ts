// Chooses the idle peers that are pinged, so that idle traffic grows with the number of nodes and
// not with its square.
// Spec: harmony.md 4.13.

import { isAccepted } from '../dialling/connection-table.ts'
import { sweepIntervalMs } from '../peer/liveness.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendZmtpPing } from '../sending/outgoing-messages.ts'

/**
 * Pings idle peers that have `detectsDeadConnections`: one per call, round-robin, or all remote
 * ones at once if this node seems firewalled.
 */
export function pingIdlePeers(state: PeerMachineState): void {
  const { now, options } = state
  // A single peer may use our connection just because of a slow start or an outage. If all of them
  // do, we are behind a firewall.
  const isFirewalled = !isDialledFromOutside(state)
  // A peer that sends over our connection is pinged one round earlier, because it may be unable to
  // replace that connection if it dies.
  const roundMs = state.presentCount * sweepIntervalMs(options)
  let next: PeerRecord | undefined
  let longestMs = 0
  for (const peer of state.peers.values()) {
    if (!peer.liveness.isUntested(options, now) || !peer.present || !peer.detectsDeadConnections)
      continue
    if (state.confirmations.requestTo(peer) !== undefined) continue
    const waitedMs = now - peer.liveness.answeredAt + (hasDialled(peer) ? 0 : roundMs)
    if (isFirewalled && state.isRemote(peer)) {
      sendZmtpPing(state, peer)
    } else if (waitedMs > longestMs) {
      next = peer
      longestMs = waitedMs
    }
  }
  if (next !== undefined) sendZmtpPing(state, next)
}

function isDialledFromOutside(state: PeerMachineState): boolean {
  for (const peer of state.peers.values()) {
    if (state.isRemote(peer) && peer.present && hasDialled(peer)) return true
  }
  return false
}

/** Whether a peer sends over a connection that it has dialled. */
function hasDialled({ inboundId }: PeerRecord): boolean {
  return inboundId !== undefined && isAccepted(inboundId)
}
