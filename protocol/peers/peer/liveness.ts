// Records the signs of life of a peer, and classifies its silence. Harmony checks all peers at
// regular intervals.
// Spec: harmony.md 4.4 to 4.6, 4.11 to 4.13 and 5.16.

import { NEVER } from '../../base/time.ts'

/** How long a peer has to be silent for each state, in milliseconds: evasive < silent < expired. */
export interface SilenceTimeouts {
  readonly evasiveTimeoutMs: number
  readonly silentTimeoutMs: number
  readonly expiredTimeoutMs: number
}

/**
 * How a silence is classified. `quiet`: ping the peer now, so that a healthy peer never becomes
 * evasive.
 */
export type Silence = 'none' | 'quiet' | 'evasive' | 'silent' | 'expired'

/** The longest time between two checks. */
const SWEEP_INTERVAL_MS = 1_000
/** The fraction of the evasive timeout after which a peer is pinged. */
const QUIET_SHARE = 0.6
/**
 * The fraction of the evasive timeout after which a connection without progress counts as stalled.
 */
const STALL_SHARE = 0.8
/**
 * Bounds of the handshake timeout. The minimum lets the OS send three SYNs; beyond the maximum, it
 * retransmits only rarely.
 */
const HANDSHAKE_MS_MIN = 5_000
const HANDSHAKE_MS_MAX = 15_000

/** How often to check all peers: often enough to ask each one before it becomes evasive. */
export function sweepIntervalMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return Math.min(SWEEP_INTERVAL_MS, evasiveTimeoutMs * (1 - QUIET_SHARE))
}

/**
 * How long each step of a new connection may take. A network with long round trips needs a long
 * evasive timeout anyway.
 */
export function handshakeMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return Math.min(HANDSHAKE_MS_MAX, Math.max(HANDSHAKE_MS_MIN, evasiveTimeoutMs))
}

/**
 * Extra time for a connection that has made progress on a large message, because a new one would
 * restart that message.
 */
export function graceMs(progressMs: number, { expiredTimeoutMs }: SilenceTimeouts): number {
  return Math.min(progressMs, expiredTimeoutMs / 2)
}

/** The silence after which a peer is pinged. */
export function quietMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return evasiveTimeoutMs * QUIET_SHARE
}

/** Whether to ping a peer after this much silence. */
export function isQuiet(ms: number, timeouts: SilenceTimeouts): boolean {
  return ms >= quietMs(timeouts)
}

/** Classifies a silence of this length. */
export function classifySilence(ms: number, timeouts: SilenceTimeouts): Silence {
  if (!isQuiet(ms, timeouts)) return 'none'
  if (ms < timeouts.evasiveTimeoutMs) return 'quiet'
  if (ms < timeouts.silentTimeoutMs) return 'evasive'
  return ms < timeouts.expiredTimeoutMs ? 'silent' : 'expired'
}

/** The signs of life of one peer. */
export class Liveness {
  #heardAt: number
  #beaconAt: number
  /** When a beacon last arrived, or a watcher last heard the peer. */
  #reportedAt: number
  /** When beacons or reports of watchers resumed after a gap. */
  #resumedAt = -NEVER
  /** When a whole message last arrived, or when we last sent the peer a sign of life. */
  #wholeAt: number
  /** Since when a long message of the peer has been arriving. */
  #partAt = NEVER
  #answeredAt = -NEVER
  /** Until when beacons alone keep the peer alive. */
  #trustedUntil = -NEVER
  /** Backoff exponent of the stall timeout. At -1, the timeout is halved. */
  #doublings = 0
  #state: 'entered' | 'evasive' | 'silent' = 'entered'
  #roundTripMs: number | undefined = undefined

  constructor(now: number) {
    this.#heardAt = now
    this.#beaconAt = now
    this.#reportedAt = now
    this.#wholeAt = now
  }

  /** When data last arrived over TCP. */
  get heardAt(): number {
    return this.#heardAt
  }

  /** When the last beacon arrived. */
  get beaconAt(): number {
    return this.#beaconAt
  }

