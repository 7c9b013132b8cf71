// Waits for one turn of the real event loop, which drains the microtask queue, so that the
// application's promises can resolve. A turn takes 2 microseconds (measured with Node.js 20), so a
// run only takes one if an application may be waiting.

import { nextTick } from 'node:process'
import { scheduler } from 'node:timers/promises'

/**
 * Used instead of setImmediate(), because the fake timers of test runners replace setImmediate()
 * but not scheduler.yield().
 */
const yieldReally = scheduler.yield.bind(scheduler)

/** Resolves after all promises that can resolve without virtual time. */
export function turn(): Promise<void> {
  return yieldReally()
}

/** A scenario replaces `process.nextTick` with one that belongs to a simulated program. */
const tickReally = nextTick

/** Implements Clock.afterPromises(), which needs no virtual time either. */
export function afterPromises(callback: () => void): void {
  void Promise.resolve(callback).then(tickReally)
}
