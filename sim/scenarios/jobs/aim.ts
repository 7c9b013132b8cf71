// Shares seeds among the jobs that the probe has found, and plans a run that reaches one of them.

import type { Schedule } from '../../runs/faults/scheduled-fault.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import { isDiskTriggered } from '../disk-triggered-crashes.ts'
import { leadOf, MARGIN_MS, type RunTime, readTime, spareSpan } from '../time/start.ts'
import type { JobTimes, Task } from './job-times.ts'

/** Of each 192 seeds, these belong to jobs. That is one for each half and quarter hour. */
const SEEDS = { first: 33, count: 72, period: 192 }

/** The runs of a task take turns in how much the faults spare it. */
const MODES = ['quiet', 'spared', 'interrupted', 'spared', 'unspared'] as const

/** The runs of a task are this far apart, which soon gives each weekday, day and month. */
const STRIDE_DAYS = 41
/** They stay within three years, as other random starts do. */
const DAY_COUNT = 157 * 7

/** How a run reaches a job. */
export interface Aim {
  readonly job: JobTimes
  readonly time: RunTime
  /** The virtual time at which the work is due. */
  readonly at: number
  /**
   * `quiet`: no fault comes before it. `spared`: none makes the program miss it. `interrupted`: the
   * same, but its disk calls can trigger a crash. `unspared`: all faults stay.
   */
  readonly mode: (typeof MODES)[number]
}

/** The settings of a run before it is aimed. */
interface Unaimed {
  readonly seed: number
  readonly time: RunTime
  /** The work has to be due within this time. */
  readonly busyMs: number
}

/** Whether a seed is aimed at a job, if there is one. Other seeds need no probe. */
export function isSeedOfJobs(seed: number): boolean {
  return seed >= SEEDS.first && (seed - SEEDS.first) % SEEDS.period < SEEDS.count
}

/**
 * Chooses the job of a seed.
 * @returns undefined if the seed keeps its usual run.
 */
export function drawAim(jobs: readonly JobTimes[], run: Unaimed): Aim | undefined {
  const { seed, time, busyMs } = run
  const inReach = jobs.filter(
    (job) => !isLongInterval(job) || job.setAfterMs + job.delayMs < busyMs,
  )
  const targets = inReach.flatMap((job) => job.tasks.map((task) => ({ job, task })))
  const unknown = inReach.find(({ isUncertain }) => isUncertain)
  const aimAt = (job: JobTimes, moment: number, mode: Aim['mode']): Aim => {
    const leadMs = isLongInterval(job)
      ? job.delayMs
      : leadOf(seed, Math.max(busyMs - job.setAfterMs, 0))
    const at = Math.ceil(job.setAfterMs + leadMs)
    return { job, time: { ...time, start: new Date(moment - at).toISOString() }, at, mode }
  }

  const offset = seed - SEEDS.first
  const index = Math.floor(offset / SEEDS.period) * SEEDS.count + (offset % SEEDS.period)
  const isShared = unknown !== undefined && targets.length > 0
  const turn = isShared ? Math.floor(index / 2) : index
  if (unknown !== undefined && (!isShared || index % 2 === 1)) {
    return aimAt(unknown, quarterOf(turn, time), 'spared')
  }

  const target = targets[turn % targets.length]
  if (target === undefined) return undefined
  const { job, task } = target
  const round = Math.floor(turn / targets.length)
  return aimAt(job, momentOf(task, round, time), MODES[round % MODES.length] as Aim['mode'])
}

/** Adapts the faults of a run to its aim. */
export function aimFaults(drawn: Schedule, { job, at, mode }: Aim): Schedule {
  const { delayMs, setAfterMs } = job
  // A timer that polls notices the moment only at its next tick.
  const isPolling = job.isInterval && !isLongInterval(job)
  const waitMs = isPolling ? delayMs - ((at - setAfterMs) % delayMs) : 0
  const noticedAt = Math.ceil(at + waitMs)
  const fromAt = isLongInterval(job) ? 0 : at - setAfterMs

  let faults: Schedule = drawn
  if (mode === 'quiet') faults = drawn.filter((fault) => fault.at >= noticedAt + MARGIN_MS)
  else if (mode !== 'unspared') faults = spareSpan(drawn, fromAt, noticedAt)
  if (mode === 'interrupted') {
    faults = faults.map((fault) =>
      isDiskTriggered(fault) ? { ...fault, at: Math.max(0, at - 1) } : fault,
    )
  }

  return [...faults].sort((one, other) => one.at - other.at)
}

/** Such a timer counts from the start of its program, so no start time brings it closer. */
export function isLongInterval({ isInterval, delayMs }: JobTimes): boolean {
  return isInterval && delayMs > MINUTE_MS
}

/** The first run of a task has its first moment. Later runs vary the date as far as it allows. */
function momentOf({ moments, cycleMs }: Task, round: number, time: RunTime): number {
  if (cycleMs === undefined || round === 0) {
    return moments[(round * STRIDE_DAYS) % moments.length] as number
  }

  const { startMs, zone } = readTime(time)
  const locals = moments.map((moment) => zone?.toLocal(moment) ?? moment)
  const laterMs = ((round * STRIDE_DAYS) % DAY_COUNT) * DAY_MS + (startMs % DAY_MS)
  const withinMs = laterMs % cycleMs
  const seen = locals.findLast((local) => local <= (locals[0] as number) + withinMs) as number
  const localMs = seen + laterMs - withinMs
  return zone?.fromLocal(localMs) ?? localMs
}

/** Goes through all half hours and then all quarter hours, on the day of the run. */
function quarterOf(turn: number, time: RunTime): number {
  const { startMs, zone } = readTime(time)
  const minutes = [30, 15, 45][Math.floor(turn / 24) % 3] as number
  const localMs = new Date(startMs).setUTCHours(0, minutes, 0, 0) + (turn % 24) * HOUR_MS
  return zone?.fromLocal(localMs) ?? localMs
}
