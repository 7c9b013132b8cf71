// Reports that a result is incomplete because some nodes have not answered.

import { comparePeers } from '../base/sort-order.ts'
import { listNames, sanitize } from '../base/wording.ts'
import type { Peer, StatusWatch, Synced } from '../index.ts'

/** Why this node has no connection to a node that its peers know, and what to do. */
export const FIREWALL_ADVICE =
  'there is no connection, so check the power of the other machine. If it is on, firewalls probably block both directions. lyre doctor shows how to open this one'

/** The fields of a JSON reply that say whether it is complete. */
export interface Completeness {
  readonly isComplete: boolean
  readonly missing: readonly Pick<Peer, 'uuid' | 'name' | 'endpoint'>[]
}

export function completenessOf({ isComplete, missing }: Synced): Completeness {
  const sorted = missing.toSorted(comparePeers)
  return {
    isComplete,
    missing: sorted.map(({ uuid, name, endpoint }) => ({ uuid, name, endpoint })),
  }
}

/** The sentence for a result that is not complete. */
export function describeMissing({ missing }: Synced): string {
  if (missing.length === 0) {
    return 'this may be incomplete, because the search for nodes did not end: run lyre doctor'
  }
  const names = missing.toSorted(comparePeers).map(({ name }) => name)
  return `this may be incomplete: no answer from ${sanitize(listNames(names))}`
}

/**
 * The nodes that peers miss, according to the statuses that have arrived so far.
 * @param severities `warning` stands for nodes without a state folder, such as updaters.
 */
export function missingNames(
  statuses: StatusWatch,
  severities: readonly string[] = ['problem'],
): string[] {
  const list = statuses.list()
  const names = list
    .flatMap(({ problems }) => problems)
    .filter(({ code, severity }) => code === 'peer-missing' && severities.includes(severity))
    .map(({ subject }) => subject)
  return [...new Set(names)].filter((name) => !list.some(({ peer }) => peer.name === name)).sort()
}
