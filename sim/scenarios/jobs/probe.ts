// Finds out when jobs do their work. After a short run without faults, it takes one job after the
// other through the calendar: it sets the wall clock forward and fires the timer. Nodes see almost
// no time pass, so a month is cheap. The probe judges nothing: it only chooses the starts of real
// runs.

import { promiseHooks } from 'node:v8'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import type { Simulation } from '../../simulation.ts'
import { turn } from '../../world/event-loop-turn.ts'
import { currentExecutionContext } from '../execution-context.ts'
import { type Job, type JobTimer, jobKey } from './job.ts'
import { isFixedDelay, type JobTimes, type Tick, timesOf } from './job-times.ts'
import type { JobTracker } from './job-tracker.ts'

/** The local time at which the probe begins. The next day is a Monday and the first of a month. */
export const PROBE_START = '2026-05-31T09:07:13.457'

/** Timers fire a little late, so that a delay which is computed from the clock is never round. */
const LATE_MS = 7
/** Such a timer may not have fired yet, so it is unknown whether it reads the clock. */
const LONG_MS_MIN = 30_000
/** Enough ticks for a yearly job whose delays are capped at a day. */
const LONG_TICKS_MAX = 400
/** How often a job may send, write or print: for two days if it looks at the calendar. */
const BUSY_TICKS_MAX = { calendar: 3_000, other: 40 }
/** The virtual time that all rounds of one job may take. */
const WAIT_MS_MAX = 30_000
/** A package that computes its next date takes up to milliseconds for each tick. */
const PACKAGE_TICKS_MAX = 20
/** A package with such short delays only compares the clock with its pattern, which is cheap. */
const MATCHING_MS_MAX = 1_000
const PROGRESS_TICKS = 100

/** What the probe needs of its run. */
export interface ProbedRun {
  readonly simulation: Simulation
  readonly tracker: JobTracker
  /** Undefined for the scenario's own timers. */
  copyOf(job: Job): { readonly program: string; readonly machine: string } | undefined
  /** The names of the copies of a program. */
  namesOf(program: string): string[]
  /** Lets virtual time pass. */
  pass(ms: number, isDone: () => boolean): Promise<void>
  /**
   * Evaluates the checks.
   * @returns the name of what has failed since the last call.
   */
  takeFailure(): string | undefined
  /** How often programs have printed, or called a replaced module. */
  effectCount(): number
  /** Shows that the thread does not hang. */
  progress(): void
}

/** Probes the jobs that wait for a timer. The run is of no other use afterwards. */
export async function probeJobs(run: ProbedRun): Promise<JobTimes[]> {
  const waiting = [...run.tracker.jobs].filter(mayBeScheduled).filter(run.copyOf)
  for (const job of waiting) {
    job.isHeld = true
    job.pending?.hold()
  }

  const probe = new Probe(run)
  const found: JobTimes[] = []
  const probedCopies = new Map<string, string>()
  try {
    for (const job of waiting) {
      const program = run.copyOf(job)?.program ?? ''
      const key = jobKey(program, job.sites)
      // Copies have the same jobs, but one line of one copy may start several.
      const timer = `${key} ${job.delayMs}`
      if ((probedCopies.get(timer) ?? job.executionContext.name) !== job.executionContext.name)
        continue
      probedCopies.set(timer, job.executionContext.name)
      found.push({ key, copies: run.namesOf(program), ...timesOf(job, await probe.follow(job)) })
    }
  } finally {
    probe.end()
  }
  return found
}

/** A short timer that ignores the clock does the same in each run. */
function mayBeScheduled(job: Job): boolean {
  if (job.pending === undefined || job.executionContext.isOver || job.isDeadline) return false
  return job.sites.length > 0 && (job.delayMs >= LONG_MS_MIN || job.readings.size > 0)
}

class Probe {
  readonly #run: ProbedRun
  readonly #stopCounting: () => void
  #promiseCount = 0
  #recordCount = 0

