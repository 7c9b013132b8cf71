// How `lyre pipe` and `lyre feed append` let other nodes fetch their entries before they end.

import { TimeoutError } from '../index.ts'
import type { Feed } from '../libraries/feeds/index.ts'
import { handOverOptions } from '../libraries/feeds/options.ts'

export interface HandOverLimits {
  readonly signal: AbortSignal
  /** How long absent nodes get to arrive. */
  readonly leastMs: number
  /** A limit for the whole wait. Default: it lasts while a running node makes progress. */
  readonly timeoutMs?: number | undefined
}

/**
 * @returns whether a keeper or all readers have the entries.
 * @throws DeliveryError if entries were deleted first.
 */
export async function handOver(
  feed: Feed,
  { signal, leastMs, timeoutMs }: HandOverLimits,
): Promise<boolean> {
  try {
    await feed.fetched({ ...handOverOptions(leastMs), signal, timeoutMs })
    return true
  } catch (error) {
    if (error instanceof TimeoutError || error === signal.reason) return false
    throw error
  }
}
