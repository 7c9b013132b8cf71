// Compares the list of devices with the nodes that are here.

import { SHORT_ID_DIGITS } from '../../../protocol/devices/effective-rights.ts'
import { OWNER } from '../../../protocol/devices/rights.ts'
import { FORMER_ROLE } from '../../../src/fleet/common/device-listing.ts'
import type { Lyre, Peer } from '../../../src/index.ts'
import { hasDevices } from '../../../src/libraries/devices/has-devices.ts'
import { type DeviceListing, devices } from '../../../src/libraries/devices/index.ts'
import type { MissingDevice, ViewDetails, ViewDevice } from '../../shared/view-model.ts'

/** The devices of the network of one node. Without a device key, there are none. */
export class MissingDevices {
  readonly #lyre: Lyre
  readonly #unwatch: () => void = () => {}
  /**
   * The ids of the missing devices that a user has dismissed. An id is removed when its device
   * returns.
   */
  readonly #dismissed = new Set<string>()
  /** By the id of a device, when it was last heard, or else when it entered the list. */
  readonly #lastSigns = new Map<string, Pick<MissingDevice, 'missedAt' | 'wasSeen'>>()
  #listing: DeviceListing | undefined

  /**
   * @param handleRevoked called with the ids of all revoked devices after each change of the list.
   */
  constructor(lyre: Lyre, handleRevoked: (ids: ReadonlySet<string>) => void) {
    this.#lyre = lyre
    if (!hasDevices(lyre)) return
    this.#readList()
    this.#unwatch = devices(lyre).onChange(() =>
      handleRevoked(new Set(this.#readList().revoked.map(({ id }) => id))),
    )
  }

  close(): void {
    this.#unwatch()
  }

  handleEnter(device: Peer['device']): void {
    if (device !== undefined) this.#dismissed.delete(device.id)
  }

  /** @param heardAt when the node was last heard. */
  handleExit(device: Peer['device'], heardAt: number): void {
    if (device === undefined) return
    const last = this.#lastSigns.get(device.id)
    const missedAt = last?.wasSeen ? Math.max(last.missedAt, heardAt) : heardAt
    this.#lastSigns.set(device.id, { missedAt, wasSeen: true })
  }

  listed(): ViewDevice[] {
    return (this.#listing?.devices ?? []).map(({ id, name, roles }) => ({ id, name, roles }))
  }

  /** Hides a missing device, or all of them for `*`. */
  dismiss(id: string): void {
    for (const device of this.#absent()) {
      if (id === '*' || id === device.id) this.#dismissed.add(device.id)
    }
  }

  dismissed(): ViewDevice[] {
    return this.#absent().filter(({ id }) => this.#dismissed.has(id))
  }

  restoreDismissed(): void {
    this.#dismissed.clear()
  }

  missing(): MissingDevice[] {
    return this.#absent()
      .filter(({ id }) => !this.#dismissed.has(id))
      .map((device) => ({ ...device, ...this.#lastSigns.get(device.id)! }))
  }

  #readList(): DeviceListing {
    this.#listing = devices(this.#lyre).list()
    const missedAt = Math.round(this.#lyre.clock.uptime())
    for (const { id } of this.#listing.devices)
      if (!this.#lastSigns.has(id)) this.#lastSigns.set(id, { missedAt, wasSeen: false })
    return this.#listing
  }

  /**
   * The listed devices without a node. Owners are left out, because they are usually laptops that
   * come and go. So are the machines that `lyre dev` no longer runs.
   */
  #absent(): ViewDevice[] {
    const here = new Set([this.#lyre, ...this.#lyre.peers()].map(({ device }) => device?.id))
    return this.listed().filter(
      ({ id, roles }) => !here.has(id) && !roles.includes(OWNER) && !roles.includes(FORMER_ROLE),
    )
  }
}

/** The device of a node as a field of its view model. */
export function deviceField(device: Peer['device']): { readonly device?: ViewDevice } {
  if (device === undefined) return {}
  const { id, name, roles, via } = device
  return { device: { id, name, roles, ...(via && { via }) } }
}

/** The device of a node as a part of its details. */
export function deviceDetails(device: Peer['device']): ViewDetails {
  if (device === undefined) return {}
  const { id, name, roles } = device
  const rows = { Name: name, Roles: roles.join(', ') || 'none', Id: id.slice(0, SHORT_ID_DIGITS) }
  return { Device: Object.entries(rows) }
}
