// A resettable timer on a NodeClock.

import { NEVER } from '../../protocol/base/time.ts'
import type { NodeClock } from './node-clock.ts'

/**
 * The clock to which a timer's deadlines refer. `uptime` also counts the time that the machine
 * slept.
 */
export type TimeBase = 'now' | 'uptime'

/** Calls back at one instant. */
export class ResettableTimer {
  readonly #clock: NodeClock
  readonly #callback: () => void
  readonly #base: TimeBase
  #at = NEVER
  #cancel: (() => void) | undefined
  #isClosed = false

  constructor(clock: NodeClock, callback: () => void, base: TimeBase = 'now') {
    this.#clock = clock
    this.#callback = callback
    this.#base = base
  }

  get isSet(): boolean {
    return this.#at !== NEVER
  }

  /** Calls back at this instant, and not at the one that was set before. */
  set(at: number): void {
    if (at === this.#at || this.#isClosed) return
    this.#cancel?.()
    this.#at = at
    this.#cancel = at === NEVER ? undefined : this.#clock.schedule(this.#msUntil(at), this.#fire)
  }

  /**
   * Sets the timer to `at`, unless it is already due earlier. Cheap enough to call for each
   * message.
   */
  by(at: number): void {
    if (at < this.#at) this.set(at)
  }

  /** Sets the timer to fire in `ms` milliseconds, unless it is already due earlier. */
  within(ms: number): void {
    this.by(this.#clock[this.#base]() + ms)
  }

  clear(): void {
    this.set(NEVER)
  }

  /** Clears it for good, so that late work cannot keep a process alive. */
  close(): void {
    this.clear()
    this.#isClosed = true
  }

  #msUntil(at: number): number {
    const ms = Math.max(0, at - this.#clock[this.#base]())
    // Timers run on now(). For uptime(), round the delay up, so that uptime() advances even if the
    // two clocks round differently.
    return this.#base === 'now' ? ms : Math.ceil(ms)
  }

  readonly #fire = (): void => {
    this.#at = NEVER
    this.#callback()
  }
}
