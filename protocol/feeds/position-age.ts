// Tells which entries are newer than a read position. An earlier reader of the same name, such as
// the one on a broken SD card, can have handled only the others.
// Spec: feeds.md.

import { RecentMap } from '../base/recent-map.ts'
import type { Batch } from './batch.ts'
import type { EpochRange } from './epoch-ranges.ts'
import { sharedUpTo } from './history-comparison.ts'

/** The most origins with a mark. Without one, only the age of an entry shows that it is new. */
const MARKS_MAX = 64

/** A point in time that needs no wall clock. */
export interface Instant {
  readonly boot: string
  readonly uptime: number
}

/** The least age of a position at an instant. */
export interface SavedAge extends Instant {
  readonly ageMs: number
  /** For each origin, an epoch range whose last entry is new, as are all entries after it. */
  readonly marks: readonly (readonly [origin: string, mark: EpochRange])[]
}

/** When a position began, in time and in the histories of its writers (feeds.md 10.1). */
export class PositionAge {
  readonly #boot: string
  /** The latest uptime at which the position can have begun. Negative for an earlier boot. */
  readonly #begunAt: number
  readonly #marks = new RecentMap<string, EpochRange>(MARKS_MAX)

  /** @param saved undefined for a position that begins now. */
  constructor(now: Instant, saved: SavedAge = { ...now, ageMs: 0, marks: [] }) {
    const isSameBoot = saved.boot === now.boot && saved.uptime <= now.uptime
    this.#boot = now.boot
    this.#begunAt = (isSameBoot ? saved.uptime : 0) - saved.ageMs
    for (const [origin, mark] of saved.marks) this.mark(origin, mark)
  }

  savedAt(uptime: number): SavedAge {
    return { boot: this.#boot, uptime, ageMs: uptime - this.#begunAt, marks: [...this.#marks] }
  }

  /** Counts the last entry of an epoch range as new, and all that follow it. */
  mark(origin: string, mark: EpochRange): void {
    this.#marks.set(origin, mark)
  }

  /**
   * Marks a batch if it is new, because a reboot of its holder makes later ages unknown.
   * @returns whether it is certainly newer than the position.
   */
  markIfNew(
    origin: string,
    epochRanges: readonly EpochRange[],
    { epoch, epochFirst, first, age }: Batch,
    measuredAt: number,
  ): boolean {
    const mark = this.#marks.get(origin)
    const followsMark =
      mark !== undefined && Math.min(first, sharedUpTo([mark], epochRanges)) >= mark.last
    const isNew = followsMark || (age.isExact && measuredAt - age.ms > this.#begunAt)
    if (isNew) this.mark(origin, { epoch, first: epochFirst, last: first })
    return isNew
  }
}
