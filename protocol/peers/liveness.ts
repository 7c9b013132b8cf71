// Judges the silence of a peer from times alone. Harmony checks all peers at regular intervals.
// Spec: harmony.md 4.4 to 4.7.

/** How long a peer has to be silent for each state, in milliseconds: evasive < silent < expired. */
export interface SilenceTimeouts {
  readonly evasiveTimeoutMs: number
  readonly silentTimeoutMs: number
  readonly expiredTimeoutMs: number
}

/** When a peer was last heard: by data over TCP, and by a beacon. */
export interface LastHeard {
  readonly heardAt: number
  readonly beaconAt: number
}

/** The result of a silence. `quiet`: ask the peer now, so that a healthy peer never becomes evasive. */
export type Silence = 'none' | 'quiet' | 'evasive' | 'silent' | 'expired'

/** The longest time between two checks. */
const SWEEP_INTERVAL_MS = 1_000
/** The part of the evasive timeout after which a peer is asked. */
const QUIET_SHARE = 0.6

/** How often to check all peers: often enough to ask each one before it becomes evasive. */
export function sweepIntervalMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return Math.min(SWEEP_INTERVAL_MS, evasiveTimeoutMs * (1 - QUIET_SHARE))
}

/** How long a peer has been silent. Beacons alone keep it alive only for half of the expired timeout. */
export function silenceMs(
  { heardAt, beaconAt }: LastHeard,
  { expiredTimeoutMs }: SilenceTimeouts,
  now: number,
): number {
  return now - Math.max(heardAt, Math.min(beaconAt, heardAt + expiredTimeoutMs / 2))
}

/** Whether to ask a peer after this much silence. */
export function isQuiet(ms: number, { evasiveTimeoutMs }: SilenceTimeouts): boolean {
  return ms >= evasiveTimeoutMs * QUIET_SHARE
}

/** Judges a silence of this length. */
export function judgeSilence(ms: number, timeouts: SilenceTimeouts): Silence {
  if (!isQuiet(ms, timeouts)) return 'none'
  if (ms < timeouts.evasiveTimeoutMs) return 'quiet'
  if (ms < timeouts.silentTimeoutMs) return 'evasive'
  return ms < timeouts.expiredTimeoutMs ? 'silent' : 'expired'
}
