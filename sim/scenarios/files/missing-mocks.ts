// A program ends at the first package that cannot be simulated. To name the others too, its run is
// repeated with a module that does nothing in place of each package that is known so far.

import { UsageError } from '../../../src/errors.ts'
import type { ExecutionContext } from '../execution-context.ts'

/** What a process has done that cannot be simulated. */
interface Refusal {
  readonly context: ExecutionContext
  /** Such as `uses fork() of node:cluster at main.js:1:1`. */
  readonly deed: string
  /** The package whose mock would help, if any. */
  readonly packageName: string | undefined
}

/** How a run is repeated. See `Probe`. */
export interface MockSearch {
  readonly inertPackages: readonly string[]
  takeRefusal(error: UsageError): boolean
}

const refusals = new WeakMap<object, Refusal>()

/** Call it before the run gets the error. */
export function noteRefusal(error: UsageError, refusal: Refusal): void {
  refusals.set(error, refusal)
}

/**
 * The error of a run, with the other packages that need a mock if a program was refused.
 * @param repeat plays the run again, until its end or a refusal that the search does not take.
 */
export async function withMissingMocks(
  error: unknown,
  repeat: (search: MockSearch) => Promise<unknown>,
): Promise<unknown> {
  const first = refusals.get(Object(error))
  if (first === undefined) return error

  const found = [first]
  for (;;) {
    const known = found.flatMap(({ packageName }) => packageName ?? [])
    const next = await findNext(known, repeat)
    if (next === undefined) break
    found.push(next)
  }
  if (found.length === 1) return error

  const lines = found
    .slice(1)
    .map(({ context, deed, packageName }) => `  ${packageName}: ${context.name} ${deed}`)
  const { message } = error as UsageError
  return new UsageError(
    [`${message}. These packages need a mock too, or a stand-in for their server:`, ...lines].join(
      '\n',
    ),
  )
}

async function findNext(
  inertPackages: readonly string[],
  repeat: (search: MockSearch) => Promise<unknown>,
): Promise<Refusal | undefined> {
  let next: Refusal | undefined
  const takeRefusal = (error: UsageError): boolean => {
    const refusal = refusals.get(error)
    if (refusal === undefined) return false
    const { context, packageName } = refusal
    if (packageName !== undefined && !inertPackages.includes(packageName)) next = refusal
    // The other programs may still reach a package.
    else context.isOver = true
    return next === undefined
  }

  // The search only adds to the first error, so no error of its own may replace that.
  await repeat({ inertPackages, takeRefusal }).catch(() => {})
  return next
}
