/**
 * Properties, checked by fast-check, with one TAP line each. A failure shows how to repeat it: the
 * seed, the path and the smallest counterexample. `LYRE_SEED=7 npm test` repeats a run,
 * `LYRE_RUNS=10000` runs longer. Each run draws a fresh seed, except in CI, where no commit should
 * depend on chance.
 */

import {
  type Arbitrary,
  asyncProperty,
  check,
  property,
  type RunDetails,
  stringify,
} from 'fast-check'
import type { Test } from 'tap'

const RUNS_DEFAULT = 200
const SEED_OF_CI = 1

/**
 * Asserts that `holder` accepts all values of `arbitrary`. It rejects a value by returning false or
 * throwing, and any other result is accepted. `name` is a sentence, as for any other test.
 */
export function holds<T>(
  t: Pick<Test, 'pass' | 'fail'>,
  name: string,
  arbitrary: Arbitrary<T>,
  holder: (value: T) => unknown,
): void {
  const accepts = (value: T) => holder(value) !== false
  report(t, name, check(property(arbitrary, accepts), parameters()))
}

/** Like holds(), as a test of its own, for a `holder` that awaits something. */
export function holdsLater<T>(
  t: Pick<Test, 'test'>,
  name: string,
  arbitrary: Arbitrary<T>,
  holder: (value: T) => Promise<boolean>,
): void {
  t.test(name, async (t) => {
    report(t, name, await check(asyncProperty(arbitrary, holder), parameters()))
  })
}

function parameters(): { numRuns: number; seed?: number } {
  const seed = numberFrom('LYRE_SEED') ?? (process.env.CI ? SEED_OF_CI : undefined)
  return {
    numRuns: numberFrom('LYRE_RUNS') ?? RUNS_DEFAULT,
    ...(seed === undefined ? {} : { seed }),
  }
}

function report<T>(t: Pick<Test, 'pass' | 'fail'>, name: string, details: RunDetails<[T]>): void {
  if (details.failed) t.fail(`${name}: ${describeFailure(details)}`)
  else t.pass(name)
}

function describeFailure<T>(details: RunDetails<[T]>): string {
  const [value] = details.counterexample ?? []
  return [
    `fails with ${stringify(value)}`,
    String(details.errorInstance ?? 'returned false').replaceAll(/\s+/g, ' '),
    `LYRE_SEED=${details.seed}`,
    `path ${details.counterexamplePath}`,
    `run ${details.numRuns}, ${details.numShrinks} times made smaller`,
  ].join('; ')
}

function numberFrom(variable: string): number | undefined {
  const text = process.env[variable]
  if (text === undefined || text === '') return undefined
  const number = Number(text)
  if (!Number.isSafeInteger(number)) throw new Error(`${variable} is not a whole number: '${text}'`)
  return number
}
