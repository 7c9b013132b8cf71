// Whether the peers of a node are on other machines. Local peers prove nothing, because they
// connect even if the network is down.

import { isLoopback } from '../../../../protocol/base/addresses.ts'
import { parseEndpoint } from '../../../../protocol/base/endpoints.ts'
import type { Evidence } from './evidence.ts'
import { isThere } from './text-helpers.ts'

/**
 * `nobody`: the node has no peer. `machine`: it looks for peers on a network, but all its peers run
 * on its own machine.
 */
export type Reach = 'nobody' | 'machine' | 'network'

/** Whether the node has no peers, only peers on its own machine, or peers on the network. */
export function reachOf(evidence: Evidence): Reach {
  const there = evidence.peers.filter(isThere)
  if (there.length === 0) return 'nobody'
  return there.every(({ endpoint }) => isLocalEndpoint(evidence, endpoint)) ? 'machine' : 'network'
}

/** Whether the node has no peer that shows that its network works. */
export function isCutOff(evidence: Evidence): boolean {
  return reachOf(evidence) !== 'network'
}

/** Whether the node uses only loopback. Its machine is then its whole network. */
export function isOnLoopback({ interface: choice }: Evidence): boolean {
  return choice?.chosen.every(({ loopback }) => loopback) ?? true
}

/**
 * Whether an address belongs to this machine, so that a node there does not prove that the network
 * works.
 */
export function isLocalAddress(evidence: Evidence, address: string): boolean {
  if (isOnLoopback(evidence)) return false
  const { chosen = [], skipped = [] } = evidence.interface ?? {}
  return isLoopback(address) || [...chosen, ...skipped].some((own) => own.address === address)
}

/** As isLocalAddress(), for an endpoint. */
export function isLocalEndpoint(evidence: Evidence, endpoint: string): boolean {
  const host = parseEndpoint(endpoint)?.host
  return host !== undefined && isLocalAddress(evidence, host)
}
