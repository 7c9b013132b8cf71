// Derives fields from the sentences of releases up to 0.8, which send and store only the text.
// Those sentences can no longer change, so the patterns here must not follow a rewording.

import type { ReasonParts } from './trial-failure.ts'

/** Matches the output of a program in the reason of a failed update. */
const OUTPUT =
  /(?:\. It|, and) printed: (.*?)(?=; then the previous version failed|; going back$|$)/gs

/** The `cause` of a problem in the status of a peer. */
export function earlierProblemCause(code: string, text: string): 'no-device-key' | undefined {
  return code === 'would-refuse' && text.includes(' may not join.') ? 'no-device-key' : undefined
}

/** The `version` of a problem in the status of a peer. */
export function earlierProblemVersion(code: string, text: string): string | undefined {
  if (code !== 'update-failed' && code !== 'update-waiting') return undefined
  return /the (?:update to version|rollout of) ([\da-f]{8})/.exec(text)?.[1]
}

/** The `peerName` of a problem in the status of a peer. */
export function earlierPeerName(code: string, subject: string): string | undefined {
  return code === 'peer-missing' ? /^(.*) \(\w{6}\)$/s.exec(subject)?.[1] : undefined
}

/** The `keyMismatchCount` of saved diagnostics. */
export function earlierKeyMismatchCount(counters: Readonly<Record<string, number>>): number {
  return Object.entries(counters)
    .filter(([reason]) => quotesKeyMismatch(reason))
    .reduce((sum, [, count]) => sum + count, 0)
}

/**
 * Whether a refusal is about the key. The ERROR of ZMTP has only a text, so later releases also
 * have to send these words in it.
 */
export function quotesKeyMismatch(reason: string): boolean {
  return reason.includes('curve.md 4')
}

/** The `reasonParts` of a failed update. Undefined if the reason quotes no output. */
export function earlierReasonParts(reason: string): ReasonParts | undefined {
  const outputs = [...reason.matchAll(OUTPUT)].map(([, lines = '']) => lines.split(' | '))
  return outputs.length === 0 ? undefined : { summary: reason.replaceAll(OUTPUT, ''), outputs }
}

/** The `unreachableCode` of a peer in saved diagnostics. */
export function earlierUnreachableCode(
  reason: string,
): 'list-refused' | 'endpoint-taken' | 'handshake-lost' | 'other' {
  if (reason.includes('the list of devices refuses this connection')) return 'list-refused'
  if (reason === 'another peer is at its endpoint') return 'endpoint-taken'
  return reason.includes('handshake') ? 'handshake-lost' : 'other'
}

/** The `code` of a skipped interface in saved diagnostics, as far as findings distinguish it. */
export function earlierSkipCode(reason: string): 'cannot-listen' | 'ipv6-off' | 'other-kind' {
  if (reason.startsWith('cannot listen')) return 'cannot-listen'
  return reason === 'IPv6 is switched off' ? 'ipv6-off' : 'other-kind'
}

/** Whether a chosen interface in saved diagnostics is `named`. */
export function isEarlierNamed(reason: string): boolean {
  return reason.startsWith('asked for as ')
}
