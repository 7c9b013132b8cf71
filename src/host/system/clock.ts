// The clock of Node.js.

import process from 'node:process'
import type { Clock } from '../host.ts'
import { bootId, createUptime } from './boot.ts'
import { systemTimers } from './timers.ts'
import { gather } from './write-coalescing.ts'

// Captured now, because test frameworks may replace it later (see timers.ts).
const { nextTick } = process

/** The clock of this process. It starts with the process. */
export const systemClock: Required<Clock> = {
  ...systemTimers,
  // Captured now, because test frameworks may replace it later (see timers.ts).
  wall: Date.now,
  uptime: createUptime(systemTimers.now),
  bootId,
  // A tick that a promise has queued runs when no promise is left.
  afterPromises: (callback) => void Promise.resolve(callback).then(nextTick),
  gather,
}
