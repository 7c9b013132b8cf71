// The timers of Node.js. Sockets import them without clock.ts, which also loads node:crypto and
// node:child_process.

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { Clock, Timer } from '../host.ts'

// Test frameworks may replace timers and clocks while a node runs, or before. The node keeps using
// the functions that these modules had when this file was loaded.
const { setTimeout, clearTimeout, setImmediate } = timers
const now = performance.now.bind(performance)

/** setTimeout() fires at once for longer delays. A timer waits for those in steps. */
const DELAY_MAX_MS = 2 ** 31 - 1

export const systemTimers: Pick<Clock, 'now' | 'timer' | 'defer'> = {
  now,
  timer: (callback) => new SystemTimer(callback),
  defer: (callback) => void setImmediate(callback),
}

class SystemTimer implements Timer {
  readonly #callback: () => void
  #handle: NodeJS.Timeout | undefined
  #isWeak = false

  constructor(callback: () => void) {
    this.#callback = callback
  }

  set(at: number): void {
    clearTimeout(this.#handle)
    this.#handle = undefined
    if (at === Number.POSITIVE_INFINITY) return
    // Rounded up, because a timer that fires a fraction too early would have to be set again.
    const delayMs = Math.max(0, Math.ceil(at - now()))
    this.#handle =
      delayMs > DELAY_MAX_MS
        ? setTimeout(() => this.set(at), DELAY_MAX_MS)
        : setTimeout(this.#callback, delayMs)
    if (this.#isWeak) this.#handle.unref()
  }

  unref(): void {
    this.#isWeak = true
    this.#handle?.unref()
  }
}
