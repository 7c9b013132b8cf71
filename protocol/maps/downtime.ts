// The time that a holder was off, and when it counts towards the expiry of an entry.
// Spec: maps.md 8.4 and 8.5.

import { NEVER } from '../base/time.ts'
import { CLOCK_SET_MS_MIN } from '../log/clock-offset.ts'
import { type Entry, headOf } from './entry.ts'
import type { Reading } from './file-format.ts'

/** How far the wall clock has advanced since the last save, if the machine has rebooted since. */
export function downtimeOf(last: Reading | undefined, present: Reading): number {
  if (last?.wall === undefined || present.wall === undefined) return 0
  return last.bootId === present.bootId ? 0 : Math.max(0, present.wall - last.wall)
}

/** A writer whose clock was never set cannot vouch for the age of its entry. */
export function addDowntime(entry: Entry, ms: number): void {
  if (ms === 0 || entry.expiresAt === NEVER || headOf(entry).writtenAt < CLOCK_SET_MS_MIN) return
  entry.downtimeMs = Math.min((entry.downtimeMs ?? 0) + ms, Number.MAX_SAFE_INTEGER)
}

/**
 * The time until an entry expires. Its downtime may also be a jump of the wall clock, so it counts
 * only once the time that the writer meant has passed on that clock too.
 */
export function leftMsOf(entry: Entry, now: number, wall: number): number {
  const runningMs = entry.expiresAt - now
  if (entry.downtimeMs === undefined) return runningMs
  const { writtenAt, expiresMs } = headOf(entry)
  return Math.min(runningMs, Math.max(runningMs - entry.downtimeMs, writtenAt + expiresMs - wall))
}
