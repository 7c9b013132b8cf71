// The runs without faults in which probes study the timers of a scenario's programs.

import { outside } from '../execution-context.ts'
import { durationsOf, type PlanOptions, STORM_MS } from '../plan.ts'
import type { TimerResult } from '../plan-and-result-types.ts'
import { ScenarioWorld } from '../running/world.ts'
import type { Scenario } from '../scenario.ts'
import { isRandomTime, planTime } from '../time/start.ts'
import { isSeedOfJobs } from './aim.ts'
import type { ProbedRun } from './calendar-walk.ts'
import type { JobTimes } from './job-times.ts'
import { isSeedOfLateWork } from './late-seeds.ts'
import { LateWorkSearch } from './late-work.ts'
import { followingRounds, PROBE_START, probeJobs, type StartRun } from './probe.ts'

type ProbeProgress = (progress: { virtualMs: number; ofMs: number; isProbing: true }) => void

/**
 * Called when a program sends, writes, prints, calls a replaced module or throws.
 * @param stack that of the error, if it throws.
 */
type EffectListener = (stack?: string) => void

/** The results of probes, by their scenarios and their lengths. */
const probes = new WeakMap<Scenario, Map<number, readonly JobTimes[]>>()

/**
 * Finds the times of the scheduled jobs, if the seed needs them. The probe is the same for all
 * seeds, so a seed has the same plan alone and in a sweep.
 */
export async function probeScenario(
  scenario: Scenario,
  options: PlanOptions,
  progress?: ProbeProgress,
): Promise<readonly JobTimes[]> {
  const { time } = scenario.options
  if (!isRandomTime(time) || !isSeedOfJobs(options.seed) || options.capacity) return []
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const ms = Math.min(stormMs || calmMs, STORM_MS)
  const known = probes.get(scenario) ?? new Map<number, readonly JobTimes[]>()
  probes.set(scenario, known)

  const probe = (): Promise<JobTimes[]> => {
    const { startAt, start } = prepareProbe(scenario, stormMs + calmMs, progress)
    return followingRounds(() => probeJobs(start, startAt, ms))
  }
  const probed = known.get(ms) ?? (await outside(probe))
  known.set(ms, probed)
  return probed
}

/** Finds the work that loops do only after the end of a run, if the seed is one that does so. */
export async function findLateWork(
  scenario: Scenario,
  options: PlanOptions,
  progress?: ProbeProgress,
): Promise<readonly TimerResult[]> {
  if (!isSeedOfLateWork(options.seed)) return []
  const { stormMs, calmMs } = durationsOf(scenario, options)
  const ms = stormMs + calmMs

  const search = new LateWorkSearch()
  await outside(() => {
    const noteEffect: EffectListener = (stack) => search.noteEffect(stack)
    const { startAt, start } = prepareProbe(scenario, ms, progress, noteEffect)
    return followingRounds(() => start(startAt, ms, (run) => search.hurryLoops(run)))
  })
  return search.results
}

/** The time at which probes begin, and a function that starts their runs, which have no faults. */
function prepareProbe(
  scenario: Scenario,
  ofMs: number,
  progress?: ProbeProgress,
  onEffect?: EffectListener,
): { startAt: number; start: StartRun } {
  const first = planTime({ zone: Object(scenario.options.time).zone, start: PROBE_START }, 0, 0)
  const watch = { progress: () => progress?.({ virtualMs: 0, ofMs, isProbing: true }) }
  const start: StartRun = (startAt, runMs, work) => {
    const time = { ...first, start: new Date(startAt).toISOString() }
    const plan = { seed: 0, stormMs: Math.ceil(runMs), calmMs: 0, schedule: [], time }
    return playProbe(new ScenarioWorld(scenario, plan, watch), work, onEffect)
  }
  return { startAt: Date.parse(first.start), start }
}

/** Lets the programs set their timers, and then hands the run to `work`. */
function playProbe(
  world: ScenarioWorld,
  work: (run: ProbedRun) => Promise<void>,
  onEffect?: EffectListener,
): Promise<void> {
  const { simulation, time } = world
  let effectCount = 0
  let failures = new Set<string>()
  let earlier = new Set<string>()

  const noteEffect: EffectListener = (stack) => {
    effectCount++
    onEffect?.(stack)
  }
  simulation.observe({ action: () => noteEffect(), disk: () => noteEffect() })
  world.probe = {
    noteEffect,
    noteFailure({ check, kind, stack }) {
      failures.add(check)
      // userStack() has removed the indentation that marks the frames.
      if (kind === 'error') onEffect?.(stack?.replaceAll(/^/gm, ' '))
    },
  }

  const hasNewFailure = (): boolean => {
    time.runChecks()
    const isNew = [...failures].some((check) => !earlier.has(check))
    earlier = failures
    failures = new Set()
    return isNew
  }

  return world.withPrograms(async () => {
    await time.pass(world.storm.calmAt)
    await work({
      simulation,
      tracker: world.jobs,
      copyOf: ({ context }) => world.settingsOf(context.name),
      pass: (ms, isDone) => time.pass(simulation.now + ms, isDone),
      hasNewFailure,
      effectCount: () => effectCount,
      progress: () => world.reporter.progress(0),
    })
  })
}
