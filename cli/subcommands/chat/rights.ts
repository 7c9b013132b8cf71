// Who may speak in a room. Topics travel over a channel, which the right `shout` does not cover by itself.

import type { Lyre, Peer } from '../../../src/index.ts'
import { devices, hasDevices } from '../../../src/libraries/devices/index.ts'

/** Whether this node, or a peer, may say a line or set a topic. */
export function maySpeak(lyre: Lyre, room: string, peer?: Peer): boolean {
  return !hasDevices(lyre) || devices(lyre).allows('shout', room, peer)
}
