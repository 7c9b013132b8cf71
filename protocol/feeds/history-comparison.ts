// Compares the histories of one origin (one writer's folder), which branch after a clone, a restore
// or a power cut. If two histories have the same epoch at an entry number, they are identical up to
// that number.
// Spec: feeds.md.

import type { EpochRange } from './epoch-ranges.ts'
import { intersect, type Range, subtract, unite } from './ranges.ts'

/** A read position: the entry numbers that a node has finished in one history. */
export interface BranchPosition {
  /** Ascending, and never empty. */
  readonly epochRanges: readonly EpochRange[]
  readonly ranges: readonly Range[]
  /** The subset of `ranges` that a reader may have skipped without calling its handler. */
  readonly passed: readonly Range[]
}

/** The set of the numbers from 1 to `last`. */
export function upTo(last: number): Range[] {
  return last < 1 ? [] : [{ first: 1, last }]
}

/** The highest number of a history. */
export function tipOf(epochRanges: readonly EpochRange[]): number {
  return (epochRanges.at(-1) as EpochRange).last
}

/** The highest number up to which two histories are known to agree, or 0. */
export function sharedUpTo(one: readonly EpochRange[], other: readonly EpochRange[]): number {
  for (let i = one.length - 1, j = other.length - 1; i >= 0 && j >= 0; ) {
    const mine = one[i] as EpochRange
    const theirs = other[j] as EpochRange
    if (mine.epoch === theirs.epoch) return Math.min(mine.last, theirs.last)
    if (mine.first > theirs.first) i--
    else j--
  }
  return 0
}

/** The highest number up to which two histories are not known to differ. It can be Infinity. */
export function undisputedUpTo(one: readonly EpochRange[], other: readonly EpochRange[]): number {
  for (let i = 0, j = 0; i < one.length && j < other.length; ) {
    const mine = one[i] as EpochRange
    const theirs = other[j] as EpochRange
    const first = Math.max(mine.first, theirs.first)
    if (mine.epoch !== theirs.epoch && first <= Math.min(mine.last, theirs.last)) return first - 1
    if (mine.last < theirs.last) i++
    else j++
  }
  return Number.POSITIVE_INFINITY
}

/**
 * The entry numbers of a history that are certainly finished according to these read positions
 * (feeds.md 4.1).
 */
export function finishedIn(
  branchPositions: readonly BranchPosition[],
  epochRanges: readonly EpochRange[],
): Range[] {
  return unite(
    branchPositions.flatMap((branchPosition) =>
      intersect(branchPosition.ranges, upTo(sharedUpTo(branchPosition.epochRanges, epochRanges))),
    ),
  )
}

/** The subset of finishedIn() that certainly reached a handler. */
export function handledIn(
  branchPositions: readonly BranchPosition[],
  epochRanges: readonly EpochRange[],
): Range[] {
  const handled = branchPositions.map((branchPosition) => ({
    ...branchPosition,
    ranges: subtract(branchPosition.ranges, branchPosition.passed),
  }))
  return finishedIn(handled, epochRanges)
}

/**
 * Like finishedIn(), but optimistic: it assumes that the histories agree wherever their epoch
 * ranges were thinned out.
 */
export function presumedIn(
  branchPositions: readonly BranchPosition[],
  epochRanges: readonly EpochRange[],
): Range[] {
  return unite(
    branchPositions.flatMap((branchPosition) =>
      intersect(
        branchPosition.ranges,
        upTo(undisputedUpTo(branchPosition.epochRanges, epochRanges)),
      ),
    ),
  )
}

/**
 * Merges `more` into the epoch ranges of a history. A new epoch range replaces those of other
 * epochs that it overlaps.
 */
export function withEpochRanges(
  epochRanges: readonly EpochRange[],
  more: Iterable<EpochRange>,
): readonly EpochRange[] {
  let all = epochRanges
  for (const epochRange of more) {
    const same = all.find(({ epoch }) => epoch === epochRange.epoch) ?? epochRange
    const first = Math.min(same.first, epochRange.first)
    const last = Math.max(same.last, epochRange.last)
    all = [
      ...all.filter((other) => other.last < first),
      { epoch: epochRange.epoch, first, last },
      ...all.filter((other) => other.first > last),
    ]
  }
  return all
}

/** The size of branch positions in items, the unit of the memory limits. */
export function weightOf(branchPositions: readonly BranchPosition[]): number {
  return branchPositions.reduce(
    (sum, { epochRanges, ranges, passed }) =>
      sum + 4 + epochRanges.length + ranges.length + passed.length,
    0,
  )
}
