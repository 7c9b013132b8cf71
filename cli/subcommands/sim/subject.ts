// What `lyre sim` plays: one of Lyre's own workloads, or a scenario of the user.

import type { JsonLine } from '../../../json/json.ts'
import type { Job } from '../../../sim/sweeps/messages.ts'
import type { Outcome } from '../../../sim/sweeps/outcome.ts'
import type { Totals } from '../../../sim/sweeps/totals.ts'

/** The result of a seed, for a person and for a program. */
export interface SeedReport {
  /** Undefined if a person need not read it. */
  readonly text: string | undefined
  readonly json: JsonLine
}

/** Makes the runs of one command, and reports their results. */
export interface Subject {
  /** The path of the scenario. Undefined for a workload. */
  readonly scenario: string | undefined
  /** Whether the run comes from a repro file, and so is neither shrunk nor saved. */
  readonly isReplay: boolean
  /** What is played, in a few words. */
  readonly title: string
  /** The keys of the last line of JSON that say what was played. */
  readonly json: JsonLine
  jobOf(seed: number): Job
  /** Reports the only run of a command, and saves it if it failed. */
  reportAlone(seed: number, outcome: Outcome, totals: Totals): SeedReport
  /** As reportAlone(), in fewer words. */
  reportAmongMany(seed: number, outcome: Outcome): SeedReport
}

/** Follows a replay that passed. */
export const NO_PROOF =
  '  A replay that passes proves no fix: other code has other timing, so the same faults\n' +
  '  may miss the bug. Play many seeds again.'
