// Determines which listed devices have a node online.

import type { Device, Lyre } from '../../index.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import { FORMER_ROLE } from '../common/device-listing.ts'

/** One listed device. */
export interface DeviceRow extends Omit<Device, 'via'> {
  /** `away`: it is offline, but allowed to be. `missing`: it is offline, and should not be. */
  readonly state: 'here' | 'missing' | 'away'
}

/**
 * The state of each listed device. Owners may always be offline, because they are typically
 * laptops.
 * @param optional the names and roles of other devices that may be away.
 */
export function deviceRowsOf(
  lyre: Lyre,
  listing: DeviceListing,
  optional: readonly string[],
): DeviceRow[] {
  const answering = lyre.peers().filter(({ state }) => state !== 'silent')
  const here = new Set([lyre, ...answering].map(({ device }) => device?.id))
  const mayLeave = (word: string): boolean => word === 'owner' || optional.includes(word)
  const current = listing.devices.filter(({ roles }) => !roles.includes(FORMER_ROLE))
  return current.map(({ id, name, roles }) => {
    const absence = [name, ...roles].some(mayLeave) ? 'away' : 'missing'
    return { id, name, roles, state: here.has(id) ? 'here' : absence }
  })
}

/** The one device that may run a node with this name. */
export function deviceOfName(listing: DeviceListing, node: string): Device | undefined {
  const [found, other] = listing.devices.filter(
    ({ name, nodes }) => name === node || nodes.includes(node) || node.startsWith(`${name}/`),
  )
  if (found === undefined || other !== undefined) return undefined
  return { id: found.id, name: found.name, roles: found.roles, via: undefined }
}
