// Decides whether a mock explains an error, or a fault can, so that a correct program has it too.

import { LyreError, UsageError } from '../../../src/errors.ts'
import { causesOf, ownSites } from '../stack-traces.ts'

/** What the simulated disk, the network and HTTP clients raise under faults. */
const FAULT_CODE = /^(ENOSPC|EROFS|EIO|ECONN[A-Z]+|ETIMEDOUT|EPIPE|E[A-Z]+UNREACH|ERR_CANCELED)$/
/** The name also counts, because a printed error has no class. */
const FAULT_NAME = /^(Abort|Timeout|Call|Network|Delivery|Term)Error$/
/** The errors of fetch() before and after the head of the answer. */
const FETCH_FAILURES: readonly string[] = ['fetch failed', 'terminated']
/** Programs write their own timeouts with Promise.race(). */
const OWN_TIMEOUT = /\btimed? ?out\b/i
/** No fault makes a call fail with these. */
const WRONG_CALL: readonly unknown[] = ['method', 'arguments', 'result']

const ofMocks = new WeakSet<object>()

/** Call it with each error that passes from the option `modules` to a program. */
export function noteMockError(error: unknown): void {
  if (error instanceof Error) ofMocks.add(error)
}

/** @param mockFiles the sources of the mocks that a project file names. */
export function isCausedByMock(error: Error, mockFiles: readonly string[]): boolean {
  return [error, ...causesOf(error)].some((one) => one instanceof Error && isOfMock(one, mockFiles))
}

/** Its class alone excuses no error: a fault has to be active, or its line has to work at times. */
export function mayComeFromFault(error: Error): boolean {
  return [error, ...causesOf(error)].some((one) => one instanceof Error && isOfFault(one))
}

function isOfFault(error: Error & { readonly code?: unknown }): boolean {
  if (error instanceof UsageError || WRONG_CALL.includes(error.code)) return false
  return (
    error instanceof LyreError ||
    FETCH_FAILURES.includes(error.message) ||
    (error.name === 'Error' && OWN_TIMEOUT.test(error.message)) ||
    FAULT_NAME.test(error.name) ||
    FAULT_CODE.test(String(error.code))
  )
}

function isOfMock(error: Error, mockFiles: readonly string[]): boolean {
  const [site] = mockFiles.length > 0 ? ownSites(error) : []
  return ofMocks.has(error) || mockFiles.some((file) => site?.startsWith(`${file}:`))
}
