// Admits each entry of a range once, and compares the two clocks.

import type { TimeRange } from '../../../../protocol/feeds/archive-coverage.ts'
import {
  clockOffsetOf,
  ENTRY_ID,
  type EntryHead,
  type SavedEntry,
} from '../../../../protocol/feeds/archive-lines.ts'
import type { FileSummary, IdRange } from '../../../../protocol/feeds/archive-summary.ts'
import { type Bundle, isCutAt } from '../../../../protocol/feeds/archive-totals.ts'
import { SavedIds } from '../../../../protocol/feeds/archived-id-set.ts'
import type { ClockMismatch } from './export-parts.ts'

export class EntryFilter {
  readonly mismatches = new Map<string, ClockMismatch>()
  readonly unaged = new Map<string, number>()
  readonly #range: TimeRange
  /** Only for writers whose numbers go back, as in files that were moved away and put back. */
  readonly #seen = new Map<string, SavedIds>()

  constructor(range: TimeRange, files: readonly FileSummary[]) {
    this.#range = range
    const lasts = new Map<string, number>()
    for (const { writer, first, last } of files.flatMap(({ stretches }) => stretches)) {
      if (first <= (lasts.get(writer) ?? 0)) this.#seen.set(writer, new SavedIds())
      lasts.set(writer, last)
    }
  }

  admits(entry: SavedEntry): boolean {
    if (this.#seen.size > 0 && this.#includes(entry.time) && this.#isRepeated(entry)) return false
    return this.#compare(entry, 1)
  }

  /**
   * Like admits() for all entries of a file.
   * @param idsOf gives the ids in the file.
   * @returns undefined if that takes the entries themselves. Nothing has changed then.
   */
  async select(
    bundles: readonly Bundle[],
    idsOf: () => Promise<readonly IdRange[] | undefined>,
  ): Promise<Bundle[] | undefined> {
    const { since, until } = this.#range
    if (bundles.some((bundle) => isCutAt(bundle, since) || isCutAt(bundle, until))) return undefined

    const watched = bundles.filter(({ sample }) => this.#seen.has(sample.writer))
    if (watched.length > 0) {
      const isInside = watched.every(({ sample }) => this.#includes(sample.time))
      const ids = isInside ? await idsOf() : undefined
      if (ids === undefined || !this.#addIfAllNew(ids)) return undefined
    }
    return bundles.filter(({ sample, count }) => this.#compare(sample, count))
  }

  /** Notes the doubts about `count` entries like this one, and says if they lie in the range. */
  #compare(entry: EntryHead, count: number): boolean {
    const { time, writtenAt, savedAt = time, ageMs, writer } = entry
    const isInside = this.#includes(time)
    // An entry that was saved within the range cannot be from after it.
    const mayBelong =
      time < this.#range.since ? savedAt >= this.#range.since : this.#includes(savedAt)
    if (ageMs === undefined && !isInside && mayBelong)
      this.unaged.set(writer, (this.unaged.get(writer) ?? 0) + count)

    const offsetMs = clockOffsetOf(entry)
    if (offsetMs === 0 || !(isInside || this.#includes(writtenAt))) return isInside
    const mismatch = this.mismatches.get(writer) ?? {
      writer,
      offsetMs,
      exportedCount: 0,
      leftOutCount: 0,
    }
    this.mismatches.set(writer, mismatch)
    if (Math.abs(offsetMs) > Math.abs(mismatch.offsetMs)) mismatch.offsetMs = offsetMs
    mismatch[isInside ? 'exportedCount' : 'leftOutCount'] += count
    return isInside
  }

  #includes(time: number): boolean {
    return time >= this.#range.since && time < this.#range.until
  }

  #isRepeated({ id, writer }: SavedEntry): boolean {
    const ids = this.#seen.get(writer)
    const [, epoch, number] = ENTRY_ID.exec(id) ?? []
    if (ids === undefined || epoch === undefined) return false
    if (ids.has(epoch, Number(number))) return true
    ids.add(epoch, Number(number), 1)
    return false
  }

  #addIfAllNew(ids: readonly IdRange[]): boolean {
    const ofFile = new SavedIds()
    for (const [writer, epoch, first, last] of ids) {
      const range = { first, last }
      if (this.#seen.get(writer)?.hasAny(epoch, range) || ofFile.hasAny(epoch, range)) return false
      ofFile.addRange(epoch, range, 1)
    }
    for (const [writer, epoch, first, last] of ids)
      this.#seen.get(writer)?.addRange(epoch, { first, last }, 1)
    return true
  }
}
