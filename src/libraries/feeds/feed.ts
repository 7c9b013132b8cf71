// An open feed: its methods, and how it closes.

import { isUuid } from '../../../protocol/base/bytes.ts'
import type { Path } from '../../../protocol/base/plain-data.ts'
import type { Entry } from '../../../protocol/feeds/batch.ts'
import type { Range } from '../../../protocol/feeds/ranges.ts'
import { progressIn, type ReaderProgress } from '../../../protocol/feeds/reader-progress.ts'
import type { SavedPosition } from '../../../protocol/feeds/saved-state.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import type { RunningWork } from '../kit.ts'
import {
  addResultWait,
  type CallSite,
  ClosableEmitter,
  captureSite,
  checkJsonWrite,
  checkObject,
  type EndWarning,
  noteDone,
  noteHandlerFailure,
  noteOffer,
  noteRead,
  noteStandby,
  noteWork,
  onAbort,
  ResettableTimer,
  refuseUnknownOptions,
  type StandardSchema,
  UsageError,
  usageWarningsOf,
  Waiters,
  warnOfDates,
} from '../kit.ts'
import { AsideStore } from './aside-store.ts'
import { BacklogWatch } from './backlog-watch.ts'
import type { FeedContext, HandlerCalls } from './context.ts'
import { DeliveryConfirmations } from './delivery-confirmations.ts'
import { FetchConfirmations } from './fetch-confirmations.ts'
import { MessageRouter } from './message-router.ts'
import {
  type EntryId,
  entryOf,
  formatId,
  type ReadSettings,
  readSettingsOf,
  valueOfEntry,
} from './options.ts'
import { PositionFile } from './position-file.ts'
import { ReadLoop } from './read-loop.ts'
import type { SavedPeerStates } from './remembered-peers.ts'
import { statusOf } from './status.ts'
import type { LogSummary } from './store/types.ts'
import type {
  AppendOptions,
  Feed,
  FeedEntry,
  FeedEvents,
  FeedGap,
  FeedStatus,
  FeedWaitOptions,
  FeedWithheld,
  ReadOptions,
  SetAsideEntry,
} from './types.ts'

/**
 * How long a closing feed waits for its handler and for fetching peers. It leaves the rest of the
 * default `lingerMs` for the disk.
 */
const LINGER_MS = 500
/** Each append that waits for the disk takes about 1 KiB of the heap. */
const WAITING_APPENDS_MAX = 100_000
const WAIT_OPTIONS = { signal: true, timeoutMs: true }

/** What openFeed() has read from the disk. */
export interface Opening
  extends Pick<FeedContext, 'scope' | 'settings' | 'reports' | 'accessControl' | 'store'> {
  readonly peers: SavedPeerStates
  readonly position: SavedPosition | undefined
  readonly calls: HandlerCalls
  /** Called when the store is closed. */
  readonly release: () => void
}

/** See {@link Feed}. */
export class OpenFeed extends ClosableEmitter<FeedEvents> implements Feed {
  readonly name: string
  readonly #router: MessageRouter
  readonly #context: FeedContext
  readonly #waiters: Waiters
  readonly #fetches: FetchConfirmations
  readonly #deliveries: DeliveryConfirmations
  readonly #backlogWatch: BacklogWatch
  readonly #file: PositionFile
  readonly #aside: AsideStore
  readonly #calls: HandlerCalls
  readonly #release: () => void
  #readLoop: ReadLoop | undefined
  /** Appends settle in order, so waiting for the last one waits for all. */
  #lastAppend: Promise<unknown> = Promise.resolve()
  /**
   * The appends of one burst share their refusal, because an error for each would fill the heap.
   */
  #overflow: Promise<never> | undefined
  #firstAppendSite: CallSite | undefined
  #isStopping = false
  #isStoppedByHandler = false
  #closing: Promise<void> | undefined
  #ending: Promise<void> | undefined

