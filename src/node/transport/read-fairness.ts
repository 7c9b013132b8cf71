// Shares each turn of the event loop between connections, so that one that sends very much cannot
// delay the others. libuv reads up to 2 MiB from one socket in a row, and handling that many small
// messages can take a second. A slow handler needs that long for a few messages, so a turn also
// has a limit of time, after which the node writes its answers and lets its timers run.
//
// Putting messages off to later turns must not lose the last ones of a peer that leaves. So when
// our connection to a peer is lost, the time limit for its messages is lifted for a moment, or
// until they have used up their share of bytes (harmony.md 5.2, 5.11).

import type { Clock } from '../../host/host.ts'

/** The highest cost of all connections together in one turn, in bytes. */
const TURN_COST_MAX = 4_194_304
/** The budget per turn that each connection is guaranteed, however many connections there are. */
const TURN_COST_MIN = 131_072
/**
 * How long the messages of all connections together may take in one turn. Other work of the program
 * does not count, or a busy program would fall behind with its reading.
 */
const TURN_MS_MAX = 25
/** How long the last messages of a peer may take to arrive, as in harmony.md 5.2. */
const LAST_MESSAGES_MS = 250

/** A connection, with its cost in the current event loop turn. */
export interface CostedConnection {
  /** The turn that `cost` and `spentMs` are about. */
  turn: number
  cost: number
  spentMs: number
  /** Whether it has used up its share and waits for the next turn. */
  isThrottled: boolean
  /** Until when it has no limit of time, on a clock that stops while messages are handled. */
  untimedUntil: number | undefined
}

/** The current turn, and the connections that wait for the next one. */
export class ReadFairness<Connection extends CostedConnection> {
  readonly #clock: Clock
  readonly #next: (connections: readonly Connection[]) => void
  #turn = 0
  #cost = 0
  #spentMs = 0
  #isEndAwaited = false
  #throttled: Connection[] = []
  #share = TURN_COST_MAX
  #shareMs = TURN_MS_MAX
  /** How long all messages have taken, over all turns. */
  #totalMs = 0

  /** @param next is called in the next turn with the connections that had used up their share. */
  constructor(clock: Clock, next: (connections: readonly Connection[]) => void) {
    this.#clock = clock
    this.#next = next
  }

  /**
   * Adds to a connection's cost and time in this turn. The turn's end is only scheduled once a
   * share may be used up, so a quiet node has no overhead.
   */
  spend(connection: Connection, cost: number, ms: number): void {
    if (connection.turn !== this.#turn) {
      connection.turn = this.#turn
      connection.cost = 0
      connection.spentMs = 0
    }
    connection.cost += cost
    connection.spentMs += ms
    this.#cost += cost
    this.#spentMs += ms
    this.#totalMs += ms

    if (this.#isEndAwaited || (this.#cost < TURN_COST_MIN && this.#spentMs < this.#shareMs)) return
    this.#isEndAwaited = true
    this.#clock.defer(this.#end)
  }

  /** The cost that a connection may still have in this turn. It is 0 if the time is up. */
  leftOf(connection: Connection, now: number): number {
    const { turn, cost, spentMs } = connection
    const isCurrent = turn === this.#turn
    const isLate = this.#spentMs >= TURN_MS_MAX || (isCurrent && spentMs >= this.#shareMs)
    if (isLate && !this.isUntimed(connection, now)) return 0

    const own = isCurrent ? cost : 0
    const left = Math.max(TURN_COST_MAX - this.#cost, TURN_COST_MIN - own)
    return Math.min(this.#share - own, left)
  }

  /** Whether liftTimeLimit() still applies to a connection. */
  isUntimed({ untimedUntil }: Connection, now: number): boolean {
    return untimedUntil !== undefined && now - this.#totalMs < untimedUntil
  }

  /**
   * Lifts the limit of time for the messages that a connection has now or gets in a moment. If it
   * has only waited for time, its turn begins at once.
   */
  liftTimeLimit(connection: Connection, now: number): void {
    connection.untimedUntil = now - this.#totalMs + LAST_MESSAGES_MS
    if (!connection.isThrottled || this.leftOf(connection, now) <= 0) return

    this.#throttled = this.#throttled.filter((other) => other !== connection)
    connection.isThrottled = false
    this.#next([connection])
  }

  /** A connection has used up its share. */
  throttle(connection: Connection): void {
    // Its `spentMs` may be about an earlier turn.
    this.spend(connection, 0, 0)
    connection.untimedUntil = undefined
    connection.isThrottled = true
    this.#throttled.push(connection)
  }

  /** Ends the turn. It is a field, because a closure inside spend() would allocate on each call. */
  readonly #end = (): void => {
    // The time may not suffice for all connections, so those that have had none come first.
    const connections = this.#throttled.sort((one, other) => one.spentMs - other.spentMs)
    this.#throttled = []
    this.#turn++
    this.#cost = 0
    this.#spentMs = 0
    this.#isEndAwaited = false

    const count = Math.max(1, connections.length)
    this.#share = Math.max(TURN_COST_MIN, TURN_COST_MAX / count)
    this.#shareMs = TURN_MS_MAX / count
    if (connections.length === 0) return
    for (const connection of connections) connection.isThrottled = false
    this.#next(connections)
  }
}
