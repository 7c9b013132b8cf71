// Asks the network for the list of devices, the installed programs and the deploys.

import { UsageError } from '../../index.ts'
import { hasDevices } from '../../libraries/devices/has-devices.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import { devices } from '../../libraries/devices/index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import { findOffers } from '../../libraries/files/index.ts'
import { merge } from '../../project/installed-settings.ts'
import { describeMissing } from '../../visitors/incomplete-results.ts'
import { isNameless } from '../../visitors/visitor-headers.ts'
import { ownCommand } from '../common/typed-commands.ts'
import { withoutCopies } from '../plan/copied-cards.ts'
import type { Newcomer } from '../plan/fleet-check.ts'
import { announcedProgramsOf } from '../plan/moves.ts'
import type { Membership, SeenGroup, SeenMachine } from '../plan/seen.ts'
import type { Wanted } from '../plan/wanted.ts'
import { assess } from '../verdict/assess.ts'
import type { Finding } from '../verdict/findings.ts'
import { isOwner, readList } from './device-list.ts'
import { lookAtFleet, subjectOf } from './fleet-look.ts'
import { readKey } from './key-file.ts'
import type { Mesh, Operator } from './operator.ts'
import type { Look } from './run.ts'

/** @throws UsageError if the wanted state does not fit the network. */
export async function readMembership(operator: Operator, wanted: Wanted): Promise<Membership> {
  const { project, order, machines } = wanted
  const none = { key: undefined, devices: undefined, revoked: [] }
  if (order.remove) return none

  const key = readKey(operator)
  // A project begins a list of devices by itself.
  if (key === undefined && project && !order.local) return { ...none, devices: [] }
  if (operator.key === undefined && !order.local)
    throw new UsageError(`updates need a sealed network: first run ${ownCommand()} secure`)

  const read = async (mesh: Mesh): Promise<Membership> => {
    const listing = await readListing(mesh, wanted)
    return {
      key,
      devices: listing?.devices,
      revoked: listing?.revoked ?? [],
      listing,
      isOwner: isOwner(mesh.lyre),
    }
  }
  const membership = operator.key === undefined ? none : await operator.visit(read)

  const named = machines.find(({ roles, nodes }) => roles ?? nodes)
  if (named === undefined || (membership.devices && !order.local)) return membership
  throw new UsageError(
    `--${named.roles ? 'role' : 'node'} is for a device that an owner admits over ssh: ${order.local ? 'leave it out' : `first run ${ownCommand()} devices init`}`,
  )
}

async function readListing(
  mesh: Mesh,
  { project, order }: Wanted,
): Promise<DeviceListing | undefined> {
  const { lyre, signal } = mesh
  if (project && !order.local) return await readList(mesh, project)
  if (!hasDevices(lyre)) return undefined
  // Another owner may have assigned a name or revoked a key.
  if (!order.local && !order.dryRun)
    await lyre.start({ signal }).then(() => lyre.synced({ signal }))
  return devices(lyre).list()
}

export async function lookAtNetwork(
  operator: Operator,
  { app, project, order, waitMs }: Wanted,
  machines: readonly SeenMachine[],
): Promise<Pick<Look, 'announced' | 'groups' | 'installations' | 'before'>> {
  const installations: Installation[] = []
  const before: Finding[] = []
  const groups = new Map<string, SeenGroup>()
  const booted = machines.filter(({ findings }) => findings.isBooted)
  const receivers = order.dryRun || order.settingsOnly ? [] : booted
  const names = receivers.map(
    ({ machine, findings }) => merge(findings.settings, machine.stated).group,
  )

  const look = async (mesh: Mesh): Promise<void> => {
    await mesh.lyre.start({ signal: mesh.signal })
    if (project) {
      const sight = await lookAtFleet(mesh, subjectOf(project))
      installations.push(...withoutCopies(sight.installations, machines))
      before.push(...assess({ project }, sight))
    }
    for (const group of new Set(names))
      groups.set(group, await lookAtGroup(mesh, { app, group }, waitMs))
  }
  if ((project ? booted : receivers).length > 0) await operator.visit(look, { isObserver: true })
  return { announced: announcedProgramsOf(installations), groups, installations, before }
}

export async function lookAtGroup(
  { lyre, signal }: Pick<Mesh, 'lyre' | 'signal'>,
  { app, group }: Pick<Newcomer, 'app' | 'group'>,
  timeoutMs: number,
): Promise<SeenGroup> {
  lyre.join(group)
  const found = await findOffers(lyre, { signal, timeoutMs })
  const offers = found.items.filter((offer) => offer.group === group && offer.name === app)
  return {
    deploys: offers.map(({ metadata }) => metadata),
    holders: [...new Set(offers.flatMap(({ peers }) => peers.map(({ name }) => name)))],
    members: lyre.peersInGroup(group).flatMap((peer) => (isNameless(peer) ? [] : peer.name)),
    doubt: found.isComplete ? undefined : describeMissing(found),
  }
}
