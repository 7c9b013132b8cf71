// Findings about nodes that run with copies of one state folder.

import { ID_HEADER } from '../../../../protocol/zre/zre.ts'
import type { Finding } from '../../warnings/finding.ts'
import type { Evidence } from './evidence.ts'
import { listOf, peerName } from './text-helpers.ts'

/** A finding for each stable id that several running nodes have. */
export function ofClones({ peers, identity }: Evidence): Finding[] {
  const namesById = new Map<string, string[]>()
  for (const peer of peers) {
    const id = peer.headers?.[ID_HEADER]
    // Skip unconnected peers: after a restart, the peer's previous run is still listed with the
    // same id.
    if (id === undefined || peer.state !== 'entered' || peer.link !== 'up') continue
    const names = namesById.get(id) ?? []
    names.push(peerName(peer))
    namesById.set(id, names)
  }
  return [...namesById].flatMap(([id, names]) => {
    if (id === identity?.id) return ofCopiedState(names, identity.folder)
    return names.length > 1 ? ofCopiedState(names) : []
  })
}

/**
 * The finding `state-copied`.
 * @param folder this node's state folder, if the peers share this node's identity.
 */
export function ofCopiedState(peers: readonly string[], folder?: string): Finding {
  const file = `lyre-identity.json in ${folder ?? 'the state folder (state, --state)'}`
  return {
    code: 'state-copied',
    severity: 'warning',
    seen:
      folder === undefined
        ? `${listOf(peers)} have the same identity: their state folders are copies`
        : `the identity in the state folder ${folder} is also that of ${listOf(peers)}: one folder is a copy`,
    why: 'peers and logs take these machines for one; probably their SD cards are clones',
    remedy: `on all of these machines except one, stop the node, delete ${file}, and start it again; also delete that file from the image of the SD card`,
  }
}
