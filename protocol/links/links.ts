// What the answer to one PING says about a link, and the sizes and times by which it is judged.
// Spec: links.md 1.

/** One PING and its answer. Positions count the bytes of all messages to the peer. */
export interface RttSample {
  readonly roundTripMs: number
  /** The position of the PING. */
  readonly position: number
  /** The bytes that were in flight in front of the PING when it left. */
  readonly aheadBytes: number
  /** The bytes that are still in flight behind it. */
  readonly behindBytes: number
  /** The bytes that the peer has sent over the same connection during the RTT sample. */
  readonly incomingBytes: number
  /** Whether it confirms bytes that an earlier connection may have delivered long before. */
  readonly isResumed?: boolean
}

/** So few bytes say nothing about a link, and hardly delay other messages. */
export const LITTLE_BYTES = 4_096

/** The queue in which pictures and positions are still fresh. */
export const FRESH_MS = 100

/** The longest queue that a sender keeps if it follows congested(). */
export const QUEUE_MS = 500

/** Links that share the assumed rate each keep a window of at least this size. */
export const SHARED_WINDOW_BYTES_MIN = 32_768
