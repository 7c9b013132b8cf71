// Emulates the process.nextTick() queue. Node.js runs ticks before promise callbacks. The
// simulation calls programs from inside a promise callback, where real ticks would run last.

import { AsyncResource } from 'node:async_hooks'

/** The ticks that the present callback of one process has queued. */
export class Ticks {
  #queue: (() => void)[] | undefined

  /**
   * Queues a tick.
   * @returns false outside of a callback, where the real queue already has the right order.
   */
  add(tick: () => void): boolean {
    if (this.#queue === undefined) return false
    const resource = new AsyncResource('TickObject', { requireManualDestroy: true })
    this.#queue.push(() => resource.runInAsyncScope(tick))
    return true
  }

  /** Calls a callback of the event loop, and then its ticks. */
  runAfter(callback: () => void): void {
    if (this.#queue !== undefined) {
      callback()
      return
    }

    const queue: (() => void)[] = []
    this.#queue = queue
    try {
      callback()
      for (const tick of queue) tick()
    } finally {
      this.#queue = undefined
    }
  }

  /** Calls code that Node.js runs from a promise, such as the top level of an ES module. */
  runAsPromise(act: () => void): void {
    const outer = this.#queue
    this.#queue = undefined
    try {
      act()
    } finally {
      this.#queue = outer
    }
  }
}
