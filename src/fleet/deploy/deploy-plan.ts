// Computes what the deploy of a project does before its rollout. It does no I/O.

import { basename } from 'node:path'
import { sanitize } from '../../base/wording.ts'
import { TimeoutError, UsageError } from '../../index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import type { Project, ProjectMachine } from '../../project/model.ts'
import { commandFor } from '../common/typed-commands.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  type MachineComparison,
  namesWith,
  needsSettings,
} from '../plan/comparison.ts'
import { announcedProgramsOf, findWaiting } from '../plan/moves.ts'
import type { Answers } from '../plan/wanted.ts'
import type { Sight } from '../verdict/sight.ts'

/** What the user asks of one deploy. */
export interface DeployOrder extends Answers {
  readonly back?: true
  readonly codeOnly?: true
  readonly apply?: true
  readonly yes?: true
  readonly expect?: readonly string[]
}

export interface DeployPlan {
  /** The machines that the rollout waits for. */
  readonly expected: readonly string[]
  /** The machines that can get settings and secrets now. */
  readonly ready: readonly ProjectMachine[]
  /** Those of them whose settings differ. */
  readonly differing: readonly MachineComparison[]
  /** The error for a user who does not let them be installed. */
  readonly refusal: UsageError
  readonly warnings: readonly string[]
}

/**
 * @param lacking the files that programs of the machines run, and that this version lacks.
 * @throws TimeoutError if no machine is here; UsageError if one could not run the code.
 */
export function planDeploy(
  project: Project,
  { back, codeOnly, expect = [] }: DeployOrder,
  { installations, listing }: Pick<Sight, 'installations' | 'listing'>,
  lacking: readonly string[],
): DeployPlan {
  const file = basename(project.file)
  const machines = compareMachines(project, installations, listing)
  const present = namesWith(machines, 'ok', 'differs')
  const expected = [...new Set([...present, ...expect])]
  if (expected.length === 0) {
    throw new TimeoutError(
      `nothing is deployed, because no machine of ${file} is here with ${project.name}. If they are new, or "network" or "group" has changed, run: ${commandFor(project, 'install')}`,
    )
  }

  const withCodeOnly = machines.filter(
    (one) => !back && one.state === 'differs' && (codeOnly || !needsSettings(one)),
  )
  const obstacles = findObstacles(withCodeOnly, installations, lacking)
  if (obstacles.length > 0) throw refusalOf(obstacles, adviseInstall(project, withCodeOnly))

  const here = back || codeOnly ? [] : project.machines.filter(({ name }) => present.includes(name))
  const waiting = findWaiting(project, here, announcedProgramsOf(installations))
  const ready = here.filter((machine) => !waiting.has(machine))
  const differing = machines.filter(
    (one) => needsSettings(one) && ready.some(({ name }) => name === one.name),
  )

  const install = commandFor(project, 'install', ...differing.map(({ name }) => name))
  const advice = `If others deploy too, pull their changes first. To apply ${file} over ssh, add --apply, or run: ${install}`
  const stopping = findObstacles(differing, installations, lacking)
  const refusal =
    stopping.length > 0
      ? refusalOf(stopping, advice)
      : refusalOf(
          differing.map(describeDifferences),
          `${advice}. To send only the code, add --code-only`,
        )

  const warnings = Array.from(waiting, ([{ name }, reason]) => `${name}: ${reason}`)
  return { expected, ready, differing, refusal, warnings }
}

/** Why these machines could not run the code without the settings of the project file. */
function findObstacles(
  machines: readonly MachineComparison[],
  installations: readonly Installation[],
  lacking: readonly string[],
): string[] {
  return machines.flatMap(({ name, differences }) => {
    const files = installations.find(({ peer }) => peer.name === name)?.programs ?? []
    return [
      ...differences.filter(({ stopsDeploy }) => stopsDeploy).map(({ text }) => `${name} ${text}`),
      ...files
        .filter((file) => lacking.includes(file))
        .map((file) => `${name} runs ${file}, which this version lacks`),
    ]
  })
}

function refusalOf(reasons: readonly string[], advice: string): UsageError {
  return new UsageError(sanitize(`nothing is deployed, because ${reasons.join('; ')}. ${advice}`))
}
