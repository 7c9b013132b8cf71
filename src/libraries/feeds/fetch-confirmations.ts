// Implements fetched(), which waits until the writer of a feed may leave.
// Spec: feeds.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { EpochRange } from '../../../protocol/feeds/epoch-ranges.ts'
import { NO_ORIGIN } from '../../../protocol/feeds/expected-readers.ts'
import { tipOf, upTo } from '../../../protocol/feeds/history-comparison.ts'
import type { FetchProgress, Reach } from '../../../protocol/feeds/pending-fetches.ts'
import { countOf, intersect, subtract } from '../../../protocol/feeds/ranges.ts'
import { captureSite, listNames, quoted, ResettableTimer, type Waiters, withSite } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { DeliveryError } from './errors.ts'
import { leastMsOf } from './hand-over.ts'
import { findLastEntries, type LastEntries } from './last-entries.ts'
import type { FeedLogServer } from './log-server.ts'
import type { EntryId } from './options.ts'
import { settleGroup, type Wait, WaitGroups, Waits, type WaitTarget } from './pending-waits.ts'
import type { LogSummary } from './store/types.ts'
import type { FeedWaitOptions } from './types.ts'

const RECIPIENTS_MAX = 256
/** Without `timeoutMs`, a wait fails after this time without progress. */
const STALL_MS = 60_000
const STALL_CHECK_MS = 2_000
/**
 * How long a command waits for a present node without progress. It outlasts an outage of the WiFi
 * and the time between two acknowledgements.
 */
const HAND_OVER_STALL_MS = 20_000
const HAND_OVER_CHECK_MS = 100
const NOWHERE: Reach = { number: 0, readers: new Map() }

/** What readers and keepers have fetched from the writer of a feed. */
export class FetchConfirmations {
  readonly #context: FeedContext
  readonly #logServer: FeedLogServer
  readonly #progress: FetchProgress
  readonly #waits: Waits
  readonly #groups = new WaitGroups()
  /** For each recipient, the first and last entry number appended since the feed was opened. */
  readonly #addressed = new RecentMap<string, { first: number; last: number }>(RECIPIENTS_MAX)
  /** The number of the last entry for all readers that was appended since the feed was opened. */
  #lastForAll: number | undefined
  /** For each own log, what its entries of earlier openings wait for. */
  readonly #earlier = new Map<string, Promise<LastEntries>>()
  /** For each own log, its tip when the feed was opened. */
  readonly #openingTips: ReadonlyMap<string, number>
  /** For each own log, the tip for which fetched() has resolved. */
  readonly #fetchedUpTo = new Map<string, number>()
  /** The number of the first entry appended since the feed was opened. */
  #firstAppended = Number.POSITIVE_INFINITY
  /** The entries appended since fetched() last checked for losses, with the epoch of the newest. */
  #unchecked: EpochRange | undefined

