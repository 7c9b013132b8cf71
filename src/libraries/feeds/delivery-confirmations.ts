// Implements delivered(), which waits until a reader confirms an entry of this node.
// Spec: feeds.md.

import { NEVER } from '../../../protocol/base/time.ts'
import { decidedIn, outcomeOf } from '../../../protocol/feeds/acks.ts'
import type { EpochRange } from '../../../protocol/feeds/epoch-ranges.ts'
import { tipOf, withEpochRanges } from '../../../protocol/feeds/history-comparison.ts'
import { type Range, rangeAt, subtract, unite } from '../../../protocol/feeds/ranges.ts'
import { captureSite, ResettableTimer, type Waiters, withSite } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { DeliveryError } from './errors.ts'
import { Expiries } from './expiry-cache.ts'
import { type EntryId, parseId } from './options.ts'
import type { Member } from './peer-links.ts'
import { settleGroup, type Wait, WaitGroups, Waits } from './pending-waits.ts'
import type { LogSummary } from './store/types.ts'
import type { FeedWaitOptions } from './types.ts'

/** How long an acknowledgement may be on its way after its entry has expired. */
const ACK_MS = 5_000
/**
 * Limits the disk lookups of one delivered() call: it finds the epoch range for at most this many
 * branch positions of readers.
 */
const LOOKUPS_MAX = 16

/** What the store knows about an entry that this node has appended. */
interface Found {
  readonly logId: string
  /** Epoch ranges that the summary of the log may lack. */
  readonly epochRanges: readonly EpochRange[]
  readonly expiresAt: number
}

/** What readers have confirmed to the writer of a feed. */
export class DeliveryConfirmations {
  readonly #context: FeedContext
  readonly #waits: Waits
  readonly #expiries: Expiries
  /** The waits of delivered(). Each group keeps the epoch ranges that its waits have looked up. */
  readonly #deliveries = new WaitGroups<readonly EpochRange[]>()
  /**
   * The delivered() waits whose entries have expired. Such a wait continues only while its reader
   * is present.
   */
  readonly #overdue = new WaitGroups()
  /** The values of `to` for which acknowledgements have changed. */
  readonly #changedReaders = new Set<string | undefined>()

