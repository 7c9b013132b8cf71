// One log: tracks its segments and epoch ranges, and writes and deletes its files. Callers must
// serialize changes.

import { concatenate, Writer } from '../../../../protocol/base/bytes.ts'
import { FRAME_BYTES, writeRecord } from '../../../../protocol/base/checksummed-records.ts'
import { type Batch, epochRangeOf } from '../../../../protocol/feeds/batch.ts'
import { freeEncoded } from '../../../../protocol/feeds/batch-buffers.ts'
import { ageAt, type Stamp, type StampedAge } from '../../../../protocol/feeds/entry-ages.ts'
import { type EpochRange, extendEpochRanges } from '../../../../protocol/feeds/epoch-ranges.ts'
import { intersect, type Range, subtract, unite } from '../../../../protocol/feeds/ranges.ts'
import {
  BLOCK_BYTES,
  grownSegmentBytesOf,
  SEGMENTS_PER_LIMIT,
  type Usage,
} from '../../../../protocol/feeds/retention.ts'
import { encodeBody } from '../../../../protocol/feeds/segment.ts'
import { segmentFileOf } from '../../../../protocol/feeds/storage.ts'
import type { Files } from './file-interface.ts'
import type { Limits } from './limits.ts'
import type { LogSummary, StoreOptions } from './types.ts'

/**
 * The most holes (damaged entry ranges) that a log remembers. A forgotten hole is found again when
 * it is read.
 */
const HOLES_MAX = 32
/**
 * How many file offsets are cached. A puller resumes where its last read ended, or at a recent
 * batch if it is at the tip.
 */
const SEEK_POINTS_MAX = 32

/** What the logs of a store share. */
export interface LogContext extends Pick<StoreOptions, 'onChange' | 'onProblem'> {
  readonly files: Files
  readonly limits: Limits
  /** The current size limit of a segment. It shrinks as logs are added. */
  readonly segmentBytes: () => number
  readonly now: () => Stamp
}

/**
 * One file of a log. It holds the entries from number `first` up to the start of the next segment.
 */
export interface Segment {
  readonly first: number
  /** The size in bytes, including buffered bytes that are not written yet, but not padding. */
  size: number
  /** The age of its first batch. Only the last segment needs it. */
  oldest?: StampedAge | undefined
  /** The age of its last batch. Undefined until the file is read. */
  newest?: StampedAge | undefined
}

/** The initial state of a Log. */
export interface LogState extends Omit<LogSummary, 'ranges' | 'bytes'> {
  readonly segments: Segment[]
  /** When its latest record was made. */
  readonly stamp: Stamp
  /** Whether the last segment ends with bytes that do not form a valid record. */
  readonly isTorn?: boolean
}

/**
 * A cached read position: all records before `offset` in the segment hold entry numbers below
 * `first`.
 */
export interface SeekPoint {
  readonly segment: Segment
  readonly first: number
  readonly offset: number
}

/**
 * One history of one origin. A new one has neither epoch ranges nor segments until add() succeeds.
 */
export class Log implements Usage {
  readonly id: string
  readonly origin: string
  readonly isOwn: boolean
  /** The oldest comes first. */
  readonly segments: Segment[]
  readonly #context: LogContext
  readonly #onCharge: (bytes: number) => void
  readonly #since: number
  #writer: string
  #epochRanges: readonly EpochRange[]
  #stamp: Stamp
  /** The ranges of damaged entries, in the order in which they were found. */
  #holes: readonly Range[]
  #seekPoints: SeekPoint[] = []
  /** Write buffer: the end of the last segment that is not in the file yet. */
  #unsynced = new Writer()
  #unsyncedFirst = 0
  /**
   * Whether the last write succeeded. Only then are appends buffered, so that append() rejects on a
   * full or read-only disk.
   */
  #isWritable = false
  /**
   * Whether the next write must start a new segment. Set after a torn end, which may be a bad block
   * or become readable later. Also set after a failed attempt to start a segment, whose leftover
   * file would hide later entries in the current one.
   */
  #isRolling: boolean
  #bytes = 0
  #charge = 0
  #summary: LogSummary | undefined

  /** @param onCharge gets each change of `charge`, beginning with its first value. */
  constructor(context: LogContext, state: LogState, onCharge: (bytes: number) => void) {
    this.#context = context
    this.#onCharge = onCharge
    this.id = state.id
    this.origin = state.origin
    this.isOwn = state.isOwn
    this.segments = state.segments
    this.#since = state.since
    this.#writer = state.writer
    this.#epochRanges = state.epochRanges
    this.#stamp = state.stamp
    this.#isRolling = state.isTorn === true && !this.isEmpty
    this.#holes = state.damaged.slice(-HOLES_MAX)
    for (const { size } of state.segments) this.#count(0, size)
  }

