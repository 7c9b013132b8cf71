// The options and the result of check().

import type { RunWifi } from '../runs/wifi.ts'
import type { NeverRan, UnreachedTimer } from '../scenarios/plan-and-result-types.ts'
import type { NeverWorked, ProgramWork } from '../scenarios/work/types.ts'

/** The options of check(). */
export interface CheckOptions {
  /** The number of seeds to play, starting at seed 1, or a range of seeds. Default: 100. */
  readonly seeds?: number | { readonly first: number; readonly last: number } | undefined
  /**
   * The time budget in real milliseconds. After it, no new run starts and long runs are
   * interrupted. Default: no limit.
   */
  readonly budgetMs?: number | undefined
  /** Whether to stop at the first seed that fails. Default: false. */
  readonly bail?: boolean | undefined
  /** How many runs are played at the same time. Default: one for each processor core. */
  readonly jobs?: number | undefined
  /** Overrides the scenario's option `faults`. */
  readonly faults?: string | undefined
  /** Overrides the scenario's option `stormMs`. */
  readonly stormMs?: number | undefined
  /** Overrides the scenario's option `calmMs`. */
  readonly calmMs?: number | undefined
  /** Overrides the scenario's option `wifi`. */
  readonly wifi?: RunWifi | undefined
  /** Overrides the scenario's option `strict`. */
  readonly strict?: boolean | undefined
  /** Overrides the scenario's option `failOnErrors`. */
  readonly failOnErrors?: boolean | undefined
  /** The folder for repro files. Default: the working folder. */
  readonly repro?: string | undefined
  /** A file for a JUnit report. Default: none. */
  readonly junit?: string | undefined
  /**
   * The processor time after which a callback counts as an endless loop. Default: 10,000, and more
   * on a slow machine.
   */
  readonly hangMs?: number | undefined
  /**
   * Ends all runs. check() then rejects with the failures so far, or else with the reason of the
   * signal.
   */
  readonly signal?: AbortSignal | undefined
}

/** The result of a check() that found nothing. */
export interface CheckResult {
  /** How many seeds were played. `budgetMs` can make it fewer than were asked for. */
  readonly ran: number
  /** For each `sometimes` check, the number of runs in which it was true. */
  readonly sometimes: Readonly<Record<string, number>>
  /** What each program has got done in all runs. */
  readonly programs: readonly ProgramWork[]
  /** The lines that have worked in no run. `warnings` has them too. */
  readonly neverWorked: readonly NeverWorked[]
  /** What the programs did that a simulation cannot repeat, their errors and misspelt options. */
  readonly warnings: readonly string[]
  /** The timers of the programs whose work no run has reached. */
  readonly unreached: readonly UnreachedTimer[]
  /** The functions of program files that no run has called. Undefined without an inspector. */
  readonly neverRan?: readonly NeverRan[] | undefined
  /** A hash of everything that happened in all runs. */
  readonly digest: string
}
