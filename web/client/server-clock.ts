// A tab's estimate of the server's `clock.uptime()`. It is unaffected by delayed messages and by
// the tab's wall clock.

/** The clock of the tab may run faster than that of the server, by less than this fraction. */
const DRIFT = 0.001

/**
 * Estimates the server's clock. Timestamps can only arrive late, so the one that is furthest ahead
 * is the most accurate.
 */
export class ServerClock {
  readonly #ownNow: () => number
  #serverAt = Number.NEGATIVE_INFINITY
  #sampledAt = 0

  constructor(ownNow: () => number = () => performance.now()) {
    this.#ownNow = ownNow
  }

  /** Takes the server's timestamp of a message that has just arrived. */
  sample(serverAt: number): void {
    const now = this.#ownNow()
    this.#serverAt = Math.max(serverAt, this.#serverAt + (1 - DRIFT) * (now - this.#sampledAt))
    this.#sampledAt = now
  }

  now(): number {
    return this.#serverAt + this.#ownNow() - this.#sampledAt
  }
}
