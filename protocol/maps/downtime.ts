// The time that a holder was off, and when it counts towards the expiry of an entry.
// Spec: maps.md 8.4 and 8.5.

import { NEVER } from '../base/time.ts'
import { type Entry, headOf } from './entry.ts'
import type { Reading } from './file-format.ts'

/** A longer step means that the clock was set, as from 1970. */
const DOWNTIME_MS_MAX = 10 * 365 * 86_400_000

/** How far the wall clock has advanced since the last save, if the machine has rebooted since. */
export function downtimeOf(last: Reading | undefined, present: Reading): number {
  if (last?.wall === undefined || present.wall === undefined) return 0
  const ms = present.wall - last.wall
  return last.bootId !== present.bootId && ms > 0 && ms <= DOWNTIME_MS_MAX ? ms : 0
}

export function addDowntime(entry: Entry, ms: number): void {
  if (ms === 0 || entry.expiresAt === NEVER) return
  entry.downtimeMs = (entry.downtimeMs ?? 0) + ms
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
