// Computes when TCP sends lost packets again, as Linux does: the pause doubles after each attempt,
// and after some time TCP gives up.

/** The most bytes in one packet: the limit of Ethernet without the headers of IPv4 and TCP. */
export const PACKET_BYTES = 1_460
/**
 * Fast retransmit: TCP notices a loss without a timeout if this many packets arrive after the lost
 * one.
 */
const PACKETS_BEHIND = 3
/** The longest pause between two attempts. */
export const WAIT_US_MAX = 120_000_000

/** How long TCP waits before the second attempt, and when it gives up. */
interface RetryTimes {
  readonly firstUs: number
  readonly wholeUs: number
}

/** For connecting: 1 s, 2 s, 4 s and so on. */
export const DIAL_RETRY_TIMES: RetryTimes = { firstUs: 1_000_000, wholeUs: 127_000_000 }
/** For data on an open connection. */
export const DATA_RETRY_TIMES: RetryTimes = { firstUs: 200_000, wholeUs: 924_600_000 }

/**
 * The time of the next attempt, or of giving up, in microseconds.
 * @param attempts `sinceUs`: the time of the first failed attempt. `roundTripUs`: how long an
 *   acknowledgement takes.
 */
export function nextAttemptUs(
  { firstUs, wholeUs }: RetryTimes,
  attempts: { readonly sinceUs: number; readonly nowUs: number; readonly roundTripUs: number },
): number {
  const { sinceUs, nowUs, roundTripUs } = attempts
  let at = sinceUs
  let waitUs = firstUs + roundTripUs
  while (at <= nowUs) {
    at += waitUs
    waitUs = Math.min(WAIT_US_MAX, 2 * waitUs)
  }
  return Math.min(at, sinceUs + wholeUs)
}

/** Data on a lossy link. Its bytes arrive in order, in packets that may each be lost. */
export interface DataInFlight {
  /** When TCP got it, in microseconds. */
  readonly sentUs: number
  /** When it arrives if nothing is lost, in microseconds. */
  readonly arrivesUs: number
  /** Bytes that have not arrived. */
  missingBytes: number
  readonly next: DataInFlight | undefined
}

/**
 * Delivers one packet, filled in order with data that was sent at the same time as `first`. A
 * retransmission at `againUs` takes all data that should have arrived by then.
 */
export function deliverPacket(first: DataInFlight, againUs: number | undefined): void {
  let freeBytes = PACKET_BYTES
  for (let data: DataInFlight | undefined = first; data !== undefined; data = data.next) {
    const isInPacket =
      againUs === undefined ? data.sentUs === first.sentUs : data.arrivesUs <= againUs
    if (!isInPacket || freeBytes === 0) break
    const bytes = Math.min(freeBytes, data.missingBytes)
    data.missingBytes -= bytes
    freeBytes -= bytes
  }
}

/**
 * Whether enough packets follow the lost one to trigger a fast retransmit, so that TCP does not
 * wait for a timeout.
 */
export function triggersFastRetransmit(first: DataInFlight): boolean {
  let bytes = 0
  for (let data: DataInFlight | undefined = first; data !== undefined; data = data.next) {
    bytes += data.missingBytes
    if (bytes > PACKETS_BEHIND * PACKET_BYTES) return true
  }
  return false
}
