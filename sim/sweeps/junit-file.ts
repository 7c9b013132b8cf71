// The JUnit report of a sweep: one test for each check, over all seeds.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { UsageError } from '../../src/errors.ts'
import { formatJunit, type TestCase } from './junit-xml.ts'
import { endingOf, failureOf, type Outcome } from './outcome.ts'
import { counted, describeSometimes, figure, listSeeds, workLines } from './result-formatting.ts'
import type { Totals } from './totals.ts'

const FINISH = 'the runs come to their end'
const REPEAT = 'the same seed gives the same run'
const STORIES_MAX = 3

/** Collects the failure reports (stories), and writes the file at the end. */
export class JunitFile {
  readonly #path: string
  readonly #suite: string
  readonly #beganAt = performance.now()
  /** The failure reports by test name: a check, FINISH or REPEAT. */
  readonly #stories = new Map<string, string[]>()

  /**
   * Writes a placeholder report with an error, so that a killed job does not leave the result of an
   * earlier sweep behind.
   * @throws UsageError if the file cannot be written.
   */
  constructor(path: string, suite: string) {
    this.#path = path
    this.#suite = suite
    this.#write([{ name: FINISH, problem: { type: 'error', text: 'the process was killed' } }])
  }

  /** Keeps the failure report of a seed. */
  add(outcome: Outcome, story: string): void {
    const check = outcome.type === 'ended' ? failureOf(outcome.verdict)?.check : FINISH
    const names = [check, endingOf(outcome) === 'nondeterministic' ? REPEAT : undefined]
    for (const name of names.filter((one) => one !== undefined)) {
      this.#stories.set(name, [...(this.#stories.get(name) ?? []), story].slice(0, STORIES_MAX))
    }
  }

  /**
   * Writes the results.
   * @param reason why the sweep ended early, if it did.
   * @throws UsageError if the file cannot be written.
   */
  end(totals: Totals, reason?: string): void {
    const sometimes = [...totals.sometimes].map(([name, count]): TestCase => {
      if (count > 0) return { name }
      const type = totals.missed.includes(name) ? 'failure' : 'skipped'
      return { name, problem: { type, text: describeSometimes(totals, name) } }
    })
    // Report warnings as skipped tests, because CI services show those, while most hide the output
    // of passed tests.
    const failures = totals.failureTexts
    const warnings = totals.warningTexts.map((text): TestCase => {
      const type = failures.includes(text) ? 'failure' : 'skipped'
      return { name: `warning: ${text}`, problem: { type, text } }
    })
    const isCompared = totals.twice > 0
    const cases: TestCase[] = [
      ...[...totals.checks].map(([name, seeds]) => this.#case(totals, name, seeds)),
      ...sometimes,
      ...warnings,
      ...(isCompared ? [this.#case(totals, REPEAT, totals.seedsOf('nondeterministic'))] : []),
      reason === undefined
        ? this.#case(totals, FINISH, totals.seedsOf('died'))
        : { name: FINISH, problem: { type: 'error', text: reason } },
    ]
    this.#write(cases, workLines(totals))
  }

  #case({ ran }: Totals, name: string, seeds: readonly number[]): TestCase {
    if (seeds.length === 0) return { name }
    const count = `${figure(seeds.length)} of ${counted(ran, 'seed')}: ${listSeeds(seeds)}`
    const text = [...(this.#stories.get(name) ?? []), count].join('\n\n')
    return { name, problem: { type: name === FINISH ? 'error' : 'failure', text } }
  }

  #write(cases: readonly TestCase[], output: readonly string[] = []): void {
    const seconds = (performance.now() - this.#beganAt) / 1_000
    try {
      mkdirSync(dirname(this.#path), { recursive: true })
      writeFileSync(this.#path, formatJunit(this.#suite, cases, seconds, output))
    } catch (error) {
      throw new UsageError(`the JUnit report cannot be written: ${(error as Error).message}`)
    }
  }
}
