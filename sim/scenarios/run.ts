// One run of a scenario in this thread: a period with faults (the storm), then a recovery period
// (the calm), and its verdict. Checks watch its programs.

import type { Simulation } from '../simulation.ts'
import type { Broken } from './checks.ts'
import { outside } from './execution-context.ts'
import { type MockSearch, withMissingMocks } from './files/missing-mocks.ts'
import { drawAim } from './jobs/aim.ts'
import type { JobTimes } from './jobs/job-times.ts'
import { timerResults } from './jobs/reached.ts'
import type {
  ScenarioPlan,
  ScenarioVerdict,
  ScenarioWatch,
  TimerResult,
} from './plan-and-result-types.ts'
import { UPDATER } from './project/airtime.ts'
import { TrialStart } from './running/capacity-trial.ts'
import { ScenarioWorld } from './running/world.ts'
import type { Scenario } from './scenario.ts'
import { ChosenFaults } from './script/chosen-faults.ts'
import { isRandomTime } from './time/start.ts'

export { findLateWork, probeScenario } from './jobs/probe-runs.ts'
export { planScenario } from './plan.ts'

/**
 * Grace period for `eventually` after the calm. At any single moment, even a correct program may
 * have a message in flight.
 */
const GRACE_MS = 5_000
/** A run that fails before this time shows too little of what never works. */
const TELLING_MS = 30_000
/** A script may wait for ever for a program that lacks a mock. */
const SEARCHED_SCRIPT_MS = 600_000

interface RunOptions {
  /** The result of probeScenario(). */
  readonly probed?: readonly JobTimes[]
  /** Whether the run counts as coverage. Default: true. */
  readonly isCounted?: boolean
  /** The virtual time at which to stop early. */
  readonly untilMs?: number
  /**
   * Called when the faults begin. Lyre's own tests use it to inject faults that a schedule cannot
   * express.
   */
  readonly begin?: (simulation: Simulation) => void
}

/**
 * Runs a plan to its end, or to the first failure.
 * @throws UsageError if the plan or the scenario is wrong.
 */
export function runScenario(
  scenario: Scenario,
  plan: ScenarioPlan,
  watch: ScenarioWatch = {},
  options: RunOptions = {},
): Promise<ScenarioVerdict> {
  const { untilMs = Number.POSITIVE_INFINITY, begin, probed = [], isCounted = true } = options
  return outside(async () => {
    const world = new ScenarioWorld(scenario, plan, watch, isCounted)
    const trial = plan.capacity && new TrialStart(world)

    const play = async (): Promise<ScenarioVerdict> => {
      if (!world.isOver) world.beginFaults()
      begin?.(world.simulation)
      await playScript(world, untilMs)

      const endAt = world.storm.calmAt + plan.calmMs
      await world.time.pass(Math.min(endAt, untilMs))
      if (untilMs >= endAt) await finish(world, endAt + GRACE_MS)
      if (world.refusal !== undefined) throw world.refusal
      return verdictOf(world, untilMs < endAt, () => timersOf(world, scenario, probed))
    }
    try {
      return await world.withPrograms(play, trial && (() => trial.play()))
    } catch (error) {
      throw await withMissingMocks(error, (search) => playSearch(scenario, plan, watch, search))
    }
  })
}

/** Repeats a run without judging or showing it. */
async function playSearch(
  scenario: Scenario,
  plan: ScenarioPlan,
  { progress }: ScenarioWatch,
  search: MockSearch,
): Promise<void> {
  const world = new ScenarioWorld(scenario, plan, { ...(progress && { progress }) })
  world.probe = { ...search, noteEffect() {}, noteFailure() {} }
  await world.withPrograms(async () => {
    if (!world.isOver) world.beginFaults()
    await playScript(world, SEARCHED_SCRIPT_MS)
    await world.time.pass(world.storm.calmAt + plan.calmMs)
  })
}

async function playScript(world: ScenarioWorld, untilMs: number): Promise<void> {
  const { definition, script } = world
  if (definition.script === undefined) return
  script.start(definition.script, new ChosenFaults(world.shared, world.copies), world.operator)
  await world.time.pass(untilMs, () => {
    world.evaluate(() => void script.poll())
    return !script.isRunning
  })
  world.storm.lastUntil(world.simulation.now)
}

/** Waits until each `eventually` has been true, at most until `lateAt`. */
async function finish(world: ScenarioWorld, lateAt: number): Promise<void> {
  let open: Broken | undefined
  const isSettled = (): boolean => {
    open = world.evaluate(() => world.definition.checkEnd())
    return open === undefined
  }
  if (!world.isOver && !isSettled()) {
    await world.time.pass(lateAt, isSettled)
    world.fail(open)
  }
  if (!world.isOver) world.shared.caughtErrors.checkEnd()
}

function timersOf(
  world: ScenarioWorld,
  scenario: Scenario,
  probed: readonly JobTimes[],
): TimerResult[] {
  const { seed, time, stormMs, calmMs } = world.plan
  const busyMs = stormMs || calmMs
  const ofJobs = timerResults(world.jobs.jobs, {
    seed,
    virtualMs: world.simulation.now,
    busyMs,
    probed,
    aimed: time && drawAim(probed, { seed, time, busyMs })?.job,
    hasRandomTime: isRandomTime(scenario.options.time),
    programOf: ({ context }) => world.settingsOf(context.name)?.program,
  })
  return [...ofJobs, ...world.shared.http.servers.results]
}

function verdictOf(
  { plan, simulation, definition, failure, notes, shared, storm }: ScenarioWorld,
  isStopped: boolean,
  findTimers: () => TimerResult[],
): ScenarioVerdict {
  const { checks, copies } = definition
  const { hint, realRandomness } = notes
  const { found: errors, recoveries } = shared.caughtErrors
  const isPassed = failure === undefined && !isStopped && plan.capacity === undefined
  const hasLasted = isPassed || failure?.kind === 'eventually' || (failure?.at ?? 0) >= TELLING_MS
  const programs = [...copies.values()].filter(({ settings }) => settings.program !== UPDATER)
  return {
    verdict: failure !== undefined ? 'failed' : isStopped ? 'stopped' : 'passed',
    seed: plan.seed,
    nodes: copies.size,
    virtualSeconds: simulation.now / 1_000,
    steps: simulation.statistics.steps,
    digest: simulation.digest(),
    ...(failure !== undefined && { failure }),
    ...(plan.wifi !== undefined && { airtime: simulation.airtime() }),
    checks: checks.names,
    sometimes: checks.hits,
    warnings: [
      ...notes.warnings,
      ...errors.map(({ text }) => text),
      ...(isPassed ? definition.failingLoops() : []),
    ],
    ...(errors.length > 0 && { errors }),
    ...(recoveries.length > 0 && { recoveries }),
    ...(hint !== undefined && { hint }),
    ...(definition.hasFiles && { hasFiles: true }),
    ...(realRandomness.length > 0 && { realRandomness }),
    ...(isPassed && { timers: findTimers() }),
    work: shared.work.resultOf(programs, hasLasted),
    played: storm.played,
    plan,
  }
}
