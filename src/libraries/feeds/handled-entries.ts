// Answers a QUERY: which entries the readers of one name have handled.
// Spec: feeds.md.

import type { EpochRange } from '../../../protocol/feeds/epoch-ranges.ts'
import type { Handled, Query } from '../../../protocol/feeds/feeds.ts'
import { BRANCH_POSITIONS_MAX } from '../../../protocol/feeds/field-codecs.ts'
import {
  type BranchPosition,
  sharedUpTo,
  tipOf,
  upTo,
  weightOf,
} from '../../../protocol/feeds/history-comparison.ts'
import { intersect, rangeAt } from '../../../protocol/feeds/ranges.ts'
import type { FeedContext } from './context.ts'
import type { LogSummary } from './store/types.ts'

/** The most items in an answer, so that it fits into a message. */
const WEIGHT_MAX = 16_384
/** The most disk lookups for each log. */
const LOOKUPS_MAX = 32

/** See feeds.md 10.2. */
export async function answerQuery(context: FeedContext, { origin, name }: Query): Promise<Handled> {
  const { store, peerStates } = context
  const logs = store.logs().filter((log) => log.origin === origin)
  const acknowledged = peerStates.acks
    .of(origin, name)
    .filter((ack) => !ack.isTransient)
    .flatMap((ack) => ack.branchPositions)

  const all = [...acknowledged]
  for (const log of logs) {
    const thinned = acknowledged.filter((it) => !rangeAt(log.epochRanges, tipOf(it.epochRanges)))
    for (const each of thinned.slice(-LOOKUPS_MAX)) all.push(await restate(context, each, log))
  }
  const branchPositions = all.slice(-BRANCH_POSITIONS_MAX)
  while (weightOf(branchPositions) > WEIGHT_MAX) branchPositions.shift()

  const isWriter = logs.some(({ isOwn }) => isOwn)
  const keepers = isWriter ? peerStates.lostEntries.keepers : []
  return { type: 'handled', origin, name, isWriter, keepers, branchPositions }
}

/** Gives a branch position the epoch ranges of a log, from which its own were thinned away. */
async function restate(
  { store }: FeedContext,
  { epochRanges, ranges, passed }: BranchPosition,
  log: LogSummary,
): Promise<BranchPosition> {
  // A failing disk is reported when the reader fetches these entries.
  const found = await store.epochRangeAt(log.id, tipOf(epochRanges)).catch(() => undefined)
  const tip: EpochRange[] = found === undefined ? [] : [found]
  const shared = upTo(sharedUpTo(epochRanges, tip))
  return { epochRanges: log.epochRanges, ranges: intersect(ranges, shared), passed }
}
