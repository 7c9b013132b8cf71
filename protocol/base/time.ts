// Instants are milliseconds on a monotonic clock.

/**
 * The deadline of something that is not scheduled. It is later than all others, so Math.min() skips
 * it.
 */
export const NEVER = Number.POSITIVE_INFINITY
