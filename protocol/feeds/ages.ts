// The ages of batches, without the time of day. storage.md, section 5.

import type { Age } from './batch.ts'

/** An instant in the life of the folder of a feed. Times are whole milliseconds. */
export interface Stamp {
  /** The first 16 digits of the id of the boot. */
  readonly boot: string
  readonly uptime: number
  /** The time that is known to have passed in this folder, over all boots. */
  readonly time: number
}

/** The age that a batch had when it was stored, and that instant. */
export interface StampedAge {
  readonly age: Age
  readonly stamp: Stamp
}

function isSameBoot(stamp: Stamp, now: Omit<Stamp, 'time'>): boolean {
  // A virtual machine that returns to a snapshot keeps the id of its boot.
  return stamp.boot === now.boot && stamp.uptime <= now.uptime
}

/** What to add to the uptime to get the time of a folder that has these stamps. */
export function timeOffsetOf(stamps: readonly Stamp[], now: Omit<Stamp, 'time'>): number {
  // The uptime before this opening does not count, because the folder may have come from a machine that ran meanwhile.
  const offsetOf = (stamp: Stamp) => stamp.time - (isSameBoot(stamp, now) ? stamp : now).uptime
  return stamps.reduce((offset, stamp) => Math.max(offset, offsetOf(stamp)), -now.uptime)
}

/** The age of a stored batch now. */
export function ageAt({ age, stamp }: StampedAge, now: Stamp): Age {
  const isKnown = isSameBoot(stamp, now)
  const passedMs = isKnown ? now.uptime - stamp.uptime : Math.max(0, now.time - stamp.time)
  const ms = Math.min(age.ms + passedMs, Number.MAX_SAFE_INTEGER)
  return { ms, isExact: age.isExact && isKnown }
}
