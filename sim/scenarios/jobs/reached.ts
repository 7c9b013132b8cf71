// Says which jobs a run has reached. A sweep names those that no run has reached.

import { MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import type { TimerResult } from '../plan-and-result-types.ts'
import { isLongInterval, isSeedOfJobs } from './aim.ts'
import { hasMinutes } from './clock-readings.ts'
import { type Job, jobKey } from './job.ts'
import type { JobTimes } from './job-times.ts'

/** A shorter timer that is still pending was merely set late in the run. */
const DELAY_MS_MIN = 30_000

const START_ADVICE = 'Set time.start to just before the work is due'

/** What a run knows at its end. */
interface RunEnd {
  readonly seed: number
  readonly virtualMs: number
  /** Work has to be due within this time for a seed to be aimed at it. */
  readonly busyMs: number
  /** Empty if the seed needed no probe. */
  readonly probed: readonly JobTimes[]
  /** The job that the seed is aimed at. */
  readonly aimed: JobTimes | undefined
  readonly hasRandomTime: boolean
  /** Undefined for the scenario's own timers. */
  programOf(job: Job): string | undefined
}

/** Lists the timers that have fired, or are due after the end of a run. */
export function timerResults(jobs: Iterable<Job>, end: RunEnd): TimerResult[] {
  const results = new Map<string, TimerResult>()
  for (const job of jobs) {
    const program = end.programOf(job)
    const hasFired = job.firedCount > 0
    if (program === undefined || !(hasFired || isWaiting(job, end))) continue
    const { sites } = job
    if (sites.length === 0) continue

    const key = jobKey(program, sites)
    const probed = end.probed.filter((times) => times.key === key)
    const times = probed.find(({ isUncertain }) => isUncertain) ?? probed[0]
    // Only the probe can tell a watchdog from a job that was scheduled again.
    if (job.isDeadline && !hasFired && !times?.tasks.length) continue

    const advice = adviceFor(job, times, end)
    const add = (kind: TimerResult['kind'], delayMs: number, hasRun: boolean): void => {
      if (results.get(kind + key)?.hasRun) return
      const isProbed = end.hasRandomTime && isSeedOfJobs(end.seed)
      results.set(kind + key, { program, sites, kind, delayMs, advice, hasRun, isProbed })
    }
    add('waiting', job.delayMs, hasFired)
    if (!hasFired) continue

    // A timer that polls fires in each run, which says nothing about its work.
    if (times !== undefined) {
      const isReached = times.tasks.length === 0 || end.aimed?.key === key
      add('polling', times.delayMs, isReached && !times.isUncertain)
    } else if (seemsToPoll(job)) add('polling', job.delayMs, false)
  }
  return [...results.values()]
}

/** Without a probe, a formatted time in the user's own loop is taken for a timestamp. */
function seemsToPoll({ pending, delayMs, readings, isOfPackage }: Job): boolean {
  if (pending === undefined || delayMs > MINUTE_MS) return false
  // A package that waits in steps has round delays. After any other delay, it has run its job.
  if (isOfPackage && delayMs % 1_000 === 0 && hasMinutes(readings.all)) return true
  return readings.all.some((reading) => ['minute', 'weekday', 'date', 'month'].includes(reading))
}

/** The next step for the user, if no run reaches the work of a job. */
function adviceFor(job: Job, times: JobTimes | undefined, end: RunEnd): string {
  const dueMs = job.setAfterMs + job.delayMs
  const longer = flagsToReach(dueMs)
  if (times !== undefined) {
    // A package that waits in capped steps for a distant date looks like an interval.
    const forInterval = job.isOfPackage
      ? `${START_ADVICE}. If the delay is fixed, run with ${longer} instead`
      : `Run with ${longer}`
    if (times.isInterval && job.firedCount === 0) return forInterval
    if (isLongInterval(times) && dueMs > end.busyMs) return forInterval
    return times.isUncertain ? START_ADVICE : 'Run more seeds, beginning with seed 1'
  }

  let forTime = "Give scenario() the option time: 'random', and run 100 seeds"
  if (end.hasRandomTime) forTime = isSeedOfJobs(end.seed) ? START_ADVICE : 'Run with --seeds 1..100'
  return job.firedCount > 0
    ? forTime
    : `${forTime}. If the delay is fixed, run with ${longer} instead`
}

/** The flags for a run that reaches a time after the start. Each crash would begin it again. */
export function flagsToReach(dueMs: number): string {
  return `--minutes ${Math.floor(dueMs / MINUTE_MS) + 1} --faults none`
}

function isWaiting({ pending, context, setAfterMs }: Job, { virtualMs, aimed }: RunEnd): boolean {
  if (pending === undefined) return false
  if (!context.isOver) return pending.delayMs >= Math.min(DELAY_MS_MIN, virtualMs / 2)

  // Few runs reach a job, so a crash may end the timers that it sets in all of them.
  return aimed !== undefined && setAfterMs > aimed.setAfterMs && pending.delayMs > virtualMs
}