  constructor(context: FeedContext, logServer: FeedLogServer, waiters: Waiters) {
    this.#context = context
    this.#logServer = logServer
    this.#progress = logServer.progress
    this.#waits = new Waits(context.clock, waiters, () => this.#handleChange())
    this.#openingTips = new Map(
      context.store.ownLogs().map(({ id, epochRanges }) => [id, tipOf(epochRanges)]),
    )
  }

  handleAppend({ epoch, number, to }: EntryId): void {
    this.#unchecked = { epoch, first: this.#unchecked?.first ?? number, last: number }
    this.#firstAppended = Math.min(this.#firstAppended, number)
    if (to === undefined) this.#lastForAll = number
    else this.#addressed.set(to, { first: this.#addressed.get(to)?.first ?? number, last: number })
  }

  /** Whether entries were appended since the feed was opened, and no reader or keeper has any. */
  isUnfetched(): boolean {
    if (this.#unchecked === undefined) return false
    const { epoch, last } = this.#unchecked
    const log = this.#logWith(epoch)
    if (log === undefined || this.#reachIn(log.id, undefined).number >= this.#firstAppended)
      return false

    const appended = [{ first: this.#firstAppended, last }]
    const acks = this.#context.peerStates.acks.of(log.origin, undefined)
    return countOf(this.#progress.untakenIn(log, appended, acks)) === countOf(appended)
  }

  /** See `Feed.fetched()`. */
  async fetched(options: FeedWaitOptions, appends: Promise<unknown>): Promise<void> {
    const { signal, timeoutMs } = options
    const site = captureSite()
    await appends
    const appended = this.#unchecked

    const { accessControl, reports, store } = this.#context
    // Go by the key, because a revoked node has no `device`, and its own logs would look foreign.
    const self = { device: accessControl.rights.holder }
    const logs = store.ownLogs().filter(({ origin }) => !accessControl.isForeign(self, origin))
    const goals = (await Promise.all(logs.map((log) => this.#goalsIn(log)))).flat()

    const late = (): string => this.#describeLate(goals, `after ${timeoutMs} ms`)
    await this.#waits.run(async (wait) => {
      const poll = (): true | undefined => {
        const goal = goals.find((it) => this.#reachIn(it.logId, it.to).number < it.number)
        if (goal === undefined) return true
        this.#groups.put(wait, goal)
        this.#warnOfKeeper(goal.logId, goal.to)
        return undefined
      }
      const stallTimer =
        timeoutMs === undefined ? this.#watch(wait, goals, leastMsOf(options)) : undefined
      try {
        await wait.wait({ signal, timeoutMs: timeoutMs ?? NEVER, site }, { poll, late })
      } finally {
        stallTimer?.close()
        this.#groups.delete(wait)
      }
    })

    for (const { id, epochRanges } of logs) {
      this.#fetchedUpTo.set(id, Math.max(tipOf(epochRanges), this.#fetchedUpTo.get(id) ?? 0))
    }

    const count = appended === undefined ? 0 : this.#countLost(appended)
    if (count === 0) return
    const text = `${count} entries of the feed ${reports.feed} were deleted or damaged before another node got them: raise bytesMax (--max) or keepMs (--keep), or add a keeper`
    throw withSite(new DeliveryError(text), site)
  }

  /** The last entry of a log for all readers, and that for each other node. */
  async #goalsIn(log: LogSummary): Promise<WaitTarget[]> {
    if (log.ranges.length === 0) return []
    const tip = tipOf(log.epochRanges)
    const openingTip = this.#openingTips.get(log.id) ?? 0
    const lasts: LastEntries = new Map()
    if (tip > openingTip) {
      if (this.#lastForAll !== undefined) lasts.set(undefined, this.#lastForAll)
      for (const [to, { last }] of this.#addressed) lasts.set(to, last)
    }

    if (!lasts.has(undefined) && openingTip > 0) {
      const names = new Set(this.#expectedReaders().values())
      for (const [to, number] of await this.#findEarlier(log, openingTip)) {
        // A recipient that was misspelled once must not hold up all later runs.
        const isAwaited = to === undefined || names.has(to) || number === tip
        if (isAwaited && !lasts.has(to)) lasts.set(to, number)
      }
    }

    return [...lasts]
      .filter(([to]) => to !== this.#context.links.self.name)
      .map(([to, number]) => ({ logId: log.id, to, number }))
  }

  /** Searches the last entry of the earlier openings, and those that a known reader lacks. */
  #findEarlier(log: LogSummary, last: number): Promise<LastEntries> {
    const known = this.#earlier.get(log.id)
    if (known !== undefined) return known

    const lacking = [...this.#reachIn(log.id, undefined).readers.values()].map((at) => at + 1)
    const first = Math.min(log.ranges.at(-1)?.last ?? last, last, ...lacking)
    const search = findLastEntries(this.#context.store, log, { first, last })
    this.#earlier.set(log.id, search)
    search.catch(() => this.#earlier.delete(log.id))
    return search
  }

  #watch(wait: Wait, goals: readonly WaitTarget[], leastMs: number | undefined): ResettableTimer {
    return leastMs === undefined
      ? this.#watchProgress(wait, goals)
      : this.#watchHandOver(wait, goals, leastMs)
  }

  /** Rejects the wait once no node has come closer to these goals for STALL_MS. */
  #watchProgress(wait: Wait, goals: readonly WaitTarget[]): ResettableTimer {
    return this.#pollProgress(goals, STALL_CHECK_MS, (stillMs) => {
      if (stillMs >= STALL_MS) wait.reject(this.#describeStall(goals, STALL_MS))
    })
  }

  /** See `handOver()`. */
  #watchHandOver(wait: Wait, goals: readonly WaitTarget[], leastMs: number): ResettableTimer {
    const { clock, links, reports } = this.#context
    const leastAt = clock.now() + leastMs
    return this.#pollProgress(goals, HAND_OVER_CHECK_MS, (stillMs) => {
      if (clock.now() < leastAt) return
      if (links.hasMetAll && this.#logServer.isServed) {
        wait.reject(this.#describeLate(goals, 'yet'))
      } else if (stillMs >= HAND_OVER_STALL_MS) {
        const text = this.#describeStall(goals, HAND_OVER_STALL_MS)
        reports.handleStalledHandOver(text)
        wait.reject(text)
      }
    })
  }

  /** @param check gets the time since any node last came closer to the goals. */
  #pollProgress(
    goals: readonly WaitTarget[],
    everyMs: number,
    check: (stillMs: number) => void,
  ): ResettableTimer {
    const { clock } = this.#context
    let progress = 0
    let progressAt = clock.now()
    const timer: ResettableTimer = new ResettableTimer(clock, () => {
      const before = progress
      progress = goals.reduce((sum, goal) => sum + this.#progressTo(goal), 0)
      if (progress > before) progressAt = clock.now()
      timer.within(everyMs)
      check(clock.now() - progressAt)
    })
    timer.within(everyMs)
    return timer
  }

  #describeStall(goals: readonly WaitTarget[], stallMs: number): string {
    return this.#describeLate(goals, `after ${stallMs / 1_000} s without progress`)
  }

  /** A figure that grows when any node gets further, and stays the same beyond the goal. */
  #progressTo({ logId, to, number }: WaitTarget): number {
    const reach = this.#reachIn(logId, to)
    const all = [reach.number, ...reach.readers.values()]
    return all.reduce((sum, at) => sum + Math.min(at, number), 0)
  }

  /** Names the nodes for which a wait has timed out. */
  #describeLate(goals: readonly WaitTarget[], when: string): string {
    const { links, peerStates, reports } = this.#context
    const expected = this.#expectedReaders()
    const present = new Set(
      links.members.filter(({ isReader }) => isReader).map((member) => links.readerKeyOf(member)),
    )
    const absent = new Set<string>()
    const behind = new Set<string>()
    for (const { logId, to, number } of goals) {
      const reach = this.#reachIn(logId, to)
      if (reach.number >= number) continue
      if (to !== undefined) (this.#isReading(to) ? behind : absent).add(to)
      for (const [reader, at] of reach.readers) {
        if (at < number) (present.has(reader) ? behind : absent).add(expected.get(reader) as string)
      }
    }

    const feed = quoted(reports.feed)
    if (absent.size > 0) {
      const names = [...absent]
      const word = names.length === 1 ? quoted(names[0] as string) : 'NAME'
      return `the entries of the feed ${reports.feed} are not fetched ${when}, because these readers are absent: ${listNames(names)}. Start them or a keeper. Only if a reader will never return, run: lyre feed forget ${feed} ${word}`
    }
    if (behind.size > 0) {
      return `the entries of the feed ${reports.feed} are not fetched ${when}, because these readers have not finished them: ${listNames([...behind])}. See lyre status`
    }
    const { absentKeepers } = peerStates.lostEntries
    const advice =
      absentKeepers.length === 0
        ? 'start a reader or a keeper with a state folder'
        : `start a reader with a state folder, or one of these keepers: ${listNames(absentKeepers)}. Only if a keeper will never return, run: lyre feed forget ${feed} NAME`
    return `no reader or keeper has fetched the entries of the feed ${reports.feed} ${when}: ${advice}`
  }

  /**
   * @returns how many of the appended entries were deleted or damaged before any other node got
   *   them (feeds.md 7.12).
   */
  #countLost(appended: EpochRange): number {
    const { peerStates } = this.#context
    const newest = this.#unchecked as EpochRange
    this.#unchecked = { ...newest, first: Math.max(newest.first, appended.last + 1) }
    const log = this.#logWith(appended.epoch)
    if (log === undefined || appended.first > appended.last) return 0
    const acks = peerStates.acks.of(log.origin, undefined).filter((it) => !peerStates.isOwn(it))
    const gone = subtract([{ first: appended.first, last: appended.last }], log.ranges)
    return countOf(this.#progress.untakenIn(log, gone, acks))
  }

  /** How far other nodes have fetched a log (feeds.md 7.10). */
  #reachIn(logId: string, to: string | undefined): Reach {
    const { peerStates, store } = this.#context
    const log = store.log(logId)
    if (log === undefined) return NOWHERE
    const known = this.#fetchedUpTo.get(logId) ?? 0
    const last = tipOf(log.epochRanges)
    const addressed = to === undefined ? undefined : this.#addressed.get(to)
    // Include the entries held back by damage, because a reader that has moved on to a later epoch
    // still lacks them.
    const held = to === undefined ? peerStates.lostEntries.withheldIn(log)[0]?.first : undefined
    const own = addressed?.first ?? (this.#openingTips.get(logId) ?? 0) + 1
    const first = Math.max(known + 1, Math.min(last, own, held ?? last))
    const needed = first > last ? [] : intersect(log.ranges, [{ first, last }])

    const acks = peerStates.acks
      .of(log.origin, to)
      .filter((ack) => !ack.isForgotten && !peerStates.isOwn(ack))
    const readers = [...this.#expectedReaders()].flatMap(([reader, name]) =>
      name === (to ?? name) ? reader : [],
    )
    const hasKeeper = peerStates.lostEntries.keepers.length > 0
    const open = { ...log, ranges: subtract(log.ranges, upTo(known)) }
    const reach = this.#progress.reachIn(open, needed, { to, acks, readers, hasKeeper })
    return { ...reach, number: Math.max(known, reach.number) }
  }

  /** The names of the known readers on other nodes, by their keys. */
  #expectedReaders(): Map<string, string> {
    const { peerStates } = this.#context
    const readers = new Map(peerStates.expectedReaders.names)
    for (const { reader } of peerStates.ownOf([NO_ORIGIN])) readers.delete(reader)
    return readers
  }

  /**
   * Warns that a keeper has deleted entries, unless a reader is present that may still fetch them.
   */
  #warnOfKeeper(logId: string, to: string | undefined): void {
    if (this.#isReading(to)) return
    const keeper = this.#progress.keeperWithout(logId, this.#reachIn(logId, to).number + 1)
    if (keeper !== undefined) this.#context.reports.handleShortKeeper(keeper)
  }

  /** Whether another node reads the entries for `to` now. */
  #isReading(to: string | undefined): boolean {
    const { members } = this.#context.links
    return members.some(({ name, isReader }) => isReader && name === (to ?? name))
  }

  #handleChange(): void {
    for (const logId of [...this.#groups.logIds]) {
      for (const group of [...this.#groups.of(logId).values()]) {
        settleGroup(group, upTo(this.#reachIn(logId, group.to).number))
        if (!group.awaited.isEmpty) this.#warnOfKeeper(logId, group.to)
      }
    }
  }

  #logWith(epoch: string): LogSummary | undefined {
    const logs = this.#context.store.ownLogs()
    return logs.find(({ epochRanges }) => epochRanges.some((it) => it.epoch === epoch))
  }
}
