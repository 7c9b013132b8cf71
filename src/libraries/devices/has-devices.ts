// Lets Lyre's own code ask before it calls devices(), which throws without a device key.

import { deviceNodeOf } from '../../node/devices/device-node.ts'
import type { Lyre } from '../../node/lyre.ts'

/** Whether a node has a device key, and so a list. */
export function hasDevices(lyre: Lyre): boolean {
  return deviceNodeOf(lyre) !== undefined
}
