// Checks the right to write in a room. Topics are sent over a channel, where the right `shout` is
// not enforced automatically.

import type { Lyre, Peer } from '../../../src/index.ts'
import { hasDevices } from '../../../src/libraries/devices/has-devices.ts'
import { devices } from '../../../src/libraries/devices/index.ts'

/** Whether this node, or a peer, may say a line or set a topic. */
export function maySpeak(lyre: Lyre, room: string, peer?: Peer): boolean {
  return !hasDevices(lyre) || devices(lyre).allows('shout', room, peer)
}
