// A timer that can be set again and again, on the clock that a node lends.

import { NEVER } from '../../../protocol/base/time.ts'
import type { NodeClock } from '../../base/node-clock.ts'

/** Calls back at one instant. */
export class Alarm {
  readonly #clock: NodeClock
  readonly #callback: () => void
  #at = NEVER
  #cancel: (() => void) | undefined

  constructor(clock: NodeClock, callback: () => void) {
    this.#clock = clock
    this.#callback = callback
  }

  /** @param now of the clock on which `at` is an instant. */
  set(at: number, now = this.#clock.now()): void {
    if (at === this.#at) return
    this.#cancel?.()
    this.#at = at
    this.#cancel =
      at === NEVER
        ? undefined
        : this.#clock.schedule(Math.max(0, Math.ceil(at - now)), () => {
            this.#at = NEVER
            this.#callback()
          })
  }

  /** Calls back after this time, unless it is due earlier. */
  within(ms: number): void {
    this.set(Math.min(this.#at, this.#clock.now() + ms))
  }

  clear(): void {
    this.set(NEVER)
  }
}
