// The list of devices, as a node knows it.

import type { Lyre } from '../../index.ts'
import { hasDevices } from '../../libraries/devices/has-devices.ts'
import { type DeviceListing, devices } from '../../libraries/devices/index.ts'

/** With it, `lyre dev` marks the device of a machine that has left the project file. */
export const FORMER_ROLE = 'lyre-dev-former'

/** The device list, or undefined if the node has no device key. */
export function listingOf(lyre: Lyre): DeviceListing | undefined {
  return hasDevices(lyre) ? devices(lyre).list() : undefined
}
