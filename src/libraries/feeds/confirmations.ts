// The waits of a writer: until its entries are fetched, and until one is delivered.
// Spec: feeds.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { tipOf, withMarks } from '../../../protocol/feeds/history.ts'
import type { Mark } from '../../../protocol/feeds/marks.ts'
import { rangeAt } from '../../../protocol/feeds/ranges.ts'
import { outcomeOf } from '../../../protocol/feeds/receipts.ts'
import type { Progress } from '../../../protocol/feeds/wants.ts'
import { Alarm, captureSite, type Waiters, withSite } from '../kit.ts'
import type { FeedContext } from './context.ts'
import { DeliveryError } from './errors.ts'
import { type EntryId, parseId } from './options.ts'
import type { LogSummary } from './store/types.ts'
import type { FeedWaitOptions } from './types.ts'

/** How long a receipt may be on its way after its entry has expired. */
const RECEIPT_MS = 5_000
const RECIPIENTS_MAX = 256
/** For so many trails of readers, the store looks up a mark that was thinned away. */
const LOOKUPS_MAX = 16

/** An own entry, as far as the store knows it. */
interface Found {
  readonly logId: string
  /** Marks that the summary of the log may lack. */
  readonly marks: readonly Mark[]
  readonly expiresAt: number
}

/** What other nodes have confirmed to the writer of a feed. */
export class Confirmations {
  readonly #context: FeedContext
  readonly #progress: Progress
  readonly #waiters: Waiters
  /** The last number for each `to` since the feed was opened. */
  readonly #addressed = new RecentMap<string, number>(RECIPIENTS_MAX)

  constructor(context: FeedContext, progress: Progress, waiters: Waiters) {
    this.#context = context
    this.#progress = progress
    this.#waiters = waiters
  }

  handleAppend({ number, to }: EntryId): void {
    if (to !== undefined && to !== this.#context.links.self.name) this.#addressed.set(to, number)
  }

  /** See `Feed.fetched()`. */
  async fetched({ signal, timeoutMs = NEVER }: FeedWaitOptions, appends: Promise<unknown>) {
    const site = captureSite()
    await appends
    const goals = this.#ownLogs().flatMap(({ id, since, marks, ranges }) => {
      const tip = tipOf(marks)
      const addressed = [...this.#addressed].filter(([, at]) => at >= since && at <= tip)
      const all = ranges.length === 0 ? [] : [[undefined, tip] as const, ...addressed]
      return all.map(([to, number]) => ({ id, to, number }))
    })
    const isReached = ({ id, number, to }: (typeof goals)[number]) =>
      this.#progress.hasReached(id, number, to)
    const { feed } = this.#context.reports
    await this.#waiters.wait(
      { signal, timeoutMs, site },
      {
        poll: () => goals.every(isReached) || undefined,
        late: () =>
          `no reader or keeper has fetched the entries of the feed ${feed} after ${timeoutMs} ms`,
      },
    )
  }

  /** See `Feed.delivered()`. */
  async delivered(text: string, { signal, timeoutMs = NEVER }: FeedWaitOptions): Promise<void> {
    const site = captureSite()
    const id = parseId(text)
    const found = await this.#find(id)
    const alarm = new Alarm(this.#context.clock, () => this.#waiters.settle())
    alarm.set(found?.expiresAt ?? NEVER)
    try {
      const outcome = await this.#waiters.wait(
        { signal, timeoutMs, site },
        {
          poll: () => this.#outcomeOf(id, found),
          late: () => `the entry ${text} was not delivered after ${timeoutMs} ms`,
        },
      )
      if (outcome !== true) throw withSite(new DeliveryError(`the entry ${text} ${outcome}`), site)
    } finally {
      alarm.clear()
    }
  }

  /** @returns true if a handler has finished the entry, or why that cannot be confirmed. */
  #outcomeOf({ epoch, number, to }: EntryId, found: Found | undefined): true | string | undefined {
    const { ledger, links, clock } = this.#context
    const log = this.#ownLogs().find(({ id }) => id === found?.logId)
    if (found === undefined || log === undefined) {
      const all = [...ledger.receipts.all].filter(({ name }) => name === (to ?? name))
      const outcome = outcomeOf(all, [{ epoch, first: number, last: number }], number)
      return outcome === 'handled' || 'is unknown here: this node has lost it, or never wrote it'
    }
    const receipts = ledger.receipts.of(log.origin, to)
    const outcome = outcomeOf(receipts, withMarks(log.marks, found.marks), number)
    if (outcome === 'handled') return true
    if (outcome === 'passed') return 'has expired or was deleted before its reader got it'
    const isHere = [links.self, ...links.members].some(
      ({ name, isReader }) => isReader && name === (to ?? name),
    )
    if (clock.now() < found.expiresAt || isHere) return undefined
    return 'has expired, and no reader has confirmed it'
  }

  async #find({ epoch, number, to }: EntryId): Promise<Found | undefined> {
    const { store, ledger, clock } = this.#context
    for (const { id, origin, marks: known } of this.#ownLogs()) {
      const markAt = async (at: number) => rangeAt(known, at) ?? (await store.markAt(id, at))
      const mark = await markAt(number)
      if (mark?.epoch !== epoch) continue
      const marks = [mark]
      const trails = ledger.receipts.of(origin, to).flatMap((receipt) => receipt.trails)
      for (const trail of trails.slice(-LOOKUPS_MAX)) {
        const tip = await markAt(tipOf(trail.marks))
        if (tip !== undefined) marks.push(tip)
      }
      const [batch] = (await store.read(id, number, 1)).batches
      const leftMs = (batch?.entries[0]?.expiresMs ?? NEVER) - (batch?.age.ms ?? 0)
      return { logId: id, marks, expiresAt: clock.now() + Math.max(0, leftMs) + RECEIPT_MS }
    }
    return undefined
  }

  #ownLogs(): LogSummary[] {
    return this.#context.store.logs().filter(({ isOwn }) => isOwn)
  }
}
