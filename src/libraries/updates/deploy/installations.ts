// Collects what the installed machines of a group announce about one application.
// Spec: facts.md.

import type { Peer } from '../../../../protocol/peers/peer-record.ts'
import {
  groupOfInstallation,
  type InstallationFacts,
  readInstallation,
} from '../../../../protocol/updates/facts.ts'
import { filesOf } from '../../files/hub.ts'
import { knownValues, type Lyre } from '../../kit.ts'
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

/** With an enforced list of devices, only expected machines have a say, if the user names any. */
export function trustedAmong<Machine extends { readonly peer: Peer }>(
  lyre: Lyre,
  machines: Machine[],
  expect: readonly string[] = [],
): Machine[] {
  if (!filesOf(lyre).signatures.isEnforced || expect.length === 0) return machines
  return machines.filter(({ peer }) => expect.some((one) => isCalled(peer, one, true)))
}
