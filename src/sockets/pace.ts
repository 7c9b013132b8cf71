// Decides when a loop over a socket has to let the event loop run. Otherwise, a loop with `await` would stop all I/O and timers.

import type { SocketHost } from '../socket-host.ts'

/** The most steps in one turn. Time alone would not do, because it stands still in the simulator. */
const STEPS_MAX = 512
/** The longest turn, including the program's own work between the steps. */
const TURN_MS = 5

export class Pace {
  readonly #clock: SocketHost['clock']
  #stepCount = 0
  #endAt = 0
  #nextTurn: Promise<void> | undefined

  constructor({ clock }: SocketHost) {
    this.#clock = clock
    this.beginTurn()
  }

  beginTurn(): void {
    this.#stepCount = 0
    this.#endAt = this.#clock.now() + TURN_MS
  }

  /** Counts a step. @returns whether the turn is over. It stays so until the next one, so that results keep their order. */
  step(): boolean {
    return ++this.#stepCount >= STEPS_MAX || this.#clock.now() >= this.#endAt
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
