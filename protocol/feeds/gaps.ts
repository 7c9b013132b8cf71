// Finds the entries of an origin that a reader cannot get, either permanently (gaps) or for now
// (missing entries).
// Spec: feeds.md.

import { undisputedUpTo, upTo } from './history-comparison.ts'
import { countOf, intersect, type Range, rangeAt, subtract, unite } from './ranges.ts'
import type { RemoteLog } from './remote-log.ts'

/** Entry numbers that neither the writer nor any connected node still has. */
export interface Gap extends Range {
  /** How many entries of the gap the reader has not already received. Can be 0. */
  readonly count: number
  readonly cause: 'retention' | 'damage'
}

/**
 * The lowest gap of a log (feeds.md 5.2).
 * @param all the logs of its origin whose holders answer.
 * @param isOrdered whether to withhold the gap until the entries before it are read.
 */
export function gapOf(
  remote: RemoteLog,
  all: readonly RemoteLog[],
  isOrdered: boolean,
): Gap | undefined {
  const [lowest] = unavailable(remote, remote.gone, all)
  if (lowest === undefined || (isOrdered && !isNextInOrder(remote, lowest.first))) return undefined
  const { deleted, lost } = remote.log
  const damage = rangeAt(lost, lowest.first)
  const { last } = damage ?? (rangeAt(subtract(deleted, lost), lowest.first) as Range)
  const range = { first: lowest.first, last: Math.min(lowest.last, last) }
  const count = countOf(intersect([range], remote.unread))
  return { ...range, count, cause: damage ? 'damage' : 'retention' }
}

/** How many entries of a log the reader waits for, because only an absent node can have them. */
export function missingOf(remote: RemoteLog, all: readonly RemoteLog[]): number {
  return countOf(unavailable(remote, subtract(remote.unread, remote.gone), all))
}

/**
 * Whether a gap at `number` may be reported now: the entry before it is read, or it begins an
 * epoch. Reading resumes after the gap.
 */
function isNextInOrder({ epochRanges, unread }: RemoteLog, number: number): boolean {
  return rangeAt(unread, number - 1) === undefined || rangeAt(epochRanges, number)?.first === number
}

function unavailable(remote: RemoteLog, wanted: Range[], all: readonly RemoteLog[]): Range[] {
  const rest = all.includes(remote) ? subtract(wanted, remote.open) : wanted
  if (rest.length === 0) return rest
  const held = all.flatMap((other) =>
    intersect(other.open, upTo(undisputedUpTo(other.epochRanges, remote.epochRanges))),
  )
  return subtract(rest, unite(held))
}
