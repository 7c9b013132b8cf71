// Tracks the current round-trip time. It keeps the maximum, because near peers answer quickly even
// if the path to far ones is congested.
// Spec: harmony.md 7.12.

import { NEVER } from '../../base/time.ts'

/** How long a round trip is remembered. */
const MEMORY_MS = 5_000
/** Round trips are capped at this, because a longer one includes an outage. */
const LONGEST_MS_MAX = 4_000
/**
 * Above this round-trip time the network counts as slow, because many nodes then need seconds to
 * connect.
 */
const SLOW_MS = 50

/** The recent round trips of all dials and PINGs of a node. */
export class RoundTripTimes {
  #longestMs = 0
  #longestAt = -NEVER

  /** The longest recent round trip. 0 before the first answer. */
  get longestMs(): number {
    return this.#longestMs
  }

  get isSlow(): boolean {
    return this.#longestMs > SLOW_MS
  }

  add(ms: number, now: number): void {
    if (ms < this.#longestMs && now - this.#longestAt <= MEMORY_MS) return
    this.#longestMs = Math.min(ms, LONGEST_MS_MAX)
    this.#longestAt = now
  }

  clear(): void {
    this.#longestMs = 0
  }
}
