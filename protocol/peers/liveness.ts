// Remembers the signs of life of a peer, and judges its silence. Harmony checks all peers at regular intervals.
// Spec: harmony.md 4.4 to 4.6, 4.11 to 4.13 and 5.16.

import { NEVER } from '../base/time.ts'

/** How long a peer has to be silent for each state, in milliseconds: evasive < silent < expired. */
export interface SilenceTimeouts {
  readonly evasiveTimeoutMs: number
  readonly silentTimeoutMs: number
  readonly expiredTimeoutMs: number
}

/** The result of a silence. `quiet`: ask the peer now, so that a healthy peer never becomes evasive. */
export type Silence = 'none' | 'quiet' | 'evasive' | 'silent' | 'expired'

/** The longest time between two checks. */
const SWEEP_INTERVAL_MS = 1_000
/** The part of the evasive timeout after which a peer is asked. */
const QUIET_SHARE = 0.6
/** The part of the evasive timeout for which a connection may make no progress. */
const STALL_SHARE = 0.8
/** Within the shorter time, the system tries to connect three times. After the longer one, it hardly tries. */
const [HANDSHAKE_MS_MIN, HANDSHAKE_MS_MAX] = [5_000, 15_000]

/** How often to check all peers: often enough to ask each one before it becomes evasive. */
export function sweepIntervalMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return Math.min(SWEEP_INTERVAL_MS, evasiveTimeoutMs * (1 - QUIET_SHARE))
}

/** How long each step of a new connection may take. A network with long round trips needs a long evasive timeout anyway. */
export function handshakeMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return Math.min(HANDSHAKE_MS_MAX, Math.max(HANDSHAKE_MS_MIN, evasiveTimeoutMs))
}

/** A new connection begins a large message again, so one that has come far gets this much more time to go on. */
export function graceMs(progressMs: number, { expiredTimeoutMs }: SilenceTimeouts): number {
  return Math.min(progressMs, expiredTimeoutMs / 2)
}

/** The silence after which a peer is asked. */
export function quietMs({ evasiveTimeoutMs }: SilenceTimeouts): number {
  return evasiveTimeoutMs * QUIET_SHARE
}

/** Whether to ask a peer after this much silence. */
export function isQuiet(ms: number, timeouts: SilenceTimeouts): boolean {
  return ms >= quietMs(timeouts)
}

/** Judges a silence of this length. */
export function judgeSilence(ms: number, timeouts: SilenceTimeouts): Silence {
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
  /** When such signs came again after a pause. */
  #resumedAt = -NEVER
  /** When a whole message last arrived, or when we last sent the peer a sign of life. */
  #wholeAt: number
  /** Since when a long message of the peer has been arriving. */
  #partAt = NEVER
  #answeredAt = -NEVER
  /** Until when beacons count even without data. */
  #trustedUntil = -NEVER
  /** How often the time for an answer is doubled. Below 0, it is halved. */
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

  /** When the peer last answered a PING of ZMTP. */
  get answeredAt(): number {
    return this.#answeredAt
  }

  /** What the application was last told about the silence of the peer. */
  get state(): 'entered' | 'evasive' | 'silent' {
    return this.#state
  }

  /** The last measured round trip. */
  get roundTripMs(): number | undefined {
    return this.#roundTripMs
  }

  /** For how long parts of a message have arrived that is not whole yet. */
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

  /** The peer has answered a PING of ZMTP. */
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

  /** A beacon or a roll says that the peer was running at an instant. */
  handleReport(at: number, timeouts: SilenceTimeouts, now: number): void {
    if (at <= this.#reportedAt) return
    // The network was away, so TCP needs time. Once is enough, because beacons that come and go must not keep a dead peer.
    const wasSound = this.#resumedAt < Math.max(this.#heardAt, this.#trustedUntil)
    if (wasSound && isQuiet(at - this.lastAt, timeouts)) this.#resumedAt = now
    this.#reportedAt = at
    if (this.silenceMs(timeouts, now) < timeouts.evasiveTimeoutMs) this.#state = 'entered'
  }

  /** Whether the peer is back from a pause that came after this instant, and TCP may still repeat what was lost in it. */
  isBackSince(at: number, timeouts: SilenceTimeouts, now: number): boolean {
    return this.#resumedAt > at && now - this.#resumedAt < timeouts.expiredTimeoutMs / 2
  }

  /** The peer is watchful and owes no answer, so its beacons count until the next check. */
  trustBeacons(timeouts: SilenceTimeouts, now: number): void {
    this.#trustedUntil = now + sweepIntervalMs(timeouts)
  }

  /** How long the peer has been silent. Unless they are trusted, beacons keep it alive only for half of the expired timeout. */
  silenceMs({ expiredTimeoutMs }: SilenceTimeouts, now: number): number {
    const heardAt = this.#heardAt
    const countUntil = Math.max(
      Math.max(heardAt, this.#resumedAt) + expiredTimeoutMs / 2,
      this.#trustedUntil,
    )
    return now - Math.max(heardAt, Math.min(this.#reportedAt, countUntil))
  }

  /** Whether an idle peer has not been asked for so long that it may have its turn. */
  isUntested({ expiredTimeoutMs }: SilenceTimeouts, now: number): boolean {
    return now - this.#answeredAt >= expiredTimeoutMs / 2
  }

  /**
   * Whether the peer runs, and our data does not arrive there.
   * @param progressAt since when we have been waiting for an answer without any data over that connection.
   */
  isStalled(progressAt: number, timeouts: SilenceTimeouts, now: number): boolean {
    const waitedMs = (now - progressAt - this.travelMs) / 2 ** this.#doublings
    return this.lastAt > progressAt && waitedMs >= timeouts.evasiveTimeoutMs * STALL_SHARE
  }

  /** Our connection is renewed because it has stalled. The next one gets more time. */
  handleStall(): void {
    this.#doublings++
  }

  /** The peer has given up a connection that looked sound, so ours is probably dead as well. */
  suspectStall(): void {
    if (this.#doublings === 0) this.#doublings = -1
  }

  /** Goes one state further if a silence is that long. @returns the event for the application. */
  fall(silence: Silence): 'evasive' | 'silent' | undefined {
    if (this.#state === 'entered' && (silence === 'evasive' || silence === 'silent')) {
      this.#state = 'evasive'
    } else if (this.#state === 'evasive' && silence === 'silent') {
      this.#state = 'silent'
    } else {
      return undefined
    }
    return this.#state
  }

  /** Whether the peer has been sending one message for so long that it needs a sign of life now (harmony.md 4.11). */
  takeAssurance(timeouts: SilenceTimeouts, now: number): boolean {
    if (!isQuiet(this.#heardAt - this.#wholeAt, timeouts)) return false
    this.#wholeAt = now
    this.#partAt = Math.min(this.#partAt, now)
    return true
  }

  /** The contact is over. */
  reset(): void {
    this.#state = 'entered'
    this.#doublings = 0
    this.#partAt = NEVER
    this.#roundTripMs = undefined
  }
}
