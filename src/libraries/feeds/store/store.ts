// The store of a feed: it opens the files, and decides when they are written, synced and deleted.

import { Reader, Writer } from '../../../../protocol/base/bytes.ts'
import { type Batch, type Entry, epochRangeOf } from '../../../../protocol/feeds/batch.ts'
import { type Stamp, timeOffsetOf } from '../../../../protocol/feeds/entry-ages.ts'
import {
  bytesToName,
  type EpochRange,
  NAME_BYTES,
} from '../../../../protocol/feeds/epoch-ranges.ts'
import { type Range, rangeAt, unite } from '../../../../protocol/feeds/ranges.ts'
import { SEGMENTS_PER_LIMIT, segmentBytesOf } from '../../../../protocol/feeds/retention.ts'
import { readStamp, writeStamp } from '../../../../protocol/feeds/segment.ts'
import { parseJournalFile } from '../../../../protocol/feeds/storage.ts'
import { type Lyre, type NodeClock, ResettableTimer, SerialQueue, UsageError } from '../../kit.ts'
import { DiskFiles } from './disk-files.ts'
import { createMemoryFiles } from './file-interface.ts'
import { FileJournal } from './journal.ts'
import { Limits } from './limits.ts'
import type { Log } from './log.ts'
import { LogEndJournal } from './log-end-journal.ts'
import { LogSet, type LogSetContext } from './log-set.ts'
import { recoverLogs } from './recovery.ts'
import { findEpochRange, readBatches } from './segment-reader.ts'
import type { Excerpt, GivenLimits, LogSummary, Store, StoreOptions } from './types.ts'
import { WriteBatcher } from './write-batcher.ts'

/** A sync that failed is tried again after this time, or after `syncMs` if that is longer. */
const RETRY_MS = 5_000
/** The bounds of the interval at which segments are checked for expiry. */
const EXPIRY_MS_MIN = 100
const EXPIRY_MS_MAX = 300_000

/**
 * Opens the store of a feed. Only one store at a time may use a folder, so the node has to hold its
 * state folder.
 * @throws UsageError if the node has no state folder or a file has a later format; the errors of
 *   the disk.
 */
export async function openStore(lyre: Lyre, name: string, options: StoreOptions): Promise<Store> {
  const store = new FileStore(lyre, name, options)
  await store.open(options)
  return store
}

class FileStore implements Store {
  readonly #name: string
  readonly #writer: () => string
  readonly #clock: NodeClock
  readonly #context: LogSetContext
  readonly #changes = new SerialQueue()
  /** Serializes reads, to bound memory use and the number of open files. */
  readonly #reads = new SerialQueue()
  readonly #journals = new Map<string, FileJournal>()
  readonly #limits: Limits
  readonly #logEnds: LogEndJournal
  #logSet!: LogSet
  #writeBatcher!: WriteBatcher
  #timeOffset = 0
  #clockSavedAt = 0
  #isStepDue = false
  /** The newest own segment that is recorded in `LogEndJournal`. */
  #tipSegment: unknown
  readonly #syncTimer: ResettableTimer
  readonly #expiryTimer: ResettableTimer
  /**
   * The last reported error code for each action, so that a full disk is not reported again at each
   * attempt.
   */
  readonly #failures = new Map<string, unknown>()
  #closed: Promise<void> | undefined

