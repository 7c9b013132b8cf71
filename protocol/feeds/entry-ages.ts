// Measures the ages of batches by uptime, not by the wall clock. storage.md, section 5.

import type { Age } from './batch.ts'

/** A timestamp in the folder of a feed. Times are whole milliseconds. */
export interface Stamp {
  /** The first 16 digits of the id of the boot. */
  readonly boot: string
  readonly uptime: number
  /**
   * The folder's own monotonic clock: the time that is known to have passed, summed over all boots.
   */
  readonly time: number
}

/** A batch's age when it was stored, and the timestamp of that moment. */
export interface StampedAge {
  readonly age: Age
  readonly stamp: Stamp
}

function isSameBoot(stamp: Stamp, now: Omit<Stamp, 'time'>): boolean {
  // A virtual machine restored from a snapshot keeps its boot id, but its uptime jumps back.
  return stamp.boot === now.boot && stamp.uptime <= now.uptime
}

/**
 * The offset from the uptime to the folder's clock (`Stamp.time`), given the stamps found in the
 * folder.
 */
export function timeOffsetOf(stamps: readonly Stamp[], now: Omit<Stamp, 'time'>): number {
  // After a reboot, do not add the uptime so far: the folder may have been moved here from another
  // machine during that time.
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
