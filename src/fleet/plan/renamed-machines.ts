// Recognizes a machine that has a new name in the project file, and its former one in the list.

import { isProjectDevice, type Listing } from '../../project/list-differences.ts'
import type { Project } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'

/**
 * Advice for a machine that the list lacks, while a device that the file lacks has its programs.
 * @returns undefined if there is no such pair.
 */
export function renameAdvice(
  project: Project,
  name: string,
  { devices }: Pick<Listing, 'devices'>,
): string | undefined {
  const machine = project.machines.find((one) => one.name === name)
  if (machine === undefined || devices.some((device) => device.name === name)) return undefined

  const candidates = devices
    .filter((device) => !project.machines.some((one) => one.name === device.name))
    .filter((device) => isProjectDevice(project, device))
    .filter(({ roles }) => machine.programs.every(({ role }) => roles.includes(role)))
    .map((device) => device.name)
  const [first] = candidates
  if (first === undefined) return undefined

  const former = candidates.length === 1 ? first : 'FORMER'
  const command = commandFor(project, 'devices', 'set', former, '--rename', name)
  return `if ${name} is the new name of ${candidates.join(' or ')}, check its "ssh" in the project file, and run ${command}`
}
