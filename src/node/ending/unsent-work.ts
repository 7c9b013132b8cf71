// The texts of the warning `work-unsent`.

import { listNames } from '../../base/wording.ts'

export function describeUnconfirmed(what: string, names: readonly string[]): string {
  return `the node stops without a confirmation of ${what} from ${listNames(names)}, so that may be lost: give stop() a longer lingerMs`
}

export function describeEarlyStop(what: string): string {
  return `${what} reached nobody, because the node stops while it still searches for its peers: await lyre.synced() before stop(), or give stop() a longer lingerMs`
}

export function describeLoneStop(what: string): string {
  return `${what} reached nobody, because the node stops without having met a peer: check its network, or await lyre.waitForPeers(1) before stop()`
}

export function describeExit(works: readonly string[]): string {
  return `the process exits while its node runs, so ${listNames([...new Set(works)])} may be lost: await lyre.stop() first`
}
