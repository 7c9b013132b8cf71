// Fills a batch with the next records of a run, and with gaps for those that are gone.
// Spec: log.md 7.3, 7.4 and 7.7.

import { BATCH_HEAD_BYTES, type BatchEntry, ENTRY_HEAD_BYTES } from './log-batches.ts'
import type { KeptRecord, LogRun, Shelf } from './log-run.ts'

/** The last sequence of each shelf that a collector has, or knows to be lost. */
export type Marks = ReadonlyMap<Shelf, number>

/** What a batch may have. */
export interface Order {
  readonly marks: Marks
  /** The least severe level. */
  readonly level: number
  /** The largest message. */
  readonly bytesMax: number
  /** Records of this size are sent together, unless one is larger. Default: 16 KiB. */
  readonly fillBytes?: number
  /** The present instant, by the uptime of the run. */
  readonly at: number
  /** Gaps and the most severe records come first, because time may run out. Otherwise the oldest do. */
  readonly isHurried: boolean
  /** If it is set, records before these are left out too, and all of shelves that it lacks. */
  readonly firsts?: Marks | undefined
}

/** The content of a batch, and the marks after it. */
export interface Packed {
  readonly entries: readonly BatchEntry[]
  /** The size of the entries, at most. */
  readonly bytes: number
  readonly marks: Marks
  readonly isFull: boolean
}

/** The next record of a shelf, or the next records that are left out. */
interface Choice {
  readonly level: number
  readonly shelf: Shelf
  readonly sequence: number
  readonly count: number
  readonly record: KeptRecord | undefined
  readonly at: number
}

const FILL_BYTES = 16_384

/** What is gone, and was saved by some collector, is no loss for a new one. */
export function markOf(marks: Marks, shelf: Shelf): number {
  return marks.get(shelf) ?? Math.min(shelf.safe, shelf.first - 1)
}

/** A record that is too large for the collector becomes a gap. */
export function pack(run: LogRun, order: Order): Packed {
  const entries: BatchEntry[] = []
  const marks = new Map(order.marks)
  const roomBytes = order.bytesMax - BATCH_HEAD_BYTES
  const shelves = [...run.shelves]
    .filter(([level]) => level <= order.level)
    .sort(([one], [other]) => one - other)
  for (let bytes = 0; ; ) {
    const next = choose(shelves, marks, order)
    if (next === undefined) return { entries, bytes, marks, isFull: false }
    const { level, shelf, sequence, count, record, at } = next
    const fits = record !== undefined && ENTRY_HEAD_BYTES + record.octets.length <= roomBytes
    const entryBytes = ENTRY_HEAD_BYTES + (fits ? record.octets.length : 0)
    if (
      entries.length > 0 &&
      bytes + entryBytes > Math.min(order.fillBytes ?? FILL_BYTES, roomBytes)
    ) {
      return { entries, bytes, marks, isFull: true }
    }
    bytes += entryBytes
    const ageMs = order.at - at
    if (fits) entries.push({ type: 'record', ageMs, octets: record.octets })
    else entries.push({ type: 'gap', ageMs, level, sequence, count })
    marks.set(shelf, sequence + count - 1)
  }
}

/** @param shelves the most severe first. */
function choose(
  shelves: readonly (readonly [number, Shelf])[],
  marks: Marks,
  { isHurried, firsts }: Order,
): Choice | undefined {
  let best: Choice | undefined
  for (const [level, shelf] of shelves) {
    const sequence = markOf(marks, shelf) + 1
    if (sequence > shelf.last) continue
    const first = firsts === undefined ? shelf.first : (firsts.get(shelf) ?? shelf.last + 1)
    const count = Math.max(1, first - sequence)
    const last = shelf.get(sequence + count - 1)
    const record = sequence < first ? undefined : last
    const choice = { level, shelf, sequence, count, record, at: last?.at ?? shelf.droppedAt }
    if (isHurried && record === undefined) return choice
    if (best === undefined || (!isHurried && isBefore(choice, best))) best = choice
  }
  return best
}

function isBefore(one: Choice, other: Choice): boolean {
  if (one.at !== other.at) return one.at < other.at
  return (one.record?.place ?? -1) < (other.record?.place ?? -1)
}
