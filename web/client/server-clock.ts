// The `clock.uptime()` of the server, as a tab knows it. Neither a delayed message nor the wall clock of the tab can disturb it.

/** The clock of the tab may run faster than that of the server, by less than this part. */
const DRIFT = 0.001

/** A time can only arrive late, so the one that is furthest ahead counts. */
export class ServerClock {
  readonly #ownNow: () => number
  #serverAt = Number.NEGATIVE_INFINITY
  #heardAt = 0

  constructor(ownNow: () => number = () => performance.now()) {
    this.#ownNow = ownNow
  }

  /** The server has sent a message at this time. */
  hear(serverAt: number): void {
    const now = this.#ownNow()
    this.#serverAt = Math.max(serverAt, this.#serverAt + (1 - DRIFT) * (now - this.#heardAt))
    this.#heardAt = now
  }

  now(): number {
    return this.#serverAt + this.#ownNow() - this.#heardAt
  }
}
