// Runs one call of read(): passes entries to the handler, and records the finished ones in the read
// position.
// Spec: feeds.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import type { AsideEntry } from '../../../protocol/feeds/aside-pages.ts'
import { type Batch, type Entry, isOlder } from '../../../protocol/feeds/batch.ts'
import { type Delivery, runsOf } from '../../../protocol/feeds/delivery-buffer.ts'
import type { EpochRange } from '../../../protocol/feeds/epoch-ranges.ts'
import { FEED_PREFIX } from '../../../protocol/feeds/feeds.ts'
import type { ReceivedDelivery } from '../../../protocol/feeds/fetch-scheduler.ts'
import { RANGES_MAX } from '../../../protocol/feeds/field-codecs.ts'
import type { Gap } from '../../../protocol/feeds/gaps.ts'
import {
  type BranchPosition,
  finishedIn,
  handledIn,
  upTo,
} from '../../../protocol/feeds/history-comparison.ts'
import { PositionAge } from '../../../protocol/feeds/position-age.ts'
import { countOf, intersect, type Range, rangeAt, unite } from '../../../protocol/feeds/ranges.ts'
import type { Position } from '../../../protocol/feeds/read-position.ts'
import { Bookmark } from '../../../protocol/feeds/reader-bookmark.ts'
import type { RemoteLog } from '../../../protocol/feeds/remote-log.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import {
  awaitAnswers,
  doubtOf,
  jsonSchemaOf,
  noteDone,
  ResettableTimer,
  UsageError,
} from '../kit.ts'
import { archivedValueOf } from './archived-value.ts'
import { type AsideStore, keyOfEntry } from './aside-store.ts'
import { type ArchivedEntry, bulkOf } from './bulk-handler.ts'
import type { CallStore, FeedContext, HandlerCalls } from './context.ts'
import { FetchDriver } from './fetch-driver.ts'
import { LateEntries } from './late-entries.ts'
import { formatId, type ReadSettings, valueOfEntry } from './options.ts'
import type { PositionFile } from './position-file.ts'
import { type EarlierProgress, Predecessors } from './predecessors.ts'
import { StartPosition, skipToTail } from './start-position.ts'
import type { FeedEntry, FeedGap, FeedWithheld } from './types.ts'
import { WithheldEntries } from './withheld-entries.ts'

/**
 * How often to yield to the event loop. Otherwise a blocking handler would starve heartbeats,
 * signals and saves during a backlog.
 */
const YIELD_MS = 20
/** How long holders have to find the entry `from` on their disks, once all nodes have answered. */
const SEEK_MS = 10_000
/** How often an idle reader checks whether entries are still on their way. */
const BUSY_MS = 100
const TRANSIENT_MAX = 1_024
const HEARD_MAX = 4_096
/** How long a reader waits after its disk has refused an entry that it sets aside. */
const RETRY_MS = 5_000

/** Why the schema has refused an entry. */
interface Invalid {
  readonly failure: string
}

/** The callbacks of one read(). An error that they throw ends it. */
export interface ReadLoopHandlers {
  readonly entry: (entry: FeedEntry) => unknown
  readonly gap: (gap: FeedGap) => void
  readonly withheld: (withheld: FeedWithheld) => void
  /** Called when `entry` has thrown. */
  readonly failure: (entry: FeedEntry, error: unknown) => void
  readonly calls: HandlerCalls
}

/** The reader of a feed, until it ends. */
export class ReadLoop {
  readonly fetchDriver: FetchDriver
  readonly #context: FeedContext
  /** Undefined for a peek. */
  readonly #file: PositionFile | undefined
  readonly #bookmark: Bookmark
  readonly #position: Position
  readonly #startPosition: StartPosition
  readonly #predecessors: Predecessors
  /** The age of this call of read(). Undefined with `from`, which may ask for repeats. */
  readonly #callAge: PositionAge | undefined
  readonly #handlers: ReadLoopHandlers
  readonly #calls: CallStore
  readonly #idleMs: number
  readonly #showsRevoked: boolean
  readonly #isTail: boolean
  readonly #withheld: WithheldEntries
  readonly #aside: AsideStore
  /** Undefined if this reader neither sets entries aside nor delivers them late. */
  readonly #late: LateEntries | undefined
  #isReplayed = false
  readonly #isArchive: boolean
  /** The schema of a logger, as JSON Schema. */
  readonly #archiveSchema: unknown
  /**
   * Entries for this reader that were skipped as expired or unreadable. They are still reported as
   * fetched.
   */
  readonly #useless = new WeakMap<RemoteLog, readonly Range[]>()
  /** The origins whose writers have no disk. */
  readonly #transient = new RecentMap<string, true>(TRANSIENT_MAX)
  /** The nodes that have announced their logs, which is as good as an answer to the search. */
  readonly #heard = new RecentMap<Uuid, true>(HEARD_MAX)
  /** Undefined until the search for holders has ended. */
  #synced: Synced | undefined
  #yieldAt = 0
  #handledAt: number
  /** A token for the handler call in progress. */
  #running: { readonly entry: FeedEntry } | undefined

