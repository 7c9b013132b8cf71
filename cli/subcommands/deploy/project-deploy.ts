// Decides before a deploy whether the machines of the project file can run the version.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { sanitize } from '../../../src/base/wording.ts'
import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import { readList } from '../../../src/fleet/laptop/device-list.ts'
import { findMachines } from '../../../src/fleet/laptop/installed-machines.ts'
import {
  adviseInstall,
  compareMachines,
  describeDifferences,
  describeUnlisted,
  type MachineComparison,
  namesWith,
} from '../../../src/fleet/plan/comparison.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import type { Installation } from '../../../src/libraries/files/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { findUnrunnable } from '../../../src/project/typescript-needs.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { addRulesForDeploy, type ConsentFlags } from '../devices/project-rules.ts'

/** How long a machine may take to appear before the deploy goes on without it. */
const SEARCH_MS = 4_000

interface Order extends ConsentFlags {
  readonly back?: true
  readonly expect?: readonly string[]
}

/** Like checkMachines(), and adds the rules that the version needs. */
export async function prepareDeploy(
  visit: Visit,
  project: Project,
  order: Order,
  io: ProcessIo,
): Promise<string[]> {
  await readList(visit, project)
  const expected = await checkMachines(visit, project, order)
  if (!order.back) await addRulesForDeploy(visit, project, order, io)
  return expected
}

/**
 * @returns the machines that the rollout waits for.
 * @throws UsageError if one needs an install first; TimeoutError if none is here.
 */
export async function checkMachines(
  visit: Visit,
  project: Project,
  { back, expect = [] }: Order,
): Promise<string[]> {
  const installations = await findMachines(visit, project, SEARCH_MS)
  const machines = compareMachines(project, installations)
  const expected = [...new Set([...namesWith(machines, 'ok', 'differs'), ...expect])]
  if (expected.length === 0) {
    throw new TimeoutError(
      `nothing is deployed, because no machine of ${basename(project.file)} is here with ${project.name}. If they are new, run: ${commandFor(project, 'install')}`,
    )
  }

  if (!back)
    for (const text of reviewMachines(project, machines, installations)) visit.warn(sanitize(text))
  return expected
}

/**
 * @returns warnings.
 * @throws UsageError
 */
function reviewMachines(
  project: Project,
  machines: readonly MachineComparison[],
  installations: readonly Installation[],
): string[] {
  const runtimes = new Map(installations.map(({ peer, platform }) => [peer.name, platform]))
  const unrunnable = findUnrunnable(project, runtimes)
  if (unrunnable !== undefined) throw new UsageError(`nothing is deployed, because ${unrunnable}`)

  const differing = machines.filter(({ state }) => state === 'differs')
  const advice = adviseInstall(project, machines)
  const obstacles = differing.flatMap(({ name, differences }) => {
    const files = installations.find(({ peer }) => peer.name === name)?.programs ?? []
    return [
      ...differences.filter(({ stopsDeploy }) => stopsDeploy).map(({ text }) => `${name} ${text}`),
      ...files
        .filter((file) => !file.startsWith('node_modules/') && !existsSync(join(project.app, file)))
        .map((file) => `${name} runs ${file}, which this version lacks`),
    ]
  })
  if (obstacles.length > 0)
    throw new UsageError(
      sanitize(`nothing is deployed, because ${obstacles.join('; ')}. ${advice}`),
    )

  return [
    ...differing.map(describeDifferences),
    ...(differing.length > 0 ? [`a deploy brings only code. ${advice}`] : []),
    ...namesWith(machines, 'unlisted').map((name) => describeUnlisted(project, name)),
  ]
}

/** Explains the end of a rollout that has passed on all machines that are here. */
export function describeAbsent(project: Project, names: readonly string[]): string {
  return `the version has reached all machines except ${names.join(', ')}. A machine that is off gets it from the others later if they know of its version: when it is back, lyre status says whether to deploy again. For a new one, run: ${commandFor(project, 'install', ...names)}`
}
