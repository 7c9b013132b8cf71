// Lets an internal handler take all fetched entries at once, so that they share one fsync.

import type { FeedEntry } from './types.ts'

/** An entry as a logger gets it. */
export interface ArchivedEntry extends FeedEntry {
  /** Set if it is not JSON, or the schema refuses it. Its value is then as it was written. */
  readonly isInvalid?: true
}

/**
 * Saves entries, and resolves when they and all gaps reported so far are on the disk. Ignores
 * duplicates.
 * @param addressing the writers whose entries for other readers were left out.
 */
export type BulkHandler = (
  entries: readonly ArchivedEntry[],
  addressing?: readonly string[],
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
