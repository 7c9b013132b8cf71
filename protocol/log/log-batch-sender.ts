// Sends the log of a node to the collectors among its peers. Each has a sliding window of
// unconfirmed batches, so logs neither fill a peer's queue nor delay other messages for long. Each
// collector has only read positions, not a copy of the records. Spec: log.md 7.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import { LOG_LEVELS } from './log.ts'
import {
  BATCH_HEAD_BYTES,
  ENTRY_HEAD_BYTES,
  encodeLogMessage,
  isSevere,
  type LogSubscription,
} from './log-batches.ts'
import {
  chooseLatest,
  type LevelBuffer,
  type LogRun,
  type OwnRun,
  SAVED_LIMITS,
  urgentOf,
} from './log-buffers.ts'
import {
  type Packed,
  type PackOptions,
  pack,
  positionOf,
  type ReadPositions,
} from './log-packing.ts'
import { bytesOf, LogWindow, type Sent, STEP_BYTES, takeUpTo } from './log-window.ts'

/** An instant by all clocks of a node: the monotonic one, the uptime, and the time since 1970. */
export interface LogInstant {
  readonly now: number
  readonly at: number
  readonly timeMs: number
}

/** A message for a peer. */
export interface PeerMessage {
  readonly uuid: Uuid
  readonly message: Uint8Array
}

/** How many records were sent to a collector, and how many it has missed. */
export interface ReaderDiagnostics {
  readonly uuid: Uuid
  readonly sent: number
  readonly dropped: number
}

interface Reader {
  readonly uuid: Uuid
  subscription: LogSubscription
  /** When this machine booted, by the clock of the collector. */
  bootMs: number
  /** The read positions that it has confirmed. */
  positions: ReadPositions
  readonly window: LogWindow
  /** The batches that it has confirmed but not saved. The oldest first. */
  unsaved: Sent[]
  /** Whether the collector was sent a batch of the current run in this session. */
  hasMet: boolean
  /** The number of the last batch that asked for a confirmation. */
  number: number
  askedAt: number
  /** The bytes sent since the last batch that asked for a confirmation. */
  unaskedBytes: number
  pausedUntil: number
  /** The run's record count when there was last nothing to send. -1 forces another check. */
  doneCount: number
  sent: number
  dropped: number
}

/**
 * After a batch, further records are coalesced for this long, unless they are errors or the batch
 * was full.
 */
const PAUSE_MS = 50
/**
 * A confirmation takes as much WiFi airtime as a small batch, so a small batch asks for one only
 * after ASK_MS. If no batch follows, an empty one asks after ASK_MS_MAX.
 */
const ASK_MS = 500
const ASK_MS_MAX = 750
/** Batches with errors bypass the window until this many bytes of them are in flight. */
const RUSHED_BYTES_MAX = 114_688
/**
 * Other pending records are sent along with an error, until the window is exceeded by this much.
 */
const EXCESS_BYTES_MAX = 16_384
const UNSAVED_MAX = 64
/** A collector counts as unresponsive once a batch has been unconfirmed for this long. */
const READING_MS = 1_000
/**
 * The limits of flush(), which cannot wait. A new connection accepts this much without blocking.
 */
const FLUSHED = { recordsMax: NEVER, bytesMax: 65_536 }
/** The maximum number of collectors on one peer. */
const READERS_MAX = 8
/**
 * How many departed collectors are remembered, so that one that returns resumes at its read
 * position.
 */
const FORMER_MAX = 16

/** Sends the log of one node to collectors over its sessions with peers. */
export class LogBatchSender {
  readonly #own: OwnRun
  #earlier: readonly LogRun[] = []
  readonly #readers = new Map<string, Reader>()
  readonly #former = new RecentMap<string, Reader>(FORMER_MAX)
  /** The collectors that have entered, and whose first subscription is on its way. */
  readonly #expected = new Set<Uuid>()
  #bootMs: number | undefined
  #keptLevel: number | undefined
  /** The run's record count at the last flush(). */
  #flushedCount = 0
  #isStopping = false
  #wakeAt = NEVER

  constructor(own: OwnRun) {
    this.#own = own
    own.isAwaited = (level, levelBuffer) => this.#isAwaited(level, levelBuffer)
  }

