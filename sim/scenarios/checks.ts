// The checks of one run, and what they have found.

import { UsageError } from '../../src/errors.ts'
import type { ScenarioFailure } from './plan-and-result-types.ts'
import { describeError, userStack } from './stack-traces.ts'

/** When a check has to be true. */
export type CheckKind = 'always' | 'eventually' | 'sometimes'

/** A failure without its time. */
export type Broken = Omit<ScenarioFailure, 'at'>

interface Check {
  readonly kind: CheckKind
  readonly name: string
  readonly test: () => unknown
  /** Whether it was true at least once. */
  isMet: boolean
}

/** The checks of a scenario. Its methods throw UsageError if a check is written wrongly. */
export class Checks {
  readonly #checks: Check[] = []

  add(kind: CheckKind, name: unknown, test: unknown): void {
    if (typeof name !== 'string' || name === '' || typeof test !== 'function') {
      throw new UsageError(`${kind}() needs a name and a function: ${kind}('name', () => true)`)
    }
    if (this.#checks.some((check) => check.name === name)) {
      throw new UsageError(`two checks have the name "${name}": give each its own`)
    }
    this.#checks.push({ kind, name, test: test as () => unknown, isMet: false })
  }

  get count(): number {
    return this.#checks.length
  }

  /** The names of the checks that can fail a run. */
  get names(): string[] {
    return this.#checks.filter(({ kind }) => kind !== 'sometimes').map(({ name }) => name)
  }

  /** For each `sometimes`, whether it was true. */
  get hits(): Record<string, boolean> {
    const checks = this.#checks.filter(({ kind }) => kind === 'sometimes')
    return Object.fromEntries(checks.map(({ name, isMet }) => [name, isMet]))
  }

  /**
   * Evaluates each `always`, and each `sometimes` that was not true yet.
   * @returns the first failure.
   */
  checkNow(): Broken | undefined {
    for (const check of this.#checks) {
      if (check.kind === 'eventually' || (check.kind === 'sometimes' && check.isMet)) continue
      const broken = evaluate(check)
      if (broken !== undefined) return broken
    }
    return undefined
  }

  /**
   * Evaluates each `eventually` that was not true yet.
   * @returns the first that is still not.
   */
  checkEnd(): Broken | undefined {
    const open = this.#checks.filter(({ kind, isMet }) => kind === 'eventually' && !isMet)
    return open.map(evaluate).find((broken) => broken !== undefined)
  }
}

function evaluate(check: Check): Broken | undefined {
  const { kind, name, test } = check
  let result: unknown
  try {
    result = test()
  } catch (error) {
    // In a `sometimes` check, a failed assertion counts as false.
    if (kind === 'sometimes' && (error as Error | undefined)?.name === 'AssertionError') return
    const stack = userStack(error)
    return {
      kind: kind === 'sometimes' ? 'error' : kind,
      check: name,
      text: `"${name}" threw ${describeError(error)}`,
      ...(stack !== undefined && { stack }),
    }
  }
  // Treat undefined as false, to allow `copy.state?.isDone` while the copy is down. A forgotten
  // `return` shows as a check never met.
  if (kind === 'sometimes' && result === undefined) return undefined
  if (typeof result !== 'boolean') throw wrongResult(check, result)
  check.isMet ||= result
  if (result || kind === 'sometimes') return undefined
  const text = `"${name}" was ${kind === 'always' ? 'false' : 'still false after the recovery period'}`
  return { kind, check: name, text }
}

function wrongResult({ name }: Check, result: unknown): UsageError {
  if (result instanceof Promise) {
    result.catch(() => {})
    return new UsageError(
      `the check "${name}" is async, but time stands still in a check: let a program do the waiting, and check what it has found`,
    )
  }
  const what = result === undefined || result === null ? String(result) : `a ${typeof result}`
  return new UsageError(
    `the check "${name}" returned ${what}: return true or false, also after assertions`,
  )
}
