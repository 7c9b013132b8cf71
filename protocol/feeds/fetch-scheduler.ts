// Schedules the fetches of a reader or a keeper (a "puller"): which entries to request, and from
// which holder.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import { type Batch, epochRangeOf, isOlder } from './batch.ts'
import { type Delivery, DeliveryBuffer } from './delivery-buffer.ts'
import type { EpochRange } from './epoch-ranges.ts'
import { type Answer, CREDIT_BYTES, type Have, type HeldLog, type Want } from './feeds.ts'
import { FetchSources, type PendingRequest, type Source } from './fetch-sources.ts'
import { gapOf, missingOf } from './gaps.ts'
import { type BranchPosition, tipOf } from './history-comparison.ts'
import { type Range, rangeAt } from './ranges.ts'
import type { RemoteLog, Step } from './remote-log.ts'

/** After this time without an answer, the puller also asks another holder. */
export const STALL_MS = 3_000
/** How long entries are missing before the reader warns. */
export const MISSING_MS = 10_000
/** If an answer spent longer than this in transit, the batch ages in it are unreliable. */
const LATE_MS = 1_000
const RETRY_MS = 1_000
/**
 * After this many useless answers in a row, a holder's claim to have entries no longer delays
 * reporting a gap.
 */
const FAILURES_MAX = 3
const FETCHES_MAX = 8
/**
 * A request unanswered for this long no longer counts in isBusy(). A dead holder has expired by
 * then.
 */
const PAUSE_MS = 60_000
const LEFT_MAX = 256

/** What a puller needs of its reader or keeper. */
export interface FetchSchedulerOptions {
  /** This node. Its own logs are the cheapest to read. */
  readonly uuid: Uuid
  /** Whether the puller is a keeper, which accepts entries in any order and reports no gaps. */
  readonly isKeeper: boolean
  readonly branchPositionsOf: (origin: string) => readonly BranchPosition[]
  /** See `Want.held`. */
  readonly heldOf?: (remote: RemoteLog) => readonly Range[]
  /** See `Position.anchor()`. */
  readonly anchor?: (origin: string, tip: EpochRange, finished: readonly Range[]) => boolean
  /**
   * How long a reader waits for missing entries before it takes later ones (feeds.md 5.5). Default:
   * for ever.
   */
  readonly orderWaitMs?: number | undefined
  /** An entry that the puller has to find before it fetches anything (feeds.md 4.8). */
  readonly sought?: Sought | undefined
  /**
   * The reader skips entries appended before this instant, and all numbers below them
   * (feeds.md 4.9).
   */
  readonly startAt?: number
}

/** An entry by its id. */
export interface Sought {
  readonly epoch: string
  readonly number: number
  /**
   * Called once, with a log that contains the entry. The callback may change the branch positions.
   */
  readonly found: (remote: RemoteLog, epochRange: EpochRange) => void
}

/**
 * A delivery, and when it arrived. The holder measured the ages of its batches between `measuredAt`
 * and `arrivedAt`.
 */
export interface ReceivedDelivery extends Delivery {
  readonly arrivedAt: number
}

/** What the caller has to do. */
export type FetchEffect =
  | { readonly type: 'send'; readonly peer: Uuid; readonly want: Want }
  | { readonly type: 'missing'; readonly writer: string; readonly count: number }

/** One reader or keeper in one feed. */
export class FetchScheduler {
  readonly #options: FetchSchedulerOptions
  readonly #sources = new FetchSources()
  readonly #deliveries = new DeliveryBuffer()
  readonly #asked = new Map<number, Source>()
  /**
   * Origins to plan again: now (`#due`), when capacity frees up (`#starved`), or at a deadline
   * (`#wakeAt`).
   */
  readonly #due = new Set<string>()
  readonly #starved = new Set<string>()
  readonly #wakeAt = new Map<string, number>()
  /** When to warn of the missing entries of an origin. NEVER after the warning. */
  readonly #warnAt = new Map<string, number>()
  /**
   * For an origin with missing entries: when the reader stops waiting for them and reads out of
   * order.
   */
  readonly #orderedUntil = new Map<string, number>()
  /** The present origins from which an entry newer than `startAt` has arrived. */
  readonly #begun = new Set<string>()
  /** By origin, a log whose holder disconnected before the reader had read it all. */
  readonly #left = new RecentMap<string, RemoteLog>(LEFT_MAX)
  /** The origins from which the reader takes nothing for now. */
  readonly #paused = new Set<string>()
  readonly #effects: FetchEffect[] = []
  #nextId: number
  #sought: Sought | undefined

