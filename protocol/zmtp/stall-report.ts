// The handshake property with which a side reports a stalled session ("jam"). A handshake is small,
// so it gets through where messages do not.
// Spec: zmtp.md 10.

import { NO_BYTES } from '../base/bytes.ts'

/**
 * `stalls`: connections stay up but transfer nothing. `breaks`: they end in the middle of a
 * message.
 */
export type JamCause = 'stalls' | 'breaks'

/** A report that one message has failed to get through over several connections. */
export interface JamClaim {
  /** How many of the reporting side's messages arrived before the blocked one. */
  readonly count: number
  readonly cause: JamCause
}

const COUNT_BYTES = 8
const CAUSES: readonly JamCause[] = ['stalls', 'breaks']

/** The value of the property `X-Lyre-Status`. */
export function encodeJamClaim(claim: JamClaim | undefined): Uint8Array {
  if (claim === undefined) return NO_BYTES
  const bytes = new Uint8Array(COUNT_BYTES + 1)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(claim.count))
  bytes[COUNT_BYTES] = CAUSES.indexOf(claim.cause)
  return bytes
}

/** @returns undefined if the value has no claim that this version knows. */
export function decodeJamClaim(bytes: Uint8Array): JamClaim | undefined {
  const cause = CAUSES[bytes[COUNT_BYTES] ?? -1]
  if (cause === undefined) return undefined
  return { count: Number(new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0)), cause }
}
