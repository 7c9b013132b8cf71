// The retention policy: what a store deletes to stay within its limits. storage.md, section 7.

/**
 * Each file counts as at least one disk block of this size. That also bounds the number of files.
 */
export const BLOCK_BYTES = 4_096
/** The most logs in a store. A reader or keeper cannot track many more per peer. */
export const LOGS_MAX = 1_900
/** The limit of a feed that was never given one. */
export const BYTES_DEFAULT = 64 * 1_024 * 1_024
/** The limit of such a feed while it knows no reader. */
export const BYTES_READERLESS = 1_024 * 1_024 * 1_024
/** The byte limit is split into this many segments, and retention deletes one segment at a time. */
export const SEGMENTS_PER_LIMIT = 8
/**
 * Segments are sized for this many per log, because deleting a log's only segment would also delete
 * its newest entries.
 */
const SEGMENTS_PER_LOG = 4
const SEGMENT_BYTES_MAX = 1_024 * 1_024
/**
 * The segment size of a small log. Small, so that retention can delete part of the log on a small
 * disk.
 */
const FIRST_SEGMENT_BYTES = 64 * 1_024

/** What retention knows of a log. */
export interface Usage {
  readonly isOwn: boolean
  /** The bytes of its segments, each with at least one block. */
  readonly charge: number
  /** Whether it has no more than a header. */
  readonly isEmpty: boolean
  /** The folder's clock (`Stamp.time`) at its latest record. */
  readonly changedAt: number
}

/** What retention may do with the logs. */
export interface Permits<Log> {
  /** Whether a log may lose its oldest segment. */
  readonly mayShrink: (log: Log) => boolean
  /** Whether a log may be deleted entirely. */
  readonly mayEnd: (log: Log) => boolean
  /** Whether all its entries are read. */
  readonly isRead: (log: Log) => boolean
}

/**
 * The default byte limit, doubled until the store fits, because a larger store must once have had a
 * higher limit (storage.md 8.2).
 */
export function defaultBytesFor(charge: number): number {
  let bytesMax = BYTES_DEFAULT
  while (charge > bytesMax + SEGMENT_BYTES_MAX) bytesMax *= 2
  return bytesMax
}

/**
 * The segment size for a log that takes `charge` bytes, so that segments grow with the log.
 * segmentBytesOf() is the upper limit.
 */
export function grownSegmentBytesOf(charge: number): number {
  return Math.max(FIRST_SEGMENT_BYTES, charge / 3)
}

/**
 * The size to which a store shrinks after a write of `refused` bytes failed on a full disk
 * (storage.md 7.4).
 */
export function bytesOnFullDisk(charge: number, refused: number): number {
  return Math.max(FIRST_SEGMENT_BYTES, charge - Math.max(refused, charge / SEGMENTS_PER_LIMIT))
}

/** The size beyond which a log begins a new segment. */
export function segmentBytesOf(bytesMax: number, logCount: number): number {
  const share = Math.floor(bytesMax / Math.max(SEGMENTS_PER_LIMIT, SEGMENTS_PER_LOG * logCount))
  return Math.min(SEGMENT_BYTES_MAX, Math.max(BLOCK_BYTES, share))
}

/**
 * The log that loses its oldest segment, or is deleted entirely. Undefined if the logs are within
 * the limits, or cannot shrink.
 */
export function chooseVictim<Log extends Usage>(
  logs: readonly Log[],
  bytesMax: number,
  { mayShrink, mayEnd, isRead }: Permits<Log>,
): { readonly log: Log; readonly isWhole: boolean } | undefined {
  const chargeOf = (some: readonly Log[]) => some.reduce((sum, { charge }) => sum + charge, 0)
  const isOver = chargeOf(logs) > bytesMax
  if (!isOver && logs.length <= LOGS_MAX) return undefined
  const copies = logs.filter(({ isOwn }) => !isOwn)
  // Half of the byte limit is reserved for own entries, however many origins a peer invents.
  const evictable = chargeOf(copies) > bytesMax / 2 ? copies : logs
  const largest = (isOver ? evictable : [])
    .filter(({ isEmpty, charge }) => !isEmpty && charge > BLOCK_BYTES)
    .sort((one, other) => other.charge - one.charge)
    .find(mayShrink)
  if (largest !== undefined) return { log: largest, isWhole: false }
  const quietest = logs.filter(mayEnd).sort((one, other) => one.changedAt - other.changedAt)
  const log = quietest.find(isRead) ?? quietest[0]
  return log && { log, isWhole: true }
}
