// Finds the maps that peers have open.

import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import { isMapName, MAP_PREFIX } from '../../../protocol/maps/maps.ts'
import {
  checkNode,
  type FindOptions,
  type Found,
  type List,
  type Lyre,
  listsOf,
  peerChannelsOf,
} from '../kit.ts'
import type { PeerMap } from './types.ts'

/**
 * The maps that the present peers have open, sorted by name. It sends nothing. Use findMaps() to
 * wait for all nodes.
 */
export function listMaps(lyre: Lyre): PeerMap[] {
  checkNode(lyre, 'listMaps()')
  return listsOf(lyre).snapshot(mapList(lyre))
}

/**
 * Like listMaps(), but waits until all nodes have answered. The result names those that have not.
 * @throws as `lyre.synced()` does.
 */
export function findMaps(lyre: Lyre, options: FindOptions = {}): Promise<Found<PeerMap>> {
  checkNode(lyre, 'findMaps()')
  return listsOf(lyre).find(mapList(lyre), options)
}

function mapList(lyre: Lyre): List<PeerMap> {
  return {
    snapshotName: 'listMaps()',
    findName: 'findMaps()',
    read: () => knownMaps(lyre),
  }
}

function knownMaps(lyre: Lyre): PeerMap[] {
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
  return lyre.peersInGroup(groupOfMap(name))
}

/** The group of the nodes that have a map open. */
export function groupOfMap(name: string): string {
  return groupOfChannel(MAP_PREFIX + name)
}
