// How `lyre pipe` and `lyre feed append` let other nodes fetch their entries before they end.

import { TimeoutError } from '../kit.ts'
import type { Feed } from './types.ts'

const LEAST_MS = Symbol('leastMs')

export interface HandOverLimits {
  readonly signal: AbortSignal
  /** How long absent nodes get to arrive. */
  readonly leastMs: number
  /** A limit for the whole wait. Default: it lasts while a running node makes progress. */
  readonly timeoutMs?: number | undefined
}

/**
 * Waits for `leastMs`, and beyond that only while a present reader or keeper makes progress,
 * because an absent reader must not delay each run of a cron job.
 * @returns whether a keeper or all readers have the entries.
 * @throws DeliveryError if entries were deleted first.
 */
export async function handOver(
  feed: Feed,
  { signal, leastMs, timeoutMs }: HandOverLimits,
): Promise<boolean> {
  const options = { [LEAST_MS]: leastMs, signal, timeoutMs }
  try {
    await feed.fetched(options)
    return true
  } catch (error) {
    if (error instanceof TimeoutError || error === signal.reason) return false
    throw error
  }
}

/** The `leastMs` in the options of fetched(), if handOver() has called it. */
export function leastMsOf(options: object): number | undefined {
  return LEAST_MS in options ? Number(options[LEAST_MS]) : undefined
}
