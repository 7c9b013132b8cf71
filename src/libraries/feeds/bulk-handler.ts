// Lets an internal handler take all fetched entries at once, so that they share one fsync.

import type { FeedEntry } from './types.ts'

/** Resolves when these entries, and the gaps that were reported before, are on the disk. It ignores entries that it has got before. */
export type BulkHandler = (entries: readonly FeedEntry[]) => Promise<void>

const bulkHandlers = new WeakMap<object, BulkHandler>()

/** A handler for read(). It also works, entry by entry, if a program wraps it. */
export function handlerOf(bulk: BulkHandler): (entry: FeedEntry) => Promise<void> {
  const handler = (entry: FeedEntry): Promise<void> => bulk([entry])
  bulkHandlers.set(handler, bulk)
  return handler
}

/** Undefined unless the handler comes from handlerOf(). */
export function bulkOf(handler: object): BulkHandler | undefined {
  return bulkHandlers.get(handler)
}
