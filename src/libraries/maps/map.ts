// An open map: the methods that programs call, and the wiring between its parts.

import { NEVER } from '../../../protocol/base/time.ts'
import { type Entry, hasSeen, hasValue, isKey } from '../../../protocol/maps/entry.ts'
import type { TableEvent } from '../../../protocol/maps/entry-table.ts'
import { Replica } from '../../../protocol/maps/replica.ts'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import {
  addResultWait,
  awaitAnswers,
  ClosableEmitter,
  doubtOf,
  noteWork,
  onAbort,
  ResettableTimer,
  refuseUnknownOptions,
  type Subscription,
  subscription,
  UsageError,
  Waiters,
  warnOfMqttPattern,
} from '../kit.ts'
import { MapConfirmations } from './confirmations.ts'
import { ConflictLookup } from './conflict-lookup.ts'
import type { MapContext } from './context.ts'
import { DowntimeExpiry } from './downtime-expiry.ts'
import { groupOfMap, peersOf } from './list.ts'
import { checkKey, checkPattern, limitsOf, type MapSettings, nodesOf } from './options.ts'
import { RemoteValidation } from './remote-validation.ts'
import { ReplicaDriver } from './replica-driver.ts'
import type { MapFiles } from './saver.ts'
import type {
  MapCheck,
  MapConflict,
  MapEntry,
  MapEvents,
  MapSetOptions,
  MapStatus,
  MapSyncOptions,
  MapWaitOptions,
  ReviewedEntry,
  SharedMap,
} from './types.ts'
import { Edits } from './value-edits.ts'
import { View } from './view.ts'
import { WriteReceipts } from './write-receipts.ts'
import { Writes } from './writes.ts'

/**
 * How long this node may be ahead of all holders before that is reported. Holders send several
 * STATE messages in this time.
 */
const AHEAD_MS = 10_000

export class OpenMap extends ClosableEmitter<MapEvents> implements SharedMap {
  readonly name: string
  readonly #context: MapContext
  readonly #settings: MapSettings
  readonly #replica: Replica
  readonly #driver: ReplicaDriver
  readonly #waiters: Waiters
  readonly #confirmations: MapConfirmations
  readonly #writes: Writes
  readonly #receipts: WriteReceipts
  readonly #view: View
  readonly #edits: Edits
  readonly #remoteValidation: RemoteValidation
  readonly #downtimeExpiry: DowntimeExpiry
  readonly #conflictLookup: ConflictLookup
  /**
   * The conflicts found while opening, as [winner, loser]. open() emits them at its end, and sets
   * this to undefined.
   */
  #early: (readonly [Entry, Entry])[] | undefined = []
  /** Whether this node has had entries for a while that no present holder has. */
  #isAhead = false
  readonly #aheadTimer: ResettableTimer
  #closing: Promise<void> | undefined

