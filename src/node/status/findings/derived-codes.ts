// Derives codes for reasons that have only a text, so that findings can compare codes. Diagnostics
// that an older version saved as JSON have no codes, and neither have unreachable peers, for which
// Harmony keeps only the text.

import type { PeerDiagnostics } from '../../../../protocol/peers/peer-record.ts'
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
    interface: choice && choiceWithCodes(choice),
    beacon: beacon && { ...beacon, failures: failures ?? [] },
  }
}

function choiceWithCodes(choice: InterfaceChoice): InterfaceChoice {
  const { unlisted } = choice
  return {
    chosen: choice.chosen.map((chosen) =>
      chosen.reason.startsWith('asked for as ') ? { ...chosen, named: true } : chosen,
    ),
    skipped: choice.skipped.map((skipped) => {
      const code: SkipCode | undefined = skipped.code
      return { ...skipped, code: code ?? skipCodeOf(skipped.reason) }
    }),
    ...(unlisted !== undefined && {
      unlisted: { ...unlisted, code: unlisted.code ?? failureCodeOf(unlisted.error) },
    }),
  }
}

/**
 * Findings only distinguish `cannot-listen` and `ipv6-off`, so all other reasons share one code.
 */
function skipCodeOf(reason: string): SkipCode {
  if (reason.startsWith('cannot listen')) return 'cannot-listen'
  return reason === 'IPv6 is switched off' ? 'ipv6-off' : 'other-kind'
}

/** `handshake-lost`: the connection ended before both sides had agreed on the protocol. */
export function unreachableCodeOf({
  unreachable,
}: PeerDiagnostics): FailureCode | 'handshake-lost' {
  return unreachable?.includes('handshake') ? 'handshake-lost' : failureCodeOf(unreachable)
}

/**
 * Whether a counter of diagnostics() is about connections that were closed because of malformed
 * messages.
 */
export function isMalformed(counter: string): boolean {
  return counter === 'hello-refused' || counter.startsWith('refused: zre.md')
}
