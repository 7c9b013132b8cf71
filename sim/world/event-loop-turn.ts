// Waits for one turn of the real event loop, so that promises of the application can resolve. An immediate runs only after the microtask
// queue is empty. A turn takes 2 microseconds (measured with Node.js 20), so a run only makes one if an application may be waiting.

import { scheduler } from 'node:timers/promises'

/** The fake timers of test runners replace setImmediate() wherever it is exported, but not this. */
const yieldReally = scheduler.yield.bind(scheduler)

/** Resolves after all promises that can resolve without virtual time. */
export function turn(): Promise<void> {
  return yieldReally()
}
