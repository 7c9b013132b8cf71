// Who may speak in a room. Topics travel over a channel, which the right `shout` does not cover by itself.

import { devices, hasDevices } from '../../../src/devices/index.ts'
import type { Lyre, Peer } from '../../../src/index.ts'

/** Why this node, or a peer, may not say a line or set a topic. Undefined if it may. */
export function whyMuted(lyre: Lyre, room: string, peer?: Peer): string | undefined {
  return hasDevices(lyre) ? devices(lyre).refusal('shout', room, peer) : undefined
}
