// Sends the log of a node to the collectors among its peers. Each gets one small batch at a time, so logs neither fill the queue
// of a peer nor delay other messages for long. For each collector, only a sequence for each level is stored.
// Spec: log.md 7.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import { LOG_LEVELS } from './log.ts'
import {
  BATCH_HEAD_BYTES,
  ENTRY_HEAD_BYTES,
  encodeLogMessage,
  type LogWish,
} from './log-batches.ts'
import { type Marks, markOf, type Order, type Packed, pack } from './log-packing.ts'
import { chooseLatest, type LogRun, type OwnRun, urgentOf } from './log-run.ts'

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

/** A batch that was sent, and the marks after it. */
interface Sent {
  readonly number: number
  readonly marks: Marks
  readonly bytes: number
  readonly at: number
}

interface Reader {
  readonly uuid: Uuid
  wish: LogWish
  /** When this machine booted, by the clock of the collector. */
  bootMs: number
  /** The marks of what it has confirmed. */
  marks: Marks
  /** The batches that it has not confirmed, and those that it has not saved. The oldest first. */
  flights: Sent[]
  unsaved: Sent[]
  /** Whether it has got a batch of the present run in this contact. */
  hasMet: boolean
  number: number
  pausedUntil: number
  /** The count of the run when there was last nothing to send. */
  doneCount: number
  sent: number
  dropped: number
}

