// The list of devices as plain data, for programs and people.

import type { EffectiveRights } from '../../../protocol/devices/effective-rights.ts'
import type { Rule } from '../../../protocol/devices/rights.ts'

/** A device in the list. */
export interface ListedDevice {
  /** Its public key: 64 hexadecimal digits. */
  readonly id: string
  readonly name: string
  /** Owners have the role `owner`. */
  readonly roles: readonly string[]
  /**
   * The names that the device's nodes may use, in addition to the device's name and names that
   * begin with `NAME/`.
   */
  readonly nodes: readonly string[]
  /**
   * Whether two owners have changed the device concurrently. It keeps only what both granted, until
   * an owner merges the changes.
   */
  readonly isContested: boolean
}

/** A role that has rules, or had some. */
export interface ListedRole {
  readonly name: string
  readonly rules: readonly Rule[]
  /**
   * Whether two owners have changed the role concurrently. It keeps only what both granted, until
   * an owner merges the changes.
   */
  readonly isContested: boolean
}

/** The list of devices. Everything in it is sorted by name. */
export interface DeviceListing {
  /** Whether missing rights are refused, and names are verified. */
  readonly isEnforced: boolean
  readonly devices: readonly ListedDevice[]
  readonly roles: readonly ListedRole[]
  /**
   * The revoked devices. `isReplaced` is set if a pairing has replaced the device with a new key.
   */
  readonly revoked: readonly {
    readonly id: string
    readonly name: string
    readonly isReplaced?: true
  }[]
}

export function listingOf(effectiveRights: EffectiveRights): DeviceListing {
  const devices = [...effectiveRights.devices.values()].map(({ id, name, nodes, isContested }) => {
    const roles = effectiveRights.deviceOf({ id, via: undefined })?.roles ?? []
    return { id, name, roles: [...roles], nodes: [...nodes], isContested }
  })
  const roles = [...effectiveRights.roles].map(([name, { rules, isContested }]) => {
    return { name, rules: rules.map((rule) => ({ ...rule })), isContested }
  })
  const revoked = [...effectiveRights.revoked].map(([id, name]) => {
    return {
      id,
      name,
      ...(effectiveRights.formers.get(id)?.isReplaced && { isReplaced: true as const }),
    }
  })
  const { isEnforced } = effectiveRights
  return { isEnforced, devices: byName(devices), roles: byName(roles), revoked: byName(revoked) }
}

/** Sorts so that `pi-2` comes before `pi-10`, in each locale. */
export function byName<Named extends { readonly name: string }>(items: Named[]): Named[] {
  const keyOf = ({ name }: Named): string =>
    name.replace(/\d+/g, (digits) => digits.padStart(12, '0'))
  return items.sort(
    (one, other) => Number(keyOf(one) > keyOf(other)) - Number(keyOf(one) < keyOf(other)),
  )
}
