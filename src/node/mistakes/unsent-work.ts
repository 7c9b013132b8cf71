// The texts of the warning `work-unsent`.

import type { Synced } from '../../../protocol/peers/member-sync.ts'
import { listNames } from '../../base/wording.ts'

/**
 * The warning after a stop has waited for the peers of a channel. Undefined if they have the work.
 * @param node its own name, and whether it has met a peer in the channel.
 */
export function describeUnsent(
  what: string,
  { isComplete, missing }: Synced,
  node: { readonly name: string; readonly hasMetPeer: boolean },
): string | undefined {
  // Peers still list the former run of a program that has crashed.
  const lacking = missing.map(({ name }) => name).filter((name) => name !== node.name)
  if (lacking.length > 0) return describeUnconfirmed(what, lacking)
  if (isComplete || node.hasMetPeer) return undefined
  return `${what} reached nobody, because the node stops while it still searches for its peers: await lyre.synced() before stop(), or give stop() a longer lingerMs`
}

export function describeUnconfirmed(what: string, names: readonly string[]): string {
  return `the node stops without a confirmation of ${what} from ${listNames(names)}, so that may be lost: give stop() a longer lingerMs`
}
