// Collects what the installed machines of a group announce about one application.
// Spec: facts.md.

import { asksForPackages } from '../../../../protocol/files/machine-status.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import {
  groupOfInstallation,
  type InstallationFacts,
  readInstallation,
} from '../../../../protocol/updates/facts.ts'
import { checkGroup, filesOf } from '../../files/hub.ts'
import { type FindOptions, type Found, knownValues, type Lyre } from '../../kit.ts'
import { isCalled } from './rollout-table.ts'

/** The installation of an application on one machine. */
export interface Installation extends InstallationFacts {
  /** The updater of the machine. */
  readonly peer: Peer
}

/** The installations on the machines that are here, sorted by the machines' names. */
export function installationsOf(lyre: Lyre, group: string, name?: string): Installation[] {
  const installations = knownValues(lyre).flatMap(({ peer, key, value }) => {
    const facts = groupOfInstallation(key) === group ? readInstallation(value) : undefined
    return facts && (name === undefined || facts.name === name) ? { ...facts, peer } : []
  })
  return installations.sort((one, other) => (one.peer.name < other.peer.name ? -1 : 1))
}

/** Implements findInstallations(). */
export async function searchInstallations(
  lyre: Lyre,
  { group, name }: { readonly group: string; readonly name: string },
  options: FindOptions,
): Promise<Found<Installation>> {
  checkGroup(group)
  lyre.join(group)
  const unsubscribe = lyre.want(['lyre/files/installation-*', 'lyre/files/packages-*'])
  try {
    const found = await lyre.findValues('lyre/files/packages-*', options)
    const announced = installationsOf(lyre, group, name)
    const earlier = found.items
      .filter(({ key, value }) => asksForPackages(key, value, { group, name }))
      .filter(({ peer }) => !announced.some((one) => one.peer.uuid === peer.uuid))
      .map(({ peer }) => ({ name, peer }))
    return { ...found, items: [...announced, ...earlier] }
  } finally {
    unsubscribe()
  }
}

/** With an enforced list of devices, only expected machines have a say, if the user names any. */
export function trustedAmong<Machine extends { readonly peer: Peer }>(
  lyre: Lyre,
  machines: Machine[],
  expect: readonly string[] = [],
): Machine[] {
  if (!filesOf(lyre).signatures.isEnforced || expect.length === 0) return machines
  return machines.filter(({ peer }) => expect.some((one) => isCalled(peer, one, true)))
}
