// Tells a computer that has only the project how to get the keys of its machines.

import type { Project, ProjectMachine } from '../../../project/model.ts'
import { looksLikeKey, readNetworkKey } from '../../../src/index.ts'
import type { KeySettings } from '../../shared/key-flags.ts'
import { commandFor } from '../install/fleet/comparison.ts'

export function hasKey({ key }: KeySettings): boolean {
  return key !== undefined && (looksLikeKey(key) || readNetworkKey(key) !== undefined)
}

/** For a command that does not look at the machines. Undefined if it has a key, or wants none. */
export function describeMissingKey(project: Project, flags: KeySettings): string | undefined {
  const [machine] = project.machines
  if (hasKey(flags) || flags.open || machine === undefined) return undefined
  return `this computer has no key, so it cannot see installed machines. If they are new, run ${commandFor(project, 'install')}\n${joiningAdvice(project, machine)}`
}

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
