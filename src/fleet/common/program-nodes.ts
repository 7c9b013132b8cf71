// Finds the nodes of the programs on a machine. A program that hangs before it starts its node
// looks healthy to systemd.

import type { Peer } from '../../index.ts'
import { isTab, isVisitor } from '../../visitors/visitor-headers.ts'

/** The IP address of a peer, without brackets, zone and port. */
export function addressOf({ endpoint }: Pick<Peer, 'endpoint'>): string {
  return endpoint.replace(/^tcp:\/\/\[?|(%.*)?\]?:\d+$/g, '')
}

/** The peers at these addresses that are neither commands, such as the updater, nor tabs. */
export function programsAt(peers: readonly Peer[], addresses: readonly string[]): Peer[] {
  return peers.filter(
    (peer) => addresses.includes(addressOf(peer)) && !isVisitor(peer) && !isTab(peer),
  )
}

/**
 * The nodes on the machine of `updater` that have not returned. Counts decide, because a node
 * without a name gets a new one at each start.
 */
export function vanishedBeside(
  updater: Peer,
  before: readonly Peer[],
  now: readonly Peer[],
): Peer[] {
  const addresses = [addressOf(updater)]
  const former = programsAt(before, addresses)
  const present = programsAt(now, addresses)
  if (present.length >= former.length) return []
  return former.filter(({ name }) => !present.some((peer) => peer.name === name))
}
