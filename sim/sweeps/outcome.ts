// The outcome of one seed, for both workloads and scenarios.

import type { Schedule } from '../runs/faults/scheduled-fault.ts'
import type { Failure } from '../runs/schedule-shrinker.ts'
import type { ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import type { AnyProgress, AnyVerdict } from './thread-messages.ts'

export type { Failure }

/** A run that came to its end. */
export interface Ended<Verdict = AnyVerdict> {
  readonly type: 'ended'
  readonly verdict: Verdict
  /** A second run of the same plan. */
  readonly twin?: Verdict
  /** Whether this failure was chosen to be shrunk and reported. */
  readonly isExamined?: true
  /** Why the two runs of a scenario differ. */
  readonly difference?: Difference
  /** The same failure with fewer faults. */
  readonly shrunk?: ShrunkRun<Verdict>
}

/** The result of a seed. */
export type Outcome<Verdict = AnyVerdict> =
  | Ended<Verdict>
  /** Ended by Ctrl-C or another signal. */
  | {
      readonly type: 'interrupted'
      readonly progress: AnyProgress | undefined
      readonly wallMs: number
    }
  /** The thread died: the program hangs, exits or is out of memory, or the simulator has a bug. */
  | { readonly type: 'died'; readonly reason: string }

/** What makes the runs of one plan differ. */
export interface Difference {
  /**
   * `modules`: runs in fresh threads are identical, so state leaks from earlier runs. `outside`:
   * even runs in fresh threads differ.
   */
  readonly cause: 'modules' | 'outside'
  /** The first records that differ, if there are any. */
  readonly where: string | undefined
}

/** The smallest failure that was found. */
export interface ShrunkRun<Verdict = AnyVerdict> {
  readonly verdict: Verdict
  /** How many faults the seed had. */
  readonly faultsBefore: number
  /** How many runs the search took. */
  readonly runs: number
  /** Whether each remaining fault is known to be needed. */
  readonly isMinimal: boolean
}

/** The status of a seed. */
export type Ending = 'passed' | 'failed' | 'stopped' | 'nondeterministic' | 'interrupted' | 'died'

/**
 * The status of a seed. If two runs of the seed differ, it is `nondeterministic`, whatever their
 * verdicts.
 */
export function endingOf(outcome: Outcome): Ending {
  if (outcome.type !== 'ended') return outcome.type
  const { verdict, twin } = outcome
  return twin === undefined || isSame(verdict, twin) ? verdict.verdict : 'nondeterministic'
}

/** Whether two runs were the same. */
export function isSame(one: AnyVerdict, other: AnyVerdict): boolean {
  return one.digest === other.digest && failureOf(one)?.check === failureOf(other)?.check
}

/** Whether a verdict is of a scenario, and not of a workload. */
export function isOfScenario(verdict: AnyVerdict): verdict is ScenarioVerdict {
  return 'checks' in verdict
}

/** The faults of a failed run. Undefined if a workload had too many to keep. */
export function scheduleOf(verdict: AnyVerdict): Schedule | undefined {
  return isOfScenario(verdict) ? verdict.plan.schedule : verdict.schedule
}

/** The check or the invariant that failed. */
export function failureOf(verdict: AnyVerdict): Failure | undefined {
  if (isOfScenario(verdict)) return verdict.failure
  const { finding } = verdict
  return finding && { check: finding.invariant, at: finding.at }
}
