// Measures how much a collector may still write before it reaches the reserve of its disk.

import { statfsSync } from 'node:fs'
import { reserveOf } from '../base/disk-reserve.ts'

export interface FreeSpace {
  readonly reserveBytes: number
  /** The free space beyond the reserve. It can be negative. */
  readonly roomBytes: number
}

/** A disk whose size is unknown has endless room. */
export function measureSpace(path: string): FreeSpace {
  try {
    const { bavail, blocks, bsize } = statfsSync(path)
    const reserveBytes = reserveOf(blocks * bsize)
    if (blocks > 0) return { reserveBytes, roomBytes: bavail * bsize - reserveBytes }
  } catch {
    // The next write reports a path that is gone.
  }
  return { reserveBytes: Number.POSITIVE_INFINITY, roomBytes: Number.POSITIVE_INFINITY }
}
