// Sends the log of a node to the collectors among its peers. Each gets one small batch at a time, so logs neither fill the queue
// of a peer nor delay other messages for long. For each collector, only a sequence for each level is stored.
// Spec: log.md 7.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import {
  BATCH_HEAD_BYTES,
  type BatchEntry,
  ENTRY_HEAD_BYTES,
  encodeLogMessage,
  type LogWish,
} from './log-batches.ts'
import type { KeptRecord, LogRun, OwnRun, Shelf } from './log-run.ts'

/** An instant by all clocks of a node: the monotonic one, the uptime, and the time since 1970. */
export interface LogInstant {
  readonly now: number
  readonly at: number
  readonly timeMs: number
}

/** A message for a peer. */
export interface Parcel {
  readonly uuid: Uuid
  readonly message: Uint8Array
}

/** What a collector has got. */
export interface ReaderDiagnostics {
  readonly uuid: Uuid
  readonly sent: number
  readonly dropped: number
}

/** The last sequence of each shelf that a collector has, or knows to be lost. */
type Marks = Map<Shelf, number>

/** A batch that is not confirmed yet. */
interface Flight {
  readonly run: LogRun
  readonly marks: Marks
}

interface Reader {
  readonly uuid: Uuid
  wish: LogWish
  /** When this machine booted, by the clock of the collector. */
  bootMs: number
  readonly marks: Marks
  /** Whether it has confirmed a batch of the present run. */
  hasMet: boolean
  number: number
  flight: Flight | undefined
  pausedUntil: number
  /** The count of the run when there was last nothing to send. */
  doneCount: number
  sent: number
  dropped: number
}

/** The records of this size are sent together, unless one is larger. */
const BATCH_BYTES = 16_384
/** Records wait this long after a batch, unless they are errors or fill one. */
const PAUSE_MS = 50
/** Batches that are sent at once when the node cannot wait. */
const FLUSHED_MAX = 8
/** Collectors of one peer. */
const READERS_MAX = 8
/** A collector that comes back goes on where it was. */
const FORMER_MAX = 16

/** The collectors that get the log of one node over its contacts. */
export class LogCourier {
  readonly #own: OwnRun
  #earlier: readonly LogRun[] = []
  readonly #readers = new Map<string, Reader>()
  readonly #former = new RecentMap<string, Reader>(FORMER_MAX)
  #bootMs: number | undefined
  #keptLevel: number | undefined
  #isStopping = false
  #wakeAt = NEVER

  constructor(own: OwnRun) {
    this.#own = own
  }

  /** The oldest first. */
  get runs(): LogRun[] {
    return [...this.#earlier, this.#own]
  }

  /** When this machine booted, by the clock of the last collector. */
  get bootMs(): number | undefined {
    return this.#bootMs
  }

  /** The level that the last collector wanted that keeps records. */
  get keptLevel(): number | undefined {
    return this.#keptLevel
  }

  get readerCount(): number {
    return this.#readers.size
  }

  /** Whether each collector has confirmed all that it wants. poll() finds that out. */
  get isDone(): boolean {
    return [...this.#readers.values()].every(
      ({ flight, doneCount }) => flight === undefined && doneCount === this.#own.count,
    )
  }

  /** Sets the runs whose last records were saved. */
  carry(earlier: readonly LogRun[]): void {
    this.#earlier = earlier
    for (const reader of this.#readers.values()) reader.doneCount = -1
  }

  /** An error was logged, which does not wait for others. */
  hurry(): void {
    for (const reader of this.#readers.values()) reader.pausedUntil = -NEVER
  }

  /** While the node stops, time may run out, so the most severe records go first. */
  setStopping(isStopping: boolean): void {
    this.#isStopping = isStopping
  }

  handleWish(uuid: Uuid, wish: LogWish, { at }: LogInstant): void {
    const key = `${uuid} ${wish.reader}`
    if (wish.level === 0 || wish.bytesMax < BATCH_HEAD_BYTES + ENTRY_HEAD_BYTES) {
      this.#readers.delete(key)
      return
    }
    const reader = this.#readers.get(key) ?? this.#admit(key, uuid, wish)
    if (reader === undefined) return
    reader.wish = wish
    reader.bootMs = wish.timeMs - at
    reader.doneCount = -1
    this.#bootMs = reader.bootMs
    if (wish.keeps) this.#keptLevel = wish.level
    const { flight } = reader
    if (flight === undefined || wish.confirmed !== reader.number) return
    reader.flight = undefined
    reader.hasMet ||= flight.run === this.#own
    for (const [shelf, sequence] of flight.marks) {
      reader.marks.set(shelf, sequence)
      if (wish.keeps) shelf.safe = Math.max(shelf.safe, sequence)
    }
  }

  handleExit(uuid: Uuid): void {
    for (const [key, reader] of this.#readers) {
      if (reader.uuid !== uuid) continue
      this.#readers.delete(key)
      reader.flight = undefined
      this.#former.set(key, reader)
    }
  }

  /** The messages to send now. */
  poll(instant: LogInstant): Parcel[] {
    const parcels: Parcel[] = []
    this.#wakeAt = NEVER
    for (const reader of this.#readers.values()) {
      const parcel = instant.now >= this.#dueAt(reader) ? this.#next(reader, instant) : undefined
      if (parcel !== undefined) parcels.push(parcel)
      this.#wakeAt = Math.min(this.#wakeAt, this.#dueAt(reader))
    }
    return parcels
  }

  /** The messages to send if there is no time to wait for confirmations. The confirmation of the last one counts for all. */
  flush(instant: LogInstant): Parcel[] {
    const parcels: Parcel[] = []
    const wasStopping = this.#isStopping
    this.#isStopping = true
    for (const reader of this.#readers.values()) {
      for (let count = 0; count < FLUSHED_MAX; count++) {
        const parcel = this.#begin(reader, instant)
        if (parcel === undefined) break
        parcels.push(parcel)
      }
    }
    this.#isStopping = wasStopping
    return parcels
  }

  /** When to call poll() again, unless something is logged or a wish comes before. */
  pollTimeout(): number {
    return this.#wakeAt
  }

  diagnostics(): ReaderDiagnostics[] {
    return Array.from(this.#readers.values(), ({ uuid, sent, dropped }) => ({
      uuid,
      sent,
      dropped,
    }))
  }

  #admit(key: string, uuid: Uuid, wish: LogWish): Reader | undefined {
    const siblings = [...this.#readers.values()].filter((reader) => reader.uuid === uuid)
    if (siblings.length >= READERS_MAX) return undefined
    const reader: Reader = this.#former.get(key) ?? {
      ...{ uuid, wish, bootMs: 0, marks: new Map(), hasMet: false, number: 0, flight: undefined },
      ...{ pausedUntil: -NEVER, doneCount: -1, sent: 0, dropped: 0 },
    }
    this.#former.delete(key)
    this.#readers.set(key, reader)
    return reader
  }

