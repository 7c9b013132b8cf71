// The interface for what `lyre sim` tests: one of Lyre's own workloads, or a user's scenario.

import type { Outcome } from '../../../sim/sweeps/outcome.ts'
import type { Job } from '../../../sim/sweeps/thread-messages.ts'
import type { Totals } from '../../../sim/sweeps/totals.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'

/** The result of a seed, for a person and for a program. */
export interface SeedReport {
  /** Undefined if there is nothing to print as text. */
  readonly text: string | undefined
  readonly json: JsonLine
}

/** A workload or a scenario under test: creates the job for each seed, and reports the results. */
export interface Subject {
  /** The path of the scenario. Undefined for a workload. */
  readonly scenario: string | undefined
  /** The path of the chosen project file. */
  readonly project?: string | undefined
  /** Whether the run comes from a repro file, and so is neither shrunk nor saved. */
  readonly isReplay: boolean
  /** A short description of what is tested. */
  readonly title: string
  /** The fields that identify what was tested in the final line of JSON. */
  readonly json: JsonLine
  jobOf(seed: number): Job
  /** Reports the only run of a command, and saves it if it failed. */
  reportAlone(seed: number, outcome: Outcome, totals: Totals): SeedReport
  /** Like reportAlone(), but shorter, for one of many runs. */
  reportAmongMany(seed: number, outcome: Outcome): SeedReport
}

/** The note printed after a replay that passed. */
export const NO_PROOF =
  '  A replay that passes proves no fix: other code has other timing, so the same faults\n' +
  '  may miss the bug. Play many seeds again.'
