// The logs of a store, and the deletions that keep them within its limits. Callers must serialize
// changes.

import { SetMap } from '../../../../protocol/base/set-map.ts'
import type { Batch } from '../../../../protocol/feeds/batch.ts'
import { ageAt } from '../../../../protocol/feeds/entry-ages.ts'
import { countOf, intersect, subtract } from '../../../../protocol/feeds/ranges.ts'
import { bytesOnFullDisk, chooseVictim, LOGS_MAX } from '../../../../protocol/feeds/retention.ts'
import { bytesOfBatch, isNext } from '../../../../protocol/feeds/segment.ts'
import { codeOf } from '../../kit.ts'
import { FeedFullError } from '../errors.ts'
import { Log, type LogContext, type LogState, type Segment } from './log.ts'
import { newestOf } from './segment-reader.ts'
import type { LogSummary, StoreOptions } from './types.ts'

/** The most bytes, across all logs, that may be buffered in memory until the next sync. */
const UNSYNCED_BYTES_MAX = 1_024 * 1_024
/** Entries beyond this share of `bytesMax` or `keepMs` are endangered. */
const SAFE_SHARE = 3 / 4
const DISK_FULL: readonly unknown[] = ['ENOSPC', 'EDQUOT']

/** What a set of logs needs from its store. */
export interface LogSetContext extends LogContext, Pick<StoreOptions, 'readOf' | 'origins'> {
  readonly feed: string
  readonly syncMs: number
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
  /** For each own log, the last entry that is near `keepMs`. */
  readonly #agedUpTo = new WeakMap<Log, number>()

  constructor(context: LogSetContext, states: readonly LogState[]) {
    this.#context = context
    for (const state of states) this.#list(this.#create(state))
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

  get isPinned(): boolean {
    return this.ownLogs.some((log) => this.#isPinned(log))
  }

  /**
   * Adds consecutive batches to the log that they continue, or to a new one.
   * @throws FeedFullError; the errors of the disk.
   */
  async add(source: Source, batches: readonly Batch[]): Promise<void> {
    const { feed, limits, segmentBytes, syncMs, drawName, now, onChange } = this.#context
    const { bytesMax } = limits
    const [batch] = batches as [Batch]

    const isContinued = ({ isOwn, tip }: Log) => isOwn === source.isOwn && tip && isNext(batch, tip)
    const known = this.of(source.origin).find(isContinued)

    const bytes = batches.reduce((sum, each) => sum + bytesOfBatch(each), 0)
    await this.trim(bytesMax - Math.min(bytes, segmentBytes()), known)
    const isFull = (): boolean =>
      source.isOwn && limits.keepsUnread && this.#charge + bytes > bytesMax && this.isPinned
    // Trim again for the full size, because an entry can be larger than a segment, and there may
    // still be copies to evict.
    if (isFull()) await this.trim(bytesMax - bytes, known)
    if (isFull()) {
      throw new FeedFullError(
        `the feed ${feed} is full of unread entries: start a reader with a state folder, or raise bytesMax (--max)`,
      )
    }

    const empty = { since: batch.first, epochRanges: [], damaged: [], segments: [] }
    const log = known ?? this.#create({ ...source, ...empty, id: drawName(), stamp: now() })
    const waiting = this.unsynced.reduce((sum, { unsyncedBytes }) => sum + unsyncedBytes, bytes)
    const mayWait = syncMs > 0 && waiting <= UNSYNCED_BYTES_MAX
    await this.#retryOnFullDisk(log, bytes, () => log.add(source.writer, batches, mayWait))
    if (known === undefined) this.#list(log)
    if (log.unsyncedBytes > 0) this.#written.add(log)

    // Ignore a failed trim, because the batches are already stored. The next call reports the
    // failure.
    await this.trim(bytesMax, log).catch(() => {})
    onChange(log.id)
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
    const { bytesMax, keepMs } = this.#context.limits
    const charge = this.#charge
    if (charge <= SAFE_SHARE * bytesMax && keepMs === Number.POSITIVE_INFINITY) return []

    return this.ownLogs.flatMap((log) => {
      // Copies make room first, down to half of the limit.
      let excess = log.charge - SAFE_SHARE * Math.max(bytesMax / 2, bytesMax - charge + log.charge)
      let last = this.#agedUpTo.get(log) ?? 0
      for (const segment of log.segments) {
        if (excess <= 0) break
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

  #countUnread({ summary }: Log, last: number): number {
    const held = intersect(summary.ranges, [{ first: 1, last }])
    return countOf(subtract(held, this.#context.readOf(summary)))
  }

  /** Whether entries up to a number must not be deleted (storage.md 7.3). */
  #isPinned(log: Log, last?: number): boolean {
    if (!log.isOwn || !this.#context.limits.keepsUnread) return false
    return this.#countUnread(log, last ?? lastOfOldest(log)) > 0
  }

  async #end(log: Log): Promise<void> {
    const { onChange, onProblem } = this.#context
    const { writer } = log.summary
    const count = this.#countUnread(log, log.span.last)
    await log.end()
    this.#unlist(log)
    if (count > 0) onProblem({ kind: 'dropped', writer, count })
    onChange(log.id)
  }

  /**
   * On a full disk, deletes old entries and retries once. Unread ones are deleted only down to half
   * the store (storage.md 7.4).
   */
  async #retryOnFullDisk(log: Log, bytes: number, write: () => Promise<void>): Promise<void> {
    try {
      await write()
    } catch (error) {
      if (!DISK_FULL.includes(codeOf(error))) throw error
      const { limits, onProblem } = this.#context
      const before = this.#charge
      const floor = Math.max(before, limits.fullBytes) / 2
      const restOf = (victim: Log, isWhole: boolean) =>
        this.#charge - (isWhole ? victim.charge : (victim.segments[0] as Segment).size)
      const mayLose = (victim: Log, last: number, isWhole: boolean) =>
        // Keep a log's last segment, because dropping it means writing a header first, and the disk
        // has no space for that.
        (isWhole || victim.segments.length > 1) &&
        (restOf(victim, isWhole) >= floor || this.#countUnread(victim, last) === 0)
      const bytesMax = bytesOnFullDisk(before, bytes + log.unsyncedBytes)
      await this.trim(bytesMax, log, mayLose).catch(() => {})
      if (this.#charge >= before) throw error
      limits.handleFullDisk(before)
      onProblem({ kind: 'shrunk', bytes: before })
      await write()
    }
  }
}

function lastOfOldest(log: Log): number {
  const [oldest] = log.segments
  return oldest === undefined ? 0 : log.endOf(oldest) - 1
}
