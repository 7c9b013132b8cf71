// The networks of a run that share a subnet. Most runs have one open network. The workload `sealed`
// has several.

import { drawNetworkKey, succeed } from '../../src/node/security/network-key.ts'
import type { RunNetwork } from '../checker/checked-nodes.ts'
import { createCiphers, drawSimulatedKey } from '../world/ciphers.ts'
import type { Random } from '../world/random.ts'

/** Draws a sealed network whose key was replaced. Some nodes still have only the former key. */
export function drawRotatedNetwork(random: Random): RunNetwork {
  const ciphers = createCiphers((count) => random.bytes(count))
  const former = drawNetworkKey(ciphers)
  // The deadline for the former key is so far away that no run reaches it.
  const current = succeed(ciphers, former, Number.MAX_SAFE_INTEGER)
  return { name: 'members', keys: [former, current] }
}

/** Draws a sealed network whose nodes all have the same key. */
export function drawSealedNetwork(random: Random): RunNetwork {
  return { name: 'neighbours', keys: [drawSimulatedKey(random)] }
}
