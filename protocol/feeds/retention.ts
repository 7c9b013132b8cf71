// What a store deletes to stay within its limits. storage.md, section 7.

/** A file takes at least one block. Charging it also bounds the number of files. */
export const BLOCK_BYTES = 4_096
/** The most logs in a store. */
export const LOGS_MAX = 1_024
/** A limit is divided into so many segments, so retention deletes this part of it at a time. */
export const SEGMENTS_PER_LIMIT = 8
/** Many logs share a limit, and a log with one segment would lose its newest entries with its oldest. */
const SEGMENTS_PER_LOG = 4
const SEGMENT_BYTES_MAX = 1_024 * 1_024

/** What retention knows of a log. */
export interface Usage {
  readonly isOwn: boolean
  /** The bytes of its segments, each with at least one block. */
  readonly charge: number
  /** Whether it has no more than a header. */
  readonly isEmpty: boolean
  /** The time of the folder at its latest record. */
  readonly changedAt: number
}

/** The size beyond which a log begins a new segment. */
export function segmentBytesOf(bytesMax: number, logCount: number): number {
  const share = Math.floor(bytesMax / Math.max(SEGMENTS_PER_LIMIT, SEGMENTS_PER_LOG * logCount))
  return Math.min(SEGMENT_BYTES_MAX, Math.max(BLOCK_BYTES, share))
}

/**
 * The log that has to lose its oldest segment, or to end as a whole. Undefined if the logs are within the limits, or cannot shrink.
 * @param spared logs that must not end, because they are being written.
 */
export function chooseVictim<Log extends Usage>(
  logs: readonly Log[],
  bytesMax: number,
  spared: readonly (Log | undefined)[],
): { readonly log: Log; readonly isWhole: boolean } | undefined {
  const chargeOf = (some: readonly Log[]) => some.reduce((sum, { charge }) => sum + charge, 0)
  const isOver = chargeOf(logs) > bytesMax
  if (!isOver && logs.length <= LOGS_MAX) return undefined
  const copies = logs.filter(({ isOwn }) => !isOwn)
  // Half of the room belongs to own entries, however many origins a peer invents.
  const payers = chargeOf(copies) > bytesMax / 2 ? copies : logs
  const [largest] = payers
    .filter(({ isEmpty, charge }) => !isEmpty && charge > BLOCK_BYTES)
    .sort((one, other) => other.charge - one.charge)
  if (isOver && largest !== undefined) return { log: largest, isWhole: false }
  const [quietest] = logs
    .filter((log) => !spared.includes(log))
    .sort((one, other) => one.changedAt - other.changedAt)
  return quietest && { log: quietest, isWhole: true }
}
