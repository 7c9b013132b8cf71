// Implements readHeldMap(): reads the entries that are quarantined because they come from another
// network.

import { decodedOf, type Hash } from '../../../protocol/maps/entry.ts'
import { isMapName } from '../../../protocol/maps/maps.ts'
import { type Lyre, UsageError } from '../kit.ts'
import { FOLDER } from './map-file.ts'
import { NetworkQuarantine } from './network-quarantine.ts'
import type { HeldMap } from './types.ts'

/** See `readHeldMap()`. */
export async function readHeld(
  hash: Hash,
  lyre: Lyre,
  name: string,
  state: string,
): Promise<HeldMap | undefined> {
  if (lyre?.disk === undefined || !isMapName(name) || typeof state !== 'string' || state === '') {
    throw new UsageError('readHeldMap() takes a node, the name of a map, and a state folder')
  }
  const quarantine = new NetworkQuarantine(
    lyre.disk,
    hash,
    lyre.disk.path.join(state, FOLDER),
    name,
  )
  const entries = (await quarantine.readHeld())?.map(({ entry, leftMs }) => ({
    key: entry.key,
    value: leftMs > 0 ? decodedOf(entry) : undefined,
    ...(leftMs > 0 && Number.isFinite(leftMs) && { expiresInMs: Math.ceil(leftMs) }),
  }))
  entries?.sort((one, other) => (one.key < other.key ? -1 : 1))
  return entries && { entries, drop: () => quarantine.removeHeld() }
}