  constructor(context: MapContext, settings: MapSettings, files: MapFiles | undefined) {
    super(context.scope.lyre, 'a map', { conflict: true })
    const { scope, table, clock, name } = context
    const { lyre } = scope
    this.name = name
    this.#context = context
    this.#settings = settings

    const { isHolder, findMs } = settings
    const random = () => lyre.random()
    const peerCount = () => peersOf(lyre, name).length
    const view = new View(context, settings)
    const options = { isHolder, findMs, peerCount, random, objectTo: view.objectTo.bind(view) }
    const replica = new Replica(table, options, clock.now())
    const driver = new ReplicaDriver(context, replica, {
      event: (event, from) => this.#handleEvent(event, from),
      settled: () => this.#handleSettled(),
    })

    const timer = (callback: () => void) => new ResettableTimer(lyre.clock, callback)
    // Schedule an empty callback, because the simulator resumes code that awaits a promise only
    // after a clock callback.
    const woke = () => lyre.clock.defer(() => {})
    this.#waiters = new Waiters({ now: () => lyre.clock.now(), timer }, woke)
    const confirmations = new MapConfirmations(context, replica, driver, this.#waiters)

    this.#aheadTimer = scope.timer(() => this.#setAhead(true))
    this.#replica = replica
    this.#driver = driver
    this.#confirmations = confirmations
    this.#writes = new Writes(context, { replica, driver, confirmations, files })
    this.#receipts = new WriteReceipts(context, confirmations, () =>
      this.#writes.saver?.handleNews(),
    )
    this.#view = view
    this.#downtimeExpiry = new DowntimeExpiry(context, driver, files?.entries)
    this.#edits = new Edits(context, view, settings.validators)
    this.#remoteValidation = new RemoteValidation(replica, driver, this.#waiters)
    this.#conflictLookup = new ConflictLookup(context, replica, driver, this.#waiters)

    scope.own(() => {
      this.#waiters.reject(`the map ${name} was closed before other nodes answered`)
      return this.#writes.idle()
    })
    scope.own(addResultWait(lyre, () => this.#waiters.pendingCount > 0))
    // Half of the time is left for the disk.
    scope.beforeStop(({ timeoutMs }) => this.#finishWrites(timeoutMs / 2))
    scope.onStop('share', () => (scope.signal.aborted ? [] : this.#writes.share()))
    scope.onStop('exit', (exit) => this.#writes.handleExit(exit))
  }

  /** Resolves when the map has caught up, or has found no other holder. */
  async open(): Promise<void> {
    const { scope } = this.#context
    this.#driver.start()
    this.#downtimeExpiry.check()
    const limits = { signal: scope.signal, timeoutMs: NEVER }
    const poll = () => this.#replica.isOpen || undefined
    // The first flush fsyncs what a killed process may have left in the page cache.
    const [synced] = await Promise.all([
      this.#search(),
      this.#writes.flush(),
      this.#waiters.wait(limits, { poll, late: () => '' }),
    ])
    this.#reportGaps(synced)
    await this.#writes.flush()
    const early = this.#early ?? []
    this.#early = undefined
    for (const [winner, loser] of early) this.#emitConflict(winner, loser)
    const { signal } = this.#settings
    scope.own(onAbort(signal, () => void this.close()))
  }

  /** Waits until all nodes have answered, unless the program has set its own time with `findMs`. */
  async #search(): Promise<Synced | undefined> {
    if (this.#settings.findMs !== undefined) return undefined
    const { lyre, signal } = this.#context.scope
    const synced = await awaitAnswers(lyre, groupOfMap(this.name), signal)
    if (synced !== undefined) this.#driver.run((now) => this.#replica.handleSearched(now))
    return synced
  }

  /**
   * Warns if the map may be incomplete when it opens, unless the program has skipped the search
   * with `findMs` 0.
   */
  #reportGaps(synced: Synced | undefined): void {
    if (this.#settings.findMs === 0) return
    const { scope, reports } = this.#context
    const { isComplete = true, missing = [] } = synced ?? {}
    const absent = missing.filter(({ uuid }) => scope.lyre.peer(uuid) === undefined)
    const members = [...absent, ...peersOf(scope.lyre, this.name)]
    const doubt = doubtOf({ isComplete, missing: members }, ({ uuid }) =>
      this.#replica.hasHeard(uuid),
    )
    if (doubt !== undefined) reports.handleUnanswered(doubt)
    else if (!this.#settings.isHolder && !this.#replica.isCaughtUp) reports.handleNoHolder()
  }

  get(key: string): unknown {
    this.#checkOpen()
    // An invalid key is a miss and no error, because programs look up raw input, such as from a
    // scanner or a keypad.
    if (typeof key === 'string' && !isKey(key)) return undefined
    this.#checkKey(key)
    return this.#view.get(key)
  }

  entries(pattern = '*'): MapEntry[] {
    return this.#view.entries(this.#checkPattern(pattern))
  }

  watch(pattern: string, listener: (entry: MapEntry) => void): Subscription {
    this.#checkPattern(pattern)
    if (typeof listener !== 'function')
      throw new UsageError('watch() takes a pattern and a function')
    return subscription(this.#view.watch(pattern, listener))
  }

  set(key: string, value: unknown, options: MapSetOptions = {}): Promise<void> {
    const describe = (): string => `set(${key}) of the map ${this.name}`
    return noteWork(this.#set(key, value, options), OpenMap.prototype.set, describe)
  }

  async #set(key: string, value: unknown, options: MapSetOptions): Promise<void> {
    this.#checkKey(key)
    await this.#writes.write(key, this.#edits.set(key, value, options))
  }

  update(key: string, change: (value: never) => unknown): Promise<void> {
    const describe = (): string => `update(${key}) of the map ${this.name}`
    return noteWork(
      this.#update(key, change as (value: unknown) => unknown),
      OpenMap.prototype.update,
      describe,
    )
  }

  async #update(key: string, change: (value: unknown) => unknown): Promise<void> {
    this.#checkKey(key)
    await this.#writes.write(key, this.#edits.update(key, change))
  }

  async check(
    entries: readonly Pick<MapEntry, 'key' | 'value'>[],
    options: MapWaitOptions = {},
  ): Promise<MapCheck> {
    this.#checkOpen()
    refuseUnknownOptions('check()', options, { timeoutMs: true, signal: true })
    if (!Array.isArray(entries)) throw new UsageError('check() takes a list of { key, value }')
    const proposals = entries.map((entry) => {
      this.#checkKey(entry?.key)
      return { key: entry.key, data: this.#edits.encode(entry.key, entry.value) }
    })
    if (proposals.length === 0) return { refusals: [], unknown: [] }
    this.#writes.checkRoom(proposals)
    return await this.#remoteValidation.run(proposals, limitsOf(options))
  }

  delete(key: string): Promise<void> {
    const describe = (): string => `delete(${key}) of the map ${this.name}`
    return noteWork(this.#delete(key), OpenMap.prototype.delete, describe)
  }

  async #delete(key: string): Promise<void> {
    this.#checkKey(key)
    await this.#writes.write(key, () => ({ value: undefined, expiresMs: 0 }))
  }

  async synced(options: MapSyncOptions = {}): Promise<void> {
    this.#checkOpen()
    refuseUnknownOptions('synced()', options, { nodes: true, timeoutMs: true, signal: true })
    const nodes = nodesOf(this.#context.scope.lyre, options)
    const limits = limitsOf(options)
    await this.#confirmations.wait(() => this.#namesOf(nodes), limits, this.#writes.idle())
    this.#writes.checkLosses()
  }

  async review(options: MapWaitOptions = {}): Promise<ReviewedEntry[]> {
    this.#checkOpen()
    refuseUnknownOptions('review()', options, { timeoutMs: true, signal: true })
    const limits = limitsOf(options)
    if (!this.#settings.isHolder) await this.#confirmations.review(limits)
    return this.#view.review()
  }

  async conflicts(options: MapWaitOptions = {}): Promise<MapConflict[]> {
    this.#checkOpen()
    refuseUnknownOptions('conflicts()', options, { timeoutMs: true, signal: true })
    const conflicts = await this.#conflictLookup.run(limitsOf(options))
    this.#checkOpen()
    return this.#view.conflicts(conflicts)
  }

  status(): MapStatus {
    const { table, scope } = this.#context
    let keys = 0
    for (const entry of table.entries()) keys += Number(hasValue(entry))
    return {
      name: this.name,
      keys,
      tombstones: table.keyCount - keys,
      bytes: table.valueBytes,
      stranded: table.stranded.size,
      holders: scope.isClosed ? [] : this.#confirmations.holderNames(),
      isCaughtUp: this.#replica.isCaughtUp && !this.#isAhead,
      isSaved: this.#writes.saver?.isSaved ?? false,
    }
  }

  close(): Promise<void> {
    const { scope } = this.#context
    this.#closing ??= this.#finishWrites().then(() => {
      scope.close()
      return scope.undone()
    })
    return this.#closing
  }

  async #finishWrites(timeoutMs?: number): Promise<void> {
    if (this.#settings.isHolder) {
      await this.#writes.idle()
      await this.#receipts.beforeClose(timeoutMs)
    }
    await this.#writes.flush()
  }

  /**
   * The names of the nodes that have to confirm a synced() call. Undefined means that any one
   * holder is enough.
   */
  #namesOf(nodes: readonly string[] | undefined): readonly string[] | undefined {
    const present = this.#confirmations.holderNames()
    if (nodes === undefined) return present.length > 0 ? present : undefined
    const own = this.#context.scope.lyre.name
    // `nodes` may include this node, so that all nodes can pass the same list. A clone with our
    // name still has to confirm.
    const isDone = this.#writes.saver?.isSaved && !present.includes(own)
    return nodes.filter((name) => name !== own || !isDone)
  }

  #handleEvent(event: TableEvent, from: string | undefined): void {
    const { reports } = this.#context
    if (event.type === 'refusal') reports.handleRefusal(event.cause, event.entry.key, from)
    else if (event.type === 'conflict')
      this.#handleConflict(event.kept, event.lost, event.isDropped)
    else {
      if (!event.isSaved || event.isLower)
        this.#writes.saver?.handleChange(event.entry.key, event.isLower)
      this.#view.handleChange(event.entry)
    }
  }

  #handleConflict(winner: Entry, loser: Entry, isDropped: boolean): void {
    this.#writes.handleConflict(loser)
    this.#writes.saver?.handleNews()
    const isSure = hasSeen(winner, loser) === false
    const conflict = this.#view.conflictOf(winner, loser)
    this.#context.reports.handleConflict(conflict, { isSure, isDropped })
    if (!this.#view.isShown(winner)) return
    if (this.#early === undefined) this.#emitConflict(winner, loser)
    else this.#early.push([winner, loser])
  }

  #emitConflict(winner: Entry, loser: Entry): void {
    this.#context.scope.defer(() => this.emit('conflict', this.#view.conflictOf(winner, loser)))
  }

  #handleSettled(): void {
    const { table, reports } = this.#context
    if (this.#settings.isHolder) {
      reports.handleStranded(table.stranded.size)
      reports.handleOvertaken(table.overtaken)
    }
    reports.handleLosers(table.losers)
    reports.handleSize(this.#replica.isFull ? 'refusing' : table.excessOf(1, 1))
    if (this.#replica.isAhead) {
      if (!this.#isAhead) this.#aheadTimer.within(AHEAD_MS)
    } else {
      this.#aheadTimer.clear()
      if (this.#isAhead) this.#setAhead(false)
    }
    this.#receipts.handleSettled()
    this.#confirmations.ask()
    this.#waiters.settle()
  }

  #setAhead(isAhead: boolean): void {
    this.#isAhead = isAhead
    this.#context.reports.handleAhead(isAhead ? this.#confirmations.holderNames() : [])
  }

  #checkOpen(): void {
    if (this.#closing === undefined && !this.#context.scope.isClosed) return
    throw new UsageError(`the map ${this.name} is closed, or its node has stopped: open it again`)
  }

  #checkKey(key: string): void {
    this.#checkOpen()
    checkKey(key)
    this.#settings.validators?.checkKey(key)
  }

  #checkPattern(pattern: string): string {
    this.#checkOpen()
    warnOfMqttPattern(this.#context.scope.lyre, checkPattern(pattern))
    if (!pattern.includes('*')) this.#checkKey(pattern)
    return pattern
  }
}
