// Plays a run for each seed, several at the same time, and decides which failures are examined. The
// results do not depend on how many runs are played at once.

import { formatAsSeconds } from '../../src/base/durations.ts'
import type { Failure } from '../runs/schedule-shrinker.ts'
import { hasSearchedLateWork } from '../scenarios/jobs/late-seeds.ts'
import { endingOf, failureOf, type Outcome } from './outcome.ts'
import { SeedRunner } from './seed-runner.ts'
import type { Job } from './thread-messages.ts'
import type { Totals } from './totals.ts'
import type { WorkerPool } from './worker-pool.ts'

/** The runs of a sweep, and the callbacks for their results. */
export interface SweepOptions {
  /** How many runs are played at the same time. */
  readonly runnerCount: number
  /**
   * The time budget in real milliseconds. After it, long runs are interrupted and no new run
   * starts, except the very first.
   */
  readonly budgetMs?: number | undefined
  /** Whether the lowest seed that does not pass is the last one. */
  readonly bail?: boolean | undefined
  /** Whether to play each seed twice, and not only some. */
  readonly twice?: boolean | undefined
  /** The most runs that the shrinking of one failure may take. */
  readonly shrinkRunsMax?: number | undefined
  jobOf(seed: number): Job
  /**
   * Called often while runs are played.
   * @param shrinking the seeds whose failures are being shrunk.
   */
  progress?(shrinking: readonly number[]): void
  /** Gets a failure before it is shrunk. */
  found?(seed: number, failure: Failure): void
  /**
   * Gets the result of each seed, after `totals` has counted it. The runner waits for the promise.
   */
  ended(seed: number, outcome: Outcome): Promise<void> | void
}

/** One in this many seeds is played twice, to detect nondeterminism. */
const TWICE_GAP = 50
/**
 * How many failures of one check are shrunk. Several bugs can break the same check, and some seeds
 * shrink better than others. A workload has ten times as many faults, so only one of its failures
 * is shrunk.
 */
const EXAMINED_MAX = { scenario: 3, workload: 1 }

/**
 * Plays the seeds of `totals`, and counts their results there. It ends the pool.
 * @throws UsageError if the scenario is wrong.
 */
export async function sweep(
  pool: WorkerPool,
  totals: Totals,
  options: SweepOptions,
): Promise<void> {
  const running = new Sweep(pool, totals, options)
  const runners = Array.from({ length: options.runnerCount }, () =>
    running.play(new SeedRunner(pool)),
  )
  try {
    await Promise.all(runners)
    await running.end()
  } finally {
    await pool.end()
    await Promise.allSettled(runners)
  }
}

/** A sweep in progress. */
class Sweep {
  readonly #pool: WorkerPool
  readonly #totals: Totals
  readonly #options: SweepOptions
  readonly #beganAt = performance.now()
  /** For each check, how many of its failures are examined. */
  readonly #examined = new Map<string, number>()
  /** For each seed that is being played, whether it is to be examined. */
  readonly #decisions = new Set<Promise<unknown>>()
  readonly #shrinking = new Set<number>()
  #next: number
  #last: number
  #isExplained = false
  #isStopped = false

  constructor(pool: WorkerPool, totals: Totals, options: SweepOptions) {
    this.#pool = pool
    this.#totals = totals
    this.#options = options
    this.#next = totals.seeds.first
    this.#last = totals.seeds.last
  }

  async play(seedRunner: SeedRunner): Promise<void> {
    const { first } = this.#totals.seeds
    while (this.#next <= this.#last && !this.#pool.isEnded && !this.#isStopped) {
      if (this.#isLate() && this.#next > first) break
      const seed = this.#next++
      const outcome = await this.#playSeed(seedRunner, seed)
      if (seed > this.#last) this.#totals.running.delete(seed)
      if (outcome.type === 'interrupted' || seed > this.#last) break
      // Stop the sweep: a program that hangs or runs out of memory would do so with most seeds,
      // each time slowly.
      if (outcome.type === 'died' && this.#pool.scenario !== undefined) this.#isStopped = true
      this.#totals.add(seed, outcome)
      await this.#options.ended(seed, outcome)
    }
  }

  /**
   * Fails a sweep whose time budget ran out before any run finished, because it has checked nothing
   * completely.
   */
  async end(): Promise<void> {
    const { ran, running, seeds } = this.#totals
    if (ran > 0 || this.#pool.isEnded) return
    const { virtualMs = 0, ofMs = 0 } = running.get(seeds.first) ?? {}
    const reached = `${formatAsSeconds(virtualMs)} of ${formatAsSeconds(ofMs)}`
    const reason = `the budget was over at ${reached}, before any run had ended. Raise it, or make the runs shorter`
    this.#totals.add(seeds.first, { type: 'died', reason })
    await this.#options.ended(seeds.first, { type: 'died', reason })
  }

  async #playSeed(seedRunner: SeedRunner, seed: number): Promise<Outcome> {
    const { jobOf, twice = false } = this.#options
    const progress = () => this.#options.progress?.([...this.#shrinking])
    const { running, seeds } = this.#totals

    running.set(seed, undefined)
    const playing = seedRunner.play(
      { ...jobOf(seed), skipsLateWork: hasSearchedLateWork(seed, seeds.first) },
      {
        progress: (seen) => {
          running.set(seed, seen)
          progress()
        },
      },
      { twice: twice || (seed - seeds.first) % TWICE_GAP === 0, isLate: () => this.#isLate() },
    )

    const decision = this.#decide(seed, playing, [...this.#decisions])
    this.#decisions.add(decision)
    const isExamined = await decision.finally(() => this.#decisions.delete(decision))
    let outcome = await playing
    if (outcome.type !== 'ended' || seed > this.#last) return outcome

    if (isExamined) {
      this.#shrinking.add(seed)
      outcome = await seedRunner.examine(outcome, {
        runsMax: this.#options.shrinkRunsMax,
        isLate: () => this.#isLate(),
        began: (failure) => this.#options.found?.(seed, failure),
        progress,
      })
      this.#shrinking.delete(seed)
    }

    if (endingOf(outcome) !== 'nondeterministic' || this.#isExplained) return outcome
    this.#isExplained = true
    return await seedRunner.explain(outcome)
  }

  /**
   * Decides whether to examine a seed's failure. It waits for earlier seeds, because only each
   * check's lowest failing seeds qualify.
   */
  async #decide(
    seed: number,
    playing: Promise<Outcome>,
    earlier: readonly Promise<unknown>[],
  ): Promise<boolean> {
    const outcome = await playing
    if (this.#options.bail) {
      const isBad = outcome.type !== 'interrupted' && endingOf(outcome) !== 'passed'
      if (isBad) this.#last = Math.min(this.#last, seed)
      await Promise.allSettled(earlier)
    }

    const check = outcome.type === 'ended' ? failureOf(outcome.verdict)?.check : undefined
    const max = EXAMINED_MAX[this.#pool.scenario === undefined ? 'workload' : 'scenario']
    if (check === undefined || this.#examined.get(check) === max) return false
    await Promise.allSettled(earlier)
    const count = this.#examined.get(check) ?? 0
    if (count < max) this.#examined.set(check, count + 1)
    return count < max
  }

  #isLate(): boolean {
    const { budgetMs = Number.POSITIVE_INFINITY } = this.#options
    return performance.now() - this.#beganAt >= budgetMs
  }
}
