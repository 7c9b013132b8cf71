// Replaces the clocks and timers of this process. Otherwise a slow run would have more beacons and
// pings for each operation than a fast one. The real functions are still called, so that their cost
// counts.

import os from 'node:os'
import timers from 'node:timers'

export interface ReplacedClock {
  /** Moves the time without firing timers. */
  pass(ms: number): void
  /** Fires the timers that are due. */
  fire(): void
  /** Moves the time from timer to timer, and lets the nodes read all input in between. */
  run(ms: number): Promise<void>
  /** Lets time pass until the promise settles. */
  until(promise: Promise<unknown>): Promise<void>
}

/** Long enough that a real timer never fires. */
const NEVER_MS = 1e9
const WALL_MS = 1_800_000_000_000

/**
 * Numbers in fields are changed in place, while each new fraction in a variable of a closure would
 * be allocated.
 */
const time = { now: 1_000.5, nextAt: Number.POSITIVE_INFINITY, readCount: 0 }
const due = new Map<NodeJS.Timeout, { readonly at: number; readonly callback: () => void }>()

/** Call it before Lyre is loaded, because Lyre keeps the functions that it finds then. */
export function replaceClock(): ReplacedClock {
  const { setTimeout, clearTimeout } = timers
  const now = performance.now.bind(performance)
  const uptime = os.uptime

  performance.now = () => {
    time.readCount++
    now()
    return time.now
  }
  Date.now = () => WALL_MS + Math.floor(time.now)
  os.uptime = () => {
    uptime()
    return time.now / 1_000
  }

  const replacements = {
    setTimeout(callback: () => void, ms = 0) {
      const handle = setTimeout(callback, NEVER_MS + ms)
      const at = time.now + Math.max(1, ms)
      due.set(handle, { at, callback })
      time.nextAt = Math.min(time.nextAt, at)
      return handle
    },
    clearTimeout(handle: NodeJS.Timeout) {
      due.delete(handle)
      clearTimeout(handle)
    },
  }

  Object.assign(timers, replacements)
  Object.assign(globalThis, replacements)
  return { pass, fire, run, until }
}

function pass(ms: number): void {
  time.now += ms
}

function fire(): void {
  if (time.now < time.nextAt) return
  time.nextAt = Number.POSITIVE_INFINITY
  due.forEach(({ at, callback }, handle) => {
    if (at > time.now) {
      time.nextAt = Math.min(time.nextAt, at)
      return
    }
    timers.clearTimeout(handle)
    callback()
  })
}

/**
 * Turns the event loop until two turns in a row have found no input. A node reads the clock for
 * each input.
 */
async function settle(): Promise<void> {
  for (let quietCount = 0; quietCount < 2; ) {
    const { readCount } = time
    await new Promise(setImmediate)
    quietCount = time.readCount === readCount ? quietCount + 1 : 0
  }
}

async function run(ms: number): Promise<void> {
  const endAt = time.now + ms
  await settle()
  while (time.now < endAt) {
    time.now = Math.max(time.now, Math.min(endAt, time.nextAt))
    fire()
    await settle()
  }
}

async function until(promise: Promise<unknown>): Promise<void> {
  let isSettled = false
  const settled = promise.finally(() => {
    isSettled = true
  })
  while (!isSettled) await run(10)
  await settled
}
