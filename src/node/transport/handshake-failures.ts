// Refuses connections from an address whose handshakes fail too often. In a sealed network, one
// handshake costs as much CPU time as a hundred messages.

/** Failures of one address within a second, after which its connections are refused. */
const FAILURES_MAX = 100
const SECOND_MS = 1_000

/** The failed handshakes of the current second. */
export class HandshakeFailures {
  readonly #counts = new Map<string, number>()
  #since = Number.NEGATIVE_INFINITY

  /** A connection from this address ended before its handshake was done. */
  add(address: string, now: number): void {
    this.#renew(now)
    this.#counts.set(address, (this.#counts.get(address) ?? 0) + 1)
  }

  isFlood(address: string, now: number): boolean {
    this.#renew(now)
    return (this.#counts.get(address) ?? 0) >= FAILURES_MAX
  }

  #renew(now: number): void {
    if (now - this.#since < SECOND_MS) return
    this.#since = now
    this.#counts.clear()
  }
}