  /** The last sign of life of any kind. */
  get lastAt(): number {
    return Math.max(this.#heardAt, this.#reportedAt)
  }

  /** When a whole message or an answer last arrived. */
  get wholeAt(): number {
    return this.#wholeAt
  }

  /** When the peer last answered a ZMTP PING. */
  get answeredAt(): number {
    return this.#answeredAt
  }

  /** The state that was last reported to the application. */
  get state(): 'entered' | 'evasive' | 'silent' {
    return this.#state
  }

  /** The last measured round trip. */
  get roundTripMs(): number | undefined {
    return this.#roundTripMs
  }

  /** How long an incomplete message has been arriving. */
  get partMs(): number {
    return Math.max(0, this.#heardAt - this.#partAt)
  }

  /** The time to allow for a round trip. */
  get travelMs(): number {
    return this.#roundTripMs ?? 0
  }

  /** Data has arrived, perhaps only a part of a message. That ends a silence without an event. */
  handleData(now: number): void {
    this.#heardAt = now
    this.#state = 'entered'
  }

  handleMessage(now: number): void {
    this.handleData(now)
    this.#wholeAt = now
    this.#partAt = NEVER
  }

  /** The peer has answered a ZMTP PING. */
  handleAnswer(roundTripMs: number, now: number): void {
    this.#roundTripMs = roundTripMs
    this.#answeredAt = now
    this.#doublings = 0
    this.#wholeAt = now
  }

  handleBeacon(timeouts: SilenceTimeouts, now: number): void {
    this.#beaconAt = now
    this.handleReport(now, timeouts, now)
  }

  /** A beacon or an indirect heartbeat shows that the peer was running at the time `at`. */
  handleReport(at: number, timeouts: SilenceTimeouts, now: number): void {
    if (at <= this.#reportedAt) return
    // After an outage, TCP needs time to recover. Allow that only once, so that intermittent
    // beacons cannot keep a dead peer alive.
    const wasSound = this.#resumedAt < Math.max(this.#heardAt, this.#trustedUntil)
    if (wasSound && isQuiet(at - this.lastAt, timeouts)) this.#resumedAt = now
    this.#reportedAt = at
    if (this.silenceMs(timeouts, now) < timeouts.evasiveTimeoutMs) this.#state = 'entered'
  }

  /**
   * Whether the peer came back from an outage after `at`, so recently that TCP may still be
   * retransmitting.
   */
  isBackSince(at: number, timeouts: SilenceTimeouts, now: number): boolean {
    return this.#resumedAt > at && now - this.#resumedAt < timeouts.expiredTimeoutMs / 2
  }

  /**
   * The peer detects dead connections itself and has no PING outstanding, so its beacons keep it
   * alive until the next check.
   */
  trustBeacons(timeouts: SilenceTimeouts, now: number): void {
    this.#trustedUntil = now + sweepIntervalMs(timeouts)
  }

  /**
   * How long the peer has been silent. Unless they are trusted, beacons keep it alive only for half
   * of the expired timeout.
   */
  silenceMs({ expiredTimeoutMs }: SilenceTimeouts, now: number): number {
    const heardAt = this.#heardAt
    const countUntil = Math.max(
      Math.max(heardAt, this.#resumedAt) + expiredTimeoutMs / 2,
      this.#trustedUntil,
    )
    return now - Math.max(heardAt, Math.min(this.#reportedAt, countUntil))
  }

  /** Whether the last answer of an idle peer is so old that it is eligible for a PING. */
  isUntested({ expiredTimeoutMs }: SilenceTimeouts, now: number): boolean {
    return now - this.#answeredAt >= expiredTimeoutMs / 2
  }

  /**
   * Whether the peer is alive, but our data does not reach it.
   * @param progressAt since when we have been waiting for an answer without any data over that
   *   connection.
   */
  isStalled(progressAt: number, timeouts: SilenceTimeouts, now: number): boolean {
    const waitedMs = (now - progressAt - this.travelMs) / 2 ** this.#doublings
    return this.lastAt > progressAt && waitedMs >= timeouts.evasiveTimeoutMs * STALL_SHARE
  }

  /** Our connection is renewed because it has stalled. The next one gets more time. */
  handleStall(): void {
    this.#doublings++
  }

  /**
   * The peer has replaced a connection that looked healthy, so ours is probably dead too. Halves
   * the stall timeout.
   */
  suspectStall(): void {
    if (this.#doublings === 0) this.#doublings = -1
  }

  /**
   * Advances one state (entered, evasive, silent) if the silence is long enough.
   * @returns the event for the application.
   */
  advanceState(silence: Silence): 'evasive' | 'silent' | undefined {
    if (this.#state === 'entered' && (silence === 'evasive' || silence === 'silent')) {
      this.#state = 'evasive'
    } else if (this.#state === 'evasive' && silence === 'silent') {
      this.#state = 'silent'
    } else {
      return undefined
    }
    return this.#state
  }

  /**
   * Whether the peer has been sending one message for so long that we have to send it a keepalive
   * now (harmony.md 4.11).
   */
  takeKeepalive(timeouts: SilenceTimeouts, now: number): boolean {
    if (!isQuiet(this.#heardAt - this.#wholeAt, timeouts)) return false
    this.#wholeAt = now
    this.#partAt = Math.min(this.#partAt, now)
    return true
  }

  /** The session is over. */
  reset(): void {
    this.#state = 'entered'
    this.#doublings = 0
    this.#partAt = NEVER
    this.#roundTripMs = undefined
  }
}
