// Adds to the status its verdict, and what only the project file shows.

import { basename } from 'node:path'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  type MachineComparison,
  namesWith,
} from '../../../src/fleet/plan/comparison.ts'
import type { RunningCode } from '../../../src/fleet/plan/running-code.ts'
import { describeRunningCode, runningCodeOf } from '../../../src/fleet/plan/running-code.ts'
import type { Survey } from '../../../src/fleet/survey/node-summary.ts'
import { assess } from '../../../src/fleet/verdict/assess.ts'
import type { Finding } from '../../../src/fleet/verdict/findings.ts'
import { describeFinding } from '../../../src/fleet/verdict/sentences.ts'
import type { Sight } from '../../../src/fleet/verdict/sight.ts'
import { judge } from '../../../src/fleet/verdict/table.ts'
import { isProjectDevice } from '../../../src/project/list-differences.ts'
import type { Project } from '../../../src/project/model.ts'

export interface ProjectSurvey extends Survey {
  readonly isWell: boolean
  /** Only with a project file. */
  readonly machines?: readonly MachineComparison[]
  /** Only with a project file: sentences about keys, and about missing or surplus rights. */
  readonly rights?: readonly string[]
  /** Only with a project file: the commits that run, and who has sent them. */
  readonly code?: readonly RunningCode[]
  /** Only with a project file: whether its machines run different files outside a rollout. */
  readonly hasDifferentCode?: boolean
  /** Only with a project file: sentences about what fails nothing, and has no row in the table. */
  readonly warnings?: readonly string[]
}

export function judgeStatus(project: Project | undefined, sight: Sight): ProjectSurvey {
  const { survey, installations, listing } = sight
  const findings = assess({ project }, sight)
  const { failures, warnings } = judge(findings, 'status')
  const judged = { isWell: failures.length === 0, ...survey }
  if (project === undefined) return judged

  return {
    ...judged,
    machines: compareMachines(project, installations, listing),
    code: runningCodeOf(installations),
    hasDifferentCode: findings.some(({ kind }) => kind === 'code-differs'),
    warnings: warnings.filter(lacksPlace).map((one) => describeFinding(one, project)),
  }
}

/** Reports and crashes stand in the table, and settings and rights have their lines below it. */
function lacksPlace(finding: Finding): boolean {
  return !['problem', 'count', 'comparison', 'rights'].some((fact) => fact in finding)
}

/**
 * Names the listed devices outside the project file that are away, unless the user expects that.
 */
export function absenceWarnings(
  project: Project,
  { devices = [] }: Survey,
  optional: readonly string[],
): string[] {
  const mayBeAway = (word: string): boolean => word === 'owner' || optional.includes(word)
  return devices
    .filter(
      ({ name, state }) => state === 'away' && !project.machines.some((one) => one.name === name),
    )
    .filter(({ name, roles }) => ![name, ...roles].some(mayBeAway))
    .map(({ name, roles }) => {
      // A CI runner or a tablet is away most of the time, unlike a machine that has run programs.
      const advice = isProjectDevice(project, { name, roles, nodes: [] })
        ? `If it is gone for good, run: lyre revoke ${name}`
        : `If that is usual, add --optional ${name}`
      return `the device ${name} is not here, and not in ${basename(project.file)}. ${advice}`
    })
}

/** The lines below the table. */
export function describeMachines(project: Project, survey: ProjectSurvey): string[] {
  const { machines = [], code = [], warnings = [] } = survey
  const lines = namesWith(machines, 'missing').map((machine) =>
    describeFinding({ kind: 'machine-absent', machine }, project),
  )

  const differing = machines.filter(({ state }) => state === 'differs')
  if (differing.length > 0) {
    lines.push(...differing.map(describeDifferences), adviseInstall(project, machines))
  }
  if (lines.length === 0) lines.push(`All machines have the settings of ${basename(project.file)}.`)
  if (survey.hasDifferentCode)
    lines.push(
      `The machines run different code. To send one version to all, run: ${commandFor(project, 'deploy')}`,
    )
  return [
    ...code.map((one) => `${describeRunningCode(one)}.`),
    ...lines,
    ...warnings.map((text) => `warning: ${text}`),
  ]
}
