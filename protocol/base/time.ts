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

/** Larger than the floating-point error of adding two times, but too small to notice. */
const ROUNDING_MS = 0.001

/**
 * A deadline on a clock that is `aheadMs` ahead. It is rounded up, because a timer that fires a
 * fraction too early would be set for the same time again.
 */
export function shiftDeadline(at: number, aheadMs: number): number {
  const shiftedAt = at + aheadMs
  return shiftedAt - aheadMs < at ? shiftedAt + ROUNDING_MS : shiftedAt
}
