// Compares a project with a list of devices, which other projects may share.

import { covers, OWNER, RIGHTS, type Right, type Rule } from '../../protocol/devices/rights.ts'
import type { Project, ProjectMachine } from './model.ts'
import { type DeviceDescription, deviceOf, type RoleRule, rulesOf } from './rights.ts'

/** What the comparison needs of the result of `devices(lyre).list()`. */
export interface Listing {
  readonly devices: readonly NamedDevice[]
  readonly roles: readonly { readonly name: string; readonly rules: readonly Rule[] }[]
}

export interface NamedDevice extends DeviceDescription {
  readonly name: string
}

/** Nodes check these rights again when they pass on stored entries of maps and feeds. */
const RIGHTS_OF_ENTRIES: readonly string[] = ['write', 'append', 'keep']

export function listedRulesOf({ roles }: Listing, role: string): readonly Rule[] {
  return roles.find(({ name }) => name === role)?.rules ?? []
}

/** The rules of the project that the list does not allow yet. */
export function missingRules(project: Project, listing: Listing): RoleRule[] {
  return rulesOf(project).filter(
    ({ role, right, pattern }) => !covers(listedRulesOf(listing, role), right, pattern),
  )
}

/** The rules of the project's roles that allow more than the project does. */
export function surplusRules(project: Project, listing: Listing): RoleRule[] {
  const wanted = rulesOf(project)
  return listing.roles
    .filter(({ name }) => isProjectRole(project, name))
    .flatMap(({ name: role, rules }) => {
      const allowed = wanted.filter((rule) => rule.role === role)
      return rules.flatMap(({ right, pattern }) =>
        isRight(right) && !covers(allowed, right, pattern) ? { role, right, pattern } : [],
      )
    })
}

/** The roles and reserved names that the device of a machine lacks. */
export function missingOf(
  machine: ProjectMachine,
  listing: Pick<Listing, 'devices'>,
): DeviceDescription {
  const listed = listedDeviceOf(machine, listing)
  const { roles, nodes } = deviceOf(machine)
  return {
    roles: roles.filter((role) => !listed.roles.includes(role)),
    nodes: nodes.filter((node) => !listed.nodes.includes(node)),
  }
}

/** The project's roles that the device of a machine has, although the project gives it others. */
export function surplusRoles(
  project: Project,
  machine: ProjectMachine,
  listing: Listing,
): string[] {
  const { roles } = deviceOf(machine)
  return listedDeviceOf(machine, listing).roles.filter(
    (role) => isProjectRole(project, role) && !roles.includes(role),
  )
}

/** The roles of programs that have left a machine, except those that its stored entries need. */
export function unusedRoles(project: Project, machine: ProjectMachine, listing: Listing): string[] {
  return surplusRoles(project, machine, listing).filter(
    (role) =>
      isProgramRole(project, role) &&
      !listedRulesOf(listing, role).some(({ right }) => RIGHTS_OF_ENTRIES.includes(right)),
  )
}

/** The reserved names that move from another device to a machine. */
export function movingNames(project: Project, from: NamedDevice, to: ProjectMachine): string[] {
  const source = project.machines.find(({ name }) => name === from.name)
  const staying = source === undefined ? [] : deviceOf(source).nodes
  return deviceOf(to).nodes.filter((node) => from.nodes.includes(node) && !staying.includes(node))
}

/** The roles and names that an owner has given to the device of a machine. */
export function listedDeviceOf(
  machine: ProjectMachine,
  { devices }: Pick<Listing, 'devices'>,
): DeviceDescription {
  const { roles = [], nodes = [] } = devices.find(({ name }) => name === machine.name) ?? {}
  return { roles: roles.filter((role) => role !== OWNER), nodes }
}

/** Whether a device is a machine of the project, or has been one. */
export function isProjectDevice(project: Project, device: NamedDevice): boolean {
  return (
    project.machines.some(({ name }) => name === device.name) ||
    device.roles.some((role) => isProgramRole(project, role))
  )
}

function isProjectRole(project: Project, role: string): boolean {
  return project.roles.has(role) || isProgramRole(project, role)
}

/** Also true for a program that the project no longer has. */
function isProgramRole(project: Project, role: string): boolean {
  return role.startsWith(`${project.name}@`)
}

function isRight(word: string): word is Right {
  return (RIGHTS as readonly string[]).includes(word)
}
