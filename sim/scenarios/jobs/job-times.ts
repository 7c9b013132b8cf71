// Concludes from the ticks of a probed job when it does its work.

import { DAY_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import type { Job } from './job.ts'

/** A job with more times of day than this is one task that repeats, and not several tasks. */
const TASKS_MAX = 8
/** Schedulers cap their delays near 2 ** 31, the limit of Node.js. */
const CAP_MS_MIN = 2e9

/** One firing of a job in the probe. */
export interface Tick {
  /** The time on the wall clock. */
  readonly at: number
  readonly delayMs: number
  /** Counts of what the callback did. Ticks that do the same have the same trace. */
  readonly trace: string
  /** Whether it sent, wrote, printed or called a replaced module. */
  readonly isBusy: boolean
}

/** When a job works. */
export interface JobTimes {
  /** See jobKey(). */
  readonly key: string
  /** The names of the copies of its program. */
  readonly copies: readonly string[]
  /** How long after its start the program sets the timer. */
  readonly setAfterMs: number
  /** For each task, the instants at which it is due. One timer may serve several tasks. */
  readonly tasks: readonly (readonly number[])[]
  /** The delay of its timers, if the wall clock has no influence on it. */
  readonly everyMs: number | undefined
  /** Whether its timer also fires while no work is due. */
  readonly isPolling: boolean
  /** Whether it may have work that no start before one of `tasks` reaches. */
  readonly isUncertain: boolean
}

/** Whether a delay looks like a constant, and not like the time until a moment. */
export function isFixedDelay(ms: number): boolean {
  return ms % (5 * MINUTE_MS) === 0 || (ms >= CAP_MS_MIN && (ms + 1) % 2 ** 20 === 0)
}

/** Sums up the ticks of a job. */
export function timesOf(job: Job, ticks: readonly Tick[]): Omit<JobTimes, 'key' | 'copies'> {
  const { setAfterMs, delayMs } = job
  const isRegular = ticks.length > 2 && ticks.slice(1).every((tick) => tick.delayMs === delayMs)
  const computed = ticks.filter((tick) => tick.delayMs > MINUTE_MS && !isFixedDelay(tick.delayMs))
  if (computed.length > 0 && !(isRegular && ticks[0]?.delayMs === delayMs)) {
    return {
      setAfterMs,
      tasks: tasksOf(computed),
      everyMs: undefined,
      isPolling: false,
      isUncertain: false,
    }
  }

  // The traces of a loop that is nearly always busy differ by chance, unless it reads the calendar.
  const isBusy = ticks.filter((tick) => tick.isBusy).length > 0.8 * ticks.length
  const watchesCalendar = job.readsCalendar && !(isBusy && job.isOfPackage)
  const mayPoll = watchesCalendar || (!isBusy && job.readings.size > 0)
  const unusual = mayPoll ? unusualOf(ticks) : []
  const isPolling = unusual.length > 0 || (watchesCalendar && delayMs <= MINUTE_MS)
  // The probe follows a busy loop only for two days.
  const lacksDays = isBusy && (job.readings.has('weekday') || job.readings.has('date'))
  return {
    setAfterMs,
    tasks: tasksOf(unusual),
    everyMs: isRegular && !(job.isOfPackage && unusual.length > 0) ? delayMs : undefined,
    isPolling,
    isUncertain: isPolling && (unusual.length === 0 || lacksDays || countsFromStart(job, unusual)),
  }
}

/** The ticks at which a job begins to do something else than it mostly does. */
function unusualOf(ticks: readonly Tick[]): Tick[] {
  const usual = groupsOf(ticks, ({ trace }) => trace).at(-1)?.[0]?.trace
  const changes = ticks.filter(({ trace }, index) => index > 0 && trace !== ticks[index - 1]?.trace)
  // The first change always counts, because a check that it breaks may stay broken.
  return changes.filter(
    ({ trace }, index) => trace !== usual || (index === 0 && changes[0] !== ticks[1]),
  )
}

/** Whether a job seems to wait for a round time since its start, which no start brings closer. */
function countsFromStart(job: Job, [first]: readonly Tick[]): boolean {
  if (first === undefined || job.readsCalendar || job.readings.has('hour')) return false
  return (first.at - job.setAt) % (10 * MINUTE_MS) <= MINUTE_MS
}

/** Tells tasks apart by their times of day, or else by what they do. Rare ticks come first. */
function tasksOf(ticks: readonly Tick[]): number[][] {
  const byTrace = groupsOf(ticks, ({ trace }) => trace)
  const byTime = groupsOf(byTrace.flat(), ({ at }) => Math.round((at % DAY_MS) / MINUTE_MS))
  const tasks = byTime.length <= TASKS_MAX ? byTime : byTrace.slice(0, TASKS_MAX)
  return tasks.map((task) => task.map(({ at }) => at))
}

/** Groups ticks, the smallest group first. */
function groupsOf(ticks: readonly Tick[], keyOf: (tick: Tick) => unknown): Tick[][] {
  const groups = new Map<unknown, Tick[]>()
  for (const tick of ticks) {
    const group = groups.get(keyOf(tick)) ?? []
    groups.set(keyOf(tick), group)
    group.push(tick)
  }
  return [...groups.values()].sort((one, other) => one.length - other.length)
}
