// The problems and counters of one feed.

import { isObject } from '../../../protocol/base/plain-data.ts'
import { BYTES_READERLESS } from '../../../protocol/feeds/retention.ts'
import {
  formatSize,
  logFailure,
  type MetricSource,
  quoted,
  type ResettableTimer,
  type Scope,
  type StallDetector,
  UsageError,
  usageWarningsOf,
} from '../kit.ts'
import { ASIDE_BYTES_MAX } from './aside-store.ts'
import { FeedFullError, isDiskFull } from './errors.ts'
import type { Store, StoreProblem } from './store/types.ts'
import type { FeedEntry, FeedGap, FeedStatus } from './types.ts'

/** How often a full feed checks whether it has room again. */
const FULL_CHECK_MS = 5_000
const DAY_MS = 86_400_000
/** The action of a keeper, for handleSuccess(). */
export const STORE_COPY = 'store a copy'

/** What a reader does with the entries that its schema refuses. */
const FATES = {
  skipped: 'skips',
  saved: 'saves in the files invalid-*.ndjson',
} as const

type InvalidFate = keyof typeof FATES

/** Reports the problems and metrics of a feed to its node. */
export class FeedReports {
  readonly entries = { appended: 0, read: 0, kept: 0, expired: 0, missed: 0 }
  readonly feed: string
  readonly reads: StallDetector
  /** The store, once it is open. */
  room: Pick<Store, 'isPinned' | 'isBlocked' | 'hasFreeSpace'> | undefined
  readonly #fullTimer: ResettableTimer
  readonly #diskTimer: ResettableTimer
  readonly #appends: StallDetector
  readonly #scope: Scope
  /** The topics of the problems about writers that the reader has paused. */
  readonly #pauses = new Set<string>()
  /** By writer, how many entries the reader has set aside since it last counted them all. */
  readonly #asideCounts = new Map<string, number>()
  #refusedCount = 0

