// How long frames of 802.11 and the gaps between them take at 2.4 GHz, in microseconds.

import type { WifiSettings } from './settings.ts'

/** The gap between a frame and its acknowledgement. */
export const SIFS_US = 10
/** The unit of the random backoff between frames. */
export const SLOT_US = 9
/** The time between two beacons of an access point. */
export const BEACON_GAP_US = 102_400
/** Limits of an aggregated frame, which carries several packets. */
export const AGGREGATE_US_MAX = 4_000
export const AGGREGATE_PACKETS_MAX = 64
/** The overhead per packet in an aggregated frame: a header, a delimiter and padding. */
export const AGGREGATED_HEADER_BYTES = 44

/** The properties of a standard. */
export interface Standard {
  /** The rate of a station with a good signal. */
  readonly rateMbps: number
  readonly rateMbpsMax: number
  /** The interframe space: the idle time before each frame. */
  readonly waitUs: number
  readonly preambleUs: number
  /** What a frame adds to an IP packet. */
  readonly headerBytes: number
  /** A beacon of the access point, as ns-3 sends it. */
  readonly beaconUs: number
  readonly aggregates: boolean
}

/** The preamble of OFDM, with the silence that follows each frame. */
const OFDM_PREAMBLE_US = 26

/** The standards by their letters. */
export const STANDARDS: Readonly<Record<WifiSettings['standard'], Standard>> = {
  g: {
    rateMbps: 54,
    rateMbpsMax: 54,
    waitUs: SIFS_US + 2 * SLOT_US,
    preambleUs: OFDM_PREAMBLE_US,
    headerBytes: 36,
    beaconUs: 712,
    aggregates: false,
  },
  n: {
    rateMbps: 65,
    rateMbpsMax: 600,
    waitUs: SIFS_US + 3 * SLOT_US,
    preambleUs: 42,
    headerBytes: 38,
    beaconUs: 1_320,
    aggregates: true,
  },
}

const DSSS_PREAMBLE_US = 192
const SYMBOL_US = 4
/** The bits before and behind the bytes of an OFDM frame. */
const SERVICE_BITS = 22
const ACK_BYTES = 14
const BLOCK_ACK_BYTES = 32

/** Whether a rate belongs to 802.11b, which has a long preamble and one packet in each frame. */
export function isDsss(rateMbps: number): boolean {
  return rateMbps < 6 || rateMbps === 11
}

/** The length of a frame. */
export function frameUs(bytes: number, rateMbps: number, preambleUs = OFDM_PREAMBLE_US): number {
  if (isDsss(rateMbps)) return DSSS_PREAMBLE_US + Math.ceil((8 * bytes) / rateMbps)
  return preambleUs + SYMBOL_US * Math.ceil((SERVICE_BITS + 8 * bytes) / (SYMBOL_US * rateMbps))
}

/**
 * The duration of a frame's ACK. It is sent at the highest rate that all stations support, up to
 * the frame's own rate.
 */
export function ackUs(packetCount: number, rateMbps: number): number {
  const common = rateMbps >= 24 ? 24 : rateMbps >= 12 ? 12 : 6
  const bytes = packetCount > 1 ? BLOCK_ACK_BYTES : ACK_BYTES
  return frameUs(bytes, isDsss(rateMbps) ? rateMbps : common)
}