/** Records wait this long after a batch, unless they are errors or fill one. */
const PAUSE_MS = 50
/** Errors do not wait for confirmations until this much is on its way. Below the lower limit, they take other records with them. */
const [CHATTER_BYTES_MAX, FLYING_BYTES_MAX] = [32_768, 131_072]
const UNSAVED_MAX = 64
/** A collector that has not confirmed a batch after this time may never read the next one. */
const READING_MS = 1_000
/** What a node sends when it cannot wait. A new connection takes this much without blocking. */
const FLUSHED = { recordsMax: NEVER, bytesMax: 65_536 }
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
      ({ flights, doneCount }) => flights.length === 0 && doneCount === this.#own.count,
    )
  }

  /** Whether a collector has received errors, or warnings of the application, and is about to save them. */
  get isSaving(): boolean {
    const urgent = this.runs.flatMap((run) => urgentOf(run))
    return [...this.#readers.values()].some(({ unsaved }) =>
      urgent.some((shelf) => (unsaved.at(-1)?.marks.get(shelf) ?? 0) > shelf.safe),
    )
  }

  /**
   * Whether errors, or warnings of the application, have reached no collector.
   * @param flushedAt when flush() has sent them to the present collectors, if it has.
   */
  hasUnseen(flushedAt: number | undefined): boolean {
    const levels = [...this.#readers.values()]
      .filter((reader) => flushedAt !== undefined && isReading(reader, flushedAt))
      .map(({ wish }) => wish.level)
    const sentLevel = Math.max(0, ...levels)
    return urgentOf(this.#own, ({ seen }, level) => (level <= sentLevel ? NEVER : seen)).length > 0
  }

  /** Sets the runs whose last records were saved. */
  carry(earlier: readonly LogRun[]): void {
    this.#earlier = earlier
    for (const reader of this.#readers.values()) reader.doneCount = -1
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
    for (const sent of takeUpTo(reader.flights, wish.confirmed)) {
      reader.marks = sent.marks
      // The later marks include the earlier ones.
      if (reader.unsaved.push(sent) > UNSAVED_MAX) reader.unsaved.splice(UNSAVED_MAX / 2, 1)
    }
    for (const [shelf, sequence] of reader.marks) shelf.seen = Math.max(shelf.seen, sequence)
    if (!wish.keeps) reader.unsaved = []
    for (const [shelf, sequence] of reader.unsaved.at(-1)?.marks ?? [])
      shelf.given = Math.max(shelf.given, sequence)
    for (const [shelf, sequence] of takeUpTo(reader.unsaved, wish.kept).at(-1)?.marks ?? [])
      shelf.safe = Math.max(shelf.safe, sequence)
  }

  handleExit(uuid: Uuid): void {
    for (const [key, reader] of this.#readers) {
      if (reader.uuid !== uuid) continue
      this.#readers.delete(key)
      this.#former.set(key, { ...reader, flights: [], hasMet: false })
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

  /** The messages to send after an error, because the program may die before its next turn. */
  rush(instant: LogInstant): Parcel[] {
    const run = this.#own
    return [...this.#readers.values()].flatMap((reader) => {
      const bytes = reader.flights.reduce((sum, sent) => sum + sent.bytes, 0)
      // Earlier runs come first, so that the collector tells of the restart behind them.
      if (!reader.hasMet || bytes >= FLYING_BYTES_MAX) return []
      const order = this.#orderOf(reader, run, instant)
      const all = bytes < CHATTER_BYTES_MAX ? pack(run, order) : undefined
      const packed = all?.isFull === false ? all : pack(run, { ...order, level: LOG_LEVELS.error })
      if (packed.entries.length === 0) return []
      return this.#send(reader, run, packed, instant)
    })
  }

  /** The messages to send if there is no time to wait: the latest records, and gaps for the others. Nobody confirms them. */
  flush(instant: LogInstant): Parcel[] {
    const parcels: Parcel[] = []
    const run = this.#own
    for (const reader of this.#readers.values()) {
      const order = this.#orderOf(reader, run, instant)
      const firsts = chooseLatest(
        [run],
        (shelf, level) => (level <= order.level ? markOf(order.marks, shelf) : NEVER),
        FLUSHED,
      )
      for (let { marks } = order; ; ) {
        const packed = pack(run, { ...order, marks, firsts, isHurried: true })
        if (packed.entries.length === 0) break
        parcels.push(parcelOf({ ...reader, number: 0 }, run, packed, instant))
        marks = packed.marks
      }
      if (!reader.wish.keeps || !isReading(reader, instant.now)) continue
      for (const [level, shelf] of run.shelves) {
        const hasGap = (firsts.get(shelf) ?? shelf.last + 1) > markOf(order.marks, shelf) + 1
        if (level <= order.level && !hasGap) shelf.given = shelf.last
      }
    }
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
      ...{
        uuid,
        wish,
        bootMs: 0,
        marks: new Map(),
        flights: [],
        unsaved: [],
        hasMet: false,
        number: 0,
      },
      ...{ pausedUntil: -NEVER, doneCount: -1, sent: 0, dropped: 0 },
    }
    this.#former.delete(key)
    this.#readers.set(key, reader)
    return reader
  }

  #dueAt({ flights, doneCount, pausedUntil }: Reader): number {
    if (flights.length > 0 || doneCount === this.#own.count) return NEVER
    return this.#isStopping ? -NEVER : pausedUntil
  }

  #next(reader: Reader, instant: LogInstant): Parcel | undefined {
    for (const run of this.runs) {
      const packed = pack(run, this.#orderOf(reader, run, instant))
      if (packed.entries.length > 0 || (run === this.#own && !reader.hasMet))
        return this.#send(reader, run, packed, instant)
    }
    reader.doneCount = this.#own.count
    return undefined
  }

  #orderOf(reader: Reader, run: LogRun, instant: LogInstant): Order {
    const { level, bytesMax } = reader.wish
    const { marks } = reader.flights.at(-1) ?? reader
    const at = presentOf(run, reader, instant)
    return { marks, level, bytesMax, at, isHurried: this.#isStopping }
  }

  #send(reader: Reader, run: LogRun, packed: Packed, instant: LogInstant): Parcel {
    const isOwn = run === this.#own
    reader.number = (reader.number % 0xffff_ffff) + 1
    const parcel = parcelOf(reader, run, packed, instant)
    reader.flights.push({
      number: reader.number,
      marks: packed.marks,
      bytes: parcel.message.length,
      at: instant.now,
    })
    reader.hasMet ||= isOwn
    reader.pausedUntil = packed.isFull || !isOwn ? -NEVER : instant.now + PAUSE_MS
    for (const entry of packed.entries) {
      if (entry.type === 'record') reader.sent++
      else reader.dropped += entry.count
    }
    return parcel
  }
}

function isReading({ flights: [oldest] }: Reader, now: number): boolean {
  return oldest === undefined || now - oldest.at < READING_MS
}

function parcelOf(reader: Reader, run: LogRun, { entries }: Packed, instant: LogInstant): Parcel {
  const { node, epoch, name, beganAt } = run
  const message = encodeLogMessage({
    ...{ type: 'batch', reader: reader.wish.reader, number: reader.number },
    ...{ sentAt: instant.at, timeMs: instant.timeMs, node, epoch, name, entries },
    ageMs: presentOf(run, reader, instant) - beganAt,
  })
  return { uuid: reader.uuid, message }
}

/** Removes the batches up to a number from a list. Numbers begin at 1 again after 2^32 - 1. */
function takeUpTo(batches: Sent[], number: number): Sent[] {
  if (number === 0) return []
  return batches.splice(0, batches.findLastIndex((sent) => ((number - sent.number) | 0) >= 0) + 1)
}

/**
 * The present instant, by the uptime of a run. Only a wall clock can say for how long the machine was off, but the run has surely
 * ended before this boot (log.md 7.7).
 */
function presentOf({ boot }: LogRun, { bootMs }: Reader, { at }: LogInstant): number {
  if (boot === undefined) return at
  return at + Math.max(boot.endedAt, bootMs - (boot.timeMs ?? NEVER))
}
