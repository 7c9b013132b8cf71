// Compares the installed machines in the network with the project file.

import { basename } from 'node:path'
import type { Difference } from '../../../protocol/updates/settings-differences.ts'
import { difference, doubt, isComparable } from '../../../protocol/updates/settings-differences.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import { missingOf } from '../../project/list-differences.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { commandFor, ownCommand, typedWord } from '../common/typed-commands.ts'
import { differencesOf } from './settings-facts.ts'

/** A machine of the file, or one that has the application although the file lacks it. */
export interface MachineComparison {
  readonly name: string
  readonly state: 'ok' | 'differs' | 'missing' | 'unlisted'
  readonly differences: readonly Difference[]
}

export function compareMachines(
  project: Project,
  installations: readonly Installation[],
  listing?: DeviceListing,
): MachineComparison[] {
  const listed = project.machines.map((machine): MachineComparison => {
    const { name } = machine
    const found = installations.filter(({ peer }) => peer.name === name)
    if (found.length === 0) return { name, state: 'missing', differences: [] }
    const differences = found.flatMap((facts) => differencesOf(project, machine, facts))
    // A missing program says enough, because its role and its names come with it.
    if (listing && !differences.some(({ stopsDeploy }) => stopsDeploy))
      differences.push(
        ...missingRightsOf(machine, listing).map(found.every(isComparable) ? difference : doubt),
      )
    return { name, state: differences.length === 0 ? 'ok' : 'differs', differences }
  })
  const unlisted = installations
    .filter(({ peer }) => !listed.some(({ name }) => name === peer.name))
    .map(({ peer }): MachineComparison => ({ name: peer.name, state: 'unlisted', differences: [] }))
  return [...listed, ...unlisted]
}

function missingRightsOf(machine: ProjectMachine, listing: DeviceListing): string[] {
  if (!listing.devices.some(({ name }) => name === machine.name)) return []
  const { roles, nodes } = missingOf(machine, listing)
  return [
    ...roles.map((role) => `lacks the role ${role}`),
    ...nodes.map((node) => `lacks the name ${node}`),
  ]
}

/** Whether a machine is known not to be what the file says. */
export function needsSettings({ differences }: MachineComparison): boolean {
  return differences.some(({ isDoubt }) => !isDoubt)
}

/** The names of the machines that have one of these states. */
export function namesWith(
  machines: readonly MachineComparison[],
  ...states: readonly MachineComparison['state'][]
): string[] {
  return machines.filter(({ state }) => states.includes(state)).map(({ name }) => name)
}

export function describeDifferences({ name, differences }: MachineComparison): string {
  return `${name} ${differences.map(({ text }) => text).join(', ')}`
}

/** A difference does not show which side is newer, and an install would undo a colleague's. */
export function adviseInstall(project: Project, machines: readonly MachineComparison[]): string {
  const install = commandFor(project, 'install', ...namesWith(machines, 'differs'))
  const hasDoubts = machines.some((one) => one.state === 'differs' && !needsSettings(one))
  const command = hasDoubts ? install : `${commandFor(project, 'deploy')}, or ${install}`
  return `Your ${basename(project.file)} may be older than the machines: if others install too, pull their changes first. To apply it, run: ${command}`
}

/** Removes the application from a machine that the file no longer has. */
export function removalCommand(project: Project, name: string): string {
  return `${ownCommand()} install ${typedWord(`${name}.local`)} --app ${project.name} --remove`
}
