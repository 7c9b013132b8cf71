// Shares seeds among the jobs that the probe has found, and plans a run that reaches one of them.

import { splitList } from '../../../src/node/flag-options.ts'
import type { Schedule, ScheduledFault } from '../../runs/faults/scheduled-fault.ts'
import { HOUR_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import { isDiskTriggered } from '../disk-triggered-crashes.ts'
import { leadOf, MARGIN_MS, type RunTime, readTime, spareSpan } from '../time/start.ts'
import type { JobTimes } from './job-times.ts'

/** Of each 192 seeds, these belong to jobs. That is one for each half and quarter hour. */
const SEEDS = { first: 33, count: 72, period: 192 }

/** The runs of a task take turns in how much the faults spare it. */
const MODES = ['quiet', 'spared', 'interrupted', 'spared', 'unspared'] as const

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
  /** Whether the faults of the run may let a timer fire early. */
  mayFireEarly(job: JobTimes): boolean
}

/** Whether a seed is aimed at a job, if there is one. Other seeds need no probe. */
export function isSeedOfJobs(seed: number): boolean {
  return seed >= SEEDS.first && (seed - SEEDS.first) % SEEDS.period < SEEDS.count
}

/** Whether a list of faults lets clocks go wrong, in any seed. */
export function hasClockFaults(faults: string): boolean {
  const last = splitList(faults).findLast((word) => /^(everyday$|clock\b)/.test(word))
  return last !== undefined && last !== 'clock=0'
}

/**
 * Chooses the job of a seed.
 * @returns undefined if the seed keeps its usual run.
 */
export function drawAim(jobs: readonly JobTimes[], run: Unaimed): Aim | undefined {
  const { seed, time, busyMs, mayFireEarly } = run
  const targets = jobs.flatMap((job) => {
    if (!isLongInterval(job)) return job.tasks.map((moments) => ({ job, moments }))
    if (!mayFireEarly(job)) return []
    return (job.tasks.length > 0 ? job.tasks : [[]]).map((moments) => ({ job, moments }))
  })
  const unknown = jobs.find(({ isPolling, tasks }) => isPolling && tasks.length === 0)
  const aimAt = (job: JobTimes, moment: number | undefined, mode: Aim['mode']): Aim => {
    const at = Math.ceil(job.setAfterMs) + leadOf(seed, Math.max(busyMs - job.setAfterMs, 0))
    const start = moment === undefined ? time.start : new Date(moment - at).toISOString()
    return { job, time: { ...time, start }, at, mode }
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
  const { job, moments } = target
  const round = Math.floor(turn / targets.length)
  return aimAt(job, moments[round % moments.length], MODES[round % MODES.length] as Aim['mode'])
}

/** Adapts the faults of a run to its aim. */
export function aimFaults(drawn: Schedule, { job, at, mode }: Aim): Schedule {
  const isEarly = isLongInterval(job)
  const { everyMs = 0, setAfterMs } = job
  // A timer that polls notices the moment only at its next tick.
  const waitMs = isEarly || everyMs === 0 ? 0 : everyMs - ((at - setAfterMs) % everyMs)
  const noticedAt = Math.ceil(at + waitMs)

  let faults: Schedule = drawn
  if (mode === 'quiet') faults = drawn.filter((fault) => fault.at >= noticedAt + MARGIN_MS)
  else if (mode !== 'unspared') faults = spareSpan(drawn, at - setAfterMs, noticedAt)
  if (mode === 'interrupted') {
    faults = faults.map((fault) =>
      isDiskTriggered(fault) ? { ...fault, at: Math.max(0, at - 1) } : fault,
    )
  }

  const early: ScheduledFault = { kind: 'interval', at, ms: 0, machines: job.copies, everyMs }
  return [...faults, ...(isEarly ? [early] : [])].sort((one, other) => one.at - other.at)
}

/** Such a timer counts from the start of its program, so no start time brings it closer. */
function isLongInterval({ everyMs = 0 }: JobTimes): boolean {
  return everyMs > MINUTE_MS
}

/** Goes through all half hours and then all quarter hours, on the day of the run. */
function quarterOf(turn: number, time: RunTime): number {
  const { startMs, zone } = readTime(time)
  const minutes = [30, 15, 45][Math.floor(turn / 24) % 3] as number
  const localMs = new Date(startMs).setUTCHours(0, minutes, 0, 0) + (turn % 24) * HOUR_MS
  return zone?.fromLocal(localMs) ?? localMs
}
