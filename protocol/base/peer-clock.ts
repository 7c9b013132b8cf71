// Relates the monotonic clock of a peer to our own, without a wall clock.
// Spec: calls.md 7, values.md 7.

/** The clock of one node may run faster than that of another, by less than this fraction. */
export const DRIFT = 0.001

/** A peer's clock, from one reading that the peer has sent. */
export class PeerClock {
  readonly #peerAt: number
  readonly #heardAt: number

  /** @param peerAt the reading, which has arrived at `now`. */
  constructor(peerAt: number, now: number) {
    this.#peerAt = peerAt
    this.#heardAt = now
  }

  /**
   * Converts one of our instants to the peer's clock. The result is early by the delay of the
   * reading and by an allowance for drift, but it is never late.
   */
  convert(at: number): number {
    return this.#peerAt + (1 - DRIFT) * (at - this.#heardAt)
  }
}
