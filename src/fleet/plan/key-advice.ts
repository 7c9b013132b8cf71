// Tells a computer that has only the project how to get the keys of its machines.

import type { DeviceListing } from '../../libraries/devices/index.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'

/** @param machine one that has the keys. */
export function joiningAdvice(project: Project, machine: ProjectMachine): string {
  return [
    'To join the network of the machines:',
    `  1. Show a code: ssh -t ${machine.ssh} sudo lyre pair`,
    `  2. Type it in a second terminal: ${commandFor(project, 'pair', '--join')}`,
    `  3. With a list of devices, type the recovery key: ${recoveryCommand(project)}`,
  ].join('\n')
}

export function recoveryCommand(project: Project): string {
  return commandFor(project, 'devices', 'recover')
}

export function ownerAdvice(project: Project, listing: DeviceListing): string {
  const owners = listing.devices.filter(({ roles }) => roles.includes('owner'))
  return `Only an owner can change the list: run this on ${owners.map(({ name }) => name).join(' or ')}, or first run ${recoveryCommand(project)} with the recovery key`
}

export function formatRole(device: string, role: string): string {
  return `${device} has the role ${role}`
}
