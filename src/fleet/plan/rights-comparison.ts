// Says how the list of devices differs from the project file.

import type { DeviceListing } from '../../libraries/devices/index.ts'
import {
  missingOf,
  missingRules,
  surplusRoles,
  surplusRules,
} from '../../project/list-differences.ts'
import type { Project } from '../../project/model.ts'
import { formatRule } from '../../project/rights.ts'
import { formatRole } from './key-advice.ts'

/** The rules, roles and reserved names that differ, in words. */
export function compareRights(
  project: Project,
  listing: DeviceListing,
): Record<'missing' | 'surplus', string[]> {
  const listed = project.machines.filter((machine) =>
    listing.devices.some(({ name }) => name === machine.name),
  )
  const missing = missingRules(project, listing).map(formatRule)
  const surplus = surplusRules(project, listing).map(formatRule)

  for (const machine of listed) {
    const { roles, nodes } = missingOf(machine, listing)
    missing.push(...roles.map((role) => formatRole(machine.name, role)))
    missing.push(...nodes.map((node) => `${machine.name} has the name ${node}`))
    surplus.push(
      ...surplusRoles(project, machine, listing).map((role) => formatRole(machine.name, role)),
    )
  }
  return { missing, surplus }
}
