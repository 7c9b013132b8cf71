// The timers of Node.js. Sockets import them without clock.ts, which also loads node:crypto and
// node:child_process.

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { Clock, Timer } from '../host.ts'
import { addHandle, removeHandle } from './node-handles.ts'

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
  readonly #fire = (): void => {
    this.#clear()
    this.#callback()
  }

  constructor(callback: () => void) {
    this.#callback = callback
  }

  set(at: number): void {
    this.#clear()
    if (at === Number.POSITIVE_INFINITY) return
    // Rounded up, because a timer that fires a fraction too early would have to be set again.
    const delayMs = Math.max(0, Math.ceil(at - now()))
    this.#handle =
      delayMs > DELAY_MAX_MS
        ? setTimeout(() => this.set(at), DELAY_MAX_MS)
        : setTimeout(this.#fire, delayMs)
    if (this.#isWeak) this.#handle.unref()
    else addHandle(this.#handle)
  }

  unref(): void {
    this.#isWeak = true
    if (this.#handle !== undefined) removeHandle(this.#handle.unref())
  }

  #clear(): void {
    if (this.#handle === undefined) return
    clearTimeout(this.#handle)
    removeHandle(this.#handle)
    this.#handle = undefined
  }
}
