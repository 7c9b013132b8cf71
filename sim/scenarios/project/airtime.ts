// What a project needs to measure its airtime: the updaters, and more machines for one program.

import type { Project, ProjectMachine } from '../../../src/project/model.ts'
import type { CopyRequest } from '../create-copy.ts'
import { followUpdates } from '../files/lyre-entry-points.ts'
import type { CapacityTrial } from '../plan-and-result-types.ts'

/** The program of the idle updaters. Faults of single processes do not hit it. */
export const UPDATER = '(updater)'
const FOLDER = '/var/lib/lyre-updater'

export function updaterOf(
  { name: app, group, machines }: Project,
  machine: ProjectMachine,
): CopyRequest {
  const { name } = machine
  return {
    program: UPDATER,
    name: `${name}/${UPDATER}`,
    machine: name,
    index: machines.indexOf(machine),
    main: ({ lyre }) =>
      followUpdates(lyre, group, { to: `${FOLDER}/apps`, installation: { name: app } }),
    options: { node: { name, want: [], state: `${FOLDER}/state` } },
  }
}

/** Lets `count` machines run a program. Added machines run nothing else. */
export function withCopies(project: Project, { program, count }: CapacityTrial): Project {
  const isVaried = ({ name }: { readonly name: string }): boolean => name === program
  const hosts = project.machines.filter(({ programs }) => programs.some(isVaried))
  const [model] = hosts
  if (model === undefined) return project

  const kept = project.machines.map((one) =>
    hosts.indexOf(one) < count
      ? one
      : { ...one, programs: one.programs.filter((other) => !isVaried(other)) },
  )
  const added = Array.from({ length: count - hosts.length }, (_, index) => ({
    ...model,
    name: `added-${index + 1}`,
    programs: model.programs.filter(isVaried),
  }))
  return { ...project, machines: [...kept, ...added].filter(({ programs }) => programs.length > 0) }
}
