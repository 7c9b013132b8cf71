// Serves the logs of a store to pullers: it announces them, and answers each WANT.
// Spec: feeds.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { Announcer, type AnnouncerOptions } from '../../../protocol/feeds/announcer.ts'
import { epochRangeOf } from '../../../protocol/feeds/batch.ts'
import {
  CREDIT_BYTES,
  type Done,
  type Have,
  type Query,
  type Want,
  withinCredit,
} from '../../../protocol/feeds/feeds.ts'
import { tipOf } from '../../../protocol/feeds/history-comparison.ts'
import {
  FetchProgress,
  type PendingWant,
  PendingWants,
} from '../../../protocol/feeds/pending-fetches.ts'
import type { ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { answerQuery } from './handled-entries.ts'
import type { Member } from './peer-links.ts'
import type { Excerpt, LogSummary } from './store/types.ts'

/** The serving side of a feed. */
export class FeedLogServer {
  readonly progress = new FetchProgress()
  readonly #context: FeedContext
  readonly #wants: PendingWants
  readonly #announcer: Announcer
  readonly #timer: ResettableTimer
  /**
   * The peers whose answers are being read from the store. Each gets one answer at a time, to bound
   * memory use.
   */
  readonly #serving = new Set<Uuid>()
  /** The unanswered QUERY of each peer. */
  readonly #queries = new Map<Uuid, Query>()
  /**
   * The last WANT per own log from each keeper that lacks the right `keep`. Kept to count as
   * progress if it gets the right.
   */
  readonly #uncounted = new Map<Uuid, Map<string, Want>>()

  /**
   * @param declared called when the wait for absent keepers has timed out, so that damaged entries
   *   are declared gone.
   */
  constructor(context: FeedContext, declared: () => void, roleOf: AnnouncerOptions['roleOf']) {
    const { scope, clock, store, links, peerStates, settings } = context
    this.#context = context
    this.#wants = new PendingWants((id) => this.#tipOf(id))
    this.#announcer = new Announcer({
      logs: (ids) => peerStates.lostEntries.describe(this.#logsWith(ids), clock.now()),
      own: (origins) => peerStates.ownOf(origins),
      relayed: (origins) => (settings.keeper ? peerStates.othersOf(origins) : []),
      roleOf,
      isFree: (peer) => links.isFree(peer),
      send: (peer, message) => links.send(peer, message),
    })
    peerStates.onAck = (origin) => this.#announcer.handleOrigin(origin)
    this.#timer = scope.timer(() => {
      const { lostEntries } = peerStates
      if (clock.now() >= lostEntries.pollTimeout()) {
        lostEntries.describe(store.logs(), clock.now())
        this.#announcer.announceLogs()
        declared()
      }
      this.#pace()
    })
  }

  /** Whether all connected readers and keepers have fetched this node's own entries. */
  get isServed(): boolean {
    const { store, links } = this.#context
    const own = store.logs().filter(({ isOwn, ranges }) => isOwn && ranges.length > 0)
    const has = (uuid: Uuid, isKeeper: boolean) =>
      own.every(({ id, epochRanges }) =>
        this.progress.hasPeerReached(uuid, isKeeper, id, tipOf(epochRanges)),
      )
    return links.members.every(
      ({ uuid, isReader, isKeeper }) =>
        (!isReader || has(uuid, false)) && (!isKeeper || has(uuid, true)),
    )
  }

  handleHello({ uuid, isReader, isKeeper }: Member): void {
    const isSelf = uuid === this.#context.links.self.uuid
    this.#announcer.handleHello(uuid, isReader || (isKeeper && !isSelf))
    // Resend the acknowledgements, because this HELLO may follow a change of the list of devices
    // (feeds.md 9.7).
    if (this.#context.accessControl.rights.hasDevices) this.#announcer.repeatAcks(uuid)
    if (!isReader && !isKeeper) this.#wants.handleExit(uuid)
    this.announce([uuid])
    // Announce to all peers, because this keeper's arrival may end the wait for copies of damaged
    // entries.
    if (isKeeper && this.#context.peerStates.lostEntries.pollTimeout() !== NEVER) this.announce()
  }

  handleWant(member: Member, want: Want): void {
    const { uuid } = member
    const { store, links, clock } = this.#context
    const log = store.log(want.log)
    if (log?.isOwn && uuid !== links.self.uuid && want.from <= tipOf(log.epochRanges) + 1) {
      this.#count(member, want)
    }
    this.#wants.handleWant(uuid, want, clock.uptime())
    void this.#serve(uuid)
  }

  handleQuery({ uuid }: Member, query: Query): void {
    this.#queries.set(uuid, query)
    void this.#serve(uuid)
  }

  /** A reader has begun here, so peers may need any of its acknowledgements. */
  handleReader(): void {
    this.#announcer.handleOrigin()
    this.announce()
  }

  /** The list of devices has changed. */
  handleList(): void {
    for (const member of this.#context.links.members) {
      const wants = this.#uncounted.get(member.uuid)
      this.#uncounted.delete(member.uuid)
      for (const want of wants?.values() ?? []) this.#count(member, want)
    }
    this.announce()
  }

  handleDone({ uuid }: Member, done: Done): void {
    this.#announcer.handleDone(uuid, done)
  }

  handleExit(peer: Uuid): void {
    this.#uncounted.delete(peer)
    this.#queries.delete(peer)
    this.#wants.handleExit(peer)
    this.#announcer.handleExit(peer)
  }

  /**
   * A peer has announced logs, so it may need the acknowledgements for them.
   * @param hasDeclared whether it has declared entries gone, which changes the copies here.
   */
  handleHave({ uuid }: Member, { logs }: Have, hasDeclared: boolean): void {
    for (const { origin } of logs) this.#announcer.handleOrigin(origin)
    if (hasDeclared) this.#announcer.handleLog()
    this.announce(hasDeclared ? undefined : [uuid])
  }

  /** A log has changed. */
  handleChange(logId: string): void {
    this.#announcer.handleLog(logId)
    this.#announcer.announceLogs()
    this.#pace()
    for (const peer of this.#wants.peers) void this.#serve(peer)
  }

  /**
   * Sends pending announcements to these peers, or to all.
   * @param isLast whether the feed is about to close.
   */
  announce(peers?: readonly Uuid[], isLast = false): void {
    this.#announcer.announceLogs(peers)
    this.#announcer.sendAcks(peers, isLast)
    this.#pace()
    for (const peer of peers ?? []) void this.#serve(peer)
  }

  /** Tells the pullers what they lack when the feed closes, so that no export looks complete. */
  announceTips(): void {
    const { store, links } = this.#context
    if (this.isServed) return
    for (const { id } of store.ownLogs()) {
      for (const { uuid } of links.members) this.#announcer.announceLog(uuid, id)
    }
  }

  /** See `AnnouncerOptions.logs`. */
  #logsWith(ids: Iterable<string> | undefined): readonly LogSummary[] {
    const { store } = this.#context
    if (ids === undefined) return store.logs()
    return [...new Set([...store.ownLogs(), ...[...ids].flatMap((id) => store.log(id) ?? [])])]
  }

  #count(member: Member, want: Want): void {
    const { uuid } = member
    if (!want.isKeeper || this.#context.accessControl.isKeeper(uuid)) {
      this.progress.handleWant({ ...member, reader: this.#context.links.readerKeyOf(member) }, want)
    } else this.#uncounted.set(uuid, (this.#uncounted.get(uuid) ?? new Map()).set(want.log, want))
  }

  #pace(): void {
    if (this.#context.scope.isClosed) return
    const { clock, peerStates } = this.#context
    this.#announcer.handleTimeout(clock.now())
    this.#timer.set(Math.min(this.#announcer.pollTimeout(), peerStates.lostEntries.pollTimeout()))
  }

  async #serve(peer: Uuid): Promise<void> {
    if (this.#serving.has(peer)) return
    const { scope, links, clock } = this.#context
    this.#serving.add(peer)
    while (!scope.isClosed && links.isFree(peer)) {
      const query = this.#queries.get(peer)
      if (query !== undefined) {
        this.#queries.delete(peer)
        links.send(peer, await answerQuery(this.#context, query))
        continue
      }

      const want = this.#wants.take(peer)
      if (want === undefined) break
      const { epochRange, batches } = await this.#read(want)
      if (scope.isClosed) break
      const last = batches.at(-1)
      const isAtTip = last !== undefined && epochRangeOf(last).last === this.#tipOf(want.log)
      if (!isAtTip) this.#announcer.announceLog(peer, want.log)
      const heldMs = Math.floor(clock.uptime() - want.arrivedAt)
      links.send(peer, { type: 'batch', id: want.id, heldMs, epochRange, batches })
    }
    this.#serving.delete(peer)
  }

  /**
   * Reads the answer to a WANT. If the disk fails, the answer is empty, so that the puller asks
   * another holder.
   */
  async #read({ log, from, credit }: PendingWant): Promise<Excerpt> {
    const { scope, store, reports, peerStates } = this.#context
    try {
      if (credit === 0) return { epochRange: await store.epochRangeAt(log, from), batches: [] }
      const { batches } = await store.read(log, from, Math.min(credit, CREDIT_BYTES))
      const origin = store.log(log)?.origin
      if (origin !== undefined) peerStates.expectAcks(origin, batches)
      return { epochRange: undefined, batches: withinCredit(batches, credit) }
    } catch (error) {
      const text = `the feed ${reports.feed} cannot read its entries: ${(error as Error).message}`
      if (!scope.isClosed)
        scope.warn('feed-damaged', text, { subject: this.#context.reports.feed, topic: 'read' })
      return { epochRange: undefined, batches: [] }
    }
  }

  #tipOf(id: string): number | undefined {
    const log = this.#context.store.log(id)
    return log && tipOf(log.epochRanges)
  }
}
