// `lyre sim` without a file: Lyre's own workloads.

import { join } from 'node:path'
import type { Writable } from 'node:stream'
import manifest from '../../../package.json' with { type: 'json' }
import { reproOf, type Verdict } from '../../../sim/runs/run.ts'
import { endingOf, type Outcome } from '../../../sim/sweeps/outcome.ts'
import { writeRepro } from '../../../sim/sweeps/repro-file.ts'
import type { Job } from '../../../sim/sweeps/thread-messages.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { describeOutcome, describeShortly, instant, jsonOf } from './result-format.ts'
import type { PlannedRun } from './settings.ts'
import type { SeedReport, Subject } from './test-subject.ts'

/**
 * How many seeds with the same result are described in text. All of them still get a repro file and
 * a line of JSON.
 */
const DESCRIBED_MAX = 10

/** Tests one of Lyre's own workloads, with one seed or many. */
export class WorkloadSubject implements Subject {
  readonly scenario = undefined
  readonly isReplay: boolean
  readonly title: string
  readonly json: JsonLine
  readonly #runOf: (seed: number) => PlannedRun
  readonly #folder: string | undefined
  readonly #errors: Writable
  /** How many seeds have ended in each way. */
  readonly #counts = new Map<string, number>()

  /**
   * @param folder for repro files; undefined for a replay.
   * @throws UsageError if the flags are wrong.
   */
  constructor(runOf: (seed: number) => PlannedRun, folder: string | undefined, errors: Writable) {
    const { nodes, workload, fidelity, ms } = runOf(0).plan
    const time = instant(ms, { withMs: false })
    this.isReplay = folder === undefined
    this.title = `${nodes} nodes, ${workload}, ${fidelity}, ${time} of virtual time`
    this.json = { nodes, workload, fidelity }
    this.#runOf = runOf
    this.#folder = folder
    this.#errors = errors
  }

  jobOf(seed: number): Job {
    return { plan: this.#runOf(seed).plan }
  }

  reportAlone(seed: number, outcome: Outcome<Verdict>): SeedReport {
    const run = this.#runOf(seed)
    const repro = this.#save(run, outcome)
    return { text: describeOutcome(run, outcome, repro), json: jsonOf(run, outcome, repro) }
  }

  reportAmongMany(seed: number, outcome: Outcome<Verdict>): SeedReport {
    const run = this.#runOf(seed)
    const repro = this.#save(run, outcome)
    const ending = endingOf(outcome)
    const kind = `${ending} ${outcome.type === 'ended' ? outcome.verdict.invariant : ''}`
    const count = (this.#counts.get(kind) ?? 0) + 1
    this.#counts.set(kind, count)
    const isShrunk = outcome.type === 'ended' && outcome.shrunk !== undefined
    const isDescribed = ending !== 'passed' && (count <= DESCRIBED_MAX || isShrunk)
    const text = isDescribed ? describeShortly(run, outcome, repro) : undefined
    return { text, json: jsonOf(run, outcome, repro) }
  }

  /**
   * Writes a repro file for a failed run. The file holds the original run, and any shrunk run for
   * --shrunk.
   * @returns the file's path.
   */
  #save({ replay, options }: PlannedRun, outcome: Outcome<Verdict>): string | undefined {
    if (outcome.type !== 'ended' || this.#folder === undefined) return undefined
    const { verdict } = outcome
    const repro = reproOf(verdict)
    if (repro === undefined) return undefined
    const { seed, finding } = verdict
    const shrunk = outcome.shrunk && reproOf(outcome.shrunk.verdict)
    const saved = { ...repro, version: manifest.version, options, replay, finding, shrunk }
    try {
      return writeRepro(join(this.#folder, `repro-${seed}-${repro.invariant}`), saved)
    } catch (error) {
      this.#errors.write(`lyre: the repro file cannot be written: ${(error as Error).message}\n`)
      return undefined
    }
  }
}
