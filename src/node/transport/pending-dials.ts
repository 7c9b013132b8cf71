// Timeouts for dials whose TCP connection is not established yet. TCP retransmits with exponential
// backoff, so after an outage a new dial is faster.

/** Links that are being connected, the oldest first. */
export class PendingDials<Link> {
  readonly #deadlines = new Map<Link, number>()
  readonly #timeoutMs: number

  /** @param timeoutMs how long a connection may take. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  add(link: Link, now: number): void {
    this.#deadlines.set(link, now + this.#timeoutMs)
  }

  /** The link is connected or closed. */
  remove(link: Link): void {
    this.#deadlines.delete(link)
  }

  /**
   * Restarts all deadlines after a pause of the process, during which it could not notice completed
   * connections.
   */
  restartDeadlines(now: number): void {
    for (const link of this.#deadlines.keys()) this.add(link, now)
  }

  /** The links that took too long. Links that are removed meanwhile are left out. */
  *late(now: number): Generator<Link> {
    for (const [link, at] of this.#deadlines) {
      if (now < at) return
      yield link
    }
  }

  /** When late() returns the next link; Infinity if never. */
  pollTimeout(): number {
    for (const at of this.#deadlines.values()) return at
    return Number.POSITIVE_INFINITY
  }
}
