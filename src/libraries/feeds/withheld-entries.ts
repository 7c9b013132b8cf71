// Counts the entries of revoked devices that one read() skips, so that a backlog is reported once.
// Spec: feeds.md.

import { ResettableTimer } from '../kit.ts'
import type { FeedContext } from './context.ts'
import type { FeedWithheld } from './types.ts'

const CHECK_MS = 1_000
/** A reader that never catches up still reports after this time. */
const DELAY_MS_MAX = 60_000

/** What the count needs of its reader. */
export interface WithholdingReader {
  readonly isPeek: boolean
  /** Whether more entries are on their way. */
  readonly isBusy: () => boolean
  readonly onWithheld: (withheld: FeedWithheld) => void
}

/** The skipped entries of one read(). */
export class WithheldEntries {
  readonly #context: FeedContext
  readonly #reader: WithholdingReader
  readonly #timer: ResettableTimer
  /** By the name of the device. */
  readonly #counts = new Map<string, { skipped: number; reported: number }>()
  #dueAt = 0

  constructor(context: FeedContext, reader: WithholdingReader) {
    this.#context = context
    this.#reader = reader
    this.#timer = new ResettableTimer(context.clock, () => {
      if (reader.isBusy() && context.clock.now() < this.#dueAt) this.#timer.within(CHECK_MS)
      else this.report()
    })
  }

  add(device: string): void {
    const counts = this.#counts.get(device) ?? { skipped: 0, reported: 0 }
    counts.skipped++
    this.#counts.set(device, counts)
    // A peek loses nothing, because the position stays before the entry.
    if (!this.#reader.isPeek) this.#context.reports.handleWithheld(device)

    if (this.#timer.isSet) return
    this.#dueAt = this.#context.clock.now() + DELAY_MS_MAX
    this.#timer.within(CHECK_MS)
  }

  /** Reports the entries that were skipped since the last report. Call it when reading ends. */
  report(): void {
    this.#timer.clear()
    for (const [device, counts] of this.#counts) {
      const count = counts.skipped - counts.reported
      if (count === 0) continue
      counts.reported = counts.skipped
      this.#context.reports.warnOfWithheld(device, counts.skipped)
      this.#reader.onWithheld({ device, count })
    }
  }
}
