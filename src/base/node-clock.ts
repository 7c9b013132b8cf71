// The clock that a node lends to programs. In a simulation it is virtual, so programs that use it can be tested there as they are.

import type { Clock } from '../host.ts'

/** Time and timers of a node, real or simulated. */
export interface NodeClock {
  /** Monotonic time in milliseconds, from an arbitrary start. */
  now(): number
  /** The time of day in whole milliseconds since 1970. It may be set to any time. */
  wall(): number
  /** Calls back once after `ms` milliseconds. @returns a function that prevents it. */
  schedule(ms: number, callback: () => void): () => void
  /** Calls back soon, after everything that can be read now has been read. */
  defer(callback: () => void): void
}

/** @param woke called after each callback, because a promise may have been settled. */
export function lendClock(clock: Clock, woke: () => void): NodeClock {
  const awaking = (callback: () => void) => () => {
    callback()
    woke()
  }
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    schedule(ms, callback) {
      const timer = clock.timer(awaking(callback))
      timer.set(clock.now() + ms)
      return () => timer.set(Number.POSITIVE_INFINITY)
    },
    defer: (callback) => clock.defer(awaking(callback)),
  }
}
