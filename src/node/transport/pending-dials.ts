// Timeouts for dials whose TCP connection is not established yet. TCP retransmits with exponential
// backoff, so after an outage a new dial is faster.

/** Connections that are being connected, the oldest first. */
export class PendingDials<MeshConnection> {
  readonly #deadlines = new Map<MeshConnection, number>()
  readonly #timeoutMs: number

  /** @param timeoutMs how long a connection may take. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  add(connection: MeshConnection, now: number): void {
    this.#deadlines.set(connection, now + this.#timeoutMs)
  }

  /** The connection is connected or closed. */
  remove(connection: MeshConnection): void {
    this.#deadlines.delete(connection)
  }

  /**
   * Restarts all deadlines after a pause of the process, during which it could not notice completed
   * connections.
   */
  restartDeadlines(now: number): void {
    for (const connection of this.#deadlines.keys()) this.add(connection, now)
  }

  /** The connections that took too long. Connections that are removed meanwhile are left out. */
  *late(now: number): Generator<MeshConnection> {
    for (const [connection, at] of this.#deadlines) {
      if (now < at) return
      yield connection
    }
  }

  /** When late() returns the next connection; Infinity if never. */
  pollTimeout(): number {
    for (const at of this.#deadlines.values()) return at
    return Number.POSITIVE_INFINITY
  }
}