  constructor(
    context: FeedContext,
    file: PositionFile,
    aside: AsideStore,
    handlers: ReadLoopHandlers,
    {
      from,
      peek,
      isArchive,
      onWriter,
      tailCount,
      revoked,
      orderWaitMs,
      idleMs = Number.POSITIVE_INFINITY,
    }: ReadSettings,
  ) {
    const { clock, links, accessControl } = context
    this.#context = context
    this.#file = peek ? undefined : file
    this.#file?.use()
    this.#isArchive = isArchive
    const schema = isArchive ? context.settings.validators?.declaredFor('*') : undefined
    this.#archiveSchema = jsonSchemaOf(schema)
    if (!peek && (isArchive || from === 'start')) file.age = undefined
    const bookmark = peek ? new Bookmark(file.bookmark.saved) : file.bookmark
    const position = bookmark.use(links.self.key)

    this.#bookmark = bookmark
    this.#position = position
    this.#handlers = handlers
    this.#calls = handlers.calls()
    this.#idleMs = idleMs
    this.#showsRevoked = revoked === 'show'
    this.#isTail = tailCount !== undefined

    this.#withheld = new WithheldEntries(context, {
      isPeek: peek === true,
      isBusy: () => this.fetchDriver.scheduler.isBusy(clock.uptime()),
      onWithheld: handlers.withheld,
    })
    this.#handledAt = clock.now()

    this.#aside = aside
    const setsAside = !(peek || isArchive || from === 'now' || context.settings.memory)
    this.#late = setsAside
      ? new LateEntries(context, aside, {
          showsRevoked: this.#showsRevoked,
          hasEnded: () => this.fetchDriver.hasEnded,
          pause: (origin) => this.fetchDriver.scheduler.pause(origin),
          deliver: (entry, origin) => this.#deliverLate(entry, origin),
        })
      : undefined

    const age = this.#file?.age
    const now = { boot: clock.bootId(), uptime: clock.uptime() }
    this.#callAge = age && from === undefined ? new PositionAge(now) : undefined
    this.#startPosition = new StartPosition({ bookmark, position, age, clock }, from, () =>
      this.#file?.saveAll(),
    )

    this.fetchDriver = new FetchDriver(context, {
      isKeeper: false,
      orderWaitMs,
      sought: this.#startPosition.sought,
      startAt: this.#startPosition.startAt,
      branchPositionsOf: (origin) => position.branchPositionsOf(origin),
      heldOf: (remote) => (peek ? [] : this.#heldOf(remote)),
      anchor: (origin, tip, finished) => position.anchor(origin, tip, finished),
    })
    this.#predecessors = new Predecessors(context, this.fetchDriver)

    position.watcher = {
      isPresent: (origin) => this.fetchDriver.scheduler.isPresent(origin),
      authorOf: accessControl.rights.hasDevices
        ? (origin) => accessControl.authorOf(origin)
        : undefined,
      onDrop: () => this.#file && context.reports.handleDroppedWriter(),
    }

    this.fetchDriver.onHave = (have, { uuid, isTransient }) => {
      this.#heard.set(uuid, true)
      this.#startPosition.handleHave(have)
      if (tailCount !== undefined) skipToTail(position, have, tailCount)
      const origins = have.logs.flatMap(({ origin, isOwn }) => (isOwn ? origin : []))
      for (const origin of isTransient ? origins : []) this.#transient.set(origin, true)
      const isLacking = () => origins.some((origin) => this.fetchDriver.scheduler.lacks(origin))
      if (origins.length > 0) onWriter?.(uuid, isLacking)
    }
  }

  /** Whether the handler has an entry that it has not finished. */
  get isHandling(): boolean {
    return this.#running !== undefined
  }

  /** Whether the caller runs in the async context of the current handler call. */
  get isCalling(): boolean {
    return this.isHandling && this.#calls.getStore() === this.#running
  }

  /**
   * Resolves after `fetchDriver.end()`, when the handler has finished.
   * @throws what a handler throws; UsageError if `from` is not found.
   */
  async run(): Promise<void> {
    const { scope, clock, reports } = this.#context
    let unfound: StartPosition['sought']
    const seekTimer = new ResettableTimer(clock, () => {
      unfound = this.#startPosition.sought
      if (unfound !== undefined) this.fetchDriver.end()
    })
    const idleTimer: ResettableTimer = new ResettableTimer(clock, () => this.#checkIdle(idleTimer))

    const searching = new AbortController()
    if (this.#startPosition.sought !== undefined || Number.isFinite(this.#idleMs)) {
      const group = groupOfChannel(FEED_PREFIX + reports.feed)
      void awaitAnswers(scope.lyre, group, searching.signal).then((synced) => {
        if (synced === undefined) return
        this.#synced = synced
        if (this.#startPosition.sought !== undefined) seekTimer.within(SEEK_MS)
        idleTimer.set(this.#handledAt + this.#idleMs)
      })
    }

    this.#aside.onDiscard = () => this.#resume()
    try {
      // The position has to move to the entry `from` before the handler can end the call.
      if (this.#startPosition.sought === undefined) await this.#replay()
      await this.fetchDriver.run(async (delivery) => {
        if (!this.#isReplayed) await this.#replay()
        let isDone = true
        if (delivery.gap === undefined) isDone = await reports.reads.watch(this.#read(delivery))
        else await this.#miss(delivery, delivery.gap)
        if (this.#late?.isUnsaved && !(await this.#saveAside())) isDone = false
        this.#calls.disable()
        return isDone
      })
    } catch (error) {
      if (this.#running) this.#handlers.failure(this.#running.entry, error)
      throw error
    } finally {
      this.#running = undefined
      this.#calls.disable()
      searching.abort()
      this.#predecessors.close()
      for (const timer of [seekTimer, idleTimer]) timer.close()
      this.#withheld.report()
      if (this.#late?.isUnsaved) await this.#late.save()
      reports.handleResume()
    }

    if (unfound === undefined) return
    const doubt = this.#doubt
    throw new UsageError(
      `no present node knows the entry ${formatId({ ...unfound, to: undefined })} of the feed ${reports.feed}${doubt ? `, and ${doubt}` : ''}: check the id, or start its writer or a keeper`,
    )
  }

  get #doubt(): string | undefined {
    return this.#synced && doubtOf(this.#synced, ({ uuid }) => this.#heard.has(uuid))
  }

  async #replay(): Promise<void> {
    if (this.#late !== undefined) await this.#context.reports.reads.watch(this.#late.replay())
    this.#calls.disable()
    this.#isReplayed = true
  }

  async #deliverLate(entry: FeedEntry, { origin, batch }: AsideEntry): Promise<void> {
    if (this.#context.clock.now() >= this.#yieldAt) await this.#yieldToEventLoop()
    await this.#call(entry)
    this.#running = undefined
    this.#countHandled()
    this.#position.handleLate(origin, batch.epoch, batch.first)
    this.#file?.saveSoon()
  }

  /** @returns false if refused entries have to be fetched again. */
  async #saveAside(): Promise<boolean> {
    const saving = (await this.#late?.save()) ?? 'saved'
    if (saving === 'failed') await this.fetchDriver.pause(RETRY_MS)
    else this.#file?.saveSoon()
    return saving === 'saved'
  }

  #resume(): void {
    this.#context.reports.handleResume()
    this.fetchDriver.scheduler.resume()
    this.fetchDriver.proceed()
  }

  #heldOf(remote: RemoteLog): Range[] {
    const { origin } = remote.log
    const branchPositions = this.#position.branchPositionsOf(origin)
    const handled = handledIn(branchPositions, remote.epochRanges)
    const finished = finishedIn(branchPositions, remote.epochRanges)
    const aside = intersect(this.#aside.numbersOf(origin), finished)
    return unite([...handled, ...aside, ...(this.#useless.get(remote) ?? [])])
  }

  #handleUseless(remote: RemoteLog, number: number): void {
    const all = unite([...(this.#useless.get(remote) ?? []), { first: number, last: number }])
    this.#useless.set(remote, all.slice(-RANGES_MAX))
  }

  #checkIdle(timer: ResettableTimer): void {
    const { clock } = this.#context
    const { fetchDriver } = this
    const idleAt = this.#handledAt + this.#idleMs
    // Run the puller first, because its own timer may be due at the same instant.
    fetchDriver.proceed()
    if (clock.now() < idleAt) timer.set(idleAt)
    else if (!this.#isReplayed || fetchDriver.scheduler.isBusy(clock.uptime()))
      timer.within(BUSY_MS)
    else {
      const doubt = this.#doubt
      if (doubt !== undefined) this.#context.reports.handleUnanswered(doubt)
      fetchDriver.scheduler.warnNow(clock.uptime())
      fetchDriver.proceed()
      fetchDriver.end()
    }
  }

  async #miss({ remote }: Delivery, gap: Gap): Promise<void> {
    const { origin, writer } = remote.log
    const { cause } = gap
    const former = finishedIn(this.#bookmark.formerBranchPositionsOf(origin), remote.epochRanges)
    const seenCount = countOf(intersect(intersect([gap], remote.unread), former))
    // The reader went past some entries under a former name. It knows how many it has skipped for
    // its current name, but not which, so all of them may lie in this gap.
    const count = gap.count - seenCount + Math.min(seenCount, this.#bookmark.skippedOwnCount)
    if (count > 0) this.#handlers.gap({ writer, count, cause })
    await bulkOf(this.#handlers.entry)?.([])
    const epochRange =
      remote.epochRanges.find(({ last }) => last >= gap.last) ??
      (remote.epochRanges.at(-1) as EpochRange)
    const last = Math.max(epochRange.first, Math.min(epochRange.last, gap.last))
    this.#position.open(origin, remote.epochRanges, { ...epochRange, last })(gap, true)
    if (count > 0 && this.#file) this.#context.reports.handleGap({ writer, count, cause })
    this.#file?.saveSoon()
  }

  /** @returns false if the rest has to be fetched again, or the list of devices forbids it. */
  async #read(delivery: ReceivedDelivery): Promise<boolean> {
    const { remote, measuredAt } = delivery
    const { clock, links, reports } = this.#context
    const { origin } = remote.log
    const formerBranchPositions = this.#bookmark.formerBranchPositionsOf(origin)
    const inBulk = await this.#passInBulk(delivery, formerBranchPositions)

    // uptime() queries the system each time, so it is called per entry only if the entry can
    // expire.
    const offsetMs = clock.uptime() - clock.now()
    let progress: EarlierProgress | undefined
    let known: BranchPosition[] | undefined
    for (const { epochRange, epochRanges, batches } of runsOf(delivery)) {
      const finish = this.#position.open(origin, epochRanges, epochRange)
      if (this.#transient.has(origin)) this.#position.handleTransient(origin)
      const former = finishedIn(formerBranchPositions, epochRanges)
      const handled = handledIn(formerBranchPositions, epochRanges)

      for (const batch of batches) {
        // This batch predates the start, so mark all lower numbers as finished, even those that no
        // holder has.
        if (isOlder(batch, delivery.arrivedAt, this.#startPosition.startAt)) {
          for (const before of upTo(batch.first - 1)) finish(before, true)
        }

        let earlier: EarlierProgress | undefined
        let repeated: Range[] = []
        if (this.#mayPredate(this.#file?.age, delivery, batch, epochRanges)) {
          progress ??= await this.#predecessors.progressIn(remote.log)
          if (progress === undefined) return false
          earlier = progress
        } else if (this.#mayPredate(this.#callAge, delivery, batch, epochRanges)) {
          // Only warn, because a restored folder looks like a clone, which must get its entries.
          known ??= await this.#predecessors.knownIn(origin)
          repeated = handledIn(known, epochRanges)
        }
        const delivered = earlier ? handledIn(earlier.branchPositions, epochRanges) : []

        for (const [index, entry] of batch.entries.entries()) {
          if (clock.now() >= this.#yieldAt) await this.#yieldToEventLoop()
          // Stop if reading has ended, unless the handler already got these entries in bulk, so
          // that they must be marked as finished.
          if (this.fetchDriver.hasEnded && inBulk === undefined) return true
          if (inBulk === undefined && !this.fetchDriver.counts(delivery)) return false

          const number = batch.first + index
          if (rangeAt(remote.finished, number)) continue
          const { to } = entry
          const range = { first: number, last: number }
          const isDue = this.#isDue(delivery, batch, entry, number, former)
          const key = this.#late && keyOfEntry(origin, batch.epoch, number)
          const isOfPredecessor = to === links.self.name && rangeAt(delivered, number) !== undefined
          if (isOfPredecessor || (key !== undefined && this.#late?.wasDelivered(key))) {
            if (isOfPredecessor) this.#predecessors.handleSkip()
            finish(range, false)
            this.#file?.saveSoon()
            continue
          }

          const now = entry.expiresMs === undefined ? clock.now() + offsetMs : clock.uptime()
          let given = inBulk?.get(number)
          if (isDue && inBulk === undefined) {
            const found = this.#entryOf(delivery, batch, entry, number, now - measuredAt)
            if (found !== undefined && 'failure' in found) {
              const age = {
                ...batch.age,
                ms: Math.max(0, Math.round(batch.age.ms + now - measuredAt)),
              }
              const single = { ...batch, first: number, entries: [entry], age }
              this.#refuse(remote, single, found, () => finish(range, true))
              continue
            }
            if (found && this.#late?.isUnsaved && !(await this.#saveAside())) return false
            given = found
            if (given?.to !== undefined) this.#predecessors.report(earlier?.missing)
            if (given?.to !== undefined && rangeAt(repeated, number)) reports.handleRepeat(given.to)
            const result = given && this.#call(given)
            if (result !== undefined) await result
            this.#running = undefined
            if (given !== undefined && key !== undefined) this.#late?.handleDone(key)
          }

          if (given !== undefined) this.#countHandled()
          else if (isDue) this.#handleUseless(remote, number)

          const isForOther = to !== undefined && to !== links.self.name
          if (isForOther) this.#skip(to)
          const wasHandled = to === undefined && rangeAt(handled, number) !== undefined
          finish(range, !(given || isForOther || wasHandled))
          if (isDue && to !== undefined && inBulk === undefined) await this.#file?.save()
          else this.#file?.saveSoon()
        }
      }
    }

    // Save the position now, because saveFeed() can no longer detect repeated entries once somebody
    // moves its files away.
    if (inBulk !== undefined) await this.#file?.save([...inBulk.values()].some(({ to }) => to))
    return true
  }

  /** @param batch has only the refused entry. */
  #refuse({ log }: RemoteLog, batch: Batch, { failure }: Invalid, finish: () => void): void {
    const { writer = log.writer } = batch
    if (this.#late !== undefined) {
      this.#late.refuse({ origin: log.origin, writer, batch, failure, finish })
      return
    }
    this.#context.reports.handleInvalid(writer, failure, 'skipped')
    finish()
    this.#file?.saveSoon()
  }

  /** Whether a batch has entries for this name that may be older than `age`. */
  #mayPredate(
    age: PositionAge | undefined,
    { remote, arrivedAt, measuredAt }: ReceivedDelivery,
    batch: Batch,
    epochRanges: readonly EpochRange[],
  ): boolean {
    const { name } = this.#context.links.self
    if (age === undefined || !batch.entries.some(({ to }) => to === name)) return false
    if (isOlder(batch, arrivedAt, this.#startPosition.startAt)) return false
    return !age.markIfNew(remote.log.origin, epochRanges, batch, measuredAt)
  }

  #countHandled(): void {
    const { clock, reports } = this.#context
    reports.entries.read++
    noteDone('entries', reports.feed)
    this.#handledAt = clock.now()
  }

  #skip(to: string): void {
    this.#bookmark.handleSkip(to)
    this.#context.accessControl.checkSkip(to)
  }

  /**
   * Whether the handler should get an entry, ignoring expiry.
   * @param former the entries finished under the reader's former names.
   */
  #isDue(
    { remote, arrivedAt }: ReceivedDelivery,
    batch: Batch,
    { to }: Entry,
    number: number,
    former: readonly Range[],
  ): boolean {
    if (isOlder(batch, arrivedAt, this.#startPosition.startAt)) return false
    if (to === undefined) return !rangeAt(former, number)
    const { links, accessControl } = this.#context
    if (to === links.self.name || this.#isTail) return true

    // Only a peek gets the entries for others, because any other reader may carry them out.
    const isAudit = this.#showsRevoked && this.#file === undefined
    return isAudit && accessControl.revokedAuthorOf(remote.log) !== undefined
  }

  /**
   * Passes a whole delivery to a bulk handler.
   * @returns the passed entries by number, or undefined for an ordinary handler.
   */
  async #passInBulk(
    delivery: ReceivedDelivery,
    formerBranchPositions: readonly BranchPosition[],
  ): Promise<Map<number, FeedEntry> | undefined> {
    const bulk = bulkOf(this.#handlers.entry)
    if (bulk === undefined) return undefined
    const agedMs = this.#context.clock.uptime() - delivery.measuredAt
    const entries = new Map<number, FeedEntry>()
    const addressing = new Set<string>()
    for (const { epochRanges, batches } of runsOf(delivery)) {
      const former = finishedIn(formerBranchPositions, epochRanges)
      for (const batch of batches) {
        for (const [index, entry] of batch.entries.entries()) {
          const number = batch.first + index
          if (rangeAt(delivery.remote.finished, number)) continue
          if (entry.to !== undefined && entry.to !== this.#context.links.self.name)
            addressing.add(batch.writer ?? delivery.remote.log.writer)
          if (!this.#isDue(delivery, batch, entry, number, former)) continue
          const given = this.#entryOf(delivery, batch, entry, number, agedMs)
          if (given !== undefined && !('failure' in given)) entries.set(number, given)
        }
      }
    }
    await bulk([...entries.values()], [...addressing])
    return entries
  }

  #call(entry: FeedEntry): unknown {
    this.#running = { entry }
    return this.#calls.run(this.#running, () => this.#handlers.entry(entry))
  }

  async #yieldToEventLoop(): Promise<void> {
    const { clock } = this.#context
    await new Promise<void>((resolve) => clock.defer(resolve))
    this.#yieldAt = clock.now() + YIELD_MS
    this.#context.reports.reads.advance()
  }

  /**
   * Undefined if the entry has expired, or is unreadable or withheld.
   * @throws UsageError if the validator fails.
   */
  #entryOf(
    { remote }: Delivery,
    { epoch, writtenAt, age, writer = remote.log.writer }: Batch,
    entry: Entry,
    number: number,
    agedMs: number,
  ): ArchivedEntry | Invalid | undefined {
    const { reports, accessControl } = this.#context
    const { to, expiresMs } = entry
    const id = formatId({ epoch, number, to })
    const knownMs = Math.round(age.ms + agedMs)
    const ageMs = age.isExact ? knownMs : undefined
    if (expiresMs !== undefined && (ageMs === undefined || ageMs > expiresMs)) {
      reports.handleExpired(id, writer, knownMs, expiresMs)
      return undefined
    }

    const revoked = accessControl.revokedAuthorOf(remote.log)
    if (revoked !== undefined && !this.#showsRevoked) {
      this.#withheld.add(revoked)
      return undefined
    }

    const head = { id, writer, to, writtenAt, ageMs }
    const entryWith = (value: unknown): FeedEntry =>
      revoked === undefined ? { ...head, value } : { ...head, value, isRevoked: true }
    const value = valueOfEntry(entry)
    if (value === undefined) {
      reports.refuse(writer, 'an entry is not JSON')
      if (!this.#isArchive) return undefined
      return { ...entryWith(new Uint8Array(entry.value)), isInvalid: true }
    }

    const valid = this.#context.settings.validators?.validate(`the entry ${id}`, value)
    if (valid === undefined) return entryWith(value)
    if (!('value' in valid) && valid.isUndecided) throw new UsageError(valid.failure)
    if (!this.#isArchive) return 'value' in valid ? entryWith(valid.value) : valid

    // Decode it again, because a validator may change its argument.
    const written = valueOfEntry(entry)
    if ('value' in valid)
      return entryWith(archivedValueOf(written, valid.value, this.#archiveSchema))
    reports.handleInvalid(writer, valid.failure, 'saved')
    return { ...entryWith(written), isInvalid: true }
  }
}
