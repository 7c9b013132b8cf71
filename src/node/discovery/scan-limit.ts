// Which subnets a scan refuses. The findings of a node without a scan need that too.

import { isScannable } from '../../../protocol/discovery/scan-ranges.ts'
import { prefixOf } from '../../../protocol/discovery/subnets.ts'
import type { ChosenInterface } from '../node-addresses.ts'

/** What to do about a subnet that is too large. */
export const SCAN_REMEDY =
  'leave out scan (--scan), and name a node (seeds, --connect) or a gossip hub (gossipConnect, --gossip-connect)'

/** Whether a scan refuses the subnet of an interface. */
export function isTooLarge(chosen: ChosenInterface): boolean {
  return !isScannable(chosen.address, prefixOf(chosen))
}
