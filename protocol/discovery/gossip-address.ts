// Chooses the addresses that a node publishes by gossip in place of the host name that it
// advertises, because other nodes do not resolve host names from gossip.
// Spec: gossip.md 3.13.

import { isIpv4, isLinkLocal, isLoopback } from '../base/addresses.ts'

/**
 * Chooses the addresses to publish in place of our advertised host name.
 * @param found the addresses that the name resolves to.
 * @param own the addresses at which the node has an inbox, the default one first.
 */
export function chooseAddresses(
  found: readonly string[],
  own: readonly string[],
): readonly string[] {
  const usable = found.filter((address) => !isLoopback(address) && !isLinkLocal(address))
  const here = own.filter((address) => usable.includes(address))
  if (here.length > 0) return here
  // The name points to a router or host that forwards our port. Sort its addresses, because DNS may
  // return them in any order.
  const isAlike = (address: string) => own.some((one) => isIpv4(one) === isIpv4(address))
  const [forwarder] = usable.filter(isAlike).sort()
  return forwarder === undefined ? own : [forwarder]
}
