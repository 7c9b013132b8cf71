// Exponential backoff with jitter for the dials to one peer.
// Spec: harmony.md 2.8.

import { NEVER } from '../../base/time.ts'

const PAUSE_MIN_MS = 100
const PAUSE_MAX_MS = 2_000
/** After a connection has lasted this long, the backoff is reset. */
const STABLE_MS = 10_000

/** When a peer was last dialled, and how often that failed. */
export class DialBackoff {
  /** Whether the last dial timed out, and the peer has not connected or moved since. */
  hasTimedOut = false
  #failureCount = 0
  #failedAt = -NEVER
  #dialledAt = -NEVER

  /** How many dials failed in a row. */
  get failureCount(): number {
    return this.#failureCount
  }

  /** When the last dial began. */
  get dialledAt(): number {
    return this.#dialledAt
  }

  handleDial(now: number): void {
    this.#dialledAt = now
  }

  /**
   * A dial failed, or a connection was lost.
   * @param jitter from 0 to 1. Both sides lose a connection at the same time, so each pair of nodes
   *   waits a different time.
   * @returns when to dial next.
   */
  handleFailure(now: number, jitter: number): number {
    const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** this.#failureCount++)
    this.#failedAt = now
    return now + Math.round(pauseMs * (0.5 + jitter / 2))
  }

  /** The peer has resumed its session. */
  handleResumed(): void {
    this.#failureCount = 0
  }

  /**
   * The connection is still up.
   * @returns true if it has just become stable, which resets the failure count.
   */
  handleConnected(now: number): boolean {
    this.hasTimedOut = false
    if (this.#failureCount === 0 || now - this.#dialledAt < STABLE_MS) return false
    this.#failureCount = 0
    return true
  }

  /**
   * The earliest time for the next dial. Keeps a minimum pause after a failure, so that a peer
   * cannot make us dial in a tight loop.
   */
  soonest(now: number): number {
    return Math.max(now, this.#failedAt + PAUSE_MIN_MS)
  }
}
