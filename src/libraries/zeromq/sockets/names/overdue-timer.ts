// Raises a problem when a wait lasts too long.

import type { Timer } from '../../../../host/host.ts'
import type { SocketHost } from '../../../../host/socket-host.ts'
import { deadlineOf, NEVER, weakTimer } from '../timers.ts'

const PATIENCE_MS = 10_000

export class OverdueTimer {
  readonly #host: SocketHost
  readonly #timer: Timer
  #isWaiting = false
  #endProblem: (() => void) | undefined

  /** @param raise returns a function that ends the problem. */
  constructor(host: SocketHost, raise: () => () => void) {
    this.#host = host
    this.#timer = weakTimer(host, () => {
      this.#endProblem = raise()
    })
  }

  set(isWaiting: boolean): void {
    if (isWaiting === this.#isWaiting) return
    this.#isWaiting = isWaiting
    this.#timer.set(isWaiting ? deadlineOf(this.#host, PATIENCE_MS) : NEVER)
    this.#endProblem?.()
    this.#endProblem = undefined
  }
}