  get epochRanges(): readonly EpochRange[] {
    return this.#epochRanges
  }

  /**
   * The epoch range that the next batch has to continue. Undefined if the end of the log is
   * damaged.
   */
  get tip(): EpochRange | undefined {
    const epochRange = this.#epochRanges.at(-1)
    return epochRange?.last === this.#next - 1 ? epochRange : undefined
  }

  get charge(): number {
    return this.#charge
  }

  get isEmpty(): boolean {
    return this.span.first === this.#next
  }

  get changedAt(): number {
    return this.#stamp.time
  }

  get unsyncedBytes(): number {
    return this.#unsynced.size
  }

  /** The entries in the write buffer. */
  get unsyncedRange(): Range | undefined {
    return this.#unsynced.size > 0
      ? { first: this.#unsyncedFirst, last: this.#next - 1 }
      : undefined
  }

  /** The range of entry numbers that the segments cover, including damaged entries. */
  get span(): Range {
    return { first: this.segments[0]?.first ?? this.#next, last: this.#next - 1 }
  }

  get summary(): LogSummary {
    if (this.#summary !== undefined) return this.#summary
    const { id, origin, isOwn, epochRanges, span } = this
    const damaged = intersect(unite(this.#holes), [span])
    const ranges = subtract([span], damaged)
    const writer = this.#writer
    const since = this.#since
    const bytes = this.#bytes
    this.#summary = { id, origin, writer, isOwn, epochRanges, ranges, damaged, since, bytes }
    return this.#summary
  }

  get #next(): number {
    return Math.max(
      (this.#epochRanges.at(-1)?.last ?? 0) + 1,
      this.segments.at(-1)?.first ?? this.#since,
    )
  }

  /** The first entry number after a segment. */
  endOf(segment: Segment): number {
    return this.segments.find(({ first }) => first > segment.first)?.first ?? this.#next
  }

  fileOf(first: number): string {
    return segmentFileOf({ isOwn: this.isOwn, id: this.id, first })
  }

  /**
   * Appends batches that continue the tip, with at most one write and one sync unless a segment is
   * full. A failure changes nothing.
   * @param mayWait whether the bytes may stay in memory until flush().
   */
  async add(writer: string, batches: readonly Batch[], mayWait: boolean): Promise<void> {
    const stamp = this.#context.now()
    const bodies = batches.map((batch) => encodeBody({ origin: this.origin, writer, stamp, batch }))
    const oldest = { age: (batches[0] as Batch).age, stamp }
    const size = bytesOfRecords(bodies)
    const first = this.#next
    if (this.#unsynced.size === 0) this.#unsyncedFirst = first
    const segment = await this.#write(bodies, this.#isFullFor(size, oldest), mayWait)
    bodies.forEach(freeEncoded)
    segment.oldest ??= oldest
    segment.newest = { age: (batches.at(-1) as Batch).age, stamp }
    this.remember({ segment, first, offset: segment.size - size })
    for (const batch of batches)
      this.#epochRanges = extendEpochRanges(this.#epochRanges, epochRangeOf(batch))
    this.#writer = writer
    this.#stamp = stamp
    this.#summary = undefined
  }

  /** Writes and fsyncs the buffered bytes. After a failure they stay buffered. */
  async flush(): Promise<void> {
    if (this.#unsynced.size > 0) await this.#write([], false, false)
  }

  /**
   * Deletes the oldest segment of a non-empty log. If it is the only one, a header replaces it, to
   * keep epoch ranges and numbering.
   */
  async dropOldest(): Promise<void> {
    if (this.segments.length === 1) await this.#write([], true, false)
    await this.#removeOldest()
  }

  /** Deletes all files. */
  async end(): Promise<void> {
    while (this.segments.length > 0) await this.#removeOldest()
  }

  /** The bytes of a segment, including buffered ones. There are fewer if the file was truncated. */
  async bytesOf(segment: Segment, start: number, end: number): Promise<Uint8Array> {
    const { files } = this.#context
    const file = this.fileOf(segment.first)
    const written = segment.size - (segment === this.segments.at(-1) ? this.#unsynced.size : 0)
    if (end <= written) return await files.read(file, start, end)
    const waiting = this.#unsynced.octets.subarray(Math.max(0, start - written), end - written)
    if (start >= written) return waiting
    const bytes = new Uint8Array(end - start)
    bytes.set(waiting, written - start)
    bytes.set(await files.read(file, start, written))
    return bytes
  }

  /** Caches a file offset from which a read can begin. */
  remember(seekPoint: SeekPoint): void {
    if (this.#seekPoints.push(seekPoint) > SEEK_POINTS_MAX) this.#seekPoints.shift()
  }

  /** The closest cached offset in a segment at or before this entry number. */
  seekPointBefore(segment: Segment, number: number): SeekPoint {
    let best: SeekPoint = { segment, first: segment.first, offset: 0 }
    for (const seekPoint of this.#seekPoints) {
      if (
        seekPoint.segment === segment &&
        seekPoint.first <= number &&
        seekPoint.first > best.first
      )
        best = seekPoint
    }
    return best
  }

  /** Records and reports entries that are missing from a segment. */
  lose(segment: Segment, hole: Range): void {
    this.#holes = [...this.#holes, hole].slice(-HOLES_MAX)
    this.#summary = undefined
    reportHole(this.#context, this.fileOf(segment.first), this.#writer, hole)
    this.#context.onChange(this.id)
  }

  #isFullFor(size: number, incoming: StampedAge): boolean {
    const { segmentBytes, limits } = this.#context
    const last = this.segments.at(-1)
    if (last === undefined || this.#isRolling) return true
    if (last.first === this.#next) return false
    const spanMs = ageAt(last.oldest ?? incoming, incoming.stamp).ms - incoming.age.ms
    const bytesMax = Math.min(segmentBytes(), grownSegmentBytesOf(this.#charge))
    return last.size + size > bytesMax || spanMs > limits.keepMs / SEGMENTS_PER_LIMIT
  }

  /**
   * Writes or buffers records, in a new segment if `isNew`.
   * @returns the segment that holds them.
   */
  async #write(bodies: readonly Uint8Array[], isNew: boolean, mayWait: boolean): Promise<Segment> {
    if (isNew) {
      await this.flush()
      const last = this.segments.at(-1)
      if (last?.size) await this.#context.files.unpad(this.fileOf(last.first), last.size)
      this.#isRolling = true
    }

    const segment = isNew ? { first: this.#next, size: 0 } : (this.segments.at(-1) as Segment)
    const file = this.fileOf(segment.first)
    const allBodies = segment.size === 0 ? [this.#header(), ...bodies] : bodies
    const records = new Writer().reserve(bytesOfRecords(allBodies))
    for (const body of allBodies) {
      writeRecord(records, file, segment.size + records.size, body)
    }
    const bytes = records.finish()

    if (mayWait && this.#isWritable && !isNew) this.#unsynced.bytes(bytes)
    else {
      const { octets, size } = this.#unsynced
      this.#isWritable = false
      const all = size === 0 ? bytes : concatenate([octets.subarray(0, size), bytes])
      await this.#context.files.append(file, segment.size - size, all)
      this.#isWritable = true
      this.#isRolling = false
      // Allocate a new buffer, because reads may still hold views of the old one.
      if (size > 0) this.#unsynced = new Writer()
    }

    if (isNew) this.segments.push(segment)
    this.#count(segment.size, segment.size + bytes.length)
    segment.size += bytes.length
    return segment
  }

  #header(): Uint8Array {
    const { origin, epochRanges } = this
    const writer = this.#writer
    const since = this.#since
    const stamp = this.#context.now()
    return encodeBody({ origin, writer, stamp, since, epochRanges })
  }

  async #removeOldest(): Promise<void> {
    // Unlist the segment first, because a read reports damage if the file of a listed segment is
    // missing.
    const oldest = this.segments.shift() as Segment
    this.#count(oldest.size, 0)
    try {
      await this.#context.files.remove(this.fileOf(oldest.first))
    } catch (error) {
      this.segments.unshift(oldest)
      this.#count(0, oldest.size)
      throw error
    }
    this.#context.onChange(this.id)
  }

  /** Notes that a segment has changed its size. */
  #count(before: number, after: number): void {
    const chargeOf = (size: number) => (size === 0 ? 0 : Math.max(size, BLOCK_BYTES))
    this.#bytes += after - before
    const bytes = chargeOf(after) - chargeOf(before)
    this.#charge += bytes
    this.#onCharge(bytes)
    this.#summary = undefined
  }
}

function bytesOfRecords(bodies: readonly Uint8Array[]): number {
  return bodies.reduce((sum, { length }) => sum + FRAME_BYTES + length, 0)
}

/** Reports entries that were lost because a file is damaged. */
export function reportHole(context: LogContext, file: string, writer: string, hole: Range): void {
  const { first, last } = hole
  const what = first === last ? `entry ${first}` : `entries ${first} to ${last}`
  const text = `${context.files.pathOf(file)} is damaged and lacks ${what} of ${writer}; only other nodes can still have a copy`
  context.onProblem({ kind: 'damage', text })
}