  constructor(scope: Scope, feed: string) {
    this.#scope = scope
    this.feed = feed
    this.#fullTimer = scope.timer(() => void this.#checkFull())
    this.#diskTimer = scope.timer(() => void this.#checkDisk())
    const progressOf = (code: string, text: string) => scope.progress({ code, subject: feed, text })
    this.#appends = progressOf(
      'append-stuck',
      `the disk does not store the entries of the feed ${feed}: check the disk`,
    )
    this.reads = progressOf(
      'reader-stuck',
      `the reader of the feed ${feed} does not finish its entry: give each wait in its handler a time limit`,
    )
  }

  /** A background disk operation has failed, and there is no caller to get the error. */
  handleFailure(action: string, error: unknown): void {
    const text = `the feed ${this.feed} cannot ${action}, and will try again: ${(error as Error).message}`
    this.#scope.raise('feed-unwritten', text, { subject: this.feed, topic: action })
  }

  /** A disk operation has succeeded, which clears an earlier failure of it. */
  handleSuccess(action: string): void {
    this.#scope.settle('feed-unwritten', action)
  }

  /** Also reports a failed append() as a problem, because its caller might only log the error. */
  watchAppend<Result, Next>(
    appending: Promise<Result>,
    stored: (result: Result) => Next,
  ): Promise<Next> {
    this.#appends.begin()
    const succeed = (result: Result): Next => {
      this.#appends.end()
      this.handleSuccess('append')
      if (this.#fullTimer.isSet) this.#scope.settle('feed-full', this.feed)
      return stored(result)
    }
    return appending.then(succeed, this.#failAppend)
  }

  readonly #failAppend = (error: unknown): never => {
    this.#appends.end()
    if (error instanceof FeedFullError) this.#handleFull(error)
    else if (!(error instanceof UsageError)) {
      const text = `the feed ${this.feed} cannot store new entries: ${(error as Error).message}`
      this.#scope.note('feed-unwritten', text, { subject: this.feed, topic: 'append' })
      if (isDiskFull(error)) this.#diskTimer.within(FULL_CHECK_MS)
    }
    throw error
  }

  /** The store of a keeper has refused a copy. */
  handleRefusedCopy(error: unknown): void {
    if (error instanceof FeedFullError) this.#handleFull(error)
    else this.handleFailure(STORE_COPY, error)
    if (isDiskFull(error)) this.#diskTimer.within(FULL_CHECK_MS)
  }

  #handleFull({ message }: FeedFullError): void {
    this.#scope.raise('feed-full', message, { subject: this.feed, topic: this.feed })
    this.#fullTimer.within(FULL_CHECK_MS)
  }

  /** These two checks end a problem even if no further entry comes. */
  async #checkFull(): Promise<void> {
    const isFull = this.room?.isPinned || (await this.room?.isBlocked())
    if (isFull) this.#fullTimer.within(FULL_CHECK_MS)
    else this.#scope.settle('feed-full', this.feed)
  }

  async #checkDisk(): Promise<void> {
    if (!(await this.room?.hasFreeSpace())) return this.#diskTimer.within(FULL_CHECK_MS)
    for (const action of ['append', STORE_COPY]) this.handleSuccess(action)
  }

  handleStoreProblem(problem: StoreProblem): void {
    const subject = this.feed
    const scope = this.#scope
    if (problem.kind === 'damage') this.handleDamage(problem.text, '')
    else if (problem.kind === 'disk') {
      scope.emitWarning('feed-unwritten', problem.text, { topic: '' })
      scope.note('feed-unwritten', problem.text, { subject, topic: problem.action })
    } else if (problem.kind === 'shrunk') {
      const text = `the disk is full at ${problem.bytes} bytes of the feed ${subject}, which has deleted its oldest entries: free the disk, or lower bytesMax (--max)`
      scope.emitWarning('feed-shrunk', text, { topic: subject, quietMs: DAY_MS })
      scope.lose('feed-shrunk', 1, () => text, { subject, severity: 'warning' })
    } else if (problem.kind === 'crowded') {
      const textOf = (sum: number): string =>
        `the disk is nearly full, so the feed ${subject} has deleted ${sum} entries that one of its readers still lacked, the last of ${problem.writer}: start its readers, forget those that will not return, or free the disk`
      scope.emitWarning('feed-dropped', textOf(problem.count), { topic: `${subject} disk` })
      scope.lose('feed-dropped', problem.count, textOf, { subject, topic: 'disk' })
    } else if (problem.kind === 'readerless') {
      const textOf = (sum: number): string =>
        `the feed ${subject} knows no reader with a state folder, and has deleted ${sum} entries beyond ${formatSize(BYTES_READERLESS)}: start a reader, or set bytesMax (--max)`
      scope.emitWarning('feed-dropped', textOf(problem.count), { topic: `${subject} readerless` })
      scope.lose('feed-dropped', problem.count, textOf, { subject, topic: `${subject} readerless` })
    } else if (problem.kind === 'dropped') {
      const textOf = (sum: number) =>
        `the feed ${subject} has no room for more writers, and has deleted ${sum} unread entries, the last of ${problem.writer}: start its readers, raise bytesMax (--max), or give each writer a state folder`
      scope.emitWarning('feed-dropped', textOf(problem.count), { topic: subject })
      scope.lose('feed-dropped', problem.count, textOf, { subject })
    } else this.handleSuccess(problem.action)
  }

  handleDroppedReader(name: string): void {
    const text = `the feed ${this.feed} knows too many readers, and no longer keeps entries for ${name}: forget the readers that will not return`
    this.#scope.emitWarning('feed-dropped', text, { topic: `${this.feed} readers` })
    this.#scope.lose('feed-dropped', 1, () => text, { subject: this.feed, topic: 'readers' })
  }

  /** Warns of readers that may belong to a replaced device or to its successor. */
  handleUncertainReaders(readers: readonly string[]): void {
    const { feed } = this
    const text = `the feed ${feed} cannot tell whether these readers belong to a replaced device or to its successor, and keeps entries for them: ${readers.join(', ')}. If one stays absent in lyre feed status, run: lyre feed forget ${quoted(feed)} ID`
    this.#scope.warn('feed-waiting', text, { subject: feed, severity: 'warning' })
  }

  /**
   * Reports that the read position tracks too many writers, and has evicted one that may return.
   */
  handleDroppedWriter(): void {
    const textOf = (sum: number): string =>
      `the reader of the feed ${this.feed} knows too many writers, and has forgotten ${sum}, whose entries may come again: give each writer a state folder, and keep it`
    const topic = `${this.feed} writers`
    this.#scope.emitWarning('feed-dropped', textOf(1), { topic, quietMs: DAY_MS })
    this.#scope.lose('feed-dropped', 1, textOf, { subject: this.feed, topic, severity: 'warning' })
  }

  /** Warns that fetched() is waiting for entries that a keeper has copied and then deleted. */
  handleShortKeeper(name: string): void {
    const text = `the keeper ${name} has deleted entries of the feed ${this.feed} that no other node has fetched: raise bytesMax (--max) or keepMs there, or start a reader`
    this.#scope.warn('feed-waiting', text, { subject: this.feed, topic: `${this.feed} ${name}` })
  }

  /**
   * Warns that read() ends after `idleMs` although some nodes have not said which entries they
   * have.
   */
  handleUnanswered(doubt: string): void {
    const text = `entries of the feed ${this.feed} may remain unread, because ${doubt}: read again later`
    this.#scope.emitWarning('feed-waiting', text, { quietMs: 0 })
  }

  /** Warns that a command ends although a running reader or keeper lacks entries. */
  handleStalledHandOver(text: string): void {
    this.#scope.emitWarning('feed-waiting', text)
  }

  /** Warns that the node is stopping while the read handler is still running. */
  handleCutOff(): void {
    const text = `the node stops before the reader of the feed ${this.feed} has finished its entry, which will come again: give stop() a longer lingerMs, and do not await it in the handler`
    this.#scope.emitWarning('stop-hook-failed', text)
  }

  handleFailedEntry({ id, writer }: FeedEntry, error: unknown): void {
    // `lyre feed read` ends its reading with a symbol.
    if (typeof error === 'symbol') return
    const text = `the handler of the feed ${this.feed} has failed at the entry ${id} of ${writer}, which the next read() passes again. To skip it, begin the handler with: if (entry.id === ${JSON.stringify(id)}) return`
    logFailure(this.#scope.lyre, {
      code: 'entry-failed',
      subject: this.feed,
      itemId: id,
      text,
      error,
    })
    usageWarningsOf(this.#scope.lyre).warn('entry-failed', text, isObject(error) ? error : {}, id)
  }

  handleDamage(text: string, topic: string): void {
    this.#scope.emitWarning('feed-damaged', text, { topic })
    this.#scope.lose('feed-damaged', 1, () => text, { subject: this.feed })
  }

  /** The reader will never get some entries. */
  handleGap({ writer, count, cause }: FeedGap): void {
    const fate =
      cause === 'damage'
        ? 'were lost on its disk'
        : 'were deleted before this node read them: raise bytesMax or keepMs there, or add a keeper'
    const textOf = (sum: number) => `${sum} entries of ${writer} in the feed ${this.feed} ${fate}`
    const topic = `${this.feed} ${writer} ${cause}`
    this.entries.missed += count
    this.#scope.emitWarning('feed-gap', textOf(count), { topic })
    this.#scope.lose('feed-gap', count, textOf, { subject: this.feed, topic })
  }

  /** The read position moves past an entry of a revoked device. */
  handleWithheld(device: string): void {
    const textOf = (sum: number): string => this.#describeWithheld(device, sum)
    const topic = `${this.feed} ${device}`
    this.#scope.lose('feed-withheld', 1, textOf, { subject: this.feed, topic, severity: 'warning' })
  }

  /** @param count how many entries of the revoked device this read() has skipped. */
  warnOfWithheld(device: string, count: number): void {
    this.#scope.emitWarning('feed-withheld', this.#describeWithheld(device, count))
  }

  #describeWithheld(device: string, count: number): string {
    return `the reader of the feed ${this.feed} skips the entries of ${device}, because that device is revoked: ${count} so far. To see them, add --revoked show --peek --from start to lyre feed read, or pass { revoked: 'show', peek: true, from: 'start' } to read()`
  }

  /** The reader has skipped entries that an earlier reader with its name has handled. */
  handleAlreadyDelivered(name: string, count: number): void {
    const textOf = (sum: number): string =>
      `the reader of the feed ${this.feed} has skipped ${sum} ${sum === 1 ? 'entry' : 'entries'} for ${name} that an earlier reader of that name has handled. To see skipped entries, read with peek and from: 'start' (--peek --from start)`
    this.#scope.emitWarning('feed-already-delivered', textOf(count), { quietMs: 0 })
    this.#scope.lose('feed-already-delivered', count, textOf, {
      subject: this.feed,
      severity: 'warning',
    })
  }

  /** The reader takes an entry for its name without knowing whether it was delivered before. */
  handleMayRepeat(name: string, missing: readonly string[]): void {
    const nodes = missing.join(', ')
    const text = `the reader of the feed ${this.feed} is new, and has no answer from ${nodes} about earlier readers named ${name}. If it is the first, all is well. If it replaces one, it may repeat entries: next time, start writers and keepers first`
    this.#warnOfRepeat(text, `${this.feed} ${nodes}`)
  }

  /** The reader takes an entry that was handled under its name after its position began. */
  handleRepeat(name: string): void {
    const text = `the reader of the feed ${this.feed} repeats entries that were already handled under the name ${name}: its state folder was restored from a backup, or a second reader has that name. A reader with an empty state folder skips such entries`
    this.#warnOfRepeat(text, this.feed)
  }

  #warnOfRepeat(text: string, topic: string): void {
    this.#scope.emitWarning('feed-may-repeat', text, { topic, quietMs: DAY_MS })
    this.#scope.lose('feed-may-repeat', 1, () => text, { subject: this.feed, severity: 'warning' })
  }

  /** The reader's `schema` has refused an entry, which will not come again. */
  handleInvalid(writer: string, failure: string, fate: InvalidFate): void {
    const textOf = (sum: number): string => this.#describeInvalid(FATES[fate], writer, sum, failure)
    const topic = `${this.feed} ${writer} ${fate}`
    if (fate === 'skipped') this.entries.missed++
    this.#scope.emitWarning('feed-invalid', textOf(1), { topic })
    this.#scope.lose('feed-invalid', 1, textOf, { subject: this.feed, topic })
  }

  /**
   * The reader has set an entry aside. Nothing is lost, so the problem ends with noteSetAside().
   */
  handleSetAside(writer: string, failure: string): void {
    const sum = (this.#asideCounts.get(writer) ?? 0) + 1
    this.#asideCounts.set(writer, sum)
    this.entries.missed++
    const text = `${this.#describeInvalid('sets aside', writer, sum, failure)}. ${this.#asideAdvice}`
    this.#scope.raise('feed-invalid', text, {
      subject: this.feed,
      topic: this.#asideTopicOf(writer),
    })
  }

  #describeInvalid(verb: string, writer: string, sum: number, failure: string): string {
    return `the reader of the feed ${this.feed} ${verb} entries of ${writer} that its schema refuses, ${sum} so far: ${failure}`
  }

  #asideTopicOf(writer: string): string {
    return `${this.feed} ${writer} set-aside`
  }

  /** The reader has no room for another refused entry, and takes no more from its writer. */
  handlePause(writer: string, failure: string): void {
    const text = `the reader of the feed ${this.feed} has set aside ${formatSize(ASIDE_BYTES_MAX)}, so it pauses ${writer}, which keeps its further entries: correct the schema, or discard entries. It has refused the next one, because ${failure}. ${this.#asideAdvice}`
    const topic = `${this.feed} ${writer} paused`
    this.#pauses.add(topic)
    this.#scope.raise('feed-invalid', text, { subject: this.feed, topic })
  }

  handleResume(): void {
    for (const topic of this.#pauses) this.#scope.clear('feed-invalid', topic)
    this.#pauses.clear()
  }

  /** Replaces the problems about entries that were set aside by one about those that remain. */
  noteSetAside(count: number): void {
    for (const writer of this.#asideCounts.keys())
      this.#scope.settle('feed-invalid', this.#asideTopicOf(writer))
    this.#asideCounts.clear()
    if (count === 0) this.#scope.settle('feed-invalid', this.feed)
    else this.#scope.note('feed-invalid', this.#describeSetAside(count), { subject: this.feed })
  }

  /** Entries of earlier calls of read() stay set aside. */
  warnOfSetAside(count: number): void {
    this.#scope.emitWarning('feed-invalid', this.#describeSetAside(count), { topic: this.feed })
  }

  #describeSetAside(count: number): string {
    return `${count} entries of the feed ${this.feed} stay set aside until the schema accepts them, and commands until a person releases them. ${this.#asideAdvice}`
  }

  /**
   * The reader skips an entry because of its `expiresMs`.
   * @param knownMs the least age that the entry has.
   */
  handleExpired(id: string, writer: string, knownMs: number, expiresMs: number): void {
    this.entries.expired++
    if (knownMs > expiresMs) return
    const text = `the reader of the feed ${this.feed} skips the entry ${id} of ${writer}, and may skip more, because a reboot has hidden whether it is older than its expiresMs: append it again if it is still needed`
    this.#scope.emitWarning('feed-age-unknown', text, { topic: `${this.feed} ${writer}` })
  }

  get #asideAdvice(): string {
    return `See lyre feed aside ${quoted(this.feed)} --state FOLDER`
  }

  /** Warns that `to` is the uuid of no present peer, so that it is treated as a node name. */
  handleUuidAsName(to: string): void {
    const text = `no present peer has the uuid ${to}, so the entry of the feed ${this.feed} waits for a node with that name: for an absent node, give its name`
    this.#scope.emitWarning('feed-waiting', text, { topic: `${this.feed} ${to}` })
  }

  /** Counts and warns of an ignored message, such as one that is unreadable or exceeds a limit. */
  refuse(peer: string, reason: string): void {
    this.#refusedCount++
    const text = `the feed ${this.feed} ignores a message of ${peer}: ${reason}`
    this.#scope.warn('feed-refused', text, { subject: this.feed, topic: '' })
  }

  samples({ bytes, readers }: FeedStatus): ReturnType<MetricSource> {
    const { feed } = this
    // If several readers share a name, report the largest backlog.
    const backlogs = new Map(readers.toReversed().map(({ name, backlog }) => [name, backlog]))
    return {
      lyre_feed_entries_total: Object.entries(this.entries).map(([outcome, value]) => ({
        labels: { feed, outcome },
        value,
      })),
      lyre_feed_bytes: [{ labels: { feed }, value: bytes }],
      lyre_feed_backlog_entries: [...backlogs].map(([reader, value]) => ({
        labels: { feed, reader },
        value,
      })),
      lyre_feed_refused_total: [{ labels: { feed }, value: this.#refusedCount }],
    }
  }
}
