// Plans the changes to the list of devices that a project needs.

import { UsageError } from '../../index.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import {
  isProjectDevice,
  missingOf,
  missingRules,
  movingNames,
  surplusRoles,
  surplusRules,
} from '../../project/list-differences.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { formatRule, rulesOf } from '../../project/rights.ts'
import { commandFor } from '../common/typed-commands.ts'
import { formatRole, ownerAdvice } from './key-advice.ts'
import type { Membership } from './seen.ts'
import type { Order } from './wanted.ts'

/** The machines of a project that one run installs. */
export interface ListRun {
  readonly project: Project
  readonly machines: readonly ProjectMachine[]
  readonly order: Order
}

export interface ListPlan extends ListRun {
  /** The list that the user agrees to change. Undefined if the run creates one. */
  readonly listing: DeviceListing | undefined
  /** Rules and roles, as sentences. */
  readonly added: readonly string[]
  readonly removed: readonly string[]
  /** Why this computer may not make the changes. */
  readonly refusal?: string
}

/**
 * @returns undefined if there is no list that this run can change.
 * @throws UsageError if a name belongs to another project.
 */
export function planList(
  run: ListRun,
  { key, listing, isOwner }: Membership,
): ListPlan | undefined {
  const { project, machines, order } = run
  if (order.local) return undefined
  if (listing === undefined)
    return key
      ? undefined
      : { ...run, listing, added: rulesOf(project).map(formatRule), removed: [] }

  for (const machine of machines) refuseForeignNames(project, machine, listing)
  const added = missingRules(project, listing).map(formatRule)
  const removed = order.prune ? describeSurplus(run, listing) : []
  const plan = { ...run, listing, added, removed }

  const changed = machines.find((machine) => order.replace || !isListed(machine, listing))
  if (isOwner || (added.length + removed.length === 0 && changed === undefined)) return plan
  const what = changed?.name ?? 'the rules'
  return {
    ...plan,
    refusal: `this would change ${what} in the list of devices. ${ownerAdvice(project, listing)}`,
  }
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
export function losesWrites({ project, machines }: ListRun, listing: DeviceListing): boolean {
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
