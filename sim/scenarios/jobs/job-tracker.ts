// Follows the timers of all programs of a run, and groups them into jobs. It does not change the
// run.

import type { ClockReading } from './clock-readings.ts'
import { Job, type JobContext } from './job.ts'
import { Rounds } from './rounds.ts'

/** Shorter timers begin no job, because they are many, and each job costs a stack trace. */
const DELAY_MS_MIN = 200
/** Stands for the callback of a sleep, which is the same function for all sleeps. */
const SLEEP = 'sleep'
/** How many jobs with the same callback a later timeout can continue. */
const FIRED_MAX = 50

/** The jobs of one process, by the source text of their callbacks. */
interface ProcessJobs {
  /** The jobs whose timeout has fired, the latest last. */
  readonly fired: Map<string, Job[]>
  /** The jobs whose timeouts were cancelled last, all at the same time. */
  readonly cancelled: Map<string, { readonly at: number; readonly jobs: readonly Job[] }>
}

/** A timer that a program sets. */
export interface TimerRequest {
  readonly delayMs: number
  /** The program's function. Undefined for a sleep. */
  readonly callback?: unknown
  /** Whether it is an interval. */
  readonly repeats?: boolean
  /** The job, if the timer is set again, as an interval is. */
  readonly job?: Job | undefined
  /**
   * Sets the real timer.
   * @returns a function that cancels it.
   */
  start(fire: () => void): () => void
  fire(): void
}

/** The jobs of a run. */
export class JobTracker {
  readonly jobs = new Set<Job>()
  readonly rounds = new Rounds()
  /** How many timers programs have set. */
  timerCount = 0
  readonly #processes = new WeakMap<JobContext, ProcessJobs>()

  /** Sets a timer. */
  set(context: JobContext, request: TimerRequest): { job?: Job; cancel(): void } {
    this.timerCount++
    const { delayMs } = request
    const source = sourceOf(request.callback)
    const job = request.job ?? this.#findJob(context, source, delayMs)
    if (job === undefined) return { cancel: request.start(request.fire) }

    const { fired, cancelled } = this.#jobsOf(context)
    let isOver = false
    const fire = (): void => {
      if (isOver) return
      isOver = true
      job.pending = undefined
      job.firedCount++
      job.readings.beginTick()
      job.hasExpired = true
      this.rounds.begin(job)
      const others = fired.get(source)?.filter((other) => other !== job) ?? []
      if (request.job === undefined) fired.set(source, [...others.slice(-FIRED_MAX), job])
      request.fire()
    }
    const hold = job.isHeld ? () => {} : request.start(fire)
    const cancel = (): void => {
      hold()
      if (isOver) return
      isOver = true
      job.pending = undefined
      job.cancelledCount++
      if (!request.repeats) this.#noteCancelled(job, source)
      if (job.firedCount === 0) this.jobs.delete(job)
    }

    const now = context.clock.now()
    const last = cancelled.get(source)?.jobs.at(-1)
    const isPostponed = last?.delayMs === delayMs && (last.isDeadline || last.renewedAt < now)
    job.isDeadline = isPostponed && !job.hasExpired
    job.hasExpired = false
    job.renewedAt = now
    job.delayMs = delayMs
    job.pending = { delayMs, dueAt: context.clock.wall() + delayMs, hold, fire }
    this.jobs.add(job)
    return { job, cancel }
  }

  /** Credits a reading of the clock to the jobs whose rounds have led to it. */
  noteReading(context: JobContext, reading: ClockReading, date?: Date): void {
    for (const { job } of this.rounds.current) {
      if (job.context !== context) continue

      // The fields of another date than the present say only that the job computes with dates.
      const isPresent = date === undefined || Math.abs(date.valueOf() - context.clock.wall()) < 1
      if (isPresent) job.readings.add(reading, date)
      else job.readings.add('format')
    }
  }

  #noteCancelled(job: Job, source: string): void {
    const { cancelled } = this.#jobsOf(job.context)
    const at = job.context.clock.now()
    const last = cancelled.get(source)
    const others = last?.at === at ? last.jobs.slice(-FIRED_MAX) : []
    cancelled.set(source, { at, jobs: [...others, job] })
  }

  /** A timeout continues the latest job with the same callback, and a sleep that with its lines. */
  #findJob(context: JobContext, source: string, delayMs: number): Job | undefined {
    const { fired, cancelled } = this.#jobsOf(context)
    const idle = fired.get(source)?.filter(({ pending }) => pending === undefined) ?? []
    if (source !== SLEEP && idle.length > 0) return idle.at(-1)
    if (delayMs < DELAY_MS_MIN) return undefined

    // A watchdog is set again for each message, so it must not cost a stack trace.
    const last = cancelled.get(source)
    const stopped = last?.jobs.filter(({ pending }) => pending === undefined) ?? []
    const postponed = stopped.find((other) => other.delayMs === delayMs)
    if (postponed !== undefined) return postponed

    const job = new Job(context)
    if (last?.at === context.clock.now()) job.inheritSites(stopped)
    const isContinued = ({ sites }: Job): boolean =>
      job.sites.every((site, index) => site === sites[index])
    return idle.findLast(isContinued) ?? job
  }

  #jobsOf(context: JobContext): ProcessJobs {
    const jobs = this.#processes.get(context) ?? { fired: new Map(), cancelled: new Map() }
    this.#processes.set(context, jobs)
    return jobs
  }
}

function sourceOf(callback: unknown): string {
  if (typeof callback !== 'function') return SLEEP
  const source = Function.prototype.toString.call(callback)
  return source.endsWith('[native code] }') ? SLEEP : source
}