  #dueAt({ flight, doneCount, pausedUntil }: Reader): number {
    if (flight !== undefined || doneCount === this.#own.count) return NEVER
    return this.#isStopping ? -NEVER : pausedUntil
  }

  #next(reader: Reader, instant: LogInstant): Parcel | undefined {
    const parcel = this.#begin(reader, instant)
    if (parcel === undefined) reader.doneCount = this.#own.count
    return parcel
  }

  #begin(reader: Reader, instant: LogInstant): Parcel | undefined {
    const { now } = instant
    for (const run of this.runs) {
      const { entries, marks, isFull } = this.#pack(reader, run, instant)
      const hasMet = reader.hasMet || reader.flight?.run === this.#own
      if (entries.length === 0 && (run !== this.#own || hasMet)) continue
      const { node, epoch, name, beganAt } = run
      reader.number = (reader.number % 0xffff_ffff) + 1
      const message = encodeLogMessage({
        ...{ type: 'batch', reader: reader.wish.reader, number: reader.number },
        ...{ sentAt: instant.at, timeMs: instant.timeMs, node, epoch, name, entries },
        ageMs: presentOf(run, reader, instant) - beganAt,
      })
      reader.flight = { run, marks }
      reader.pausedUntil = isFull || run !== this.#own ? -NEVER : now + PAUSE_MS
      return { uuid: reader.uuid, message }
    }
    return undefined
  }

  #pack(
    reader: Reader,
    run: LogRun,
    instant: LogInstant,
  ): { readonly entries: BatchEntry[]; readonly marks: Marks; readonly isFull: boolean } {
    const entries: BatchEntry[] = []
    const marks: Marks = new Map(reader.flight?.marks)
    const roomBytes = reader.wish.bytesMax - BATCH_HEAD_BYTES
    const presentAt = presentOf(run, reader, instant)
    const shelves = [...run.shelves]
      .filter(([level]) => level <= reader.wish.level)
      .sort(([one], [other]) => one - other)
    // What is gone, and was confirmed by a collector that keeps it, is no loss.
    const markOf = (shelf: Shelf) =>
      marks.get(shelf) ?? reader.marks.get(shelf) ?? Math.min(shelf.safe, shelf.first - 1)
    for (let bytes = 0; ; ) {
      const next = this.#choose(shelves, markOf)
      if (next === undefined) return { entries, marks, isFull: false }
      const { level, shelf, sequence, record, at } = next
      const fits = record !== undefined && ENTRY_HEAD_BYTES + record.octets.length <= roomBytes
      bytes += ENTRY_HEAD_BYTES + (fits ? record.octets.length : 0)
      if (entries.length > 0 && bytes > Math.min(BATCH_BYTES, roomBytes)) {
        return { entries, marks, isFull: true }
      }
      const count = record === undefined ? shelf.first - sequence : 1
      const ageMs = presentAt - at
      if (fits) entries.push({ type: 'record', ageMs, octets: record.octets })
      else entries.push({ type: 'gap', ageMs, level, sequence, count })
      reader[fits ? 'sent' : 'dropped'] += count
      marks.set(shelf, sequence + count - 1)
    }
  }

  /** @param shelves the most severe first. */
  #choose(
    shelves: readonly (readonly [number, Shelf])[],
    markOf: (shelf: Shelf) => number,
  ): Choice | undefined {
    let oldest: Choice | undefined
    for (const [level, shelf] of shelves) {
      const sequence = markOf(shelf) + 1
      if (sequence > shelf.last) continue
      const record = shelf.get(sequence)
      const choice = { level, shelf, sequence, record, at: record?.at ?? shelf.droppedAt }
      if (this.#isStopping) return choice
      if (oldest === undefined || isBefore(choice, oldest)) oldest = choice
    }
    return oldest
  }
}

/** The next record of a shelf, or the first of those that are gone. */
interface Choice {
  readonly level: number
  readonly shelf: Shelf
  readonly sequence: number
  readonly record: KeptRecord | undefined
  readonly at: number
}

function isBefore(one: Choice, other: Choice): boolean {
  if (one.at !== other.at) return one.at < other.at
  return (one.record?.place ?? -1) < (other.record?.place ?? -1)
}

/**
 * The present instant, by the uptime of a run. Only a wall clock can say for how long the machine was off, but the run has surely
 * ended before this boot (log.md 7.7).
 */
function presentOf({ boot }: LogRun, { bootMs }: Reader, { at }: LogInstant): number {
  if (boot === undefined) return at
  return at + Math.max(boot.endedAt, bootMs - (boot.timeMs ?? NEVER))
}
