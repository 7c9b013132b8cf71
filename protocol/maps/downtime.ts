// The time that a holder was off, and when it counts towards the expiry of an entry.
// Spec: maps.md 8.4 and 8.5.

import { NEVER } from '../base/time.ts'
import { type Entry, headOf } from './entry.ts'
import type { Reading } from './file-format.ts'

/** A longer step means that the clock was set, as from 1970. */
const DOWNTIME_MS_MAX = 10 * 365 * 86_400_000

/** How far the wall clock has advanced since the last save. Undefined without a reboot since. */
export function downtimeOf(last: Reading | undefined, present: Reading): number | undefined {
  if (last?.wall === undefined || present.wall === undefined) return undefined
  return last.bootId === present.bootId ? undefined : downtimeIn(present.wall - last.wall)
}

/** The part of a step of the wall clock that may be downtime. */
export function downtimeIn(stepMs: number): number {
  return stepMs > 0 && stepMs <= DOWNTIME_MS_MAX ? stepMs : 0
}

/** A downtime of 0 marks an entry that has been through a reboot. */
export function addDowntime(entry: Entry, ms: number | undefined): void {
  if (ms === undefined || entry.expiresAt === NEVER) return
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