  constructor(run: ProbedRun) {
    this.#run = run
    const count = (): void => void this.#recordCount++
    run.simulation.observe({ action: count, disk: count })
    this.#stopCounting = promiseHooks.onInit(() => {
      if (currentExecutionContext() !== undefined) this.#promiseCount++
    }) as () => void
  }

  end(): void {
    this.#stopCounting()
  }

  /** Fires the timers of a job until its times are known, and then sets the clock back. */
  async follow(job: Job): Promise<Tick[]> {
    const { simulation } = this.#run
    const { isOfPackage, executionContext } = job
    const fromAt = executionContext.clock.wall()
    const lateAt = simulation.now + WAIT_MS_MAX
    const ticks: Tick[] = []
    let busyCount = 0
    let dates = new Set<number>()
    let stepMs = MINUTE_MS
    let awaitedAt: number | undefined

    while (job.pending !== undefined && !executionContext.isOver) {
      const timer = job.pending
      const at = awaitedAt ?? nextTickAt(timer, executionContext.clock.wall(), stepMs)
      this.#setClock(job, at + LATE_MS)
      const stopWatching =
        isOfPackage && ticks.length < PACKAGE_TICKS_MAX ? watchDates() : undefined
      const tick = { at, delayMs: timer.delayMs, ...(await this.#fire(job, timer)) }
      ticks.push(tick)
      // A timer of a package has one pattern, so its other times are mostly at the same minute.
      if (isOfPackage && tick.trace !== ticks[0]?.trace) stepMs = HOUR_MS

      // A package that reads the same future date in two ticks waits for it in capped steps.
      const earlier = dates
      dates = stopWatching?.() ?? new Set()
      const awaited = [...dates].filter((date) => date > at + MINUTE_MS && earlier.has(date))
      awaitedAt = awaited.at(-1)

      if (job.pending === undefined && simulation.now < lateAt) {
        await this.#run.pass(lateAt - simulation.now, () => job.pending !== undefined)
      }
      if (tick.isBusy) busyCount++
      const isCalendar = !isOfPackage && (job.readsCalendar || job.readings.has('hour'))
      if (busyCount >= BUSY_TICKS_MAX[isCalendar ? 'calendar' : 'other']) break
      if (isEnough(job, ticks, at - fromAt)) break
      if (ticks.length % PROGRESS_TICKS === 0) this.#run.progress()
    }

    this.#setClock(job, fromAt)
    return ticks
  }

  async #fire(job: Job, timer: JobTimer): Promise<Pick<Tick, 'trace' | 'isBusy'>> {
    const run = this.#run
    const effectsBefore = run.effectCount()
    const timersBefore = run.tracker.timerCount
    this.#promiseCount = 0
    this.#recordCount = 0

    job.executionContext.enter(timer.fire)
    if (this.#promiseCount > 0 || job.pending === undefined) await turn()

    const effects = run.effectCount() - effectsBefore + this.#recordCount
    const timers = run.tracker.timerCount - timersBefore
    // Packages call their jobs through promises, so the checks have nothing new without one.
    const isIdle = job.isOfPackage && effects + this.#promiseCount === 0
    const failure = isIdle ? undefined : run.takeFailure()
    const trace = `${effects} ${timers} ${this.#promiseCount} ${failure}`
    return { trace, isBusy: effects > 0 }
  }

  #setClock(job: Job, at: number): void {
    const machine = this.#run.copyOf(job)?.machine ?? ''
    this.#run.simulation.setWallClock(machine, at - job.executionContext.clock.wall())
  }
}

/** A timer that polls the clock fires once in each step, at a full minute. */
function nextTickAt({ delayMs, dueAt }: JobTimer, now: number, stepMs: number): number {
  return delayMs > MINUTE_MS ? dueAt : now - (now % MINUTE_MS) + stepMs
}

function isEnough(job: Job, ticks: readonly Tick[], passedMs: number): boolean {
  if (job.readings.size === 0 && job.delayMs <= MINUTE_MS) return true
  if (job.isOfPackage && job.delayMs > MATCHING_MS_MAX && ticks.length >= PACKAGE_TICKS_MAX)
    return true
  const isCapped = job.delayMs >= DAY_MS && ticks.every(({ delayMs }) => isFixedDelay(delayMs))
  if (isCapped) return ticks.length >= LONG_TICKS_MAX

  const isMonthly = job.readings.has('date') || job.delayMs > MINUTE_MS
  return passedMs >= (isMonthly ? 32 : 8) * DAY_MS
}

/**
 * Collects the values of the dates that code reads.
 * @returns a function that ends this.
 */
function watchDates(): () => Set<number> {
  const { getTime } = Date.prototype
  const dates = new Set<number>()
  Date.prototype.getTime = function (this: Date): number {
    const ms = getTime.call(this)
    dates.delete(ms)
    dates.add(ms)
    return ms
  }
  return () => {
    Date.prototype.getTime = getTime
    return dates
  }
}
