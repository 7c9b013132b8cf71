// Decides when a loop over a socket has to yield to the event loop. Otherwise, a loop with `await`
// would starve all I/O and timers.

import type { SocketHost } from '../../../host/socket-host.ts'

/**
 * The most steps in one turn. A time limit alone is not enough, because the simulator's clock
 * stands still within a turn.
 */
const STEPS_MAX = 512
/** The longest turn, including the program's own work between the steps. */
const TURN_MS = 5

/** The steps and time that loops may still use in the current turn of the event loop. */
export class TurnBudget {
  readonly #clock: SocketHost['clock']
  #stepCount = 0
  #endAt = 0

  constructor({ clock }: SocketHost) {
    this.#clock = clock
    this.renew()
  }

  renew(): void {
    this.#stepCount = 0
    this.#endAt = this.#clock.now() + TURN_MS
  }

  /**
   * Counts a step.
   * @returns whether the budget is used up.
   */
  spend(): boolean {
    return ++this.#stepCount >= STEPS_MAX || this.#clock.now() >= this.#endAt
  }
}

/**
 * Makes one loop yield to the event loop. Each loop waits for its own next turn, so that a slow
 * loop does not throttle the others.
 */
export class LoopPace {
  readonly #clock: SocketHost['clock']
  readonly #budget: TurnBudget
  #nextTurn: Promise<void> | undefined

  constructor(host: SocketHost, budget = new TurnBudget(host)) {
    this.#clock = host.clock
    this.#budget = budget
  }

  beginTurn(): void {
    this.#budget.renew()
  }

  /**
   * Counts a step.
   * @returns whether the loop must yield. Stays true until the next turn, so that results keep
   *   their order.
   */
  step(): boolean {
    return this.#budget.spend() || this.#nextTurn !== undefined
  }

  nextTurn(): Promise<void> {
    this.#nextTurn ??= new Promise((resolve) =>
      this.#clock.defer(() => {
        this.#nextTurn = undefined
        this.beginTurn()
        resolve()
      }),
    )
    return this.#nextTurn
  }
}
