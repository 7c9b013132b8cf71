// Chooses the idle peers that are pinged, so that idle traffic grows with the number of nodes and not with its square.
// Spec: harmony.md 4.13.

import { isLoopback } from '../base/addresses.ts'
import { parseEndpoint } from '../base/endpoints.ts'
import { isAccepted } from './connections.ts'
import type { Core } from './core.ts'
import { sweepIntervalMs } from './liveness.ts'
import type { PeerRecord } from './peer-record.ts'
import { measure } from './speaking.ts'

/** Pings the watchful peer whose turn it is, and those that cannot wait. */
export function pingInTurn(core: Core): void {
  const { now, options } = core
  const isRemote = remoteTest(core)
  const peers = [...core.peers.values()].filter((peer) => peer.present)
  // A slow start or an outage also makes peers speak over our connection. Behind a firewall, all of them do.
  const isFirewalled = !peers.some((peer) => hasDialled(peer) && isRemote(peer))
  // Such a peer may be unable to replace a dead connection, so it counts as having waited for one more round.
  const roundMs = peers.length * sweepIntervalMs(options)
  let next: PeerRecord | undefined
  let longestMs = 0
  for (const peer of peers) {
    if (!peer.isWatchful || !peer.liveness.isUntested(options, now)) continue
    if (core.confirmations.requestTo(peer) !== undefined) continue
    const waitedMs = now - peer.liveness.answeredAt + (hasDialled(peer) ? 0 : roundMs)
    if (isFirewalled && isRemote(peer)) {
      measure(core, peer)
    } else if (waitedMs > longestMs) {
      next = peer
      longestMs = waitedMs
    }
  }
  if (next !== undefined) measure(core, next)
}

/** Whether a peer speaks over a connection that it has dialled. */
function hasDialled({ inbound }: PeerRecord): boolean {
  return inbound !== undefined && isAccepted(inbound)
}

/** @returns a function that says whether a peer is on another machine. A firewall does not stop the programs of its own one. */
export function remoteTest({ endpoint, ownEndpoints }: Core): (peer: PeerRecord) => boolean {
  const endpoints = [endpoint as string, ...ownEndpoints.map((own) => own.endpoint)]
  const hosts = new Set(endpoints.map((own) => parseEndpoint(own)?.host))
  return ({ addressBook: { reportedBy } }) => !hosts.has(reportedBy) && !isLoopback(reportedBy)
}