  constructor({ peers, position, calls, release, ...base }: Opening) {
    super(base.scope.lyre, 'a feed', { gap: true, withheld: true })
    const { scope } = base
    const { clock } = scope.lyre
    this.name = base.reports.feed
    const timer = (callback: () => void) => new ResettableTimer(clock, callback)
    this.#waiters = new Waiters({ now: clock.now, timer }, () => clock.defer(() => {}))
    const router = new MessageRouter(base, peers, () => this.#waiters.settle())
    this.#router = router
    this.#context = router.context
    this.#file = new PositionFile(this.#context, position, () => router.handleAcks())
    this.#fetches = new FetchConfirmations(this.#context, router.logServer, this.#waiters)
    this.#deliveries = new DeliveryConfirmations(this.#context, this.#waiters)
    this.#backlogWatch = new BacklogWatch(this.#context)
    this.#aside = new AsideStore(base.store, this.name)
    this.#calls = calls
    this.#release = release
    scope.addMetrics(() => base.reports.samples(this.status()))
    base.reports.room = base.store
    // The program's own handler of a signal may exit the process before the stop closes the store.
    scope.onStop('call', () => void base.store.endBuffering())
    scope.onStop('call', () => this.#finishReading())
    scope.onStop('exit', ({ usageWarnings: mistakes }) => mistakes.push(...this.#unfetched()))
    scope.own(addResultWait(scope.lyre, () => this.#waiters.pendingCount > 0))
    // Ignore a failure here, because close() or the node's stop hook reports it.
    scope.own(() => {
      const ending = this.#end().catch(() => {})
      return this.#outlivesStop ? undefined : ending
    })
  }

  get readerName(): string | undefined {
    return this.#file.readerName
  }

  /**
   * Closes the store even if the handler still runs, because a stopped node releases its state
   * folder. But a handler that awaits this stop can only finish its entry afterwards.
   */
  handleStop(signal: AbortSignal): Promise<void> {
    if (this.#outlivesStop) return this.#close(signal)
    return this.#close(signal).finally(() => {
      if (this.#readLoop?.isHandling) this.#context.reports.handleCutOff()
      return this.#end()
    })
  }

  /** See `StoreOptions.readOf`. */
  readOf(log: LogSummary): Range[] {
    return this.#context.peerStates.expectedReaders.readOf(log)
  }

  get knowsReader(): boolean {
    return this.#context.peerStates.expectedReaders.names.size > 0
  }

  /**
   * See `StoreOptions.progressOf`. A reader without a state folder may be a person who only looks,
   * so it counts only while it is connected and no other reader is known.
   */
  progressOf({ origin, epochRanges }: LogSummary): ReaderProgress[] {
    const { peerStates, links } = this.#context
    const members = this.knowsReader ? [] : [...links.members].filter(({ isReader }) => isReader)
    const present = new Set(members.flatMap((member) => [member.key, links.readerKeyOf(member)]))
    return peerStates.acks
      .of(origin)
      .filter(({ isTransient, reader }) => !isTransient || present.has(reader))
      .map((ack) => progressIn(ack, epochRanges))
  }

  /** See `StoreOptions.describeLag`. */
  describeLag(remedy?: string): string | undefined {
    return this.#backlogWatch.describeLag(remedy)
  }

  /** See `FetchScheduler.watchUnread()`. Undefined while no read() runs. */
  watchUnread(): (() => string[]) | undefined {
    return this.#readLoop?.fetchDriver.scheduler.watchUnread()
  }

  /** See `FetchScheduler.owners`. Undefined while no read() runs. */
  get owners(): ReadonlyMap<string, string> | undefined {
    return this.#readLoop?.fetchDriver.scheduler.owners
  }

  /** See `FeedAccessControl.refusedWriters`. */
  get refusedWriters(): string[] {
    return this.#context.accessControl.refusedWriters
  }

  /** The option `schema`. */
  get schema(): StandardSchema | undefined {
    return this.#context.settings.validators?.declaredFor('*')
  }

  /** A log has changed. */
  handleChange(logId: string): void {
    this.#router.handleChange(logId)
    this.#backlogWatch.handleChange()
  }

  append(value: unknown, options: AppendOptions = {}): Promise<string> {
    this.#firstAppendSite ??= captureSite(OpenFeed.prototype.append)
    const describe = (): string => `append() to the feed ${this.name}`
    let appending: Promise<string>
    try {
      appending = this.#append(value, options)
    } catch (error) {
      appending = Promise.reject(error)
    }
    return noteWork(appending, OpenFeed.prototype.append, describe)
  }

  /** It is not async, because an import would keep a suspended call in memory for each row. */
  #append(value: unknown, options: AppendOptions): Promise<string> {
    this.#checkOpen()
    const { scope, accessControl, store } = this.#context
    if (store.waitingCount >= WAITING_APPENDS_MAX) {
      const text = `${WAITING_APPENDS_MAX} entries of the feed ${this.name} wait for the disk, so this one is not stored: await your appends in smaller groups`
      this.#overflow ??= Promise.reject(new UsageError(text))
      return this.#overflow
    }
    this.#overflow = undefined
    const entry = this.#entryOf(value, options)

    // Only report a missing right, and store the entry anyway, so that a missing rule loses no
    // data.
    accessControl.tries(scope.lyre, 'append')
    if (entry.to !== undefined) accessControl.checkRecipient(entry.to)
    if (isUuid(entry.to) && !scope.lyre.peers().some(({ name }) => name === entry.to))
      this.#context.reports.handleUuidAsName(entry.to)
    const appending = store.append(entry)
    this.#lastAppend = appending
    const { to } = entry
    return this.#context.reports.watchAppend(appending, (id) => this.#handleAppend({ ...id, to }))
  }

  #handleAppend(id: EntryId): string {
    this.#context.reports.entries.appended++
    noteDone('entries')
    noteOffer('feed', this.name)
    this.#fetches.handleAppend(id)
    return formatId(id)
  }

  /** @throws UsageError if an argument of append() is wrong. */
  #entryOf(given: unknown, options: AppendOptions): Entry {
    const { lyre } = this.#context.scope
    const { validators } = this.#context.settings
    const dates: Path[] = []
    const entry = entryOf(lyre, given, options, dates)
    const checked =
      validators &&
      checkJsonWrite(validators, 'the entry', { given, received: valueOfEntry(entry), dates })
    if (dates.length > 0)
      warnOfDates(lyre, `an entry of the feed ${this.name}`, dates, checked?.output)
    return checked?.isChanged ? entryOf(lyre, checked.sent, options, []) : entry
  }

  async read(handler: (entry: FeedEntry) => unknown, options: ReadOptions = {}): Promise<void> {
    if (typeof handler !== 'function') throw new UsageError('read() takes a function')
    const settings = readSettingsOf(options)
    const { signal } = settings
    if (signal?.aborted) return
    this.#checkOpen(this.#isStopping)
    if (this.#readLoop !== undefined) {
      throw new UsageError(`the feed ${this.name} has one position: await the read() before first`)
    }
    noteStandby()
    noteRead('feed', this.name)
    let isRenamed = await this.#readUnderName(handler, settings)
    while (isRenamed && this.#mayGoOn(signal)) {
      isRenamed = await this.#readUnderName(handler, { ...settings, from: undefined })
    }
  }

  #mayGoOn(signal: AbortSignal | undefined): boolean {
    const isOpen = !this.#isStopping && this.#closing === undefined && !this.#context.scope.isClosed
    return isOpen && !signal?.aborted && this.#readLoop === undefined
  }

  /**
   * Reads under the node's current name only, because a position and its acknowledgements belong to
   * one name.
   * @returns true if reading ended because the list of devices renamed the node.
   */
  async #readUnderName(
    handler: (entry: FeedEntry) => unknown,
    settings: ReadSettings,
  ): Promise<boolean> {
    const { links, accessControl } = this.#context
    links.followName()

    const gap = (gap: FeedGap): void => void this.emit('gap', gap)
    const withheld = (skipped: FeedWithheld): void => void this.emit('withheld', skipped)
    const failure = (entry: FeedEntry, error: unknown): void => {
      // An abort or a failed disk is not the fault of the entry.
      if (!settings.isArchive && !settings.signal?.aborted)
        this.#context.reports.handleFailedEntry(entry, error)
    }
    const handlers = { entry: handler, gap, withheld, failure, calls: this.#calls }
    const readLoop = new ReadLoop(this.#context, this.#file, this.#aside, handlers, settings)
    this.#readLoop = readLoop
    this.#router.setReader(readLoop.fetchDriver)

    const stopListening = onAbort(settings.signal, () => readLoop.fetchDriver.end())
    let isRenamed = false
    const unwatch = accessControl.rights.watch(() => {
      // Restart reading after a rename, except for a peek, which would lose its position and sends
      // no acknowledgements.
      if (!links.isRenamed || settings.peek || readLoop.fetchDriver.hasEnded) return
      isRenamed = true
      readLoop.fetchDriver.end()
    })

    try {
      await readLoop.run()
      return isRenamed
    } catch (error) {
      noteHandlerFailure({ error, handler: this.name, hasEndedRead: true })
      throw error
    } finally {
      unwatch()
      stopListening()
      readLoop.fetchDriver.end()
      await this.#file.save()
      this.#readLoop = undefined
      this.#router.setReader(undefined)
    }
  }

  async delivered(id: string, options: FeedWaitOptions = {}): Promise<void> {
    checkObject('options', options)
    this.#checkOpen()
    refuseUnknownOptions('delivered()', options, WAIT_OPTIONS)
    await this.#deliveries.delivered(id, options)
  }

  async fetched(options: FeedWaitOptions = {}): Promise<void> {
    checkObject('options', options)
    this.#checkOpen()
    refuseUnknownOptions('fetched()', options, WAIT_OPTIONS)
    await this.#fetches.fetched(
      options,
      this.#lastAppend.catch(() => {}),
    )
  }

  async forgetReader(nameOrId: string): Promise<void> {
    this.#checkOpen()
    if (typeof nameOrId !== 'string' || nameOrId === '' || !fits(nameOrId, TEXT_BYTES_MAX)) {
      throw new UsageError('forgetReader() takes the name or the id of a reader, as in status()')
    }
    const { scope, peerStates, links, accessControl } = this.#context
    accessControl.tries(scope.lyre, 'keep')
    const ack = { reader: '', name: nameOrId, origin: '', branchPositions: [], isForgotten: true }
    for (const { uuid } of links.members) links.send(uuid, { type: 'done', isRelayed: false, ack })
    if (peerStates.forget(nameOrId)) this.#router.handleAcks()
    await Promise.all([peerStates.save(), this.#file.save()])
  }

  async listSetAside(): Promise<SetAsideEntry[]> {
    this.#checkOpen()
    return await this.#aside.list()
  }

  async release(ids: readonly string[]): Promise<void> {
    this.#checkOpen()
    await this.#aside.release(ids)
  }

  async discard(ids: readonly string[]): Promise<void> {
    this.#checkOpen()
    await this.#aside.discard(ids)
    this.#context.reports.noteSetAside(this.#aside.count)
  }

  status(): FeedStatus {
    return statusOf(this.#context)
  }

  close(): Promise<void> {
    return this.#close(undefined)
  }

  /**
   * Lets the handler finish its entry, and saves the position, while the node and its other
   * libraries still work.
   */
  #finishReading(): RunningWork | undefined {
    const readLoop = this.#readLoop
    this.#isStopping = true
    readLoop?.fetchDriver.end()
    if (readLoop === undefined) return undefined
    if (readLoop.isCalling) {
      // The handler itself called stop() and may await it, so no stop() call, even an earlier one,
      // may wait for the handler.
      this.#isStoppedByHandler = true
      this.#waiters.settle()
      return undefined
    }
    const poll = () => this.#readLoop === undefined || this.#isStoppedByHandler || undefined
    const limits = { signal: undefined, timeoutMs: Number.POSITIVE_INFINITY }
    return {
      name: 'the handler of a feed',
      ended: this.#waiters.wait(limits, { poll, late: () => '' }),
    }
  }

  /** Whether the handler that has called stop() still runs. The store then closes after it. */
  get #outlivesStop(): boolean {
    return this.#isStoppedByHandler && this.#readLoop !== undefined
  }

  #checkOpen(isTooLate = false): void {
    if (!isTooLate && this.#closing === undefined && !this.#context.scope.isClosed) return
    throw new UsageError(`the feed ${this.name} is closed, or its node has stopped: open it again`)
  }

  #close(signal: AbortSignal | undefined): Promise<void> {
    this.#closing ??= this.#linger(signal)
    return this.#closing
  }

  async #linger(signal: AbortSignal | undefined): Promise<void> {
    const { logServer } = this.#router
    const until = (timeoutMs: number, isMet: () => boolean) =>
      this.#waiters.wait(
        { signal, timeoutMs },
        { poll: () => isMet() || undefined, late: () => '' },
      )
    const isRead = () => this.#readLoop === undefined
    this.#readLoop?.fetchDriver.end()
    // Ignore a failure, because the final sync then fails too, and reports it.
    await this.#context.store.sync().catch(() => {})
    try {
      await until(LINGER_MS, () => (isRead() || this.#outlivesStop) && logServer.isServed)
    } catch {
      // The wait has timed out. Peers fetch the remaining entries when they next meet this node.
    }
    if (isRead() || (signal?.aborted && !this.#outlivesStop)) return await this.#end()
    // Close in the background: the handler may be awaiting close(), and the store must stay open to
    // record its entry as finished.
    until(Number.POSITIVE_INFINITY, isRead)
      .then(() => this.#end())
      .catch(() => {})
  }

  #end(): Promise<void> {
    this.#ending ??= this.#shutDown()
    return this.#ending
  }

  #unfetched(): EndWarning[] {
    const site = this.#firstAppendSite
    if (site === undefined || !this.#fetches.isUnfetched()) return []
    const advice = `the feed ${this.name} closes, and no reader or keeper has fetched an entry of this run. They can do so only while it is open: await feed.fetched() before you stop`
    return [{ code: 'feed-unfetched', advice, site }]
  }

  async #shutDown(): Promise<void> {
    const { scope, store, peerStates } = this.#context
    try {
      if (this.#outlivesStop) {
        const limits = { signal: undefined, timeoutMs: Number.POSITIVE_INFINITY }
        await this.#waiters.wait(limits, {
          poll: () => !this.#outlivesStop || undefined,
          late: () => '',
        })
      }
      await this.#file.close()
      for (const { code, advice, site } of this.#unfetched())
        usageWarningsOf(scope.lyre).warn(code, advice, site)
      this.#router.logServer.announceTips()
      this.#router.logServer.announce(undefined, true)
      scope.close()
      await peerStates.save()
      await store.close()
    } finally {
      this.#release()
      this.#waiters.reject(`the feed ${this.name} was closed, or its node has stopped`)
    }
  }
}
