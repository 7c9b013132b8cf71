// Lets an internal handler take all fetched entries at once, so that they share one fsync.

import type { FeedEntry } from './types.ts'

/** An entry that is not JSON, or that the reader's schema refuses. */
export interface RefusedEntry extends Pick<FeedEntry, 'writer' | 'writtenAt' | 'ageMs'> {
  readonly epoch: string
  /** The epoch before `epoch`. */
  readonly parent: string | undefined
  readonly number: number
}

/**
 * Saves entries, and resolves when they and all gaps reported so far are on the disk. Ignores
 * duplicates.
 * @param addressing the writers whose entries for other readers were left out.
 */
export type BulkHandler = (
  entries: readonly FeedEntry[],
  addressing?: readonly string[],
  refused?: readonly RefusedEntry[],
) => Promise<void>

const bulkHandlers = new WeakMap<object, BulkHandler>()

/**
 * Wraps a bulk handler as a handler for read(). If a program wraps the result again, it still
 * works, one entry at a time.
 */
export function handlerOf(bulk: BulkHandler): (entry: FeedEntry) => Promise<void> {
  const handler = (entry: FeedEntry): Promise<void> => bulk([entry])
  bulkHandlers.set(handler, bulk)
  return handler
}

/** The bulk handler behind a result of handlerOf(). Undefined for any other handler. */
export function bulkOf(handler: object): BulkHandler | undefined {
  return bulkHandlers.get(handler)
}