  constructor(context: FeedContext, waiters: Waiters) {
    this.#context = context
    this.#expiries = new Expiries(context)
    this.#waits = new Waits(context.clock, waiters, () => this.#handleChange())
    context.peerStates.acks.watch(({ name }) => {
      if (!this.#deliveries.isEmpty) this.#changedReaders.add(name).add(undefined)
    })
  }

  /** See `Feed.delivered()`. */
  async delivered(text: string, { signal, timeoutMs = NEVER }: FeedWaitOptions): Promise<void> {
    const site = captureSite()
    const id = parseId(text)
    const found = await this.#find(id)
    const late = () => `the entry ${text} was not delivered after ${timeoutMs} ms`
    const outcome = await this.#waits.run(async (wait) => {
      const unregister = found && this.#register(wait, id, found)
      const poll = () => this.#outcomeOf(id, found && this.#withGroupEpochRanges(found, id.to))
      try {
        return await wait.wait({ signal, timeoutMs, site }, { poll, late })
      } finally {
        unregister?.()
      }
    })
    if (outcome !== true) throw withSite(new DeliveryError(`the entry ${text} ${outcome}`), site)
    // A successor of the reader relies on this acknowledgement (feeds.md, section 10).
    if (id.to !== undefined) await this.#context.peerStates.save()
  }

  /**
   * Registers a wait, to be polled when its entry has an outcome or has expired.
   * @returns a function that unregisters it.
   */
  #register(
    wait: Wait,
    { number, to }: EntryId,
    { logId, epochRanges, expiresAt }: Found,
  ): () => void {
    const group = this.#deliveries.put(wait, { logId, to, number })
    const known = group.extra ?? []
    group.extra = withEpochRanges(known, epochRanges)
    // Recheck the group's waits, because a newly known epoch range can decide their outcome.
    if (group.extra.length !== known.length) this.#changedReaders.add(to)
    const timer = new ResettableTimer(this.#context.clock, () => {
      this.#overdue.put(wait, { logId, to, number })
      wait.settle()
    })
    timer.set(expiresAt)
    return () => {
      timer.clear()
      this.#deliveries.delete(wait)
      this.#overdue.delete(wait)
    }
  }

  /**
   * Uses the epoch ranges of the wait's group, so that the wait and its group agree on whether an
   * entry is decided.
   */
  #withGroupEpochRanges(found: Found, to: string | undefined): Found {
    return {
      ...found,
      epochRanges: this.#deliveries.of(found.logId).get(to)?.extra ?? found.epochRanges,
    }
  }

  #handleChange(): void {
    const readers = [...this.#changedReaders]
    this.#changedReaders.clear()
    for (const logId of this.#deliveries.logIds) this.#settleDeliveries(logId, readers)
  }

  #settleDeliveries(logId: string, readers: readonly (string | undefined)[]): void {
    const { acks } = this.#context.peerStates
    const log = this.#ownLogs().find(({ id }) => id === logId)
    const groups = this.#deliveries.of(logId)
    const mayEnd = (origin: string, to: string | undefined) =>
      !this.#isHere(to) || (readers.includes(to) && acks.of(origin, to).length > 1)
    const ended =
      log === undefined
        ? [...groups.values()]
        : [...this.#overdue.of(logId).values()].filter(({ to }) => mayEnd(log.origin, to))
    for (const wait of ended.flatMap(({ awaited }) => awaited.all)) wait.settle()
    if (log === undefined) return
    for (const group of readers.flatMap((to) => groups.get(to) ?? [])) {
      const epochRanges = withEpochRanges(log.epochRanges, group.extra ?? [])
      const decided = decidedIn(acks.of(log.origin, group.to), epochRanges)
      settleGroup(group, unite([...decided, ...this.#missedIn(log, group.to, epochRanges)]))
    }
  }

  /**
   * The deleted entries that present readers have moved past. Absent readers are ignored: one with
   * a new SD card never acknowledges.
   */
  #missedIn(log: LogSummary, to: string | undefined, epochRanges: readonly EpochRange[]): Range[] {
    if (to === undefined) return []
    const { peerStates, links } = this.#context
    const keys = this.#readersOf(to).flatMap((member) => [member.key, links.readerKeyOf(member)])
    const acks = peerStates.acks.of(log.origin, to).filter(({ reader }) => keys.includes(reader))
    return subtract(decidedIn(acks, epochRanges), log.ranges)
  }

  #readersOf(to: string | undefined): Member[] {
    const { self, members } = this.#context.links
    return [self, ...members].filter(({ name, isReader }) => isReader && name === (to ?? name))
  }

  #isHere(to: string | undefined): boolean {
    return this.#readersOf(to).length > 0
  }

  /**
   * @returns true if a handler has finished the entry, the reason if that cannot be confirmed, or
   *   undefined to keep waiting.
   */
  #outcomeOf({ epoch, number, to }: EntryId, found: Found | undefined): true | string | undefined {
    const { peerStates, links, clock } = this.#context
    const log = this.#ownLogs().find(({ id }) => id === found?.logId)
    if (found === undefined || log === undefined) {
      const all = [...peerStates.acks.all].filter(({ name }) => name === (to ?? name))
      const outcome = outcomeOf(all, [{ epoch, first: number, last: number }], number)
      return outcome === 'handled' || 'is unknown here: this node has lost it, or never wrote it'
    }

    const acks = peerStates.acks.of(log.origin, to)
    const epochRanges = withEpochRanges(log.epochRanges, found.epochRanges)
    const outcome = outcomeOf(acks, epochRanges, number)
    if (outcome === 'handled') return true
    if (outcome === 'unknown') return 'is too old: its reader no longer knows whether it has got it'
    if (outcome === 'passed')
      return 'has expired or was deleted before its reader got it, or the schema of the reader has refused it'
    if (rangeAt(this.#missedIn(log, to, epochRanges), number)) {
      return 'was deleted before its reader got it; an absent one of that name may have got it'
    }

    // Do not give up while a present reader may still be handling the entry, even if it has
    // acknowledged nothing yet.
    const isAtWork = (member: Member) => {
      const keys = [member.key, links.readerKeyOf(member)]
      return !outcomeOf(
        acks.filter(({ reader }) => keys.includes(reader)),
        epochRanges,
        number,
      )
    }
    if (clock.now() < found.expiresAt || this.#readersOf(to).some(isAtWork)) return undefined
    return 'has expired, and no reader has confirmed it; an absent one may have got it in time'
  }

  async #find({ epoch, number, to }: EntryId): Promise<Found | undefined> {
    const { store, peerStates, clock } = this.#context
    for (const { id, origin, epochRanges: known } of this.#ownLogs()) {
      const epochRangeAt = async (at: number) =>
        rangeAt(known, at) ?? (await store.epochRangeAt(id, at))
      const epochRange = await epochRangeAt(number)
      if (epochRange?.epoch !== epoch) continue
      const epochRanges = [epochRange]
      const branchPositions = peerStates.acks.of(origin, to).flatMap((ack) => ack.branchPositions)
      for (const branchPosition of branchPositions.slice(-LOOKUPS_MAX)) {
        const tip = await epochRangeAt(tipOf(branchPosition.epochRanges))
        if (tip !== undefined) epochRanges.push(tip)
      }
      const expiresAt = await this.#expiries.of(id, number)
      return { logId: id, epochRanges, expiresAt: Math.max(clock.now(), expiresAt) + ACK_MS }
    }
    return undefined
  }

  #ownLogs(): LogSummary[] {
    return this.#context.store.ownLogs()
  }
}
