// Lets the parts of a node and the libraries log an error of the program.

import { NodeRegistry } from '../../base/node-registry.ts'

/** An error of the program that Lyre has caught. */
export interface Failure {
  readonly code: string
  /** The method or the loop. */
  readonly subject: string | undefined
  /** The job or the entry. The failure of another one is no repeat, even with the same error. */
  readonly itemId?: string | undefined
  readonly text: string
  readonly error: unknown
}

export const FAILURE_LOGS = new NodeRegistry<(failure: Failure) => void>()

/** The rate limit of warnings does not apply, so the collector gets each new error. */
export function logFailure(lyre: object, failure: Failure): void {
  FAILURE_LOGS.get(lyre)?.(failure)
}
