// Reads the kind of a failure from the diagnostics of peers and from counters.

import type {
  PeerDiagnostics,
  UnreachableCode,
} from '../../../../protocol/peers/peer/peer-record.ts'
import { type FailureCode, failureCodeOf } from '../../discovery/failure-codes.ts'

/** Why a peer is unreachable. An error of the operating system gets the code of that error. */
export function unreachableCodeOf({
  unreachable,
  unreachableCode = 'other',
}: PeerDiagnostics): FailureCode | UnreachableCode {
  return unreachableCode === 'other' ? failureCodeOf(unreachable) : unreachableCode
}

/**
 * Whether a counter of diagnostics() is about connections that were closed because of malformed
 * messages.
 */
export function isMalformed(counter: string): boolean {
  return counter === 'hello-refused' || counter.startsWith('refused: zre.md')
}
