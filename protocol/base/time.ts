// Instants are milliseconds on a monotonic clock.

/** The instant of something that is not due. It is later than all others, so Math.min() skips it. */
export const NEVER = Number.POSITIVE_INFINITY
