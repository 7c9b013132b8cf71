// Timestamps for log records. The uptime is derived from the monotonic clock, because asking the
// system costs more than a record.

import type { LogInstant } from '../../../protocol/log/log-batch-sender.ts'
import type { Clock } from '../../host/host.ts'

/**
 * If the wall clock jumps by more than this, the machine may have slept, so the uptime is read
 * again.
 */
const JUMP_MS = 100

/** Extrapolates the uptime from the monotonic clock. */
export class LogClock {
  readonly #clock: Clock
  /** The wall clock and the uptime, each minus the monotonic clock. */
  #skewMs = Number.NEGATIVE_INFINITY
  #offsetMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  read(): LogInstant {
    const clock = this.#clock
    const now = clock.now()
    const timeMs = clock.wall()
    if (Math.abs(timeMs - now - this.#skewMs) > JUMP_MS) {
      this.#skewMs = timeMs - now
      this.#offsetMs = (clock.uptime?.() ?? now) - now
    }
    return { now, at: now + this.#offsetMs, timeMs }
  }
}
