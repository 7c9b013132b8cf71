// The WiFi of a run: given by its options, or chosen at random if its faults are `swarm`.

import type { Random } from '../world/random.ts'
import { resolveWifi, type WifiOption, type WifiSettings } from '../world/wifi/settings.ts'
import type { WorkloadName } from './workloads.ts'

/** The WiFi of a run, or `none` for cables. */
export type RunWifi = WifiOption | 'none'

/**
 * `swarm` uses WiFi only up to this many nodes, and never with `flood`. On a saturated channel,
 * peers exit without any fault.
 */
const SWARM_NODES_MAX = 20
const SWARM_SHARE = 0.25

/**
 * The part of a plan that has the WiFi. Empty for cables.
 * @throws UsageError if a setting is wrong.
 */
export function planWifi(wifi: RunWifi | undefined): { readonly wifi?: WifiSettings } {
  return wifi === undefined || wifi === 'none' ? {} : { wifi: resolveWifi(wifi) }
}

/** Draws whether the nodes of a `swarm` run use WiFi, and its settings. */
export function drawWifi(
  random: Random,
  { nodes, workload }: { readonly nodes: number; readonly workload: WorkloadName },
): RunWifi {
  if (nodes > SWARM_NODES_MAX || workload === 'flood' || !random.chance(SWARM_SHARE)) return 'none'
  return {
    standard: random.pick(['g', 'n']),
    basicRateMbps: random.pick([1, 6, 24]),
    broadcastLoss: random.pick([0, 0.05, 0.1]),
  }
}
