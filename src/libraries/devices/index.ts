/**
 * A key for each machine, and a signed list of who may do what.
 * @module lyre/devices
 */

import { systemHost } from '../../host/system/index.ts'
import { Lyre } from '../../node/lyre.ts'
import type { Admitted, OwnerKeys } from '../../node/pairing/admission-owner.ts'
import type { PairingPlace } from '../../node/pairing/pairing.ts'
import { checkReachable } from '../kit.ts'
import { Devices } from './devices.ts'
import { type Founded, type InitOptions, initDevicesAt } from './init-devices.ts'
import { createInvitationAt, type InvitationTerms } from './invitation-file.ts'
import { type AcceptOptions, acceptInvitationAt } from './invitation-newcomer.ts'
import { type AdmitOptions, admitInvitedAt, type Places } from './invitation-owner.ts'
import { openRecoveryAt, Recovery, type RecoveryOptions } from './recovery.ts'

export { RIGHTS, type Right, type Rule } from '../../../protocol/devices/rights.ts'
export type { Some } from '../../node/devices/list-editor.ts'
export type { LostChange } from './changes-by-removed-owners.ts'
export type { DeviceChanges } from './devices.ts'
export type { Founded, InitOptions, KeyFiles } from './init-devices.ts'
export type { Spread, SpreadOptions } from './list-propagation.ts'
export type { DeviceListing, ListedDevice, ListedRole } from './listing.ts'
export {
  type AcceptOptions,
  type AdmitOptions,
  Devices,
  type InvitationTerms,
  type Places,
  Recovery,
  type RecoveryOptions,
}

const HERE: PairingPlace = {
  host: systemHost,
  createLyre: (options) => new Lyre(options, systemHost),
}

/**
 * The list of devices of a node: `await devices(lyre).revoke('bed-7')`.
 * @throws UsageError if the node has no device key.
 */
export function devices(lyre: Lyre): Devices {
  checkReachable(lyre, 'devices()')
  return new Devices(lyre)
}

/**
 * Begins a list of devices with this machine as its owner, as `lyre devices init` does. It also
 * creates the network key if there is none.
 * @throws UsageError if an option is wrong, the machine is a device already, or a file cannot be
 *   written.
 */
export function initDevices(options: InitOptions): Promise<Founded> {
  return initDevicesAt(systemHost, options)
}

/**
 * Writes an invitation, as `lyre devices invite` does. Machines with a copy of it are admitted
 * while admitInvited() runs.
 * @throws UsageError if an option is wrong, this machine is no owner, or the file exists.
 */
export function createInvitation(
  path: string,
  options: InvitationTerms & OwnerKeys,
): Promise<void> {
  return createInvitationAt(systemHost, path, options)
}

/**
 * Admits the machines that have an invitation, as `lyre pair --invitation` does. It resolves when
 * one of them has taken the last place, or after `forMs`.
 * @throws UsageError if an option is wrong or this machine is no owner; the reason of the signal.
 */
export function admitInvited(path: string, options: AdmitOptions): Promise<Places> {
  return admitInvitedAt(HERE, path, options)
}

/**
 * Waits until an owner admits this machine, saves its keys, and deletes the invitation, as
 * `lyre pair --join --invitation` does. On a machine that is admitted already, it resolves at once.
 * @throws UsageError if an option is wrong or a file cannot be written, TimeoutError after
 *   `timeoutMs`; the reason of the signal.
 */
export function acceptInvitation(path: string, options: AcceptOptions): Promise<Admitted> {
  return acceptInvitationAt(HERE, path, options)
}

/**
 * Gathers the list from the devices, so that this machine can become an owner, as
 * `lyre devices recover` does.
 * @throws UsageError if an option or the recovery key is wrong, TimeoutError if no device answers;
 *   the reason of the signal.
 */
export function openRecovery(options: RecoveryOptions): Promise<Recovery> {
  return openRecoveryAt(HERE, options)
}
