// The free space that Lyre leaves on a disk when the user has chosen no limit.

/** Leaves room for the system, and for a deploy with large packages. */
const RESERVE_BYTES = 2 ** 30
const RESERVE_SHARE_MAX = 1 / 4

export function reserveOf(totalBytes: number): number {
  return Math.min(RESERVE_BYTES, totalBytes * RESERVE_SHARE_MAX)
}
