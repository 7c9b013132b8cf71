// The logs of a store, and the deletions that keep them within its limits. Callers must serialize
// changes.

import { SetMap } from '../../../../protocol/base/set-map.ts'
import type { Batch } from '../../../../protocol/feeds/batch.ts'
import { ageAt } from '../../../../protocol/feeds/entry-ages.ts'
import { countOf, intersect, type Range, subtract } from '../../../../protocol/feeds/ranges.ts'
import { unreachedOf } from '../../../../protocol/feeds/reader-progress.ts'
import {
  BYTES_DEFAULT,
  BYTES_READERLESS,
  bytesOnFullDisk,
  chooseVictim,
  LOGS_MAX,
} from '../../../../protocol/feeds/retention.ts'
import { bytesOfBatch, isNext } from '../../../../protocol/feeds/segment.ts'
import { codeOf, reserveOf } from '../../kit.ts'
import { FeedFullError, isDiskFull } from '../errors.ts'
import { Log, type LogContext, type LogState, type Segment } from './log.ts'
import { newestOf } from './segment-reader.ts'
import type { LogSummary, StoreOptions } from './types.ts'

/** The most bytes, across all logs, that may be buffered in memory until the next sync. */
const UNSYNCED_BYTES_MAX = 1_024 * 1_024
/** Entries beyond this share of `bytesMax` or `keepMs` are endangered. */
const SAFE_SHARE = 3 / 4

/** What a set of logs needs from its store. */
export interface LogSetContext
  extends LogContext,
    Pick<StoreOptions, 'readOf' | 'knowsReader' | 'progressOf' | 'describeLag' | 'origins'> {
  readonly feed: string
  /** `Store.endBuffering()` sets it to 0. */
  syncMs: number
  readonly drawName: () => string
}

/** Identifies the writer of a set of batches. */
export type Source = Pick<LogState, 'origin' | 'writer' | 'isOwn'>

/** All logs of one feed on one node. */
export class LogSet {
  readonly #context: LogSetContext
  readonly #byId = new Map<string, Log>()
  readonly #byOrigin = new SetMap<string, Log>()
  readonly #own = new Set<Log>()
  /** The logs that were written since their last flush(). */
  readonly #written = new Set<Log>()
  #charge = 0
  /**
   * The free space beyond twice the reserve. Undefined in memory, and while it is of no concern.
   */
  #roomBytes: number | undefined
  /** The size at the opening, or when a reader was last known. Forgetting it deletes nothing. */
  #heldBytes: number
  /** For each own log, the last entry that is near `keepMs`. */
  readonly #agedUpTo = new WeakMap<Log, number>()

  constructor(context: LogSetContext, states: readonly LogState[]) {
    this.#context = context
    for (const state of states) this.#list(this.#create(state))
    this.#heldBytes = this.#charge
  }

