// Rebuilds the state of a feed's logs from their files. Of a file with a valid record, it only cuts
// off the padding. storage.md, sections 4 and 11.

import { recordsIn } from '../../../../protocol/base/checksummed-records.ts'
import { extendEpochRanges } from '../../../../protocol/feeds/epoch-ranges.ts'
import { isPadding, unpaddedSizeOf } from '../../../../protocol/feeds/padding.ts'
import type { Range } from '../../../../protocol/feeds/ranges.ts'
import { decodeBody, epochRangesAfter, isAfter } from '../../../../protocol/feeds/segment.ts'
import {
  parseSegmentFile,
  type SegmentName,
  STORE_VERSION,
  segmentFileOf,
  versionOf,
} from '../../../../protocol/feeds/storage.ts'
import { forEachAtOnce, UsageError } from '../../kit.ts'
import { type LogContext, type LogState, reportHole, type Segment } from './log.ts'

type Identity = Pick<SegmentName, 'isOwn' | 'id'>
type Knowledge = Pick<LogState, 'origin' | 'writer' | 'stamp' | 'since' | 'epochRanges'>

/**
 * Lists the files, and replays the last segment of each log.
 * @throws UsageError if a file has a later format.
 */
export async function recoverLogs(context: LogContext): Promise<LogState[]> {
  const { files } = context
  const names = await files.list()
  const later = names.find((name) => versionOf(name) > STORE_VERSION)
  if (later !== undefined) {
    throw new UsageError(
      `a later version of Lyre wrote ${files.pathOf(later)}: update Lyre, or use another state folder`,
    )
  }

  const found = new Map<string, Identity & { readonly segments: Segment[] }>()
  await forEachAtOnce(names, async (file) => {
    const name = parseSegmentFile(file)
    if (name === undefined) return
    const { id, isOwn, first } = name
    const log = found.get(id) ?? { id, isOwn, segments: [] }
    const segment = { first, size: 0 }
    found.set(id, log)
    log.segments.push(segment)
    segment.size = await files.sizeOf(file)
  })

  const logs: LogState[] = []
  for (const { segments, ...identity } of found.values()) {
    const log = await recoverLog(context, identity, segments)
    if (log !== undefined) logs.push(log)
  }
  return logs
}

async function recoverLog(
  context: LogContext,
  identity: Identity,
  segments: Segment[],
): Promise<LogState | undefined> {
  const { files, onProblem } = context
  const fileOf = ({ first }: Segment) => segmentFileOf({ ...identity, first })
  const last = segments.at(-1) as Segment
  await files.settle(fileOf(last))
  const { known, damaged, end, paddingBytes } = await replay(context, identity, segments)
  if (paddingBytes > 0) {
    last.size = end
    await files.unpad(fileOf(last), end)
  }
  if (end < last.size) {
    const text = `the last ${last.size - end} bytes of ${files.pathOf(fileOf(last))} are torn by a power cut or damaged; only other nodes can still have the entries in them`
    onProblem({ kind: 'damage', text })
  }
  if (known !== undefined && known.epochRanges.length > 0) {
    for (const hole of damaged) reportHole(context, fileOf(last), known.writer, hole)
    return { ...identity, ...known, damaged, segments, isTorn: end < last.size }
  }
  // If the removal fails, the next opening tries again.
  for (const segment of segments) await files.remove(fileOf(segment)).catch(() => {})
  return undefined
}

/**
 * Returns the log's state, and the holes and valid length of its last segment.
 * @param limit the first number of the next segment.
 */
async function replay(
  context: LogContext,
  identity: Identity,
  segments: readonly Segment[],
  limit = Number.POSITIVE_INFINITY,
): Promise<{ known: Knowledge | undefined; damaged: Range[]; end: number; paddingBytes: number }> {
  const segment = segments.at(-1) as Segment
  const file = segmentFileOf({ ...identity, first: segment.first })
  const recall = async () =>
    segments.length > 1
      ? (await replay(context, identity, segments.slice(0, -1), segment.first)).known
      : undefined

  const damaged: Range[] = []
  let known: Knowledge | undefined
  let next = segment.first
  let end = 0

  const bytes = await context.files.read(file)
  const records = [...recordsIn(file, 0, bytes)].filter((record) => !isPadding(record))
  const size = unpaddedSizeOf(file, bytes, records)
  for (const record of records) {
    if (record.end > size) break
    const content = decodeBody(record.body)
    end = record.end
    if (content === undefined) continue
    if (!('batch' in content)) {
      known ??= content
      continue
    }

    // If this segment's header is lost, recover the epoch ranges from the earlier segments.
    known ??= await recall()
    const { origin, writer, stamp, batch } = content
    const epochRanges = known?.epochRanges ?? []
    const tip = epochRanges.at(-1)
    if (batch.first >= limit) break
    if (batch.first < next || (tip !== undefined && !isAfter(batch, tip))) continue

    if (batch.first > next) damaged.push({ first: next, last: batch.first - 1 })
    next = batch.first + batch.entries.length
    segment.newest = { age: batch.age, stamp }
    segment.oldest ??= segment.newest
    const since = known?.since ?? segment.first
    known = {
      origin,
      writer,
      stamp,
      since,
      epochRanges: epochRangesAfter(batch, tip).reduce(extendEpochRanges, epochRanges),
    }
  }

  return { known: known ?? (await recall()), damaged, end, paddingBytes: bytes.length - size }
}
