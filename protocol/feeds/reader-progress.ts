// Decides which entries at least one reader has had, so that a store without room may delete them.
// Spec: storage.md, section 7.

import type { EpochRange } from './epoch-ranges.ts'
import type { Ack } from './feeds.ts'
import { finishedIn, handledIn } from './history-comparison.ts'
import { intersect, type Range, subtract } from './ranges.ts'

/** How far one reader is in a log. */
export interface ReaderProgress {
  readonly finished: readonly Range[]
  /** The part of `finished` that has reached its handler. */
  readonly handled: readonly Range[]
}

export function progressIn(ack: Ack, epochRanges: readonly EpochRange[]): ReaderProgress {
  return {
    finished: finishedIn(ack.branchPositions, epochRanges),
    handled: handledIn(ack.branchPositions, epochRanges),
  }
}

/**
 * The entries of a segment that no reader has had. A reader that has handled none of them has only
 * jumped over the segment, as with `from: 'now'`. Otherwise, its expired and invalid entries count.
 */
export function unreachedOf(
  entries: readonly Range[],
  readers: readonly ReaderProgress[],
): readonly Range[] {
  return readers
    .filter(({ handled }) => intersect(handled, entries).length > 0)
    .reduce((rest, { finished }) => subtract(rest, finished), entries)
}