  constructor(lyre: Lyre, name: string, options: StoreOptions) {
    this.#name = name
    this.#writer = () => lyre.name
    this.#clock = lyre.clock

    this.#syncTimer = new ResettableTimer(
      lyre.clock,
      () => void this.#attempt('save', () => this.#sync()),
    )
    this.#expiryTimer = new ResettableTimer(lyre.clock, () => {
      void this.#saveClock(EXPIRY_MS_MAX)
      void this.#expire()
    })

    const files = options.memory
      ? createMemoryFiles()
      : new DiskFiles(lyre, name, () => this.#limits.handleLoss())
    // Limits and LogEndJournal handle damage to these journals themselves, and a failure to save
    // them must not fail a sync.
    const quiet = { files, checkOpen() {}, syncLater() {}, onProblem() {} }
    this.#limits = new Limits(new FileJournal('settings', quiet))

    this.#context = {
      ...options,
      feed: name,
      files,
      limits: this.#limits,
      syncMs: options.memory ? 0 : options.syncMs,
      segmentBytes: () => segmentBytesOf(this.bytesMax, this.#logSet.size),
      now: () => this.#now(),
      drawName: () => bytesToName(lyre.randomBytes(NAME_BYTES)),
      // Do not call onChange() while opening, because the caller of openStore() does not have the
      // store yet.
      onChange: (logId) => this.#writeBatcher !== undefined && options.onChange(logId),
    }
    this.#logEnds = new LogEndJournal(new FileJournal('tips', quiet), this.#context)
  }

  get bytesMax(): number {
    return this.#logSet.bytesMax
  }

  get sparesUnread(): boolean {
    return this.#logSet.sparesUnread
  }

  get awaitsReader(): boolean {
    return this.#logSet.awaitsReader
  }

  get time(): number {
    return this.#now().time
  }

  get stamp(): Stamp {
    return this.#now()
  }

  get waitingCount(): number {
    return this.#writeBatcher.waitingCount
  }

  get isPinned(): boolean {
    return this.#logSet.isPinned
  }

  get limits(): Limits {
    return this.#limits
  }

  isBlocked(): Promise<boolean> {
    return this.#logSet.isBlocked()
  }

  async hasFreeSpace(): Promise<boolean> {
    const space = await this.#context.files.space().catch(() => undefined)
    return space !== undefined && space.freeBytes >= this.#context.segmentBytes()
  }

  endangered(): LogSummary[] {
    return this.#logSet.endangered()
  }

  async open(given: GivenLimits): Promise<void> {
    const context = this.#context
    const states = await recoverLogs(context)
    const stamps = states.map(({ stamp }) => stamp)
    const saved = await this.journal('clock').load()
    if (saved !== undefined) stamps.push(readStamp(new Reader(saved, 'storage.md 6.1')))
    this.#timeOffset = timeOffsetOf(stamps, this.#now())
    this.#clockSavedAt = this.#now().time
    this.#logSet = new LogSet(context, await this.#logEnds.check(states, this.#name))
    this.#tipSegment = this.#logSet.own?.segments.at(-1)
    const charge = this.#logSet.logs.reduce((sum, log) => sum + log.charge, 0)
    if (!(await this.#limits.load(given, charge, this.#name))) {
      const meanwhile = given.whenFull ? '' : '; until it gets whenFull, it deletes no unread entry'
      const text = `the feed ${this.#name} has lost its limits, because ${context.files.pathOf('settings-*')} are damaged or missing: give bytesMax, keepMs and whenFull (--max, --keep, --when-full) again${meanwhile}`
      context.onProblem({ kind: 'damage', text })
    }
    await this.#saveLimits()
    await this.#logSet.measure()
    if (this.#limits.isChosen) {
      await this.#attempt('delete old entries', () => this.#logSet.trim(this.bytesMax))
    }
    await this.#expire()
    const writer = this.#writer
    const wall = () => this.#clock.wall()
    this.#writeBatcher = new WriteBatcher(this.#logSet, { ...context, writer, wall })
  }

  logs(): readonly LogSummary[] {
    return this.#logSet.logs.map(({ summary }) => summary)
  }

  log(id: string): LogSummary | undefined {
    return this.#logSet.get(id)?.summary
  }

  logsOf(origin: string): LogSummary[] {
    return this.#logSet.of(origin).map(({ summary }) => summary)
  }

  ownLogs(): LogSummary[] {
    return this.#logSet.ownLogs.map(({ summary }) => summary)
  }

  unsyncedOf(origin: string): Range[] {
    return unite(this.#logSet.of(origin).flatMap(({ unsyncedRange }) => unsyncedRange ?? []))
  }

  append(entry: Entry): ReturnType<Store['append']> {
    try {
      this.#checkOpen()
      this.#checkSize(entry)
    } catch (error) {
      return Promise.reject(error)
    }
    this.#stepSoon()
    return this.#writeBatcher.append(entry)
  }

  #checkSize({ value: { length } }: Entry): void {
    const { bytesMax } = this
    if (length <= bytesMax / 4) return
    throw new UsageError(
      `an entry of ${length} bytes needs a bytesMax of at least ${4 * length}, but the feed ${this.#name} has ${bytesMax}`,
    )
  }

  async keep(origin: string, writer: string, batch: Batch): Promise<void> {
    this.#checkOpen()
    this.#stepSoon()
    await this.#writeBatcher.keep(origin, writer, batch)
  }

  async read(logId: string, from: number, bytesMax: number): Promise<Excerpt> {
    const excerpt = await this.#withLog(logId, async (log) => {
      const batches = await readBatches(log, from, bytesMax, this.#context.now)
      const [batch] = batches
      const epochRange = batch
        ? (rangeAt(log.epochRanges, from) ?? epochRangeOf(batch))
        : await findEpochRange(log, from)
      return { epochRange, batches }
    })
    return excerpt ?? { epochRange: undefined, batches: [] }
  }

  epochRangeAt(logId: string, number: number): Promise<EpochRange | undefined> {
    return this.#withLog(logId, (log) => findEpochRange(log, number))
  }

  journal(name: string): FileJournal {
    const checkOpen = () => this.#checkOpen()
    const syncLater = () => this.#syncLater()
    const journal =
      this.#journals.get(name) ?? new FileJournal(name, { ...this.#context, checkOpen, syncLater })
    this.#journals.set(name, journal)
    return journal
  }

  async journalNames(): Promise<string[]> {
    const files = await this.#context.files.list()
    return [...new Set(files.flatMap((file) => parseJournalFile(file) ?? []))]
  }

  async sync(): Promise<void> {
    this.#checkOpen()
    await this.#sync()
  }

  endBuffering(): void {
    if (this.#context.syncMs === 0 || this.#closed !== undefined) return
    this.#context.syncMs = 0
    this.#syncTimer.clear()
    this.#syncLater()
  }

  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    this.#syncTimer.close()
    this.#expiryTimer.close()
    try {
      // Save the clock first, while the journal still accepts writes.
      await this.#saveClock(EXPIRY_MS_MIN)
      await this.#sync()
      const { own, logs } = this.#logSet
      const copies = logs.filter(({ isOwn }) => !isOwn)
      await this.#logEnds.save(own, copies)
      if (this.#limits.isChanged) await this.#saveLimits()
    } finally {
      await this.#logEnds.idle()
      await this.#reads.idle()
      await this.#context.files.close()
    }
  }

  #checkOpen(): void {
    if (this.#closed !== undefined) throw new UsageError(`the feed ${this.#name} is closed`)
  }

  #now(): Stamp {
    const uptime = Math.floor(this.#clock.uptime())
    const boot = this.#clock.bootId().slice(0, 2 * NAME_BYTES)
    return { boot, uptime, time: Math.max(0, uptime + this.#timeOffset) }
  }

  async #withLog<Result>(
    id: string,
    act: (log: Log) => Promise<Result>,
  ): Promise<Result | undefined> {
    this.#checkOpen()
    return await this.#reads.take(async () => {
      const log = this.#logSet.get(id)
      return log && (await act(log))
    })
  }

  /**
   * Defers the write, so that callers whose appends have just resolved can append again and share
   * the next fsync.
   */
  #stepSoon(): void {
    if (this.#isStepDue) return
    this.#isStepDue = true
    this.#clock.defer(() => void this.#changes.take(() => this.#step()))
  }

  async #step(): Promise<void> {
    await this.#writeBatcher.step()
    const { own } = this.#logSet
    if (own?.segments.at(-1) !== this.#tipSegment && own?.unsyncedBytes === 0) {
      this.#tipSegment = own.segments.at(-1)
      void this.#logEnds.save(own)
    }
    if (this.#limits.isChanged) await this.#saveLimits()
    this.#isStepDue = false
    if (!this.#writeBatcher.isEmpty) this.#stepSoon()
    if (this.#logSet.unsynced.length > 0) this.#syncLater()
  }

  #syncLater(ms = this.#context.syncMs): void {
    if (!this.#syncTimer.isSet) this.#syncTimer.within(ms)
  }

  /** Flushes all journals and logs, even if some fail, and then rejects with the first error. */
  #sync(): Promise<void> {
    return this.#changes.take(async () => {
      while (!this.#writeBatcher.isEmpty) await this.#writeBatcher.step()
      this.#syncTimer.clear()
      const errors: unknown[] = []
      // Journals come first, so that their file timestamps reach the disk together with the sizes
      // of the segments.
      const note = (error: unknown) => errors.push(error)
      for (const journal of this.#journals.values()) await journal.flush().catch(note)
      for (const log of this.#logSet.unsynced) await this.#logSet.flush(log).catch(note)
      if (this.#limits.isChanged) await this.#saveLimits()
      if (errors.length === 0) return
      this.#syncLater(Math.max(RETRY_MS, this.#context.syncMs))
      throw errors[0]
    })
  }

  /** Deletes the segments that are older than `keepMs`, and schedules the next check. */
  async #expire(): Promise<void> {
    const { keepMs } = this.#limits
    if (keepMs === Number.POSITIVE_INFINITY) return
    await this.#changes.take(() =>
      this.#attempt('delete old entries', async () => {
        const errors: unknown[] = []
        // Continue after an error, because on a full disk, expiring one log can free the space that
        // another needs for its header.
        for (const log of this.#logSet.logs) {
          await this.#logSet.expire(log, keepMs).catch((error: unknown) => errors.push(error))
        }
        if (errors.length > 0) throw errors[0]
      }),
    )
    const ms = Math.min(EXPIRY_MS_MAX, Math.max(EXPIRY_MS_MIN, keepMs / SEGMENTS_PER_LIMIT))
    this.#expiryTimer.within(ms)
  }

  /**
   * Saves the store's clock if no recent record has. Otherwise each reboot would lose the elapsed
   * time, and `keepMs` never be reached.
   */
  async #saveClock(afterMs: number): Promise<void> {
    const { logs } = this.#logSet
    if (!Number.isFinite(this.#limits.keepMs) || logs.every(({ isEmpty }) => isEmpty)) return
    const now = this.#now()
    const savedAt = Math.max(this.#clockSavedAt, ...logs.map(({ changedAt }) => changedAt))
    if (now.time - savedAt < afterMs) return
    this.#clockSavedAt = now.time
    const stamp = writeStamp(new Writer(), now).finish()
    await this.#attempt('save its clock', () => this.journal('clock').save(stamp))
  }

  async #saveLimits(): Promise<void> {
    await this.#attempt('save its limits', () => this.#limits.save())
    if (this.#limits.isChanged) this.#syncLater(RETRY_MS)
  }

  /**
   * Runs a background job. Reports its failure, unless the last attempt failed with the same error
   * code.
   */
  async #attempt(what: string, job: () => Promise<void>): Promise<void> {
    try {
      await job()
      if (this.#failures.delete(what)) this.#context.onProblem({ kind: 'mended', action: what })
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: unknown }
      const isKnown = this.#failures.has(what) && this.#failures.get(what) === code
      this.#failures.set(what, code)
      const text = `the feed ${this.#name} cannot ${what}, and will try again: ${message}`
      if (!isKnown) this.#context.onProblem({ kind: 'disk', text, action: what })
    }
  }
}
