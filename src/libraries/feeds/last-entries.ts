// Finds the last entry for each recipient in an own log, because fetched() also covers the entries
// of earlier openings.

import { epochRangeOf } from '../../../protocol/feeds/batch.ts'
import { intersect, type Range } from '../../../protocol/feeds/ranges.ts'
import type { LogSummary, Store } from './store/types.ts'

const PAGE_BYTES = 262_144

/** The number of the last entry for each value of `to`. */
export type LastEntries = Map<string | undefined, number>

/**
 * Searches backwards in growing steps, and ends with the step that has an entry for all readers.
 * Each reader has to get that entry, and so gets the earlier ones too.
 * @throws the errors of the disk.
 */
export async function findLastEntries(
  store: Store,
  { id, ranges }: LogSummary,
  within: Range,
): Promise<LastEntries> {
  let found: LastEntries = new Map()
  for (
    let { last } = within, count = 1;
    last >= within.first && !found.has(undefined);
    count *= 4
  ) {
    const first = Math.max(within.first, last - count + 1)
    found = new Map([...(await scan(store, id, intersect(ranges, [{ first, last }]))), ...found])
    last = first - 1
  }
  return found
}

async function scan(store: Store, logId: string, ranges: readonly Range[]): Promise<LastEntries> {
  const found: LastEntries = new Map()
  for (const { first, last } of ranges) {
    for (let from = first; from <= last; ) {
      const { batches } = await store.read(logId, from, PAGE_BYTES)
      for (const batch of batches) {
        for (const [index, { to }] of batch.entries.entries()) {
          if (batch.first + index <= last) found.set(to, batch.first + index)
        }
      }
      const newest = batches.at(-1)
      from = newest === undefined ? from + 1 : epochRangeOf(newest).last + 1
    }
  }
  return found
}
