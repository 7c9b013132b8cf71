// Adds to the status what only the project file shows: missing machines, and other settings.

import { basename } from 'node:path'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  describeUnlisted,
  type MachineComparison,
  namesWith,
} from '../../../src/fleet/plan/comparison.ts'
import type { Installation } from '../../../src/libraries/files/index.ts'
import type { Project } from '../../../src/project/model.ts'
import type { Survey } from './node-summary.ts'

export interface ProjectSurvey extends Survey {
  /** Only with a project file. */
  readonly machines?: readonly MachineComparison[]
  /** Only with a project file: sentences about keys, and about missing or surplus rights. */
  readonly rights?: readonly string[]
}

export function withMachines(
  survey: Survey,
  project: Project,
  installations: readonly Installation[],
): ProjectSurvey {
  const machines = compareMachines(project, installations)
  const mayBeAway = (name: string): boolean =>
    survey.devices?.some((device) => device.name === name && device.state === 'away') ?? false
  const isLacking = ({ name, state, differences }: MachineComparison): boolean =>
    (state === 'missing' && !mayBeAway(name)) || differences.some(({ stopsDeploy }) => stopsDeploy)
  return { ...survey, isWell: survey.isWell && !machines.some(isLacking), machines }
}

/** The lines below the table. */
export function describeMachines(project: Project, { machines = [] }: ProjectSurvey): string[] {
  const file = basename(project.file)
  const lines = project.machines.flatMap(({ name, programs }) => {
    if (!namesWith(machines, 'missing').includes(name)) return []
    const names = programs.map((program) => program.name).join(', ') || 'no program'
    return `${name} is missing (${names}): check its power and network. If it is new, run ${commandFor(project, 'install', name)}, with --replace for a new SD card`
  })

  const differing = machines.filter(({ state }) => state === 'differs')
  if (differing.length > 0) {
    lines.push(...differing.map(describeDifferences), adviseInstall(project, machines))
  }
  if (lines.length === 0) lines.push(`All machines have the settings of ${file}.`)
  return [
    ...lines,
    ...namesWith(machines, 'unlisted').map((name) => describeUnlisted(project, name)),
  ]
}