  /** @param firstId differs from the ids of earlier pullers, whose answers may still arrive. */
  constructor(options: FetchSchedulerOptions, firstId: number) {
    this.#options = options
    this.#nextId = firstId
    this.#sought = options.sought
  }

  /** Whether a peer has a log of the origin, and whether it wrote one. */
  roleOf(peer: Uuid, origin: string): 'writer' | 'holder' | undefined {
    const held = this.#sources.of(origin).filter((source) => source.peer === peer)
    if (held.length === 0) return undefined
    return held.some(({ remote }) => remote.log.isOwn) ? 'writer' : 'holder'
  }

  /** Whether a present holder has a log of the origin. */
  isPresent(origin: string): boolean {
    return this.#sources.of(origin).length > 0
  }

  /** @returns false if logs were refused. */
  handleHave(peer: Uuid, { logs, removed }: Have, now: number): boolean {
    for (const id of removed) this.#remove(this.#sources.find(peer, id), now)
    const taken = logs.filter((log) => this.#sources.put(peer, log, now))
    for (const { origin, isOwn } of taken) {
      this.#due.add(origin)
      if (isOwn) this.#left.delete(origin)
    }
    return taken.length === logs.length
  }

  handleExit(peer: Uuid, now: number): void {
    for (const source of this.#sources.at(peer)) this.#remove(source, now)
  }

  /** Drops a holder's logs, except those for which `counts` returns true. */
  retain(peer: Uuid, counts: (log: HeldLog) => boolean, now: number): void {
    for (const source of this.#sources.at(peer)) {
      if (!counts(source.remote.log)) this.#remove(source, now)
    }
  }

  /** Answers that were not asked for are ignored. */
  handleAnswer(peer: Uuid, answer: Answer, now: number): void {
    const source = this.#asked.get(answer.id)
    if (source?.peer !== peer) return
    const request = source.request as PendingRequest
    const { remote } = source
    const { batches } = answer
    this.#withdraw(source)
    this.#replan(remote.log.origin)
    if (request.kind === 'probe') {
      remote.handleEpochRange(request.from, answer.epochRange)
    } else if (batches[0]?.first === request.from) {
      source.failures = 0
      remote.handleEntries(request.from, epochRangeOf(batches.at(-1) as Batch))
      this.#accept(source, request, answer, now)
    } else if (request.kind === 'follow' || rangeAt(remote.log.ranges, request.from)) {
      source.retryAt = now + RETRY_MS * 2 ** Math.min(5, source.failures++)
    }
  }

  /** The keeper has lost entries of an origin, and wants them again. */
  handleLoss(origin: string): void {
    for (const { remote } of this.#sources.of(origin)) remote.reset()
    this.#due.add(origin)
  }

  /** `heldOf` has changed without a delivery, so the holders that are followed get a new WANT. */
  handleHeld(origin: string): void {
    for (const source of this.#sources.of(origin)) {
      if (source.request?.kind === 'follow') this.#withdraw(source)
    }
    this.#due.add(origin)
  }

  /** Fetches nothing of an origin until resume(), and drops what waits of it. */
  pause(origin: string): void {
    this.#paused.add(origin)
    for (const source of this.#sources.of(origin)) this.#withdraw(source)
    for (const delivery of this.#deliveries.of(origin)) this.#deliveries.remove(delivery)
    for (const times of [this.#wakeAt, this.#warnAt, this.#orderedUntil]) times.delete(origin)
  }

  /** Ends all pauses. */
  resume(): void {
    for (const origin of this.#paused) this.#due.add(origin)
    this.#paused.clear()
  }

  /** What to work on next. Skip its numbers in `remote.finished`, and then call finish(). */
  take(): ReceivedDelivery | undefined {
    const delivery = this.#deliveries.first as ReceivedDelivery | undefined
    delivery?.remote.compare(this.#options.branchPositionsOf(delivery.remote.log.origin))
    return delivery
  }

  /** @param isDone false if the entries have to be fetched again. */
  finish(delivery: Delivery, isDone = true): void {
    const { remote, batches, gap } = delivery
    if (isDone) {
      const range = gap ?? {
        first: (batches[0] as Batch).first,
        last: epochRangeOf(batches.at(-1) as Batch).last,
      }
      remote.finish([range])
    }
    this.#deliveries.remove(delivery)
    this.#replan(remote.log.origin)
  }

  /** Plans the next requests and warnings. Call it after each input, and at pollTimeout(). */
  pollEffects(now: number): FetchEffect[] {
    for (const [origin, at] of this.#wakeAt) if (at <= now) this.#replan(origin)
    if (this.#sought !== undefined) this.#seek(this.#sought, now)
    if (this.#sought === undefined) for (const origin of this.#due) this.#plan(origin, now)
    this.#due.clear()
    return this.#effects.splice(0)
  }

  pollTimeout(): number {
    let soonest = NEVER
    for (const at of this.#wakeAt.values()) soonest = Math.min(soonest, at)
    return soonest
  }

  /** Whether entries or gaps are on their way, or wait only for a short time to pass. */
  isBusy(now: number): boolean {
    if (this.#deliveries.first !== undefined || this.#sought !== undefined) return true
    return [...this.#sources.origins].some((origin) => {
      if (this.#paused.has(origin)) return false
      const until = this.#orderedUntil.get(origin) ?? NEVER
      return this.#sources.of(origin).some((source) => {
        const { remote } = source
        const isOwing =
          isAwaited(source, now, PAUSE_MS) ||
          (now < source.retryAt && source.failures < FAILURES_MAX)
        const isWaiting = isOwing || remote.isInGrace(now) || (until !== NEVER && now < until)
        return isAwaited(source, now) || (isWaiting && remote.unread.length > 0)
      })
    })
  }

  /** The present writers, by their epochs. */
  get owners(): Map<string, Uuid> {
    const own = [...this.#sources.origins]
      .flatMap((origin) => this.#sources.of(origin))
      .filter(({ remote }) => remote.log.isOwn)
    return new Map(
      own.flatMap(({ peer, remote }) => remote.epochRanges.map(({ epoch }) => [epoch, peer])),
    )
  }

  /** Whether a holder has left with entries of an origin that the reader still lacks. */
  lacks(origin: string): boolean {
    const remote = this.#left.get(origin)
    remote?.compare(this.#options.branchPositionsOf(origin))
    return remote !== undefined && missingOf(remote, []) > 0
  }

  /** @returns a function that names the writers whose newest entries of now are still unread. */
  watchUnread(): () => string[] {
    const goals = [...this.#sources.origins]
      .flatMap((origin) => this.#sources.of(origin))
      .map(({ remote }) => ({ remote, tip: tipOf(remote.epochRanges) }))
    return () =>
      goals.flatMap(({ remote, tip }) => (rangeAt(remote.unread, tip) ? remote.log.writer : []))
  }

  /**
   * Makes the next pollEffects() warn of all known entries that have not arrived, without the usual
   * delay.
   */
  warnNow(now: number): void {
    for (const origin of new Set([...this.#sources.origins, ...this.#left.keys()])) {
      if (this.#warnAt.has(origin) || this.#paused.has(origin)) continue
      const present = this.#sources.of(origin).map(({ remote }) => remote)
      for (const remote of present.concat(this.#left.get(origin) ?? [])) {
        remote.compare(this.#options.branchPositionsOf(origin))
        const count = missingOf(remote, [])
        if (count === 0) continue
        this.#effects.push({ type: 'missing', writer: remote.log.writer, count })
        break
      }
    }
    for (const [origin, at] of this.#warnAt) {
      if (at === NEVER) continue
      this.#warnAt.set(origin, now)
      this.#due.add(origin)
    }
  }

  /** The writers whose entries were reported as missing, and still are. */
  get missingWriters(): string[] {
    const origins = [...this.#warnAt].filter(([, at]) => at === NEVER)
    return origins.flatMap(([origin]) =>
      this.#sources.of(origin).map(({ remote }) => remote.log.writer),
    )
  }

  /**
   * Transit time counts as age. If it was long, as in a paused process, the puller asks again to
   * get exact ages (feeds.md 5.4).
   */
  #accept(source: Source, request: PendingRequest, { batches, heldMs }: Answer, now: number): void {
    const measuredAt = Math.min(now, request.askedAt + heldMs)
    const isUrgent = ({ entries }: Batch) => entries.some((entry) => entry.expiresMs !== undefined)
    source.wasLate =
      !source.wasLate &&
      now - measuredAt > LATE_MS &&
      (request.kind === 'follow' || batches.some(isUrgent))
    if (source.wasLate || this.#deliveries.isFull) return
    const { remote } = source
    const batch = batches[0] as Batch
    const { origin } = remote.log
    if (this.#isPassing(origin) && !isOlder(batch, now, this.#options.startAt as number)) {
      // Earlier entries may also be newer than `startAt`, so stop fetching past holes and read in
      // order.
      this.#begun.add(origin)
      if (rangeAt(remote.unread, batch.first - 1)) return
    }
    this.#add({ remote, batches, measuredAt, arrivedAt: now })
  }

  /**
   * Whether the reader may fetch past holes. If it finds an entry older than `startAt` there, it
   * can skip the hole too.
   */
  #isPassing(origin: string): boolean {
    return Number.isFinite(this.#options.startAt) && !this.#begun.has(origin)
  }

  #add(delivery: ReceivedDelivery): void {
    this.#deliveries.add(delivery)
  }

  #seek({ epoch, number, found }: Sought, now: number): void {
    for (const source of [...this.#due].flatMap((origin) => this.#sources.of(origin))) {
      const { remote, request } = source
      const epochRange = rangeAt(remote.epochRanges, number)
      if (epochRange?.epoch === epoch) {
        this.#sought = undefined
        found(remote, epochRange)
        for (const origin of this.#sources.origins) this.#due.add(origin)
        return
      }
      if (request === undefined && remote.isUnknown(number) && number < tipOf(remote.epochRanges)) {
        this.#ask(source, { kind: 'probe', from: number }, now)
      }
    }
  }

  #isOrdered(origin: string, now: number): boolean {
    return !this.#options.isKeeper && now < (this.#orderedUntil.get(origin) ?? NEVER)
  }

  #plan(origin: string, now: number): void {
    if (this.#paused.has(origin)) return
    const sources = this.#sources.of(origin)
    const branchPositions = this.#options.branchPositionsOf(origin)
    const waiting = this.#deliveries.of(origin)
    let best: { source: Source; step: Step } | undefined
    for (const { remote } of sources) remote.compare(branchPositions)
    if (!this.#options.isKeeper) this.#watchMissing(origin, sources, now)

    for (const source of sources) {
      const { remote, request } = source
      this.#anchor(source)
      if (request !== undefined && request.kind !== 'follow') continue
      if (now < source.retryAt || waiting.some((delivery) => delivery.remote === remote)) continue

      const isPassing = this.#isPassing(origin) && remote.open.length > 0
      const step = remote.next(branchPositions, this.#isOrdered(origin, now) && !isPassing, now)
      if (step?.kind === 'fetch') {
        const lead = best ? best.step.from - step.from : 1
        if ((lead || this.#rank(source) - this.#rank(best?.source as Source)) > 0) {
          best = { source, step }
        }
      } else if (step !== undefined && step.from !== request?.from) this.#ask(source, step, now)
    }

    const isBusy = waiting.length > 0 || sources.some((source) => isAwaited(source, now))
    if (!isBusy) this.#proceed(origin, sources, best, now)

    const deadlines = sources.flatMap(({ remote, request, retryAt }) => [
      ...remote.deadlines,
      retryAt,
      request && request.kind !== 'follow' ? request.askedAt + STALL_MS : NEVER,
    ])
    const at = deadlines
      .concat(this.#warnAt.get(origin) ?? NEVER, this.#orderedUntil.get(origin) ?? NEVER)
      .reduce((soonest, at) => (at > now ? Math.min(soonest, at) : soonest), NEVER)
    if (at === NEVER) this.#wakeAt.delete(origin)
    else this.#wakeAt.set(origin, at)
  }

  /** Reports the next gap or fetches the next entries, whichever comes first in the log. */
  #proceed(
    origin: string,
    sources: readonly Source[],
    best: { source: Source; step: Step } | undefined,
    now: number,
  ): void {
    const answering = answeringOf(sources)
    const hasGaps = !this.#options.isKeeper && !(best && this.#isPassing(origin))
    for (const { remote } of hasGaps ? sources : []) {
      if (remote.isInGrace(now)) continue
      const gap = gapOf(remote, answering, this.#isOrdered(origin, now))
      if (gap === undefined || gap.first > (best?.step.from ?? NEVER)) continue
      if (this.#deliveries.isFull) this.#starved.add(origin)
      else this.#add({ remote, batches: [], gap, measuredAt: now, arrivedAt: now })
      return
    }
    if (best === undefined) return
    if (this.#hasCapacity(best.source.peer, now)) this.#ask(best.source, best.step, now)
    else this.#starved.add(origin)
  }

  /**
   * A holder gets two fetches at a time, so that one that never answers cannot use up all request
   * slots.
   */
  #hasCapacity(peer: Uuid, now: number): boolean {
    if (this.#deliveries.isFull) return false
    let all = 0
    let there = 0
    for (const source of this.#asked.values()) {
      if (source.request?.kind !== 'fetch' || !isAwaited(source, now)) continue
      all++
      if (source.peer === peer) there++
    }
    return all < FETCHES_MAX && there < 2
  }

  #watchMissing(origin: string, sources: readonly Source[], now: number): void {
    const answering = answeringOf(sources)
    for (const { remote } of sources) {
      const count = missingOf(remote, answering)
      if (count === 0) continue
      const warnAt = this.#warnAt.get(origin) ?? now + MISSING_MS
      if (warnAt <= now) this.#effects.push({ type: 'missing', writer: remote.log.writer, count })
      this.#warnAt.set(origin, warnAt <= now ? NEVER : warnAt)
      const { orderWaitMs = NEVER } = this.#options
      if (!this.#orderedUntil.has(origin)) this.#orderedUntil.set(origin, now + orderWaitMs)
      return
    }
    this.#orderedUntil.delete(origin)
    this.#warnAt.delete(origin)
  }

  #anchor(source: Source): void {
    const { log, epochRanges, finished } = source.remote
    const tip = tipOf(epochRanges)
    if (log.isOwn || source.anchoredTip === tip || !rangeAt(finished, tip)) return
    if (this.#options.anchor?.(log.origin, epochRanges.at(-1) as EpochRange, finished))
      source.anchoredTip = tip
  }

  #rank({ peer, remote, failures }: Source): number {
    return (peer === this.#options.uuid ? 2 : Number(remote.log.isOwn)) - 3 * failures
  }

  #ask(source: Source, step: Step, now: number): void {
    this.#withdraw(source)
    const id = this.#nextId++
    source.request = { ...step, id, askedAt: now }
    this.#asked.set(id, source)
    const { isKeeper, uuid, heldOf } = this.#options
    const credit = step.kind === 'probe' ? 0 : CREDIT_BYTES
    const log = source.remote.log.id
    const want = { type: 'want', id, isKeeper, log, from: step.from, credit } as const
    const sendsHeld = credit > 0 && source.remote.log.isOwn && source.peer !== uuid
    const held = sendsHeld ? heldOf?.(source.remote) : undefined
    this.#effects.push({ type: 'send', peer: source.peer, want: held ? { ...want, held } : want })
  }

  #withdraw(source: Source): void {
    if (source.request !== undefined) this.#asked.delete(source.request.id)
    source.request = undefined
  }

  #remove(source: Source | undefined, now: number): void {
    if (source === undefined) return
    this.#withdraw(source)
    this.#sources.remove(source, now)
    const { remote } = source
    const { origin } = remote.log
    if (!this.isPresent(origin)) this.#begun.delete(origin)
    if (!this.#options.isKeeper && missingOf(remote, []) > 0) this.#left.set(origin, remote)
    this.#replan(origin)
  }

  /** Queues an origin for planning, behind the origins that waited for capacity. */
  #replan(origin: string): void {
    for (const starved of this.#starved) this.#due.add(starved)
    this.#starved.clear()
    this.#due.add(origin)
  }
}

/** Whether a request to the source is unanswered, and has not timed out yet. */
function isAwaited({ request }: Source, now: number, withinMs = STALL_MS): boolean {
  return request !== undefined && request.kind !== 'follow' && now < request.askedAt + withinMs
}

function answeringOf(sources: readonly Source[]): Source['remote'][] {
  return sources.filter(({ failures }) => failures < FAILURES_MAX).map(({ remote }) => remote)
}