  get logs(): readonly Log[] {
    return [...this.#byId.values()]
  }

  get size(): number {
    return this.#byId.size
  }

  get ownLogs(): Log[] {
    return [...this.#own]
  }

  /** The logs with buffered bytes. */
  get unsynced(): Log[] {
    return [...this.#written].filter(({ unsyncedBytes }) => unsyncedBytes > 0)
  }

  get(id: string): Log | undefined {
    return this.#byId.get(id)
  }

  of(origin: string): Log[] {
    return this.#byOrigin.get(origin)
  }

  /** The log that this node appends to. Undefined if the next append starts a new origin. */
  get own(): Log | undefined {
    const { origins } = this.#context
    return this.ownLogs.find(
      ({ tip, origin }) => tip !== undefined && (origins?.has(origin) ?? true),
    )
  }

  /** See `Store.sparesUnread`. */
  get sparesUnread(): boolean {
    return this.#roomBytes !== undefined
  }

  /** See `Store.awaitsReader`. */
  get awaitsReader(): boolean {
    return this.sparesUnread && !this.#context.limits.keepsUnread && !this.#knowsReader
  }

  /** A store that has grown only by unread entries has never had a higher limit. */
  get bytesMax(): number {
    const { bytesMax, keepsUnread } = this.#context.limits
    return this.sparesUnread && !keepsUnread ? BYTES_DEFAULT : bytesMax
  }

  get #knowsReader(): boolean {
    return this.#context.knowsReader?.() ?? false
  }

  /** Whether the store exceeds its default limit on a nearly full disk. */
  get #isCrowded(): boolean {
    return this.#roomBytes !== undefined && this.#roomBytes <= 0 && this.#charge > this.bytesMax
  }

  /** Measures the disk if the store is near a default limit. A failure keeps the last result. */
  async measure(): Promise<void> {
    const { limits, files } = this.#context
    const isNear = this.#charge > BYTES_DEFAULT / 2 || this.size >= LOGS_MAX
    if (limits.isChosen || !isNear || (await files.isVolatile())) return
    const space = await files.space().catch(() => undefined)
    this.#roomBytes = space
      ? space.freeBytes - 2 * reserveOf(space.totalBytes)
      : (this.#roomBytes ?? Number.POSITIVE_INFINITY)
  }

  /** See `Store.isBlocked()`. */
  async isBlocked(): Promise<boolean> {
    if (!this.#isCrowded || this.#replaceable() !== undefined) return false
    await this.measure()
    return this.#isCrowded
  }

  get isPinned(): boolean {
    return this.ownLogs.some((log) => this.#isPinned(log))
  }

  /**
   * Adds consecutive batches to the log that they continue, or to a new one.
   * @throws FeedFullError; the errors of the disk.
   */
  async add(source: Source, batches: readonly Batch[]): Promise<void> {
    const { feed, limits, segmentBytes, syncMs, drawName, now, onChange } = this.#context
    const { bytesMax } = this
    const [batch] = batches as [Batch]

    const isContinued = ({ isOwn, tip }: Log) => isOwn === source.isOwn && tip && isNext(batch, tip)
    const known = this.of(source.origin).find(isContinued)

    const bytes = batches.reduce((sum, each) => sum + bytesOfBatch(each), 0)
    await this.#makeRoom(bytesMax - Math.min(bytes, segmentBytes()), known)
    // Unread copies do not give way while they are spared, so they must not block own entries.
    const charge = (): number => (this.sparesUnread ? chargeOf(this.ownLogs) : this.#charge)
    const isFull = (): boolean =>
      source.isOwn && limits.keepsUnread && charge() + bytes > bytesMax && this.isPinned
    // Trim again for the full size, because an entry can be larger than a segment, and there may
    // still be copies to evict.
    if (isFull()) await this.#makeRoom(bytesMax - bytes, known)
    if (isFull()) {
      const lag = this.#context.describeLag?.()
      const advice = 'start a reader with a state folder, or raise bytesMax (--max)'
      throw new FeedFullError(
        `the feed ${feed} is full of unread entries${lag ? `, because ${lag}` : `: ${advice}`}`,
      )
    }
    if (this.#isCrowded && (await this.isBlocked()))
      throw new FeedFullError(`the disk is nearly full, and ${this.#explainUnread()}`)
    if (!source.isOwn && known === undefined) await this.#admitWriter()

    const empty = { since: batch.first, epochRanges: [], damaged: [], segments: [] }
    const log = known ?? this.#create({ ...source, ...empty, id: drawName(), stamp: now() })
    const waiting = this.unsynced.reduce((sum, { unsyncedBytes }) => sum + unsyncedBytes, bytes)
    const mayWait = syncMs > 0 && waiting <= UNSYNCED_BYTES_MAX
    const newest = log.segments.at(-1)
    await this.#retryOnFullDisk(log, bytes, () => log.add(source.writer, batches, mayWait))
    if (known === undefined) this.#list(log)
    if (log.unsyncedBytes > 0) this.#written.add(log)

    // Ignore a failed trim, because the batches are already stored. The next call reports the
    // failure.
    const hasRolled = newest !== log.segments.at(-1)
    if (hasRolled) await this.measure()
    await this.#makeRoom(this.bytesMax, log).catch(() => {})
    if (hasRolled && this.#isCrowded) await this.#keepReserve().catch(() => {})
    if (this.awaitsReader) await this.#limitWait().catch(() => {})
    else this.#heldBytes = this.#charge
    onChange(log.id)
  }

  /** Like trim(), but it leaves the unread entries that are spared (storage.md, section 7). */
  async #makeRoom(bytesMax: number, spared: Log | undefined): Promise<void> {
    if (!this.sparesUnread) return await this.trim(bytesMax, spared)
    await this.#dropWhile(bytesMax, (log, last) => this.#countUnread(log, last) === 0)
    await this.trim(Number.POSITIVE_INFINITY, spared, (log, last) => this.#isDelivered(log, last))
  }

  /** Deletes finished segments until the logs fit into `bytesMax`, from the largest log first. */
  async #dropWhile(bytesMax: number, mayLose: (log: Log, last: number) => boolean): Promise<void> {
    for (const log of this.#charge > bytesMax ? this.#bySize() : []) {
      while (this.#charge > bytesMax && log.segments.length > 1 && mayLose(log, lastOfOldest(log)))
        await log.dropOldest()
    }
  }

  /** @throws FeedFullError if a further log would end one that no reader has had. */
  async #admitWriter(): Promise<void> {
    if (!this.sparesUnread || this.size < LOGS_MAX) return
    const { own } = this
    const mayEnd = (log: Log): boolean =>
      log !== own && !this.#isPinned(log, log.span.last) && this.#isDelivered(log, log.span.last)
    if (this.logs.some(mayEnd)) return
    const why = this.#explainUnread('give each writer a state folder')
    throw new FeedFullError(`there is no room for more than ${LOGS_MAX} writers, and ${why}`)
  }

  /** Deletes one old segment for a new one on a nearly full disk (storage.md, section 7). */
  async #keepReserve(): Promise<void> {
    const log = this.#replaceable()
    if (log === undefined) return
    const count = this.#countWanted(log, lastOfOldest(log))
    await log.dropOldest()
    if (count > 0) this.#context.onProblem({ kind: 'crowded', writer: log.summary.writer, count })
  }

  /** The largest log whose oldest segment may give way on a nearly full disk. */
  #replaceable(): Log | undefined {
    return this.#bySize().find(
      (log) => !log.isEmpty && !this.#isPinned(log) && this.#isDelivered(log, lastOfOldest(log)),
    )
  }

  /** Bounds what waits for a reader (storage.md, section 7). */
  async #limitWait(): Promise<void> {
    let count = 0
    await this.#dropWhile(Math.max(BYTES_READERLESS, this.#heldBytes), (log, last) => {
      if (!this.#isDelivered(log, last)) count += countOf(heldUpTo(log, last))
      return true
    })
    if (count > 0) this.#context.onProblem({ kind: 'readerless', count })
  }

  #explainUnread(remedy = 'free the disk'): string {
    const { feed, describeLag } = this.#context
    const lag =
      describeLag?.(remedy) ??
      `it knows no reader with a state folder: start one, ${remedy}, or set a low bytesMax (--max)`
    return `the feed ${feed} keeps its unread entries, because ${lag}`
  }

