// `lyre sim`: tests a scenario of the user, or Lyre itself, in a simulated network with random
// faults. The same seed repeats the run.

import { randomInt } from 'node:crypto'
import { existsSync } from 'node:fs'
import { UsageError } from '../../../sim/index.ts'
import { createReproFolder, readRun } from '../../../sim/sweeps/repro-file.ts'
import { SCENARIO_SEEDS } from '../../../sim/sweeps/totals.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { withProject } from '../../shared/project.ts'
import { ARGUMENTS, type Subcommand, withChoice } from '../../shared/subcommand.ts'
import { CapacityRunner } from './capacity.ts'
import { chosenProject } from './project.ts'
import { SimRunner } from './runner.ts'
import { ScenarioSubject } from './scenario.ts'
import {
  firstFlag,
  readReproFile,
  runOfFile,
  runOfSeed,
  SIM_HELP,
  type SimSettings,
  scenarioSettingsOf,
  WORKLOAD_FLAGS,
  withPlan,
  withWatch,
} from './settings.ts'
import { WorkloadSubject } from './workload.ts'

/** The flags that only apply to a single run. */
const SINGLE_RUN_FLAGS = ['seed', 'trace', 'traceZre', 'log', 'until', 'web'] as const

/** Declares the flags and the actions of `lyre sim` and of `lyre sim replay`. */
export function declare(subcommand: Subcommand): void {
  withChoice(subcommand, ['seeds'], SINGLE_RUN_FLAGS)
  withChoice(subcommand, [ARGUMENTS], WORKLOAD_FLAGS)
  withWatch(withPlan(subcommand))
    .argument('[file]', 'a scenario of your program')
    .usage('[options] [file] | replay [options] <file>')
    .addHelpText(
      'after',
      `
Without a scenario, it builds the project of lyre.jsonc and runs its machines.
That fails if a program crashes, lacks a right, or does not recover. Outside of
a project, or with --workload or --nodes, Lyre tests itself.

${SIM_HELP}

Examples:
  lyre sim
  lyre sim shop.mjs
  lyre sim shop.mjs --seeds 1..500 --budget 5m --junit report.xml
  lyre sim shop.mjs --wifi n --capacity till
  lyre sim replay repro-3.json --web
  lyre sim --web
  lyre sim --nodes 100 --seed 42 --hours 24 --faults "loss=0.1,pause,crash"
  lyre sim --seeds 1..500 --jobs 2 --budget 8m --json
  lyre sim --seed 7 --faults pause --log logs
  lyre log stats logs

Exit codes: 0: no fault was found; 1: a check failed, or Lyre broke a promise;
2: wrong usage, or a wrong scenario; 3: the same seed gave another run;
4: a run could not be finished; 130: Ctrl-C; 141: the output was closed early.`,
    )
  subcommand.setAction(simulate)
  const again = subcommand
    .command('replay <file>')
    .description('repeat a failed run from the file that it wrote') as Subcommand
  withProject(withWatch(again))
    .option('--scenario <file>', 'the scenario, if it is not where the file says')
    .option('--shrunk', 'for a workload: the run with the fewest faults that was found')
    .addHelpText(
      'after',
      `
Examples:
  lyre sim replay repro-3.json
  lyre sim replay repro-3.json --web
  lyre sim replay repro-42-I6.json --until 00:13:08 --trace history.ndjson`,
    )
  again.setAction(replay)
}

/**
 * The action of `lyre sim`.
 * @throws UsageError
 */
function simulate(
  settings: SimSettings,
  io: ProcessIo,
  given: string | undefined,
): Promise<number> {
  const { repro } = settings
  const project = chosenProject(settings, io, given !== undefined)
  const file = given ?? project
  if (settings.capacity !== undefined) {
    if (file === undefined) {
      throw new UsageError(
        '--capacity needs a scenario or a project: lyre sim shop.mjs --wifi n --capacity till',
      )
    }
    refuseWorkloadFlags(settings)
    return new CapacityRunner({ scenario: file, project }, settings, io).search()
  }

  const flag = settings.strict ? '--strict' : settings.failOnErrors && '--fail-on-errors'
  if (flag && file === undefined) {
    throw new UsageError(`${flag} needs a scenario: lyre sim shop.mjs ${flag}`)
  }
  const alone = firstFlag(settings, SINGLE_RUN_FLAGS)
  if (settings.seeds !== undefined && alone !== undefined) {
    throw new UsageError(`--seeds cannot be used with ${alone}, which is for one run`)
  }
  const isSwept = file !== undefined && alone === undefined
  const { seeds = isSwept ? { first: 1, last: SCENARIO_SEEDS } : undefined } = settings
  if (seeds === undefined && firstFlag(settings, ['jobs', 'budget']) !== undefined) {
    throw new UsageError('--jobs and --budget need --seeds A..B')
  }
  if (seeds === undefined && settings.bail) throw new UsageError('--bail needs --seeds A..B')
  const subject =
    file === undefined
      ? new WorkloadSubject((seed) => runOfSeed(settings, seed), repro, io.errors)
      : scenarioOf(file, project, settings)
  createReproFolder(repro)
  const runner = new SimRunner(subject, settings, io)
  return seeds ? runner.playMany(seeds) : runner.playOne(settings.seed ?? randomInt(2 ** 32))
}

function scenarioOf(
  scenario: string,
  project: string | undefined,
  settings: SimSettings,
): ScenarioSubject {
  if (/^\w+$/.test(scenario) && !existsSync(scenario)) {
    throw new UsageError(
      `unknown command 'lyre sim ${scenario}'; give the file of a scenario, or replay and a repro file`,
    )
  }
  if (scenario !== project && scenario.endsWith('.jsonc')) {
    throw new UsageError(`a scenario is a program; for a project: lyre sim --project ${scenario}`)
  }
  if (scenario !== project && scenario.endsWith('.json')) {
    throw new UsageError(`a scenario is a program; for a repro file: lyre sim replay ${scenario}`)
  }
  refuseWorkloadFlags(settings)
  const folder = settings.repro
  return new ScenarioSubject({ scenario, project, settings: scenarioSettingsOf(settings), folder })
}

/**
 * The action of `lyre sim replay`.
 * @throws UsageError
 */
function replay(settings: SimSettings, io: ProcessIo, file: string): Promise<number> {
  const json = readReproFile(file)
  const { scenario } = settings
  const project = chosenProject(settings, io, true)
  const saved = readRun(file, json, scenario, project)
  if (saved !== undefined) {
    refuseWorkloadFlags(settings)
    const replay = ['replay', file, ...(scenario === undefined ? [] : ['--scenario', scenario])]
    if (project !== undefined) replay.push('--project', project)
    const subject = new ScenarioSubject({ ...saved, replay })
    return new SimRunner(subject, settings, io).playOne(saved.plan.seed)
  }
  const run = runOfFile(file, settings, json)
  if (scenario !== undefined) throw new UsageError(`${file} is of a workload; leave out --scenario`)
  const subject = new WorkloadSubject(() => run, undefined, io.errors)
  return new SimRunner(subject, settings, io).playOne(run.plan.seed)
}

function refuseWorkloadFlags(settings: SimSettings): void {
  const flag = firstFlag(settings, WORKLOAD_FLAGS)
  if (flag === undefined) return
  throw new UsageError(`${flag} is for Lyre's own workloads, and cannot be used with a scenario`)
}
