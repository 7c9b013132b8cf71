// The single timer of a node. If it fires late because the process was blocked, messages that have
// arrived meanwhile are read first. Otherwise their senders would count as silent.

import { NEVER } from '../../protocol/base/time.ts'
import type { Clock, Timer } from '../host/host.ts'

/** If the timer is later than this, the process was blocked or paused. */
const STANDSTILL_MS = 100

/** Calls back when a timeout of the node is due, and reports how late the call is. */
export class NodeTimer {
  readonly #clock: Clock
  readonly #timer: Timer
  readonly #fire: (lateMs: number) => void
  #setTo = NEVER
  /**
   * The deadline for measuring lateness: `#setTo`, or the time of set() if `#setTo` had already
   * passed.
   */
  #dueAt = NEVER
  #isReading = false
  #isClosed = false

  constructor(clock: Clock, fire: (lateMs: number) => void) {
    this.#clock = clock
    this.#timer = clock.timer(() => this.#wake())
    this.#fire = fire
  }

  /** @param now the current time, or a little less. */
  set(at: number, now: number): void {
    if (at === this.#setTo || this.#isClosed) return
    // After a block, the overdue timer is about to fire. Setting it again would hide how late it
    // is.
    if (now - this.#dueAt >= STANDSTILL_MS) return
    this.#setTo = at
    this.#dueAt = at > now ? at : this.#clock.now()
    this.#timer.set(at)
  }

  /** Stops the timer for good. */
  close(): void {
    this.#isClosed = true
    this.#timer.set(NEVER)
  }

  #wake(): void {
    if (this.#isReading) return
    const lateMs = this.#clock.now() - this.#dueAt
    if (lateMs < STANDSTILL_MS) {
      this.#handle(lateMs)
      return
    }
    this.#isReading = true
    this.#clock.defer(() => {
      this.#isReading = false
      if (!this.#isClosed) this.#handle(lateMs)
    })
  }

  #handle(lateMs: number): void {
    this.#setTo = NEVER
    this.#dueAt = NEVER
    this.#fire(lateMs)
  }
}
