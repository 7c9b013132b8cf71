// The networks of a run that share a subnet. Most runs have one open network. The workload `sealed` has several.

import type { NetworkKey } from '../../src/security/network-key.ts'
import { drawNetworkKey, succeed } from '../../src/security/network-key.ts'
import { createCiphers } from '../world/ciphers.ts'
import type { Random } from '../world/random.ts'

/** A network. Its nodes meet only each other. */
export interface RunNetwork {
  readonly name: string
  /** Each node has one of these keys. They accept each other. Empty: the network is open. */
  readonly keys: readonly NetworkKey[]
}

/** The network of all nodes in most workloads. */
export const OPEN_NETWORK: RunNetwork = { name: 'open', keys: [] }

/** Draws a network key from the seed. Only simulated nodes can use it. */
export function drawSimulatedKey(random: Random): NetworkKey {
  return drawNetworkKey(createCiphers((count) => random.bytes(count)))
}

/** Draws a sealed network whose key was replaced. Some nodes still have only the former key. */
export function drawRotatedNetwork(random: Random): RunNetwork {
  const ciphers = createCiphers((count) => random.bytes(count))
  const former = drawNetworkKey(ciphers)
  // No run lasts until then.
  const current = succeed(ciphers, former, Number.MAX_SAFE_INTEGER)
  return { name: 'members', keys: [former, current] }
}

/** Draws a sealed network whose nodes all have the same key. */
export function drawSealedNetwork(random: Random): RunNetwork {
  return { name: 'neighbours', keys: [drawSimulatedKey(random)] }
}
