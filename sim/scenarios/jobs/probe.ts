// Finds out when jobs do their work. After a short run without faults, it takes one job after the
// other through the calendar. The probe judges nothing: it only chooses the starts of real runs.

import { createHook } from 'node:async_hooks'
import { currentExecutionContext } from '../execution-context.ts'
import { CalendarWalk, type ProbedRun, ROUND_MS_MAX } from './calendar-walk.ts'
import { type Job, jobKey } from './job.ts'
import { type JobHistory, type JobTimes, timesOf } from './job-times.ts'

/** The local time at which the probe begins. The next day is a Monday and the first of a month. */
export const PROBE_START = '2026-05-31T09:07:13.457'

/** Such a timer may not have fired yet, so it is unknown whether it reads the clock. */
const LONG_MS_MIN = 30_000
/** Enough restarts to follow a program through a week if it exits each night. */
const RESTARTS_MAX = 7
/** A restart leaves out the minute in which the job has ended, and is at no round time. */
const RESTART_GAP_MS = 73_457
/** How long a restarted program runs after it has set the timer, so that nodes can meet. */
const SETTLE_MS = 3_000

/** Starts all programs at a time of the wall clock, and calls `work` after `ms`. */
export type StartRun = (
  startAt: number,
  ms: number,
  work: (run: ProbedRun) => Promise<void>,
) => Promise<void>

/** Lets rounds continue through their waits. Only probes do that, because it slows each promise. */
export async function followingRounds<Result>(probe: () => Promise<Result>): Promise<Result> {
  const hook = createHook({
    // A context has no handlers while it is being constructed.
    init: (_id, _type, _triggerId, resource) =>
      currentExecutionContext()?.handlers?.jobs.rounds.passOn(resource),
  }).enable()
  try {
    return await probe()
  } finally {
    hook.disable()
  }
}

/** Probes the jobs that wait for a timer `ms` after the start. */
export async function probeJobs(start: StartRun, startAt: number, ms: number): Promise<JobTimes[]> {
  const histories = new Map<string, JobHistory>()
  const ended = new Map<string, JobHistory>()
  await start(startAt, ms, async (run) => {
    await finishRounds(run)

    // A watchdog may end its process, so it comes last.
    const jobs = [...holdJobs(run)].sort(
      ([, one], [, other]) => Number(one.job.isDeadline) - Number(other.job.isDeadline),
    )
    for (const [id, { key, job }] of jobs) {
      const history = newHistory(key, job)
      histories.set(id, history)
      const isDone = await new CalendarWalk(run, job, history).walk()
      if (!isDone) ended.set(id, history)
    }
  })

  // A job that has ended, alone or with its process, continues in a new run.
  for (const [id, history] of ended) {
    let isDone = false
    for (let count = 0; count < RESTARTS_MAX && !isDone; count++) {
      const last = history.ticks.at(-1)
      if (last !== undefined && timesOf(history).tasks.length === 0) break

      const restartAt = last === undefined ? startAt : last.at + RESTART_GAP_MS
      const { setAfterMs, delayMs } = history.job
      const firstTickMs = delayMs < LONG_MS_MIN ? delayMs : 0
      await start(restartAt, setAfterMs + firstTickMs + SETTLE_MS, async (run) => {
        await finishRounds(run)
        const jobs = holdJobs(run)
        // A timer that serves several tasks has the lines of the task that is due first.
        const found = jobs.get(id) ?? [...jobs].find(([other]) => !histories.has(other))?.[1]
        isDone = found === undefined || (await new CalendarWalk(run, found.job, history).walk())
      })
    }
  }
  return [...histories.values()].map(timesOf)
}

function newHistory(key: string, job: Job): JobHistory {
  return { key, job, ticks: [], readings: new Set(), cost: 0 }
}

/** A loop has no timer while its round runs, so this waits for loops that have just fired. */
export async function finishRounds(run: ProbedRun): Promise<void> {
  const isInRound = ({ hasExpired, firedCount, context, renewedAt, delayMs }: Job): boolean =>
    hasExpired && firedCount > 1 && context.clock.now() < renewedAt + 2 * delayMs
  const loops = [...run.tracker.jobs].filter(isInRound)
  if (loops.length > 0) await run.pass(ROUND_MS_MAX, () => !loops.some(isInRound))
}

/**
 * Keeps the scheduled jobs from firing by themselves.
 * @returns those of one copy of each program, by ids that are the same in each run.
 */
function holdJobs(run: ProbedRun): Map<string, { key: string; job: Job }> {
  const jobs = new Map<string, { key: string; job: Job }>()
  const counts = new Map<string, number>()
  for (const job of run.tracker.jobs) {
    const copy = run.copyOf(job)
    if (copy === undefined || !mayBeScheduled(job)) continue
    job.isHeld = true
    job.pending?.hold()

    // One line may start several jobs, and copies may have different times for one job.
    const key = jobKey(copy.program, job.sites)
    const line = `${key} ${job.context.name}`
    const count = (counts.get(line) ?? 0) + 1
    counts.set(line, count)
    const isCopy = ({ key: otherKey, job: other }: { key: string; job: Job }): boolean =>
      otherKey === key && other.delayMs === job.delayMs && other.context !== job.context
    if (![...jobs.values()].some(isCopy)) jobs.set(`${line} ${count}`, { key, job })
  }
  return jobs
}

/** A short timer that has fired and ignored the clock does the same in each run. */
function mayBeScheduled(job: Job): boolean {
  if (job.pending === undefined || job.context.isOver) return false
  return job.sites.length > 0 && (job.delayMs >= LONG_MS_MIN || job.readings.all.length > 0)
}
