// The fields of the log event `status`.

/** The fields of the log event `status`: the current peers, and counts since the last one. */
export interface Status {
  /** Peers that are here now. */
  readonly peers: number
  /** How many of them are evasive or silent. */
  readonly evasive: number
  /** Measured round trips. Without any, the next three fields are missing. */
  readonly roundTrips: number
  readonly roundTripMinMs?: number
  /** The mean. */
  readonly roundTripMs?: number
  readonly roundTripMaxMs?: number
  /** The longest delay of the node's timer. */
  readonly lagMaxMs: number
  /** Whispers and shouts sent, counted once for each recipient. */
  readonly sent: number
  /** Whispers and shouts received. */
  readonly received: number
  /** Messages that were lost, or dropped by the option `overflow`, counted once for each recipient. */
  readonly dropped: number
}
