// The exports of `lyre/devices`: a key for each machine, and a signed list of who may do what.

import { deviceNodeOf } from '../node/devices/parts.ts'
import type { Lyre } from '../node/lyre.ts'
import { systemHost } from '../system/index.ts'
import { Devices } from './devices.ts'
import { type Founded, type InitOptions, initDevicesAt } from './founding.ts'

export { RIGHTS, type Right, type Rule } from '../../protocol/devices/rights.ts'
export type { DeviceChanges } from './devices.ts'
export type { Founded, InitOptions, KeyFiles } from './founding.ts'
export type { DeviceListing, ListedDevice, ListedRole } from './listing.ts'
export type { Spread, SpreadOptions } from './spread.ts'
export type { Devices }

/** The list of devices of a node: `await devices(lyre).revoke('bed-7')`. @throws UsageError if the node has no device key. */
export function devices(lyre: Lyre): Devices {
  return new Devices(lyre)
}

/** Whether a node has a device key, and so a list. */
export function hasDevices(lyre: Lyre): boolean {
  return deviceNodeOf(lyre) !== undefined
}

/**
 * Begins a list of devices with this machine as its owner, as `lyre devices init` does. It also creates the network key if there is none.
 * @throws UsageError if an option is wrong, the machine is a device already, or a file cannot be written.
 */
export function initDevices(options: InitOptions): Promise<Founded> {
  return initDevicesAt(systemHost, options)
}
