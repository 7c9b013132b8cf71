// Helpers to recognize a node across its restarts.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'

/**
 * Whether a node has only the first digits of its uuid as its name. A list of devices may put a
 * prefix before them.
 */
export function isNameless({ uuid, name }: Pick<Peer, 'uuid' | 'name'>): boolean {
  return name.slice(name.lastIndexOf('/') + 1) === uuid.slice(0, 6)
}

/**
 * Any node can claim any stable id, so two ids are the same only on one device.
 * @param device the id of that device.
 */
export function ownedId(id: string, device: string | undefined): string {
  return `${id} ${device ?? ''}`
}
