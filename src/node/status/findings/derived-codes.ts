// Gives findings a code for each reason, also in diagnostics that an earlier release saved as JSON.

import {
  earlierKeyMismatchCount,
  earlierSkipCode,
  earlierUnreachableCode,
  isEarlierNamed,
} from '../../../../protocol/base/earlier-texts.ts'
import type {
  PeerDiagnostics,
  UnreachableCode,
} from '../../../../protocol/peers/peer/peer-record.ts'
import { type FailureCode, failureCodeOf } from '../../discovery/failure-codes.ts'
import type { InterfaceChoice, SkipCode } from '../../discovery/interfaces.ts'
import type { Evidence } from './evidence.ts'

/** Adds the missing codes. */
export function withCodes(evidence: Evidence): Evidence {
  const { interface: choice, beacon } = evidence
  const failures = beacon?.failures.map((failure) => {
    return { ...failure, code: failure.code ?? failureCodeOf(failure.error) }
  })
  return {
    ...evidence,
    keyMismatchCount: evidence.keyMismatchCount ?? earlierKeyMismatchCount(evidence.counters ?? {}),
    interface: choice && choiceWithCodes(choice),
    beacon: beacon && { ...beacon, failures: failures ?? [] },
  }
}

function choiceWithCodes(choice: InterfaceChoice): InterfaceChoice {
  const { unlisted } = choice
  return {
    chosen: choice.chosen.map((chosen) =>
      isEarlierNamed(chosen.reason) ? { ...chosen, named: true } : chosen,
    ),
    skipped: choice.skipped.map((skipped) => {
      const code: SkipCode | undefined = skipped.code
      return { ...skipped, code: code ?? earlierSkipCode(skipped.reason) }
    }),
    ...(unlisted !== undefined && {
      unlisted: { ...unlisted, code: unlisted.code ?? failureCodeOf(unlisted.error) },
    }),
  }
}

/** Why a peer is unreachable. An error of the operating system gets the code of that error. */
export function unreachableCodeOf({
  unreachable,
  unreachableCode,
}: PeerDiagnostics): FailureCode | UnreachableCode {
  const code = unreachableCode ?? earlierUnreachableCode(unreachable ?? '')
  return code === 'other' ? failureCodeOf(unreachable) : code
}

/**
 * Whether a counter of diagnostics() is about connections that were closed because of malformed
 * messages.
 */
export function isMalformed(counter: string): boolean {
  return counter === 'hello-refused' || counter.startsWith('refused: zre.md')
}
