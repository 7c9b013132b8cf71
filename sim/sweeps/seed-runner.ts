// Plays one seed after the other, and examines failures: it shrinks them, repeats them in a fresh
// thread, and finds out why two runs differ.

import { UsageError } from '../../src/errors.ts'
import type { Schedule } from '../runs/faults/scheduled-fault.ts'
import { type Failure, shrink } from '../runs/schedule-shrinker.ts'
import { firstDifference } from '../scenarios/history-as-text.ts'
import type { ScenarioRecord, ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import { BuildNeeded } from '../scenarios/project/lookup.ts'
import { isAboutRealIo } from '../scenarios/real-io-detector.ts'
import {
  type Difference,
  type Ended,
  endingOf,
  failureOf,
  isOfScenario,
  isSame,
  type Outcome,
  scheduleOf,
} from './outcome.ts'
import type { AnyProgress, AnyVerdict, Job } from './thread-messages.ts'
import { type Audience, ScenarioRefused, ThreadEnded, type WorkerHandle } from './worker-handle.ts'
import type { WorkerPool } from './worker-pool.ts'

/** The progress of shrinking a failure. */
export interface Shrinking {
  readonly runs: number
  readonly faults: number
}

/** How a run is played. */
export interface PlayOptions {
  readonly twice?: boolean
  /** Whether the time budget is used up. A long run is interrupted then. */
  isLate?(): boolean
}

/** Limits the search for a smaller failure, and watches it. */
export interface ExamineOptions {
  /** Default: 100. */
  readonly runsMax?: number | undefined
  /** Whether the time budget is used up. The search then ends with the smallest failure so far. */
  isLate?(): boolean
  /** Called before the first further run, so that the user need not wait for all of them. */
  began?(failure: Failure): void
  progress?(shrinking: Shrinking): void
}

/**
 * The budget of simulator steps for shrinking one failure, so a long run gets fewer attempts. It
 * counts steps instead of time, so that repro files do not depend on the machine's speed.
 */
const SHRINK_STEPS_MAX = { scenario: 30_000_000, workload: 1_000_000 }

/**
 * A run shorter than this may finish after the time budget is used up, so that even a tiny budget
 * gives a result.
 */
const LONG_RUN_MS = 5_000

/** One worker slot of a sweep. It plays one run at a time, in parallel with the other runners. */
export class SeedRunner {
  readonly #pool: WorkerPool
  readonly #untilMs: number
  #thread: WorkerHandle | undefined

  /** @param untilMs the virtual time at which runs stop early. */
  constructor(pool: WorkerPool, untilMs = Number.POSITIVE_INFINITY) {
    this.#pool = pool
    this.#untilMs = untilMs
  }

  /**
   * Plays a run. With `twice`, repeats the run in the same thread, without writing to the output
   * streams.
   * @throws UsageError if the scenario is wrong.
   */
  async play(job: Job, listener: Audience, { twice, isLate }: PlayOptions = {}): Promise<Outcome> {
    const beganAt = performance.now()
    let progress: AnyProgress | undefined
    let verdict: AnyVerdict | undefined
    let longAt: number | undefined
    let isCut = false
    const watch = (seen: AnyProgress) => {
      if (verdict === undefined) progress = seen
      listener.progress?.(seen)
      longAt ??= performance.now() + LONG_RUN_MS
      isCut = performance.now() >= longAt && isLate?.() === true
      if (isCut) void this.#thread?.end()
    }
    try {
      verdict = await this.#play(job, { ...listener, progress: watch })
      if (!twice) return { type: 'ended', verdict }
      const twin = await this.#play({ ...job, skipsLateWork: true }, { progress: watch })
      return { type: 'ended', verdict, twin }
    } catch (error) {
      if (!(error instanceof ThreadEnded)) throw error
      if (isCut && verdict !== undefined) return { type: 'ended', verdict }
      if (!this.#pool.isEnded && !isCut) return { type: 'died', reason: error.message }
      return { type: 'interrupted', progress, wallMs: performance.now() - beganAt }
    }
  }

  /** Shrinks a failed run, and checks that it repeats. If interrupted, returns what it has. */
  async examine(failed: Ended, options: ExamineOptions = {}): Promise<Ended> {
    const ended: Ended = { ...failed, isExamined: true }
    // Do not shrink a workload that runs for hours, because shrinking replays it many times.
    const isLong = !isOfScenario(ended.verdict) && ended.verdict.steps > SHRINK_STEPS_MAX.workload
    if (endingOf(ended) !== 'failed' || isLong) return ended
    options.began?.(failureOf(ended.verdict) as Failure)

    const schedule = scheduleOf(ended.verdict)
    const shrunk = schedule && (await this.#shrink(ended.verdict, schedule, options))
    const examined = { ...ended, ...(shrunk && { shrunk }) }
    return await unlessEnded(examined, async () => {
      const mismatch = await this.#repeat(ended.verdict, shrunk?.verdict ?? ended.verdict)
      return mismatch === undefined ? examined : { ...ended, ...mismatch }
    })
  }

  /**
   * Repeats both runs in one fresh thread, because starting a thread costs as much as several runs.
   * The shrunk run comes first: its repro file has to work without any state of earlier runs.
   * @returns a run that did not repeat, with its twin.
   */
  async #repeat(
    original: AnyVerdict,
    shrunk: AnyVerdict,
  ): Promise<Pick<Ended, 'verdict' | 'twin'> | undefined> {
    const thread = await this.#pool.open()
    try {
      for (const verdict of new Set([shrunk, original])) {
        const twin = await this.#playIn(thread, { plan: verdict.plan }, {})
        if (!isSame(verdict, twin)) return { verdict, twin }
      }
      return undefined
    } finally {
      await thread.end()
    }
  }

  /** Adds why the two runs of a scenario differ. */
  async explain(ended: Ended): Promise<Ended> {
    const { verdict } = ended
    if (endingOf(ended) !== 'nondeterministic' || !isOfScenario(verdict)) return ended
    return await unlessEnded(ended, async () => ({
      ...ended,
      difference: await this.#differenceOf(verdict),
    }))
  }

  async #differenceOf({ plan, warnings }: ScenarioVerdict): Promise<Difference> {
    const record = async (play: (listener: Audience) => Promise<AnyVerdict>) => {
      const records: ScenarioRecord[] = []
      const trace = (text: string) => {
        for (const line of text.trimEnd().split('\n')) records.push(JSON.parse(line))
      }
      return { verdict: await play({ streams: { trace } }), records }
    }
    const one = await record((listener) => this.#playFresh({ plan }, listener))
    const other = await record((listener) => this.#playFresh({ plan }, listener))
    if (!isSame(one.verdict, other.verdict)) {
      return { cause: 'outside', where: firstDifference(one.records, other.records) }
    }
    const used = await record((listener) => this.#play({ plan }, listener))
    // With real I/O, two fresh runs may be the same by chance.
    const hasRealIo = warnings.some(isAboutRealIo)
    const cause = hasRealIo || isSame(one.verdict, used.verdict) ? 'outside' : 'modules'
    return { cause, where: firstDifference(one.records, used.records) }
  }

  async #shrink(
    verdict: AnyVerdict,
    schedule: Schedule,
    { runsMax, isLate, progress }: ExamineOptions,
  ) {
    const stepsMax = SHRINK_STEPS_MAX[isOfScenario(verdict) ? 'scenario' : 'workload']
    let steps = 0
    let isDead = false
    const failed = (played: AnyVerdict) => {
      const failure = failureOf(played)
      return failure && { ...failure, verdict: played }
    }

    const { failure, runs, isMinimal } = await shrink(
      { schedule, failure: failed(verdict) as Failure & { readonly verdict: AnyVerdict } },
      async (fewer) => {
        try {
          const plan = { ...verdict.plan, schedule: fewer }
          const played = await this.#play({ plan, isShrinking: true }, {})
          steps += played.steps
          return failed(played)
        } catch (error) {
          if (!(error instanceof ThreadEnded || error instanceof UsageError)) throw error
          // Stop shrinking and keep the failure so far. The changed faults may make the program
          // hang, so further attempts would be slow.
          isDead = true
          return undefined
        }
      },
      {
        runsMax,
        signal: {
          get aborted() {
            return isDead || steps + verdict.steps > stepsMax || isLate?.() === true
          },
        },
        ...(progress && { progress }),
      },
    )

    return { verdict: failure.verdict, faultsBefore: schedule.length, runs, isMinimal }
  }

  async #play(job: Job, listener: Audience): Promise<AnyVerdict> {
    if (this.#thread?.isEnded !== false) this.#thread = await this.#pool.open()
    try {
      return await this.#playIn(this.#thread, job, listener)
    } catch (error) {
      if (!(error instanceof BuildNeeded)) throw error
      // The scenario may have imported files of the last build, so it needs a new thread.
      await this.#thread.end()
      await this.#pool.build(error.file)
      return await this.#play(job, listener)
    }
  }

  async #playFresh({ plan }: Pick<AnyVerdict, 'plan'>, listener: Audience) {
    const thread = await this.#pool.open()
    try {
      return await this.#playIn(thread, { plan }, listener)
    } finally {
      await thread.end()
    }
  }

  async #playIn(thread: WorkerHandle, job: Job, listener: Audience): Promise<AnyVerdict> {
    try {
      return await thread.play(job, this.#untilMs, listener)
    } catch (error) {
      if (!(error instanceof ScenarioRefused)) throw error
      throw new UsageError(`${this.#pool.scenario}, seed ${seedOf(job)}: ${error.message}`)
    }
  }
}

function seedOf(job: Job): number {
  return ('plan' in job ? job.plan : job.settings).seed
}

/** Returns the result of `work`, or `known` if its thread ends first. */
async function unlessEnded<Result>(known: Result, work: () => Promise<Result>): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    if (error instanceof ThreadEnded) return known
    throw error
  }
}
