// Shares each turn of the event loop between connections, so that one that sends very much cannot
// delay the others. libuv reads up to 2 MiB from one socket in a row, and handling that many small
// messages can take a second.

import type { Clock } from '../../host/host.ts'

/** The highest cost of all connections together in one turn, in bytes. */
const TURN_COST_MAX = 4_194_304
/** The budget per turn that each connection is guaranteed, however many connections there are. */
const TURN_COST_MIN = 131_072

/** A connection, with its cost in the current event loop turn. */
export interface CostedConnection {
  /** The turn that `cost` is about. */
  turn: number
  cost: number
  /** Whether it has used up its share and waits for the next turn. */
  resting: boolean
}

/** The current turn, and the connections that wait for the next one. */
export class ReadFairness<Connection extends CostedConnection> {
  readonly #clock: Clock
  readonly #next: (connections: readonly Connection[]) => void
  #turn = 0
  #cost = 0
  #isEndAwaited = false
  #resting: Connection[] = []
  #share = TURN_COST_MAX

  /** @param next is called in the next turn with the connections that had used up their share. */
  constructor(clock: Clock, next: (connections: readonly Connection[]) => void) {
    this.#clock = clock
    this.#next = next
  }

  /**
   * Adds to a connection's cost in this turn. The turn's end is only scheduled from TURN_COST_MIN
   * on, so a quiet node has no overhead.
   */
  spend(connection: Connection, cost: number): void {
    if (connection.turn !== this.#turn) {
      connection.turn = this.#turn
      connection.cost = 0
    }
    connection.cost += cost
    this.#cost += cost
    if (this.#isEndAwaited || this.#cost < TURN_COST_MIN) return
    this.#isEndAwaited = true
    this.#clock.defer(this.#end)
  }

  /** The cost that a connection may still have in this turn. */
  leftOf({ turn, cost }: Connection): number {
    const own = turn === this.#turn ? cost : 0
    const left = Math.max(TURN_COST_MAX - this.#cost, TURN_COST_MIN - own)
    return Math.min(this.#share - own, left)
  }

  /** A connection has used up its share. */
  rest(connection: Connection): void {
    connection.resting = true
    this.#resting.push(connection)
  }

  /** Ends the turn. It is a field, because a closure inside spend() would allocate on each call. */
  readonly #end = (): void => {
    const connections = this.#resting
    this.#resting = []
    this.#turn++
    this.#cost = 0
    this.#isEndAwaited = false
    this.#share = Math.max(TURN_COST_MIN, TURN_COST_MAX / Math.max(1, connections.length))
    if (connections.length === 0) return
    for (const connection of connections) connection.resting = false
    this.#next(connections)
  }
}
