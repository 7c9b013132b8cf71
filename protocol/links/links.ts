// What the answer to one PING says about a link, and the sizes and times by which it is judged.
// Spec: links.md 1.

/** One PING and its answer. Positions count the bytes of all messages to the peer. */
export interface PingRound {
  readonly roundTripMs: number
  /** The position of the PING. */
  readonly position: number
  /** The bytes that were on their way in front of the PING when it left. */
  readonly aheadBytes: number
  /** The bytes that are still on their way behind it. */
  readonly behindBytes: number
  /** The bytes that the peer has sent over the same connection during the round. */
  readonly incomingBytes: number
}

/** So few bytes say nothing about a link, and hardly delay other messages. */
export const LITTLE_BYTES = 4_096

/** The queue in which pictures and positions are still fresh. */
export const FRESH_MS = 100

/** The longest queue that senders keep on a link that has shown a standing one. */
export const STANDING_MS = 500
