// Adds to the status what only the project file shows: missing machines, and other settings.

import { basename } from 'node:path'
import { listingOf } from '../../../src/fleet/common/device-listing.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import { isPassiveVisitor, isVisitor } from '../../../src/fleet/common/visitor-headers.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  describeUnlisted,
  type MachineComparison,
  namesWith,
  needsSettings,
} from '../../../src/fleet/plan/comparison.ts'
import type { RunningCode } from '../../../src/fleet/plan/running-code.ts'
import {
  describeRunningCode,
  hasDifferentCode,
  runningCodeOf,
} from '../../../src/fleet/plan/running-code.ts'
import type { Survey } from '../../../src/fleet/survey/node-summary.ts'
import type { Lyre } from '../../../src/index.ts'
import type { Installation } from '../../../src/libraries/files/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { lackingRulesOf } from '../devices/project-rules.ts'

export interface ProjectSurvey extends Survey {
  /** Only with a project file. */
  readonly machines?: readonly MachineComparison[]
  /** Only with a project file: sentences about keys, and about missing or surplus rights. */
  readonly rights?: readonly string[]
  /** Only with a project file: the commits that run, and who has sent them. */
  readonly code?: readonly RunningCode[]
  /** Only with a project file: whether its machines run different files outside a rollout. */
  readonly hasDifferentCode?: boolean
}

export function withMachines(
  lyre: Lyre,
  survey: Survey,
  project: Project,
  installations: readonly Installation[],
): ProjectSurvey {
  const machines = compareMachines(project, installations, listingOf(lyre))
  const mayBeAway = (name: string): boolean =>
    survey.devices?.some((device) => device.name === name && device.state === 'away') ?? false
  const isLacking = (machine: MachineComparison): boolean =>
    (machine.state === 'missing' && !mayBeAway(machine.name)) || needsSettings(machine)

  const isRollingOut = lyre
    .peersInGroup(project.group)
    .some((peer) => isVisitor(peer) && !isPassiveVisitor(peer))
  const listed = installations.filter(({ peer }) => isInFile(project, peer))
  const isSplit = !isRollingOut && hasDifferentCode(listed)

  const isWell =
    survey.isWell &&
    !machines.some(isLacking) &&
    !isSplit &&
    lackingRulesOf(lyre, project).length === 0
  return {
    ...survey,
    isWell,
    machines,
    code: runningCodeOf(installations),
    hasDifferentCode: isSplit,
  }
}

/** The names of the listed devices that the project does not need, such as a CI runner. */
export function otherDevicesOf(lyre: Lyre, project: Project | undefined): string[] {
  const all = listingOf(lyre)?.devices ?? []
  return all.flatMap((device) =>
    project === undefined || isInFile(project, device) ? [] : device.name,
  )
}

/** Names those of them that are away, unless the user expects that. */
export function absenceWarnings(
  project: Project,
  { devices = [] }: Survey,
  optional: readonly string[],
): string[] {
  return devices
    .filter((device) => device.state === 'away' && !isInFile(project, device))
    .filter(
      ({ name, roles }) =>
        ![name, ...roles].some((word) => word === 'owner' || optional.includes(word)),
    )
    .map(
      ({ name }) =>
        `the device ${name} is not here, and not in ${basename(project.file)}. If it is gone for good, run: lyre revoke ${name}`,
    )
}

function isInFile({ machines }: Project, { name }: { readonly name: string }): boolean {
  return machines.some((machine) => machine.name === name)
}

/** The lines below the table. */
export function describeMachines(project: Project, survey: ProjectSurvey): string[] {
  const { machines = [], code = [] } = survey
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
  if (survey.hasDifferentCode)
    lines.push(
      `The machines run different code. To send one version to all, run: ${commandFor(project, 'deploy')}`,
    )
  return [
    ...code.map((one) => `${describeRunningCode(one)}.`),
    ...lines,
    ...namesWith(machines, 'unlisted').map((name) => describeUnlisted(project, name)),
  ]
}
