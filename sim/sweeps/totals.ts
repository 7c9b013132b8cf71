// Counts the results of many seeds. It keeps no record for a seed that passed.

import { createHash } from 'node:crypto'
import type { UnreachedTimer } from '../scenarios/plan-and-result-types.ts'
import { FunctionTotals } from './function-totals.ts'
import { type Ending, endingOf, failureOf, isOfScenario, type Outcome } from './outcome.ts'
import type { AnyProgress } from './thread-messages.ts'
import { TimerTotals } from './unreached-timers.ts'
import { describeNeverWorked, WARNINGS_MAX, WarningTotals, withCount } from './warning-totals.ts'
import { WorkTotals } from './work-totals.ts'

/** A range of seeds. */
export interface Seeds {
  readonly first: number
  readonly last: number
}

/** How many seeds a scenario plays by default. */
export const SCENARIO_SEEDS = 100

/**
 * The endings that fail a sweep, the worst first. Nondeterminism is the worst, because it makes all
 * other results unrepeatable.
 */
const BAD_ENDINGS = ['nondeterministic', 'failed', 'died'] as const

/** The results of a sweep so far. */
export class Totals {
  readonly seeds: Seeds
  /** The number of seeds. */
  readonly of: number
  /** The seeds that are being played. */
  readonly running = new Map<number, AnyProgress | undefined>()
  /**
   * For each check of a scenario, and each broken invariant of a workload, the seeds in which it
   * failed.
   */
  readonly checks = new Map<string, number[]>()
  /** For each `sometimes` check, the number of runs in which it was true. */
  readonly sometimes = new Map<string, number>()
  readonly warnings = new WarningTotals()
  readonly work = new WorkTotals()
  readonly functions = new FunctionTotals()
  hint: string | undefined
  ran = 0
  passed = 0
  twice = 0
  virtualMs = 0
  events = 0
  steps = 0
  readonly #bad = new Map<Ending, number[]>(BAD_ENDINGS.map((ending) => [ending, []]))
  readonly #timers = new TimerTotals()
  readonly #hash = createHash('sha256')
  /**
   * The digests of seeds that finished out of order. They wait here so that the hash gets them in
   * seed order.
   */
  readonly #unhashed = new Map<number, string>()
  #hashedUpTo: number

  constructor(seeds: Seeds) {
    this.seeds = seeds
    this.of = seeds.last - seeds.first + 1
    this.#hashedUpTo = seeds.first
  }

  /** Counts the result of a seed. */
  add(seed: number, outcome: Outcome): void {
    if (outcome.type === 'interrupted') return
    const ending = endingOf(outcome)
    this.running.delete(seed)
    this.ran++
    if (ending === 'passed') this.passed++
    this.#bad.get(ending)?.push(seed)

    this.#unhashed.set(seed, outcome.type === 'ended' ? `${seed} ${outcome.verdict.digest}\n` : '')
    for (; this.#unhashed.has(this.#hashedUpTo); this.#unhashed.delete(this.#hashedUpTo++)) {
      this.#hash.update(this.#unhashed.get(this.#hashedUpTo) ?? '')
    }

    if (outcome.type !== 'ended') return
    const { verdict, twin } = outcome
    if (twin !== undefined) this.twice++
    this.virtualMs += Math.round(1_000 * verdict.virtualSeconds)
    this.steps += verdict.steps

    if (isOfScenario(verdict)) {
      this.#timers.add(verdict.timers ?? [])
      this.functions.add(verdict)
      this.hint ??= verdict.hint
      for (const name of verdict.checks) this.#seedsOfCheck(name)
      for (const [name, wasTrue] of Object.entries(verdict.sometimes)) {
        this.sometimes.set(name, (this.sometimes.get(name) ?? 0) + Number(wasTrue))
      }
      const failOnErrors = verdict.plan.failOnErrors === true
      this.warnings.add(seed, verdict, failOnErrors)
      if (verdict.work) this.work.add(seed, verdict.work, failOnErrors)
    } else this.events += verdict.events

    const failure = failureOf(verdict)
    if (failure !== undefined) this.#seedsOfCheck(failure.check).push(seed)
  }

  /** The seeds with a bad ending, in rising order. */
  seedsOf(ending: Ending): number[] {
    return (this.#bad.get(ending) ?? []).toSorted((one, other) => one - other)
  }

  /**
   * The `sometimes` checks that were never true, which fails the sweep. Empty unless there are
   * several seeds and all of them ran and passed, because a failure ends a run early, and a time
   * budget makes the number of runs depend on the machine's speed.
   */
  get missed(): string[] {
    if (this.of === 1 || this.passed < this.of) return []
    return [...this.sometimes].filter(([, count]) => count === 0).map(([name]) => name)
  }

  /** The timers that no run has reached. Empty unless all runs passed, because others end early. */
  get unreached(): UnreachedTimer[] {
    return this.passed === this.ran ? this.#timers.unreached : []
  }

  /** All warnings as sentences. What has never worked comes last, and its failures first. */
  get warningTexts(): string[] {
    const neverWorked = this.work.neverWorked
      .sort((one, other) => Number(other.isFailure) - Number(one.isFailure))
      .slice(0, WARNINGS_MAX)
    return [...this.warnings, ...neverWorked.map(describeNeverWorked)]
  }

  /** Those of `warningTexts` that fail the sweep, although they have failed no run. */
  get failureTexts(): string[] {
    const neverWorked = this.work.neverWorked.filter((one) => one.isFailure)
    return [...this.warnings.failures.map(withCount), ...neverWorked.map(describeNeverWorked)]
  }

  /** The worst result. */
  get ending(): 'passed' | (typeof BAD_ENDINGS)[number] {
    const worst = BAD_ENDINGS.find((ending) => this.#bad.get(ending)?.length !== 0)
    const isFailed = this.missed.length > 0 || this.failureTexts.length > 0
    return worst ?? (isFailed ? 'failed' : 'passed')
  }

  /**
   * A digest of all digests, in the order of their seeds. Two machines with the same digest had the
   * same runs.
   */
  get digest(): string {
    const hash = this.#hash.copy()
    for (const [, line] of [...this.#unhashed].sort(([one], [other]) => one - other)) {
      hash.update(line)
    }
    return hash.digest('hex')
  }

  #seedsOfCheck(name: string): number[] {
    const seeds = this.checks.get(name) ?? []
    this.checks.set(name, seeds)
    return seeds
  }
}

/** The status of a single seed. What has never worked can fail it although no check has. */
export function endingAlone(outcome: Outcome, totals: Totals): Ending {
  const ending = endingOf(outcome)
  return ending === 'passed' ? totals.ending : ending
}
