// Lets the parts of a node and the libraries log an error of the program.

import { internalsOf } from '../../base/internals.ts'
import type { Failure } from './failure-logger.ts'

/** The rate limit of warnings does not apply, so the collector gets each new error. */
export function logFailure(lyre: object, failure: Failure): void {
  internalsOf(lyre)?.driver.log.handleThrown(failure)
}
