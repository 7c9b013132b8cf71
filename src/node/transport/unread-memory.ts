// Limits the memory of unfinished and unread messages over all connections, and chooses the
// connection that has to be closed.
// Spec: harmony.md 7.9.

/** A connection, and the memory of its unread data. */
export interface UnreadConnection {
  readonly unreadBytes: number
  /** The bytes that this connection currently adds to the total in UnreadMemory. */
  countedBytes: number
  /** Since when it has had unread data without completing a message. */
  unreadSince: number | undefined
  /** Whether its peer has sent a HELLO or has resumed a session. */
  readonly known: boolean
}

/** The sum over all connections. */
export class UnreadMemory {
  readonly #bytesMax: number
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /**
   * Updates the sum after a connection was read.
   * @returns whether the sum is too large.
   */
  update(connection: UnreadConnection, now: number): boolean {
    const { unreadBytes } = connection
    if (unreadBytes === 0) connection.unreadSince = undefined
    else connection.unreadSince ??= now
    this.#bytes += unreadBytes - connection.countedBytes
    connection.countedBytes = unreadBytes
    return this.#bytes > this.#bytesMax
  }

  /** A connection was closed, which frees its memory. */
  remove(connection: UnreadConnection): void {
    this.#bytes -= connection.countedBytes
  }
}

/**
 * Chooses the connection to close: strangers before peers, then the highest product of unread bytes
 * and their age. So a peer that sends a large message without a pause is not chosen, even if many
 * others hold a little less each.
 */
export function worstOf<Connection extends UnreadConnection>(
  first: Connection,
  connections: Iterable<Connection>,
  now: number,
): Connection {
  const weight = (it: Connection) => it.countedBytes * (1 + now - (it.unreadSince ?? now))
  let worst = first
  for (const other of connections) {
    if (other.countedBytes === 0) continue
    const isStranger = worst.known && !other.known
    if (isStranger || (worst.known === other.known && weight(other) > weight(worst))) worst = other
  }
  return worst
}
