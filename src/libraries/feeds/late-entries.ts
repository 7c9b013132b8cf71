// Sets aside the entries that the schema of one read() refuses, and delivers those of earlier calls
// that are valid now.
// Spec: storage.md, section 12.

import type { AsideEntry } from '../../../protocol/feeds/aside-pages.ts'
import type { Batch } from '../../../protocol/feeds/batch.ts'
import { ageAt } from '../../../protocol/feeds/entry-ages.ts'
import { type AsideStore, entryOfAside, keyOfAside } from './aside-store.ts'
import type { FeedContext } from './context.ts'
import { formatId, valueOfEntry } from './options.ts'
import type { FeedEntry } from './types.ts'

/** Bounds the late entries that come again after a crash, as for all other entries. */
const SAVE_MS = 5_000
const ACTION = 'save the entries that it sets aside'

/** An entry that the schema has refused, and that is not saved yet. */
export interface Refusal {
  readonly origin: string
  readonly writer: string
  /** It has only that entry, and its present age. */
  readonly batch: Batch
  readonly failure: string
  /** Moves the position past the entry. */
  readonly finish: () => void
}

/** What late entries need of their reader. */
export interface LateReader {
  readonly showsRevoked: boolean
  readonly hasEnded: () => boolean
  /** Takes no more entries of an origin. */
  readonly pause: (origin: string) => void
  readonly deliver: (entry: FeedEntry, aside: AsideEntry) => Promise<void>
}

/** Unless the refused entries are `saved`, they stay unfinished. */
export type Saving = 'saved' | 'no-room' | 'failed'

export class LateEntries {
  readonly #context: FeedContext
  readonly #aside: AsideStore
  readonly #reader: LateReader
  /** Consecutive refusals share one sync. */
  #refusals: (Refusal & AsideEntry)[] = []
  /** The keys of the entries that this call has delivered late. */
  readonly #delivered = new Set<string>()
  /** The keys of the entries that need not stay, and are still on the disk. */
  readonly #settled = new Set<string>()

  constructor(context: FeedContext, aside: AsideStore, reader: LateReader) {
    this.#context = context
    this.#aside = aside
    this.#reader = reader
  }

  get isUnsaved(): boolean {
    return this.#refusals.length + this.#settled.size > 0
  }

  /** @throws what the handler throws; the errors of reading the disk. */
  async replay(): Promise<void> {
    const { clock, reports } = this.#context
    let saveAt = clock.now() + SAVE_MS
    for await (const entries of this.#aside.pages()) {
      for (const aside of entries) {
        if (this.#reader.hasEnded()) return
        const entry = this.#lateEntryOf(aside)
        if (entry === undefined) continue
        await this.#reader.deliver(entry, aside)
        this.#delivered.add(keyOfAside(aside))
        this.#settled.add(keyOfAside(aside))
        if (entry.to === undefined && clock.now() < saveAt) continue
        await this.save()
        saveAt = clock.now() + SAVE_MS
      }
      await this.save()
    }
    reports.noteSetAside(this.#aside.count)
    if (this.#aside.count > 0) reports.warnOfSetAside(this.#aside.count)
  }

  /** Whether the handler has had an entry, which a rewind or a crash now brings again. */
  wasDelivered(key: string): boolean {
    return this.#delivered.has(key)
  }

  /** The handler has finished an entry from its log. */
  handleDone(key: string): void {
    if (this.#aside.has(key)) this.#settled.add(key)
  }

  refuse(refusal: Refusal): void {
    this.#refusals.push({ ...refusal, stamp: this.#context.store.stamp, isReleased: false })
  }

  /** All refused entries since the last call have to be of one origin. */
  async save(): Promise<Saving> {
    const { reports } = this.#context
    const refusals = this.#refusals.splice(0)
    try {
      await this.#aside.remove(this.#settled)
      if (this.#settled.size > 0) reports.noteSetAside(this.#aside.count)
      this.#settled.clear()
      await this.#aside.add(refusals)
      reports.handleSuccess(ACTION)
    } catch (error) {
      reports.handleFailure(ACTION, error)
      return refusals.length === 0 ? 'saved' : 'failed'
    }

    for (const refusal of refusals) {
      if (!this.#aside.has(keyOfAside(refusal))) {
        this.#reader.pause(refusal.origin)
        reports.handlePause(refusal.writer, refusal.failure)
        return 'no-room'
      }
      reports.handleSetAside(refusal.writer, refusal.failure)
      refusal.finish()
    }
    return 'saved'
  }

  /** Undefined if the entry has expired, or has to wait. */
  #lateEntryOf(aside: AsideEntry): FeedEntry | undefined {
    const { store, settings, reports, accessControl } = this.#context
    const { writer, batch, stamp, isReleased } = aside
    const entry = entryOfAside(aside)
    const { to, expiresMs } = entry
    if (!this.#aside.has(keyOfAside(aside))) return undefined
    const id = formatId({ epoch: batch.epoch, number: batch.first, to })
    const age = ageAt({ age: batch.age, stamp }, store.stamp)
    if (expiresMs !== undefined && (!age.isExact || age.ms > expiresMs)) {
      reports.handleExpired(id, writer, age.ms, expiresMs)
      this.#settled.add(keyOfAside(aside))
      return undefined
    }

    const isRevoked = accessControl.revokedAuthorOf(aside) !== undefined
    if ((to !== undefined && !isReleased) || (isRevoked && !this.#reader.showsRevoked))
      return undefined
    const value = valueOfEntry(entry)
    const valid = settings.validators?.validate(`the entry ${id}`, value) ?? { value }
    if (!('value' in valid)) return undefined

    const ageMs = age.isExact ? age.ms : undefined
    const late = { id, writer, value: valid.value, to, writtenAt: batch.writtenAt, ageMs }
    return { ...late, isLate: true, ...(isRevoked && { isRevoked }) }
  }
}
