// Instants are milliseconds on a monotonic clock.

/**
 * The deadline of something that is not scheduled. It is later than all others, so Math.min() skips
 * it.
 */
export const NEVER = Number.POSITIVE_INFINITY

/**
 * The share of its interval by which periodic work may come early. Beacons do so at random, and
 * other work follows them, so that an idle node wakes only once in each interval.
 */
export const EARLY_SHARE = 0.1

/** Whether a node that is awake anyway should do periodic work now. */
export function isAlmostDue(now: number, dueAt: number, intervalMs: number): boolean {
  return now >= dueAt - EARLY_SHARE * intervalMs
}
