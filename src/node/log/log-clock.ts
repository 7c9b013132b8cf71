// The times of log records. Asking the system for its uptime takes longer than making a record.

import type { LogInstant } from '../../../protocol/log/log-courier.ts'
import type { Clock } from '../../host/host.ts'

/** If the wall clock has gained or lost more, the machine may have slept. */
const JUMP_MS = 100

/** Follows the uptime by the monotonic clock. */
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
    const [now, timeMs] = [clock.now(), clock.wall()]
    if (Math.abs(timeMs - now - this.#skewMs) > JUMP_MS) {
      this.#skewMs = timeMs - now
      this.#offsetMs = (clock.uptime?.() ?? now) - now
    }
    return { now, at: now + this.#offsetMs, timeMs }
  }
}
