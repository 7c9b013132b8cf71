// One call of read(): passes entries to the handler, and notes in the position what is finished.
// Spec: feeds.md.

import type { Batch, Entry } from '../../../protocol/feeds/batch.ts'
import { type Delivery, runsOf } from '../../../protocol/feeds/deliveries.ts'
import type { Gap } from '../../../protocol/feeds/gaps.ts'
import type { Mark } from '../../../protocol/feeds/marks.ts'
import { rangeAt } from '../../../protocol/feeds/ranges.ts'
import { bulkOf } from './bulk.ts'
import type { FeedContext } from './context.ts'
import { formatId, valueOfEntry } from './options.ts'
import type { PositionFile } from './position-file.ts'
import { Pulling } from './pulling.ts'
import type { FeedEntry, FeedGap } from './types.ts'

/** A handler that blocks, such as one that syncs a file, would hold up heartbeats, signals and saving for a whole backlog. */
const TURN_MS = 20

/** What a reading calls. What they throw ends it. */
export interface ReadingHandlers {
  readonly entry: (entry: FeedEntry) => unknown
  readonly gap: (gap: FeedGap) => void
}

/** The reader of a feed, until it ends. */
export class Reading {
  readonly pulling: Pulling
  readonly #context: FeedContext
  readonly #file: PositionFile
  readonly #handlers: ReadingHandlers
  #turnEndsAt = 0

  constructor(context: FeedContext, file: PositionFile, handlers: ReadingHandlers) {
    const { position } = file
    this.#context = context
    this.#file = file
    this.#handlers = handlers
    this.pulling = new Pulling(context, {
      isKeeper: false,
      trailsOf: (origin) => position.trailsOf(origin),
      anchor: (origin, tip, finished) => position.anchor(origin, tip, finished),
    })
  }

  /** Resolves after `pulling.end()`, when the handler has finished. @throws what a handler throws. */
  run(): Promise<void> {
    return this.pulling.run(async (delivery) => {
      if (delivery.gap === undefined) await this.#context.reports.reads.watch(this.#read(delivery))
      else await this.#miss(delivery, delivery.gap)
      return true
    })
  }

  async #miss({ remote }: Delivery, gap: Gap): Promise<void> {
    const { origin, writer } = remote.log
    const { count, cause } = gap
    if (count > 0) this.#handlers.gap({ writer, count, cause })
    await bulkOf(this.#handlers.entry)?.([])
    const mark = remote.marks.find(({ last }) => last >= gap.last) ?? (remote.marks.at(-1) as Mark)
    const last = Math.max(mark.first, Math.min(mark.last, gap.last))
    this.#file.position.open(origin, remote.marks, { ...mark, last })(gap, true)
    if (count > 0) this.#context.reports.handleGap({ writer, count, cause })
    this.#file.saveSoon()
  }

  async #read(delivery: Delivery): Promise<void> {
    const { remote, measuredAt } = delivery
    const { clock, links, reports } = this.#context
    const file = this.#file
    const inBulk = await this.#passInBulk(delivery)
    // uptime() asks the system each time, so only entries that can expire get it.
    const offsetMs = clock.uptime() - clock.now()
    for (const { mark, marks, batches } of runsOf(delivery)) {
      const finish = file.position.open(remote.log.origin, marks, mark)
      for (const batch of batches) {
        for (const [index, entry] of batch.entries.entries()) {
          if (clock.now() >= this.#turnEndsAt) await this.#giveWay()
          if (this.pulling.hasEnded) return
          const number = batch.first + index
          if (rangeAt(remote.finished, number)) continue
          const isOurs = entry.to === undefined || entry.to === links.self.name
          const now = entry.expiresMs === undefined ? clock.now() + offsetMs : clock.uptime()
          const agedMs = now - measuredAt
          const given = inBulk
            ? inBulk.get(number)
            : isOurs
              ? this.#entryOf(delivery, batch, entry, number, agedMs)
              : undefined
          if (given !== undefined) {
            await this.#handlers.entry(given)
            reports.entries.read++
          }
          file.hasSkipped ||= !isOurs
          finish({ first: number, last: number }, isOurs && given === undefined)
          if (isOurs && entry.to !== undefined) await file.save()
          else file.saveSoon()
        }
      }
    }
  }

  /** @returns the entries that the handler has got, by number. Undefined if it takes only one at a time. */
  async #passInBulk(delivery: Delivery): Promise<Map<number, FeedEntry> | undefined> {
    const bulk = bulkOf(this.#handlers.entry)
    if (bulk === undefined) return undefined
    const { clock, links } = this.#context
    const agedMs = clock.uptime() - delivery.measuredAt
    const entries = new Map<number, FeedEntry>()
    for (const batch of delivery.batches) {
      for (const [index, entry] of batch.entries.entries()) {
        const number = batch.first + index
        const isOurs = entry.to === undefined || entry.to === links.self.name
        if (!isOurs || rangeAt(delivery.remote.finished, number)) continue
        const given = this.#entryOf(delivery, batch, entry, number, agedMs)
        if (given !== undefined) entries.set(number, given)
      }
    }
    await bulk([...entries.values()])
    return entries
  }

  async #giveWay(): Promise<void> {
    const { clock } = this.#context
    await new Promise<void>((resolve) => clock.defer(resolve))
    this.#turnEndsAt = clock.now() + TURN_MS
    this.#context.reports.reads.advance()
  }

  /** Undefined if the entry has expired or is unreadable. */
  #entryOf(
    { remote }: Delivery,
    { epoch, writtenAt, age }: Batch,
    entry: Entry,
    number: number,
    agedMs: number,
  ): FeedEntry | undefined {
    const { reports } = this.#context
    const { writer } = remote.log
    const { to, expiresMs } = entry
    const ageMs = age.isExact ? Math.round(age.ms + agedMs) : undefined
    if (expiresMs !== undefined && (ageMs === undefined || ageMs > expiresMs)) {
      reports.entries.expired++
      return undefined
    }
    const value = valueOfEntry(entry)
    if (value === undefined) {
      reports.refuse(writer, 'an entry is not JSON')
      return undefined
    }
    return { id: formatId({ epoch, number, to }), writer, value, to, writtenAt, ageMs }
  }
}
