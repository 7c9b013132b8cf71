// Logs how the node itself is doing: a `status` record at an interval, and a `late` record after
// its process has slept or stood still.
// Spec: log.md.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Host } from '../../host/host.ts'
import type { Delay } from '../node-part.ts'
import type { Recorder } from './recorder.ts'

/** The fields of the log event `status`: the current peers, and counts since the last one. */
export interface Status {
  /** Peers that are here now. */
  readonly peers: number
  /** How many of them are evasive or silent. */
  readonly evasive: number
  /** Measured round trips. Without any, the next three fields are missing. */
  readonly roundTrips: number
  readonly roundTripMinMs?: number
  /** The mean round-trip time. */
  readonly roundTripMs?: number
  readonly roundTripMaxMs?: number
  /** The longest delay of the node's timer. */
  readonly lagMaxMs: number
  /** Whispers and shouts sent, counted once for each recipient. */
  readonly sent: number
  /** Whispers and shouts received. */
  readonly received: number
  /**
   * Messages that were lost, or dropped by the option `overflow`, counted once for each recipient.
   */
  readonly dropped: number
}

const STATUS_INTERVAL_MS = 30_000
/** After a longer delay, peers may have noticed the silence. */
const LATE_MIN_MS = 1_000

/** Logs the status and the delays of one node. */
export class HealthLogger {
  /** When the next `status` record is due. Infinity while nobody wants it. */
  statusAt = NEVER
  readonly #host: Host
  readonly #recorder: Recorder
  readonly #takeStatus: () => Status
  /**
   * The uptime minus the monotonic clock, as measured after the last sleep. A later jump in it
   * shows a real sleep.
   */
  #asleepMs: number | undefined

  /** @param takeStatus returns the current peers, and counts since its last call. */
  constructor(host: Host, recorder: Recorder, takeStatus: () => Status) {
    this.#host = host
    this.#recorder = recorder
    this.#takeStatus = takeStatus
  }

  /**
   * Call it only while the node runs. It also polls whether the `status` record is wanted, because
   * diagnostics channels do not report new subscribers.
   */
  handleTimeout(now: number): void {
    if (!this.#recorder.isWanted('info', 'status')) {
      this.statusAt = NEVER
    } else if (this.statusAt === NEVER) {
      // Discard counts from before the first report.
      this.#takeStatus()
      this.statusAt = now + STATUS_INTERVAL_MS
    } else if (now >= this.statusAt) {
      this.statusAt = now + STATUS_INTERVAL_MS
      const fields = { ...this.#takeStatus() }
      this.#recorder.record('info', 'status', { text: `peers: ${fields.peers}`, fields })
    }
  }

  stop(): void {
    this.statusAt = NEVER
  }

  /** A sleep of the machine also delays the timer, so one record covers both. */
  handleDelay({ lateMs, sleptMs }: Delay): void {
    const ms = Math.round(Math.max(lateMs, Math.min(sleptMs, this.#uptimeJumpMs(sleptMs))))
    if (ms <= LATE_MIN_MS || !this.#recorder.isWanted('warning', 'late')) return
    const text = `${sleptMs > 0 ? 'slept' : 'stood still'} for ${ms} ms`
    this.#recorder.record('warning', 'late', { text, fields: { lateMs: ms } })
  }

  /**
   * A wall clock that was set forward looks like a sleep, but only a real sleep makes the uptime
   * jump.
   */
  #uptimeJumpMs(sleptMs: number): number {
    const { clock } = this.#host
    if (sleptMs === 0 && this.#asleepMs !== undefined) return 0
    const before = this.#asleepMs
    this.#asleepMs = clock.uptime === undefined ? Number.NaN : clock.uptime() - clock.now()
    const jumpMs = this.#asleepMs - (before ?? Number.NaN)
    return Number.isNaN(jumpMs) ? NEVER : jumpMs
  }
}
