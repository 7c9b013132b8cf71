// Chooses the idle peers that are pinged, so that idle traffic grows with the number of nodes and not with its square.
// Spec: harmony.md 4.13.

import { isAccepted } from './connections.ts'
import type { Core } from './core.ts'
import { sweepIntervalMs } from './liveness.ts'
import type { PeerRecord } from './peer-record.ts'
import { measure } from './sending.ts'

/** Pings the watchful peer whose turn it is, and those that cannot wait. */
export function pingInTurn(core: Core): void {
  const { now, options } = core
  // A slow start or an outage also makes peers speak over our connection. Behind a firewall, all of them do.
  const isFirewalled = !isDialledFromOutside(core)
  // Such a peer may be unable to replace a dead connection, so it counts as having waited for one more round.
  const roundMs = core.presentCount * sweepIntervalMs(options)
  let next: PeerRecord | undefined
  let longestMs = 0
  for (const peer of core.peers.values()) {
    if (!peer.liveness.isUntested(options, now) || !peer.present || !peer.isWatchful) continue
    if (core.confirmations.requestTo(peer) !== undefined) continue
    const waitedMs = now - peer.liveness.answeredAt + (hasDialled(peer) ? 0 : roundMs)
    if (isFirewalled && core.isRemote(peer)) {
      measure(core, peer)
    } else if (waitedMs > longestMs) {
      next = peer
      longestMs = waitedMs
    }
  }
  if (next !== undefined) measure(core, next)
}

function isDialledFromOutside(core: Core): boolean {
  for (const peer of core.peers.values()) {
    if (core.isRemote(peer) && peer.present && hasDialled(peer)) return true
  }
  return false
}

/** Whether a peer speaks over a connection that it has dialled. */
function hasDialled({ inbound }: PeerRecord): boolean {
  return inbound !== undefined && isAccepted(inbound)
}