  /** The largest log comes first. */
  #bySize(): Log[] {
    return this.logs.toSorted((one, other) => other.charge - one.charge)
  }

  /** The size of the segments that a known reader lacks or, without one, that no reader has had. */
  #unreadBytesOf({ segments, span, summary }: Log): number {
    const unread = subtract(summary.ranges, this.#context.readOf(summary))
    const readers = this.#knowsReader ? [] : (this.#context.progressOf?.(summary) ?? [])
    return segments.reduce((sum, { first, size }, index) => {
      const last = (segments[index + 1]?.first ?? span.last + 1) - 1
      const lacking = unreachedOf(intersect(unread, [{ first, last }]), readers)
      return lacking.length > 0 ? sum + size : sum
    }, 0)
  }

  /** Writes and fsyncs the buffered bytes of a log. */
  async flush(log: Log): Promise<void> {
    // The log may have been evicted to free space for another.
    if (this.#byId.has(log.id)) await this.#retryOnFullDisk(log, 0, () => log.flush())
    this.#written.delete(log)
    if (!log.isOwn) this.#context.onChange(log.id)
  }

  /**
   * Deletes segments until all logs together fit into `bytesMax`.
   * @param spared a log that must not be deleted entirely.
   * @param mayLose whether a log may lose its entries up to `last`, by dropping its oldest segment
   *   or (`isWhole`) the whole log.
   */
  async trim(
    bytesMax: number,
    spared?: Log,
    mayLose = (_log: Log, _last: number, _isWhole: boolean): boolean => true,
  ): Promise<void> {
    const mayGo = (log: Log, last: number, isWhole: boolean) =>
      !this.#isPinned(log, last) && mayLose(log, last, isWhole)
    while (this.#charge > bytesMax || this.size > LOGS_MAX) {
      const { own } = this
      const victim = chooseVictim(this.logs, bytesMax, {
        mayShrink: (log) => mayGo(log, lastOfOldest(log), false),
        mayEnd: (log) => log !== own && log !== spared && mayGo(log, log.span.last, true),
        isRead: (log) => this.#countUnread(log, log.span.last) === 0,
      })
      if (victim === undefined) return
      await (victim.isWhole ? this.#end(victim.log) : victim.log.dropOldest())
    }
  }

  /** Deletes a log's oldest segments as long as all their batches are at least `keepMs` old. */
  async expire(log: Log, keepMs: number): Promise<void> {
    if (log.isOwn && !this.#context.limits.keepsUnread)
      await this.#findAged(log, SAFE_SHARE * keepMs)
    while (!log.isEmpty && !this.#isPinned(log)) {
      const newest = await newestOf(log, log.segments[0] as Segment)
      if (newest !== undefined && ageAt(newest, this.#context.now()).ms < keepMs) return
      await log.dropOldest()
    }
  }

  /** See `Store.endangered()`. */
  endangered(): LogSummary[] {
    const { keepMs, keepsUnread } = this.#context.limits
    const { sparesUnread } = this
    const spared = sparesUnread ? this.logs : []
    const unreadBytes = spared.reduce((sum, log) => sum + this.#unreadBytesOf(log), 0)
    if (unreadBytes > SAFE_SHARE * BYTES_DEFAULT) return spared.map(({ summary }) => summary)

    const { bytesMax } = this
    const charge = this.#charge
    const isNear = !sparesUnread || keepsUnread
    if (charge <= SAFE_SHARE * bytesMax && keepMs === Number.POSITIVE_INFINITY) return []

    return this.ownLogs.flatMap((log) => {
      // Copies make room first, down to half of the limit.
      let excess = log.charge - SAFE_SHARE * Math.max(bytesMax / 2, bytesMax - charge + log.charge)
      let last = this.#agedUpTo.get(log) ?? 0
      for (const segment of log.segments) {
        if (excess <= 0 || !isNear) break
        excess -= segment.size
        last = Math.max(last, log.endOf(segment) - 1)
      }
      return last === 0
        ? []
        : { ...log.summary, ranges: intersect(log.summary.ranges, [{ first: 1, last }]) }
    })
  }

  async #findAged(log: Log, ageMs: number): Promise<void> {
    for (const segment of log.segments) {
      const last = log.endOf(segment) - 1
      if (last <= (this.#agedUpTo.get(log) ?? 0)) continue
      const newest = await newestOf(log, segment)
      if (newest === undefined || ageAt(newest, this.#context.now()).ms < ageMs) return
      this.#agedUpTo.set(log, last)
      this.#context.onChange(log.id)
    }
  }

  #create(state: LogState): Log {
    return new Log(this.#context, state, (bytes) => {
      this.#charge += bytes
    })
  }

  #list(log: Log): void {
    this.#byId.set(log.id, log)
    this.#byOrigin.add(log.origin, log)
    if (log.isOwn) this.#own.add(log)
  }

  #unlist(log: Log): void {
    this.#byId.delete(log.id)
    this.#byOrigin.delete(log.origin, log)
    for (const logs of [this.#own, this.#written]) logs.delete(log)
  }

  #countUnread(log: Log, last: number): number {
    return countOf(subtract(heldUpTo(log, last), this.#context.readOf(log.summary)))
  }

  /**
   * Like #countUnread(), but without a known reader, entries that a reader has had count as read.
   */
  #countWanted(log: Log, last: number): number {
    return !this.#knowsReader && this.#isDelivered(log, last) ? 0 : this.#countUnread(log, last)
  }

  /** Whether each entry up to a number has reached at least one reader. */
  #isDelivered(log: Log, last: number): boolean {
    const { readOf, progressOf } = this.#context
    const unread = subtract(heldUpTo(log, last), readOf(log.summary))
    return unreachedOf(unread, progressOf?.(log.summary) ?? []).length === 0
  }

  /** Whether entries up to a number must not be deleted (storage.md 7.3). */
  #isPinned(log: Log, last?: number): boolean {
    if (!log.isOwn || !this.#context.limits.keepsUnread) return false
    return this.#countUnread(log, last ?? lastOfOldest(log)) > 0
  }

  async #end(log: Log): Promise<void> {
    const { onChange, onProblem } = this.#context
    const { writer } = log.summary
    const count = this.#countWanted(log, log.span.last)
    await log.end()
    this.#unlist(log)
    if (count > 0) onProblem({ kind: 'dropped', writer, count })
    onChange(log.id)
  }

  /** On a full disk, deletes old entries and tries again, while some may go (storage.md 7.4). */
  async #retryOnFullDisk(log: Log, bytes: number, write: () => Promise<void>): Promise<void> {
    const { files, limits, onProblem } = this.#context
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await write()
      } catch (error) {
        if (!isDiskFull(error)) throw error
        const isVolatile = await files.isVolatile()
        if (isVolatile && isRetry) throw error

        const before = this.#charge
        const bytesMax = bytesOnFullDisk(before, bytes + log.unsyncedBytes)
        const floor = isVolatile ? Math.max(before, limits.fullBytes) / 2 : Number.POSITIVE_INFINITY
        await this.#shrink(bytesMax, floor, log).catch(() => {})
        if (this.#charge >= before) throw this.#explainFullDisk(error as Error)
        limits.handleFullDisk(before)
        onProblem({ kind: 'shrunk', bytes: before })
      }
    }
  }

  /** Deletes entries down to `bytesMax`, but unread ones only while `floor` bytes remain. */
  async #shrink(bytesMax: number, floor: number, spared: Log): Promise<void> {
    const isRead = (log: Log, last: number): boolean =>
      !this.#isPinned(log, last) && this.#countWanted(log, last) === 0
    const restOf = (log: Log, isWhole: boolean): number =>
      this.#charge - (isWhole ? log.charge : (log.segments[0] as Segment).size)
    const mayLose = (log: Log, last: number, isWhole: boolean): boolean =>
      // Keep a log's last segment, because dropping it means writing a header first, and the disk
      // has no space for that.
      (isWhole || log.segments.length > 1) && (restOf(log, isWhole) >= floor || isRead(log, last))
    await this.#dropWhile(bytesMax, isRead)
    await this.trim(bytesMax, spared, mayLose)
  }

  /** Keeps the code of the disk's error, and names the readers that lack entries. */
  #explainFullDisk(error: Error): Error {
    if (this.logs.every((log) => this.#countWanted(log, log.span.last) === 0)) return error
    const code = codeOf(error)
    const message = `the disk is full (${code}), and ${this.#explainUnread()}`
    return Object.assign(new Error(message, { cause: error }), { code })
  }
}

function heldUpTo({ summary }: Log, last: number): Range[] {
  return intersect(summary.ranges, [{ first: 1, last }])
}

function chargeOf(logs: readonly Log[]): number {
  return logs.reduce((sum, { charge }) => sum + charge, 0)
}

function lastOfOldest(log: Log): number {
  const [oldest] = log.segments
  return oldest === undefined ? 0 : log.endOf(oldest) - 1
}
