// Fills a batch with the next records of a run, and with gaps for those that are gone.
// Spec: log.md 7.3, 7.4 and 7.7.

import { BATCH_HEAD_BYTES, type BatchEntry, ENTRY_HEAD_BYTES } from './log-batches.ts'
import type { KeptRecord, LevelBuffer, LogRun } from './log-buffers.ts'

/**
 * A collector's read positions: for each level buffer, the last sequence number that it has, or
 * knows to be lost.
 */
export type ReadPositions = ReadonlyMap<LevelBuffer, number>

/** The parameters for packing one batch. */
export interface PackOptions {
  readonly positions: ReadPositions
  /** The least severe level. */
  readonly level: number
  /** The largest message. */
  readonly bytesMax: number
  /** Records are batched up to this size. A larger record is sent alone. Default: 16 KiB. */
  readonly fillBytes?: number
  /** The current time, on the uptime scale of the run. */
  readonly at: number
  /**
   * Gaps and the most severe records come first, because time may run out. Otherwise the oldest do.
   */
  readonly isHurried: boolean
  /**
   * If set, the first sequence number to send from each level buffer. Earlier records, and buffers
   * that are not listed, become gaps.
   */
  readonly firsts?: ReadPositions | undefined
}

/** The content of a batch, and the read positions after it. */
export interface Packed {
  readonly entries: readonly BatchEntry[]
  /** An upper bound for the size of the entries. */
  readonly bytes: number
  readonly positions: ReadPositions
  readonly isFull: boolean
}

/** The next record of a level buffer, or the next records that are left out. */
interface Choice {
  readonly level: number
  readonly levelBuffer: LevelBuffer
  readonly sequence: number
  readonly count: number
  readonly record: KeptRecord | undefined
  readonly at: number
}

const FILL_BYTES = 16_384

/**
 * A collector's read position in a buffer. A new collector skips evicted records that another one
 * has saved, and gets no gap for them.
 */
export function positionOf(positions: ReadPositions, levelBuffer: LevelBuffer): number {
  return positions.get(levelBuffer) ?? Math.min(levelBuffer.safe, levelBuffer.first - 1)
}

/**
 * Packs the next records of a run into a batch. A record that is too large for the collector
 * becomes a gap.
 */
export function pack(run: LogRun, options: PackOptions): Packed {
  const entries: BatchEntry[] = []
  const positions = new Map(options.positions)
  const freeBytes = options.bytesMax - BATCH_HEAD_BYTES
  const levelBuffers = [...run.levelBuffers]
    .filter(([level]) => level <= options.level)
    .sort(([one], [other]) => one - other)

  for (let bytes = 0; ; ) {
    const next = choose(levelBuffers, positions, options)
    if (next === undefined) return { entries, bytes, positions, isFull: false }

    const { level, levelBuffer, sequence, count, record, at } = next
    const fits = record !== undefined && ENTRY_HEAD_BYTES + record.octets.length <= freeBytes
    const entryBytes = ENTRY_HEAD_BYTES + (fits ? record.octets.length : 0)
    if (
      entries.length > 0 &&
      bytes + entryBytes > Math.min(options.fillBytes ?? FILL_BYTES, freeBytes)
    ) {
      return { entries, bytes, positions, isFull: true }
    }

    bytes += entryBytes
    const ageMs = options.at - at
    if (fits) entries.push({ type: 'record', ageMs, octets: record.octets })
    else entries.push({ type: 'gap', ageMs, level, sequence, count })
    positions.set(levelBuffer, sequence + count - 1)
  }
}

/** @param levelBuffers the most severe first. */
function choose(
  levelBuffers: readonly (readonly [number, LevelBuffer])[],
  positions: ReadPositions,
  { isHurried, firsts }: PackOptions,
): Choice | undefined {
  let best: Choice | undefined
  for (const [level, levelBuffer] of levelBuffers) {
    const sequence = positionOf(positions, levelBuffer) + 1
    if (sequence > levelBuffer.last) continue

    const first =
      firsts === undefined ? levelBuffer.first : (firsts.get(levelBuffer) ?? levelBuffer.last + 1)
    const count = Math.max(1, first - sequence)
    const last = levelBuffer.get(sequence + count - 1)
    const record = sequence < first ? undefined : last
    const choice = {
      level,
      levelBuffer,
      sequence,
      count,
      record,
      at: last?.at ?? levelBuffer.droppedAt,
    }

    if (isHurried && record === undefined) return choice
    if (best === undefined || (!isHurried && isBefore(choice, best))) best = choice
  }

  return best
}

function isBefore(one: Choice, other: Choice): boolean {
  if (one.at !== other.at) return one.at < other.at
  return (one.record?.place ?? -1) < (other.record?.place ?? -1)
}
