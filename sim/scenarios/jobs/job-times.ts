// Concludes from the ticks of a probed job when it does its work.

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import { type ClockReading, cycleMsOf, hasMinutes } from './clock-readings.ts'
import type { Job } from './job.ts'

/** A job with more times of day than this is one task that repeats, and not several tasks. */
const TASKS_MAX = 8
/** How many kinds of rare ticks get their own seeds, beside the times of day. */
const RARE_MAX = 3
/** Schedulers cap their delays near 2 ** 31, the limit of Node.js. */
const CAP_MS_MIN = 2e9

/** One firing of a job in the probe. */
export interface Tick {
  /** The time on the wall clock. */
  readonly at: number
  readonly delayMs: number
  /** Counts of what the callback did. Ticks that do the same have the same trace. */
  readonly trace: string
  /** Whether it sent, wrote, printed or called a replaced module, or a package ran its job. */
  readonly isBusy: boolean
  /** Whether it threw, broke a check or ended its process. */
  readonly isFailing: boolean
  /** What the job has read so far. */
  readonly readings: readonly ClockReading[]
}

/** What the probe has seen of a job. */
export interface JobHistory {
  /** See jobKey(). */
  readonly key: string
  /** The job in the first run of the probe. */
  readonly job: Job
  readonly ticks: Tick[]
  readings: Set<ClockReading>
  /** How much of its budget the job has used. */
  cost: number
}

/** Work that is due at certain times. One timer may serve several tasks. */
export interface Task {
  /** The instants at which the probe saw it, in rising order. */
  readonly moments: readonly number[]
  /** The time after which all moments repeat, if the task is daily or weekly. */
  readonly cycleMs: number | undefined
}

/** When a job works. */
export interface JobTimes {
  /** See jobKey(). */
  readonly key: string
  /** How long after its start the program sets the timer. */
  readonly setAfterMs: number
  readonly tasks: readonly Task[]
  /** The usual delay of its timers. */
  readonly delayMs: number
  /** Whether the timer counts from the start of its program, whatever the wall clock shows. */
  readonly isInterval: boolean
  /** Whether it may have work that no start before one of `tasks` reaches. */
  readonly isUncertain: boolean
}

/** Whether a delay looks like the time until a moment, and not like a constant. */
function isComputedDelay(ms: number): boolean {
  return ms % (5 * MINUTE_MS) !== 0 && !(ms >= CAP_MS_MIN && (ms + 1) % 2 ** 20 === 0)
}

/** Whether a job works in nearly each tick. */
function isMostlyBusy(ticks: readonly Tick[]): boolean {
  return ticks.filter(({ isBusy }) => isBusy).length > 0.8 * ticks.length
}

/** Whether a job is a loop that works all the time and ignores the calendar. */
export function isPlainLoop({ ticks, readings }: JobHistory): boolean {
  if ([...readings].some((reading) => reading !== 'instant')) return false
  const isWaiting = ticks.some(({ delayMs }) => delayMs > MINUTE_MS)
  return readings.size === 0 || (!isWaiting && isMostlyBusy(ticks))
}

/** Sums up the ticks of a job. */
export function timesOf(history: JobHistory): JobTimes {
  const { key, job, ticks } = history
  const readings = [...history.readings]
  const usual = groupsOf(ticks, ({ delayMs }) => delayMs).at(-1) ?? []
  const delayMs = usual[0]?.delayMs ?? job.delayMs
  const isRegular = ticks.length > 1 && usual.length === ticks.length

  // A timer either waits for its work, or polls and mostly does the same.
  const computed = isRegular ? [] : ticks.filter((tick) => isComputedDelay(tick.delayMs))
  const isWaiting = computed.some((tick) => tick.delayMs > MINUTE_MS)
  const unusual = isPlainLoop(history) ? [] : unusualOf(ticks)
  const working = isWaiting ? computed : unusual

  const endAt = ticks.at(-1)?.at ?? job.setAt
  const isCut = !isWaiting && endAt - job.setAt < cycleMsOf(readings)
  const looksForTime = isMostlyBusy(ticks) ? readings.includes('minute') : hasMinutes(readings)
  const [first] = working
  const isUnknown = first ? !isWaiting && countsFromStart(history, first) : looksForTime
  return {
    key,
    setAfterMs: job.setAfterMs,
    tasks: groupTasks(job, working).map((group) => taskOf(group, job.setAt, endAt)),
    delayMs,
    isInterval: !isWaiting && (delayMs > MINUTE_MS || !job.isOfPackage),
    isUncertain: isCut || isUnknown,
  }
}

/** The ticks at which a job begins to do something else than it mostly does. */
function unusualOf(ticks: readonly Tick[]): Tick[] {
  const usual = groupsOf(ticks, ({ trace }) => trace).at(-1)?.[0]?.trace
  return ticks
    .slice(1)
    .filter(({ trace }, index) => trace !== usual && trace !== ticks[index]?.trace)
}

/** Whether a job seems to wait for a round time since its start, which no start brings closer. */
function countsFromStart({ job, readings }: JobHistory, first: Tick): boolean {
  if ([...readings].some((reading) => reading !== 'instant')) return false
  return (first.at - job.setAt) % (10 * MINUTE_MS) <= MINUTE_MS
}

/** Tells tasks apart by what they do and by their times of day. Failing ticks come first. */
function groupTasks({ context }: Job, ticks: readonly Tick[]): Tick[][] {
  const minuteOf = ({ at }: Tick): number =>
    Math.round(((context.handlers.zone?.toLocal(at) ?? at) % DAY_MS) / MINUTE_MS)
  const failing = ticks.filter(({ isFailing }) => isFailing)
  const byTrace = groupsOf(ticks, ({ trace }) => trace)
  const byTime = groupsOf(ticks, minuteOf)
  const groups =
    byTime.length <= TASKS_MAX
      ? [failing, ...byTrace.slice(0, -1).slice(0, RARE_MAX), ...byTime]
      : [failing, ...byTrace.slice(0, TASKS_MAX), [...ticks]]

  const byFirstTick = new Map(groups.map((group) => [group[0], group]))
  return [...byFirstTick.values()].filter((group) => group.length > 0)
}

function taskOf(ticks: readonly Tick[], fromAt: number, toAt: number): Task {
  const moments = ticks.map(({ at }) => at)
  const gapsMs = [...moments, toAt].map((at, index) => at - (moments[index - 1] ?? fromAt))
  const periodMs = [DAY_MS, 7 * DAY_MS].find(
    (ms) => ms <= toAt - fromAt && gapsMs.every((gapMs) => gapMs < ms + 2 * HOUR_MS),
  )
  return { moments, cycleMs: periodMs && Math.floor((toAt - fromAt) / periodMs) * periodMs }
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
