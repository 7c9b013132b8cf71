// Finds the maps that peers have open.

import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import { isMapName, MAP_PREFIX } from '../../../protocol/maps/maps.ts'
import { type Lyre, peerChannelsOf } from '../kit.ts'
import type { PeerMap } from './types.ts'

/** The maps that the present peers have open, sorted by name. It sends nothing. */
export function listMaps(lyre: Lyre): PeerMap[] {
  return peerChannelsOf(lyre)
    .flatMap((channel) => (channel.startsWith(MAP_PREFIX) ? channel.slice(MAP_PREFIX.length) : []))
    .filter(isMapName)
    .sort()
    .map((name) => ({
      name,
      nodes: peersOf(lyre, name)
        .map((peer) => peer.name)
        .sort(),
    }))
}

/** The peers that have a map open. */
export function peersOf(lyre: Lyre, name: string): ReturnType<Lyre['peers']> {
  return lyre.peersInGroup(groupOfChannel(MAP_PREFIX + name))
}
