// The handshake property with which a side reports a stalled session. A handshake is small,
// so it gets through where messages do not.
// Spec: zmtp.md 10.

/**
 * `stalls`: connections stay up but transfer nothing. `breaks`: they end in the middle of a
 * message.
 */
export type StallCause = 'stalls' | 'breaks'

/** A report that one message has failed to get through over several connections. */
export interface StallReport {
  /** How many of the reporting side's messages arrived before the blocked one. */
  readonly count: number
  readonly cause: StallCause
}

const COUNT_BYTES = 8
const CAUSES: readonly StallCause[] = ['stalls', 'breaks']

/** The value of the property `X-Lyre-Status`. */
export function encodeStallReport(claim: StallReport): Uint8Array {
  const bytes = new Uint8Array(COUNT_BYTES + 1)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(claim.count))
  bytes[COUNT_BYTES] = CAUSES.indexOf(claim.cause)
  return bytes
}

/** @returns undefined if the value has no claim that this version knows. */
export function decodeStallReport(bytes: Uint8Array): StallReport | undefined {
  const cause = CAUSES[bytes[COUNT_BYTES] ?? -1]
  if (cause === undefined) return undefined
  return { count: Number(new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0)), cause }
}