  /** The earlier runs and the current one, oldest first. */
  get runs(): LogRun[] {
    return [...this.#earlier, this.#own]
  }

  /** When this machine booted, by the clock of the last collector. */
  get bootMs(): number | undefined {
    return this.#bootMs
  }

  /** The level in the latest subscription of a collector that saves records. */
  get keptLevel(): number | undefined {
    return this.#keptLevel
  }

  get readerCount(): number {
    return this.#readers.size
  }

  /** Whether every collector has been sent all records that it subscribed to. Updated by poll(). */
  get isSent(): boolean {
    return [...this.#readers.values()].every(({ doneCount }) => doneCount === this.#own.count)
  }

  /** Whether every collector has been sent all its records, and has confirmed them. */
  get isDone(): boolean {
    return this.isSent && [...this.#readers.values()].every(({ window }) => !window.inFlight.length)
  }

  /**
   * Whether a collector has received errors, or warnings of the application, and is about to save
   * them.
   */
  get isSaving(): boolean {
    const urgent = this.runs.flatMap((run) => urgentOf(run))
    return [...this.#readers.values()].some(({ unsaved }) =>
      urgent.some(
        (levelBuffer) => (unsaved.at(-1)?.positions.get(levelBuffer) ?? 0) > levelBuffer.safe,
      ),
    )
  }

  /**
   * Whether some records have reached no collector that saves records, although the last such
   * collector wanted their level. Records that the node logs about its own shutdown, after flush(),
   * do not count.
   */
  get hasUndelivered(): boolean {
    return [...this.#own.levelBuffers].some(([level, levelBuffer]) => {
      const { last, lastText, given } = levelBuffer
      if (level > (this.#keptLevel ?? NEVER) || last <= given) return false
      return lastText > given || (levelBuffer.get(given + 1)?.place ?? 0) < this.#flushedCount
    })
  }

  /** Whether a collector that saves records is connected and responsive. */
  hasSavingCollector(now: number): boolean {
    return [...this.#readers.values()].some(
      (reader) => reader.subscription.keeps && isReading(reader, now),
    )
  }

  /**
   * Whether any error or application record has reached no collector. Info and debug records count
   * only if collectors want their level.
   * @param flushedAt when flush() sent the records to the connected collectors. Undefined if it has
   *   not.
   */
  hasUnseen(flushedAt: number | undefined): boolean {
    const readers = [...this.#readers.values()]
    const subscribed = readers.map(({ subscription }) => subscription.level)
    const wanted =
      subscribed.length > 0 ? Math.max(...subscribed) : (this.#keptLevel ?? LOG_LEVELS.info)
    const levels = readers
      .filter((reader) => flushedAt !== undefined && isReading(reader, flushedAt))
      .map(({ subscription }) => subscription.level)
    const sentLevel = Math.max(0, ...levels)
    const positionOf = ({ seen }: LevelBuffer, level: number) => (level <= sentLevel ? NEVER : seen)
    return urgentOf(this.#own, positionOf, Math.max(wanted, LOG_LEVELS.warning)).length > 0
  }

  /**
   * Follows the records that the application has logged so far (harmony.md 6.14).
   * @returns a function that gives the collectors which would save them, until one has confirmed
   *   them.
   */
  watchTexts(): () => Uuid[] {
    const goals = [...this.#own.levelBuffers].map(([level, levelBuffer]) => {
      return { level, levelBuffer, position: levelBuffer.lastText }
    })
    return () =>
      goals.flatMap(({ level, levelBuffer, position }) => {
        const savers = this.#savers.filter(({ subscription }) => level <= subscription.level)
        const confirmed = savers.map(({ positions }) => positionOf(positions, levelBuffer))
        return Math.max(levelBuffer.given, ...confirmed) < position
          ? savers.map(({ uuid }) => uuid)
          : []
      })
  }

  /**
   * Follows the saving collectors that lack more records than the main file keeps (log.md 7.11).
   * @returns a function that gives those which have yet to confirm the records so far.
   */
  watchBacklogs(): () => Uuid[] {
    const present = [...this.#expected, ...this.#savers.map(({ uuid }) => uuid)]
    const behind = [...new Set(present)].filter((uuid) => this.#hasBacklog(uuid))
    const goals = new Map<LevelBuffer, number>()
    for (const one of this.#own.levelBuffers.values()) goals.set(one, one.last)
    return () =>
      behind.filter((uuid) =>
        this.#cursorsOf(uuid).some(
          ({ levelBuffer, position }) => position < (goals.get(levelBuffer) ?? 0),
        ),
      )
  }

  /**
   * Sets the earlier runs, restored from the state folder, whose records are sent before those of
   * the current run.
   */
  setEarlierRuns(earlier: readonly LogRun[]): void {
    this.#earlier = earlier
    for (const reader of this.#readers.values()) reader.doneCount = -1
  }

  /** While the node stops, time may run out, so the most severe records go first. */
  setStopping(isStopping: boolean): void {
    this.#isStopping = isStopping
  }

  /** A collector has entered. A program may log much before its subscription arrives. */
  expect(uuid: Uuid): void {
    this.#expected.add(uuid)
  }

  handleSubscription(uuid: Uuid, subscription: LogSubscription, instant: LogInstant): void {
    this.#own.settle()
    this.#expected.delete(uuid)
    this.#subscribe(uuid, subscription, instant)
    this.#own.trim()
  }

  #subscribe(uuid: Uuid, subscription: LogSubscription, { now, at }: LogInstant): void {
    const key = `${uuid} ${subscription.reader}`
    if (subscription.level === 0 || subscription.bytesMax < BATCH_HEAD_BYTES + ENTRY_HEAD_BYTES) {
      this.#readers.delete(key)
      return
    }

    const reader = this.#readers.get(key) ?? this.#admit(key, uuid, subscription)
    if (reader === undefined) return

    reader.subscription = subscription
    reader.bootMs = subscription.timeMs - at
    reader.doneCount = -1
    this.#bootMs = reader.bootMs
    if (subscription.keeps) this.#keptLevel = subscription.level

    const sent = reader.window.confirm(subscription.confirmed, now)
    if (sent !== undefined) {
      reader.positions = sent.positions
      // If the list is too long, drop a batch from the middle. That is safe, because later read
      // positions include earlier ones.
      if (reader.unsaved.push(sent) > UNSAVED_MAX) reader.unsaved.splice(UNSAVED_MAX / 2, 1)
    }

    for (const [levelBuffer, sequence] of reader.positions)
      levelBuffer.seen = Math.max(levelBuffer.seen, sequence)
    if (!subscription.keeps) reader.unsaved = []
    for (const [levelBuffer, sequence] of reader.unsaved.at(-1)?.positions ?? [])
      levelBuffer.given = Math.max(levelBuffer.given, sequence)
    for (const [levelBuffer, sequence] of takeUpTo(reader.unsaved, subscription.kept).at(-1)
      ?.positions ?? [])
      levelBuffer.safe = Math.max(levelBuffer.safe, sequence)
  }

  handleExit(uuid: Uuid): void {
    for (const [key, reader] of this.#readers) {
      if (reader.uuid !== uuid) continue
      this.#readers.delete(key)
      this.#former.set(key, { ...reader, window: new LogWindow(), unaskedBytes: 0, hasMet: false })
    }
    this.#expected.delete(uuid)
    this.#own.trim()
  }

  /** The messages to send now. */
  poll(instant: LogInstant): PeerMessage[] {
    const messages: PeerMessage[] = []
    this.#wakeAt = NEVER
    for (const reader of this.#readers.values()) {
      while (instant.now >= this.#dueAt(reader)) {
        const outgoing = this.#next(reader, instant)
        if (outgoing !== undefined) messages.push(outgoing)
      }
      this.#wakeAt = Math.min(this.#wakeAt, this.#dueAt(reader))
    }
    return messages
  }

  /** The messages to send after an error, because the program may die before its next turn. */
  rush(instant: LogInstant): PeerMessage[] {
    const run = this.#own
    return [...this.#readers.values()].flatMap((reader) => {
      const { inFlight, freeBytes } = reader.window
      const rushedBytes = bytesOf(inFlight.filter(({ isRushed }) => isRushed))
      // Earlier runs must be sent first, so that the collector reports the restart after their
      // records.
      if (!reader.hasMet || rushedBytes >= RUSHED_BYTES_MAX) return []
      const options = this.#packOptionsOf(reader, run, instant)
      const all = freeBytes > -EXCESS_BYTES_MAX ? pack(run, options) : undefined
      const packed =
        all?.isFull === false ? all : pack(run, { ...options, level: LOG_LEVELS.error })
      if (packed.entries.length === 0) return []
      return this.#send(reader, run, { ...packed, isRushed: true }, instant)
    })
  }

  /**
   * The messages to send if there is no time to wait: the latest records, and gaps for the others.
   * They ask for no confirmation.
   */
  flush(instant: LogInstant): PeerMessage[] {
    const messages: PeerMessage[] = []
    const run = this.#own
    this.#flushedCount = run.count

    for (const reader of this.#readers.values()) {
      const options = this.#packOptionsOf(reader, run, instant)
      const firsts = chooseLatest(
        [run],
        (levelBuffer, level) =>
          level <= options.level ? positionOf(options.positions, levelBuffer) : NEVER,
        FLUSHED,
      )
      for (let { positions } = options; ; ) {
        const packed = pack(run, { ...options, positions, firsts, isHurried: true })
        if (packed.entries.length === 0) break
        messages.push(messageOf({ ...reader, number: 0 }, run, packed, instant))
        positions = packed.positions
      }

      if (!isReading(reader, instant.now)) continue
      for (const [level, levelBuffer] of run.levelBuffers) {
        const hasGap =
          (firsts.get(levelBuffer) ?? levelBuffer.last + 1) >
          positionOf(options.positions, levelBuffer) + 1
        if (level > options.level || hasGap) continue
        levelBuffer.seen = levelBuffer.last
        if (reader.subscription.keeps) levelBuffer.given = levelBuffer.last
      }
    }

    return messages
  }

  /** When to call poll() again, unless something is logged or a subscription arrives first. */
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

  #isAwaited(level: number, levelBuffer: LevelBuffer): boolean {
    for (const { subscription, positions } of this.#readers.values()) {
      if (level <= subscription.level && positionOf(positions, levelBuffer) < levelBuffer.first)
        return true
    }
    return this.#expected.size > 0
  }

  /** The collectors that save records, unlike viewers. */
  get #savers(): Reader[] {
    return [...this.#readers.values()].filter(({ subscription }) => subscription.keeps)
  }

  /** The level buffers that the savers of a peer want, each with what they have confirmed. */
  #cursorsOf(uuid: Uuid): { readonly levelBuffer: LevelBuffer; readonly position: number }[] {
    const readers = this.#savers.filter((reader) => reader.uuid === uuid)
    return [...this.#own.levelBuffers].flatMap(([level, levelBuffer]) => {
      if (this.#expected.has(uuid)) return { levelBuffer, position: 0 }
      return readers
        .filter(({ subscription }) => level <= subscription.level)
        .map(({ positions }) => ({ levelBuffer, position: positionOf(positions, levelBuffer) }))
    })
  }

  #hasBacklog(uuid: Uuid): boolean {
    let count = 0
    let bytes = 0
    for (const { levelBuffer, position } of this.#cursorsOf(uuid)) {
      for (let at = Math.max(position + 1, levelBuffer.first); at <= levelBuffer.last; at++) {
        bytes += levelBuffer.get(at)?.octets.length ?? 0
        if (++count > SAVED_LIMITS.recordsMax || bytes > SAVED_LIMITS.bytesMax) return true
      }
    }
    return false
  }

  #admit(key: string, uuid: Uuid, subscription: LogSubscription): Reader | undefined {
    const siblings = [...this.#readers.values()].filter((reader) => reader.uuid === uuid)
    if (siblings.length >= READERS_MAX) return undefined
    const reader: Reader = this.#former.get(key) ?? {
      uuid,
      subscription,
      bootMs: 0,
      positions: new Map(),
      window: new LogWindow(),
      unsaved: [],
      hasMet: false,
      number: 0,
      askedAt: -NEVER,
      unaskedBytes: 0,
      pausedUntil: -NEVER,
      doneCount: -1,
      sent: 0,
      dropped: 0,
    }
    this.#former.delete(key)
    this.#readers.set(key, reader)
    return reader
  }

  #dueAt(reader: Reader): number {
    const hasNext = reader.doneCount !== this.#own.count && hasCapacity(reader)
    const nextAt = hasNext ? reader.pausedUntil : NEVER
    const dueAt = Math.min(nextAt, reader.unaskedBytes > 0 ? reader.askedAt + ASK_MS_MAX : NEVER)
    return this.#isStopping && dueAt < NEVER ? -NEVER : dueAt
  }

  #next(reader: Reader, instant: LogInstant): PeerMessage | undefined {
    for (const run of this.runs) {
      const packed = pack(run, {
        ...this.#packOptionsOf(reader, run, instant),
        fillBytes: STEP_BYTES,
      })
      if (packed.entries.length > 0 || (run === this.#own && !reader.hasMet))
        return this.#send(reader, run, packed, instant)
    }
    reader.doneCount = this.#own.count
    if (instant.now < this.#dueAt(reader)) return undefined
    // An empty batch asks for the confirmation of the last ones.
    const { positions } = this.#packOptionsOf(reader, this.#own, instant)
    return this.#send(
      reader,
      this.#own,
      { entries: [], bytes: 0, positions, isFull: false },
      instant,
    )
  }

  #packOptionsOf(reader: Reader, run: LogRun, instant: LogInstant): PackOptions {
    const { level, bytesMax, keeps } = reader.subscription
    const sent = (reader.window.inFlight.at(-1) ?? reader).positions
    const positions = keeps || run === this.#own ? sent : withoutSeen(run, sent)
    const at = presentOf(run, reader, instant)
    return { positions, level, bytesMax, at, isHurried: this.#isStopping }
  }

  #send(
    reader: Reader,
    run: LogRun,
    packed: Packed & { readonly isRushed?: true },
    instant: LogInstant,
  ): PeerMessage {
    const { now } = instant
    const { entries, positions, isFull, isRushed = false } = packed
    const isOwn = run === this.#own

    const unaskedBytes = reader.unaskedBytes + BATCH_HEAD_BYTES + packed.bytes
    const isDue = now >= reader.askedAt + ASK_MS || unaskedBytes >= STEP_BYTES / 2
    const asks = isDue || !reader.hasMet || this.#isStopping || entries.some(isSevere)
    const number = (reader.number % 0xffff_ffff) + 1
    const outgoing = messageOf({ ...reader, number: asks ? number : 0 }, run, packed, instant)

    const bytes = outgoing.message.length
    reader.window.add({ number, positions, bytes, at: now, isRushed })
    reader.unaskedBytes = asks ? 0 : reader.unaskedBytes + bytes
    if (asks) {
      reader.number = number
      reader.askedAt = now
    }
    reader.hasMet ||= isOwn
    reader.pausedUntil = isFull || !isOwn ? -NEVER : now + PAUSE_MS

    for (const entry of entries) {
      if (entry.type === 'record') reader.sent++
      else reader.dropped += entry.count
    }
    return outgoing
  }
}

/**
 * Whether the window has room for a batch. A full window always has a confirmation pending, since
 * unnumbered batches cannot fill it.
 */
function hasCapacity({ window }: Reader): boolean {
  return window.freeBytes >= STEP_BYTES / 2
}

/**
 * Skips records that a collector received before this start, or a cron job would resend them to a
 * viewer at every start. Runs with unsaved errors are still resent (log.md 8.4).
 */
function withoutSeen(run: LogRun, positions: ReadPositions): ReadPositions {
  const seen = [...run.levelBuffers.values()].filter(
    (levelBuffer) => levelBuffer.seenBefore > positionOf(positions, levelBuffer),
  )
  if (seen.length === 0 || urgentOf(run).length > 0) return positions
  return new Map([
    ...positions,
    ...seen.map((levelBuffer) => [levelBuffer, levelBuffer.seenBefore] as const),
  ])
}

function isReading({ window }: Reader, now: number): boolean {
  const [oldest] = window.inFlight
  return oldest === undefined || now - oldest.at < READING_MS
}

function messageOf(
  reader: Reader,
  run: LogRun,
  { entries }: Packed,
  instant: LogInstant,
): PeerMessage {
  const { node, epoch, name, beganAt } = run
  const message = encodeLogMessage({
    type: 'batch',
    reader: reader.subscription.reader,
    number: reader.number,
    sentAt: instant.at,
    timeMs: instant.timeMs,
    node,
    epoch,
    name,
    entries,
    ageMs: presentOf(run, reader, instant) - beganAt,
  })
  return { uuid: reader.uuid, message }
}

/**
 * The current time, on the uptime scale of a run. Only a wall clock can say how long the machine
 * was off, but the run must have ended before this boot (log.md 7.7).
 */
function presentOf({ boot }: LogRun, { bootMs }: Reader, { at }: LogInstant): number {
  if (boot === undefined) return at
  return at + Math.max(boot.endedAt, bootMs - (boot.timeMs ?? NEVER))
}
