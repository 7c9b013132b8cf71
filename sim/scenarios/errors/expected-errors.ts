// Decides whether a mock explains an error, or a fault can, so that a correct program has it too.

import { isAbsence } from '../../../src/base/peer-names.ts'
import { LyreError, UsageError } from '../../../src/errors.ts'
import { isAssertion } from '../../assertions.ts'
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
const OF_LANGUAGE = /^(Type|Reference|Range|Syntax|URI|Eval)Error$/

const ofMocks = new WeakSet<object>()

/** Call it with each error that passes from the option `modules` to a program. */
export function noteMockError(error: unknown): void {
  if (error instanceof Error) ofMocks.add(error)
}

/** @param mockFiles the sources of the mocks that a project file names. */
export function isCausedByMock(error: Error, mockFiles: readonly string[]): boolean {
  return withCauses(error).some((one) => isOfMock(one, mockFiles))
}

/** Its class alone excuses no error: a fault has to be active, or its line has to work at times. */
export function mayComeFromFault(error: Error): boolean {
  return withCauses(error).some(isOfFault)
}

/** Whether it quotes the error of a refused connection, or has it as a cause or in a field. */
export function tellsOfRefusal(error: Error): boolean {
  const isRefusal = (one: unknown): boolean =>
    one instanceof Error && `${Object(one).code} ${one.message}`.includes('ECONNREFUSED')
  return withCauses(error).some((one) => isRefusal(one) || Object.values(one).some(isRefusal))
}

/** Whether no outage excuses it: an error of the language, a wrong use of Lyre, or an assertion. */
export function isBug(error: Error): boolean {
  return withCauses(error).some(
    (one) =>
      OF_LANGUAGE.test(one.name) ||
      (one.name === 'UsageError' && !isAbsence(one)) ||
      WRONG_CALL.includes(Object(one).code) ||
      isAssertion(one),
  )
}

/** A mock asserts what a program must never do. */
export function isAssertedByMock(error: Error, mockFiles: readonly string[]): boolean {
  return withCauses(error).some((one) => isAssertion(one) && isOfMock(one, mockFiles))
}

/** The failed assertions among an error and its causes. */
export function assertionsIn(error: Error): Error[] {
  return withCauses(error).filter(isAssertion)
}

/** The path of an `ENOENT` among an error and its causes. */
export function missingPathOf(error: Error): string | undefined {
  const { path } = Object(withCauses(error).find((one) => Object(one).code === 'ENOENT'))
  return typeof path === 'string' ? path : undefined
}

function withCauses(error: Error): Error[] {
  return [error, ...causesOf(error)].filter((one) => one instanceof Error)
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
