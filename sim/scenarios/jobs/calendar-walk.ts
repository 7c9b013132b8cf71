// Takes one job through the calendar: it sets the wall clock forward and fires the timer. Nodes see
// almost no time pass, so a month is cheap.

import { promiseHooks } from 'node:v8'
import { DAY_MS, MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import type { Simulation } from '../../simulation.ts'
import { turn } from '../../world/event-loop-turn.ts'
import { currentExecutionContext } from '../execution-context.ts'
import { cycleMsOf, hasMinutes } from './clock-readings.ts'
import type { Job, JobTimer } from './job.ts'
import { isPlainLoop, type JobHistory, type Tick } from './job-times.ts'
import type { JobTracker } from './job-tracker.ts'

/** Timers fire a little late, so that a delay which is computed from the clock is never round. */
const LATE_MS = 7
/** The budget of a job counts ticks, because real time would make seeds depend on the machine. */
const BUDGET = 48_000
/** The cost of a tick. A busy job that asks for the day pays less, so that it gets a week. */
const COSTS = { idlePackage: 1, idle: 2, busyByDay: 4, busy: 16 }
/** The cost of each step of the simulation while the walk waits for a round. */
const STEP_COST = 0.5
/** After this many ticks, a plain loop is left alone. */
const SAMPLE_TICKS = 40
/** Time moves on after this many ticks, because the run would take them for an endless loop. */
const INSTANT_TICKS = 1_000
/** How long after its timer a round may read the clock. */
export const ROUND_MS_MAX = 5_000
/** How long a round may take to set the next timer. */
export const WAIT_MS_MAX = 30_000
/** A package with such short delays compares the clock with a pattern, and knows no next date. */
const MATCHING_MS_MAX = 1_000

/** What the probe needs of its run. */
export interface ProbedRun {
  readonly simulation: Simulation
  readonly tracker: JobTracker
  /** Undefined for the scenario's own timers. */
  copyOf(job: Job): { readonly program: string; readonly machine: string } | undefined
  /** Lets virtual time pass. */
  pass(ms: number, isDone: () => boolean): Promise<void>
  /**
   * Evaluates the checks.
   * @returns whether something has failed that had not failed at the last call.
   */
  hasNewFailure(): boolean
  /** How often programs have sent, written, printed, or called a replaced module. */
  effectCount(): number
  /** Shows that the thread does not hang. */
  progress(): void
}

/** What programs have done. */
interface Counts {
  effects: number
  timers: number
  promises: number
}

/** The walk of one job in one run. */
export class CalendarWalk {
  readonly #run: ProbedRun
  readonly #job: Job
  readonly #history: JobHistory
  #promiseCount = 0
  /** How often the latest round has read the clock after a wait. */
  #lateCount = Number.POSITIVE_INFINITY
  /** The values of the dates that the latest tick has read. */
  #dates: number[] = []

  constructor(run: ProbedRun, job: Job, history: JobHistory) {
    this.#run = run
    this.#job = job
    this.#history = history
  }

  /**
   * Adds ticks to the history, and then sets the clock back.
   * @returns false if the job has ended before the walk.
   */
  async walk(): Promise<boolean> {
    const fromAt = this.#job.context.clock.wall()
    const stopWatching = watchDates((ms) => this.#dates.push(ms))
    const stopCounting = promiseHooks.onInit(() => {
      if (currentExecutionContext() !== undefined) this.#promiseCount++
    })
    try {
      return await this.#follow()
    } finally {
      stopCounting()
      stopWatching()
      this.#setClock(fromAt)
    }
  }

  async #follow(): Promise<boolean> {
    const job = this.#job
    let awaitedAt: number | undefined

    while (job.pending !== undefined && !job.context.isOver) {
      const earlierDates = this.#dates
      this.#dates = []
      const tick = await this.#fire(job.pending, awaitedAt ?? this.#nextTickAt(job.pending))
      if (tick === undefined) return true

      // A package that reads the same future date in two ticks waits for it in capped steps.
      const mayWait = job.isOfPackage && !tick.isBusy && job.delayMs > MATCHING_MS_MAX
      const isAwaited = (at: number) => at > tick.at + MINUTE_MS && earlierDates.includes(at)
      awaitedAt = mayWait ? this.#dates.findLast(isAwaited) : undefined

      if (job.pending === undefined) await this.#wait(WAIT_MS_MAX, () => job.pending !== undefined)
      this.#record(tick)
      this.#run.progress()
      if (this.#history.ticks.length % INSTANT_TICKS === 1) await this.#run.pass(1, () => false)
      if (this.#isEnough(tick)) return true
    }
    return false
  }

  /** A poll fires at each full minute. After a day, it skips the minutes that it does not read. */
  #nextTickAt({ delayMs, dueAt }: JobTimer): number {
    // A timer that serves several tasks has no delay between those that are due together.
    if (delayMs > MINUTE_MS || delayMs <= 1) return dueAt

    const now = this.#job.context.clock.wall()
    const { latest } = this.#job.readings
    const isCoarse = cycleMsOf(latest) > 0 && !hasMinutes(latest)
    const stepMs = isCoarse && now > this.#history.job.setAt + DAY_MS ? 30 * MINUTE_MS : MINUTE_MS
    return now - (now % stepMs) + stepMs
  }

  /** @returns undefined for a watchdog: unlike a scheduler, it does not set its timer again. */
  async #fire({ fire, delayMs }: JobTimer, at: number): Promise<Tick | undefined> {
    const run = this.#run
    const job = this.#job
    this.#setClock(at + LATE_MS)
    const { isDeadline, cancelledCount } = job
    const counts: Counts = { effects: 0, timers: 0, promises: 0 }
    const before = this.#counts()

    job.context.enter(fire)
    if (this.#promiseCount > before.promises || job.pending === undefined) await turn()
    if (isDeadline && job.pending === undefined && this.#history.ticks.length === 0)
      return undefined
    this.#addSince(before, counts)

    // A package that moves its timer serves several tasks with it, and one may be weekly.
    if (job.isOfPackage && job.cancelledCount > cancelledCount)
      this.#history.readings.add('weekday')
    const mayGoOn = counts.effects + counts.promises > 0 || counts.timers > 1
    if (mayGoOn && this.#lateCount > 0) await this.#finishRound(counts)

    const { effects, timers, promises } = counts
    // A package calls its job through a promise, or at the end of a delay that it has computed.
    const isBusy = effects > 0 || (job.isOfPackage && (promises > 0 || delayMs % 1_000 !== 0))
    const isFailing = job.context.isOver || ((isBusy || !job.isOfPackage) && run.hasNewFailure())
    return {
      at,
      delayMs,
      isBusy,
      isFailing,
      readings: [...new Set(job.readings.all)],
      trace: `${effects} ${timers} ${promises} ${isFailing}`,
    }
  }

  /** Waits for the steps in which a round reads the clock, and counts what happens in them. */
  async #finishRound(counts: Counts): Promise<void> {
    const { readings } = this.#job
    let lateCount = 0
    let readCount = readings.count
    let before = this.#counts()
    await this.#wait(ROUND_MS_MAX, () => {
      if (readings.count > readCount) {
        lateCount++
        this.#addSince(before, counts)
      }
      readCount = readings.count
      before = this.#counts()
      return lateCount >= this.#lateCount
    })
    this.#lateCount = lateCount
  }

  async #wait(ms: number, isDone: () => boolean): Promise<void> {
    const stepsBefore = this.#run.simulation.statistics.steps
    await this.#run.pass(ms, () => isDone() || this.#job.context.isOver)
    this.#history.cost += (this.#run.simulation.statistics.steps - stepsBefore) * STEP_COST
  }

  #counts(): Counts {
    const run = this.#run
    return {
      effects: run.effectCount(),
      timers: run.tracker.timerCount,
      promises: this.#promiseCount,
    }
  }

  #addSince(before: Counts, sum: Counts): void {
    const now = this.#counts()
    sum.effects += now.effects - before.effects
    sum.timers += now.timers - before.timers
    sum.promises += now.promises - before.promises
  }

  #record(tick: Tick): void {
    const history = this.#history
    history.ticks.push(tick)
    for (const reading of tick.readings) history.readings.add(reading)

    const busy = cycleMsOf([...history.readings]) > DAY_MS ? COSTS.busyByDay : COSTS.busy
    const idle = this.#job.isOfPackage ? COSTS.idlePackage : COSTS.idle
    history.cost += tick.isBusy ? busy : idle
  }

  #isEnough({ at }: Tick): boolean {
    const { job, ticks, readings, cost } = this.#history
    const passedMs = at - job.setAt
    if (cost >= BUDGET || passedMs >= 366 * DAY_MS) return true
    if (ticks.length === SAMPLE_TICKS && isPlainLoop(this.#history)) return true

    // A sixth of the budget takes a daily job through the year.
    const wantedMs = (readings.has('format') && !readings.has('weekday') ? 32 : 8) * DAY_MS
    return cost >= BUDGET / 6 && passedMs >= Math.max(wantedMs, cycleMsOf([...readings]))
  }

  #setClock(at: number): void {
    const machine = this.#run.copyOf(this.#job)?.machine ?? ''
    this.#run.simulation.setWallClock(machine, at - this.#job.context.clock.wall())
  }
}

/**
 * Reports the values of the dates that code reads.
 * @returns a function that ends this.
 */
function watchDates(report: (ms: number) => void): () => void {
  const { getTime } = Date.prototype
  Date.prototype.getTime = function (this: Date): number {
    const ms = getTime.call(this)
    report(ms)
    return ms
  }
  return () => {
    Date.prototype.getTime = getTime
  }
}
