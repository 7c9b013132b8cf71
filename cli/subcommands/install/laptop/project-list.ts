// Changes the list of devices for `lyre install` with a project file. Rules are added before the
// first machine, and nothing is removed until the machines run their new programs.

import { commandFor } from '../../../../src/fleet/common/typed-commands.ts'
import {
  ignoreTimeout,
  isOwner,
  readList,
  saveRules,
  showChanges,
  spreadList,
} from '../../../../src/fleet/laptop/device-list.ts'
import { formatRole, ownerAdvice } from '../../../../src/fleet/plan/key-advice.ts'
import { UsageError } from '../../../../src/index.ts'
import { type DeviceListing, devices } from '../../../../src/libraries/devices/index.ts'
import {
  isProjectDevice,
  missingOf,
  missingRules,
  movingNames,
  surplusRoles,
  surplusRules,
  unusedRoles,
} from '../../../../src/project/list-differences.ts'
import type { Project, ProjectMachine } from '../../../../src/project/model.ts'
import { type DeviceDescription, formatRule } from '../../../../src/project/rights.ts'
import type { ProcessIo } from '../../../shared/process-io.ts'
import type { Visit } from '../../../shared/subcommand-runner.ts'
import { requireConsent } from '../../devices/project-rules.ts'
import { reviewAfterChange } from '../../map/unauthorized-entries.ts'
import type { InstallFlags } from '../flags.ts'

/** One run of `lyre install`. */
export interface ListRun {
  readonly project: Project
  /** The machines to install. */
  readonly machines: readonly ProjectMachine[]
  readonly flags: InstallFlags
  readonly io: ProcessIo
}

/**
 * Shows the changes, asks, and adds the rules.
 * @returns the list that the user has agreed to change, or undefined with one shared key.
 * @throws UsageError before any change.
 */
export async function prepareList(
  context: Visit,
  run: ListRun,
): Promise<DeviceListing | undefined> {
  const { project, machines, flags, io } = run
  const listing = await readList(context, project)
  if (listing === undefined) return undefined
  for (const machine of machines) refuseForeignNames(project, machine, listing)

  const added = missingRules(project, listing).map(formatRule)
  const removed = flags.prune ? describeSurplus(run, listing) : []
  const hasChanges = added.length + removed.length > 0
  showChanges(context, project, { added, removed })
  if (!isOwner(context.lyre)) {
    const changed = machines.find((machine) => flags.replace || !isListed(machine, listing))
    if (!hasChanges && changed === undefined) return listing
    const what = changed === undefined ? 'the rules' : changed.name
    throw new UsageError(
      `this would change ${what} in the list of devices. ${ownerAdvice(project, listing)}`,
    )
  }

  if (hasChanges) await requireConsent(context, 'change the list of devices', flags, io)
  if (!flags.dryRun) await saveRules(context, project)
  return listing
}

/**
 * Takes the names and roles of moved programs from their former machines, and does --prune.
 * @param agreed the result of prepareList().
 * @returns the exit code.
 */
export async function finishList(
  context: Visit,
  run: ListRun,
  agreed: DeviceListing,
  installed: readonly ProjectMachine[],
): Promise<number> {
  const { project, machines, flags, io } = run
  const { lyre, signal, print, warn } = context
  const isPruning = flags.prune === true && installed.length === machines.length
  if (flags.prune && !isPruning)
    warn('--prune has removed nothing, because a machine that has failed may still need it')
  await lyre.start({ signal })
  if (!isOwner(lyre)) return 0
  await lyre.synced({ signal })

  let hasChanged = false
  for (const device of devices(lyre).list().devices) {
    const machine = installed.find(({ name }) => name === device.name)
    const surplus = machine ? surplusRoles(project, machine, agreed) : []
    const roles = machine && !isPruning ? unusedRoles(project, machine, agreed) : surplus
    const nodes = installed.flatMap((to) => movingNames(project, device, to))
    for (const role of surplus.filter((one) => !roles.includes(one))) {
      print(
        `${device.name}: keeps the role ${role}, which its stored entries or earlier code may need: ${commandFor(project, 'install', '--prune')} removes it`,
      )
    }
    if (roles.length + nodes.length === 0) continue
    await takeFrom(context, device.id, { roles, nodes })
    hasChanged = true
  }
  if (hasChanged) await spreadList(context)

  if (!isPruning || describeSurplus(run, agreed).length === 0) return 0
  await saveRules(context, project, surplusRules(project, agreed))
  print('Removed the surplus from the list of devices.')
  return losesWrites(run, agreed) ? reviewAfterChange(context, flags, io) : 0
}

async function takeFrom(
  { lyre, signal, print }: Visit,
  id: string,
  taken: DeviceDescription,
): Promise<void> {
  const list = devices(lyre)
  const device = list.device(id)
  const roles = device.roles.filter((role) => role !== 'owner' && !taken.roles.includes(role))
  const nodes = device.nodes.filter((node) => !taken.nodes.includes(node))
  await list.set(id, { roles, nodes }, { timeoutMs: 0, signal }).catch(ignoreTimeout)

  for (const role of taken.roles) print(`${device.name}: no longer has the role ${role}`)
  for (const node of new Set(taken.nodes)) print(`${device.name}: no longer has the name ${node}`)
}

function describeSurplus({ project, machines }: ListRun, listing: DeviceListing): string[] {
  return [
    ...surplusRules(project, listing).map(formatRule),
    ...machines.flatMap((machine) =>
      surplusRoles(project, machine, listing).map((role) => formatRole(machine.name, role)),
    ),
  ]
}

/** Whether --prune takes the right `write` from a device. */
function losesWrites({ project, machines }: ListRun, listing: DeviceListing): boolean {
  const roles = machines.flatMap((machine) => surplusRoles(project, machine, listing))
  const rules = listing.roles.flatMap((role) => (roles.includes(role.name) ? role.rules : []))
  return [...rules, ...surplusRules(project, listing)].some(({ right }) => right === 'write')
}

/** Whether the list has a machine with all its roles and names. */
function isListed(machine: ProjectMachine, listing: DeviceListing): boolean {
  const { roles, nodes } = missingOf(machine, listing)
  return (
    roles.length + nodes.length === 0 && listing.devices.some(({ name }) => name === machine.name)
  )
}

function refuseForeignNames(
  project: Project,
  machine: ProjectMachine,
  listing: DeviceListing,
): void {
  for (const device of listing.devices) {
    const [node] = movingNames(project, device, machine)
    if (node === undefined || isProjectDevice(project, device)) continue
    throw new UsageError(
      `the name ${node} belongs to ${device.name}, which is no machine of this project: choose another, or first run ${commandFor(project, 'devices', 'set', device.name, '--node', node, '--remove')}`,
    )
  }
}
