// Moves the position of a reader for the option `from` of read().
// Spec: feeds.md.

import type { EpochRange } from '../../../protocol/feeds/epoch-ranges.ts'
import type { Have } from '../../../protocol/feeds/feeds.ts'
import type { Sought } from '../../../protocol/feeds/fetch-scheduler.ts'
import { upTo } from '../../../protocol/feeds/history-comparison.ts'
import type { PositionAge } from '../../../protocol/feeds/position-age.ts'
import type { Position } from '../../../protocol/feeds/read-position.ts'
import type { Bookmark } from '../../../protocol/feeds/reader-bookmark.ts'
import { GRACE_MS } from '../../../protocol/feeds/remote-log.ts'
import type { NodeClock } from '../kit.ts'
import type { ReadSettings } from './options.ts'

interface StartPositionContext {
  readonly bookmark: Bookmark
  readonly position: Position
  readonly age: PositionAge | undefined
  readonly clock: NodeClock
}

/** Where one call of read() starts. */
export class StartPosition {
  /** The entry that the puller has to find. */
  sought: Sought | undefined
  /** The reader skips entries from before this uptime (feeds.md 4.9). */
  readonly startAt: number
  readonly #position: Position
  readonly #clock: NodeClock
  /** Until this uptime, a log that is first announced as empty counts as older than the start. */
  readonly #listensUntil: number
  /** The ids of the logs that holders have announced before `#listensUntil`. */
  readonly #seen = new Set<string>()

  /** @param moved called when the bookmark has changed. */
  constructor(
    { bookmark, position, age, clock }: StartPositionContext,
    from: ReadSettings['from'],
    moved: () => void,
  ) {
    const boot = clock.bootId()
    const uptime = Math.floor(clock.uptime())
    this.#position = position
    this.#clock = clock
    this.#listensUntil = from === 'now' ? uptime + GRACE_MS : 0

    if (typeof from === 'object') {
      const found: Sought['found'] = ({ log, epochRanges }, epochRange) => {
        this.sought = undefined
        bookmark.rewind(from.number, log.origin)
        // The caller has asked for these entries, even if an earlier reader has handled them.
        age?.mark(log.origin, { ...epochRange, last: from.number })
        const finish = position.open(log.origin, epochRanges, epochRange)
        for (const before of upTo(from.number - 1)) finish(before, true)
        moved()
      }
      this.sought = { ...from, found }
    } else if (from !== undefined) {
      if (from === 'start') bookmark.rewind(1)
      else bookmark.start = { boot, uptime }
      moved()
    }

    const { start } = bookmark
    const holds = start?.boot === boot && start.uptime <= uptime && this.sought === undefined
    this.startAt = holds ? start.uptime : Number.NEGATIVE_INFINITY
  }

  /**
   * For `from: 'now'`, skips all numbers of a log that is empty when first seen, since it has no
   * age to compare (feeds.md 4.9).
   */
  handleHave({ logs }: Have): void {
    if (this.#listensUntil === 0 || this.#clock.uptime() > this.#listensUntil) return
    for (const { id, origin, epochRanges, ranges } of logs) {
      const isOld = ranges.length === 0 && !this.#seen.has(id)
      this.#seen.add(id)
      if (!isOld) continue
      const tip = epochRanges.at(-1) as EpochRange
      const finish = this.#position.open(origin, epochRanges, tip)
      for (const range of upTo(tip.last)) finish(range, true)
    }
  }
}

/** Skips all entries of the announced logs except the last `count` of each. */
export function skipToTail(position: Position, { logs }: Have, count: number): void {
  for (const { origin, epochRanges, ranges } of logs) {
    const tip = epochRanges.at(-1) as EpochRange
    // Numbers may have holes, so this counts the entries that the log has.
    let first = tip.last + 1
    let left = count
    for (const range of ranges.toReversed()) {
      if (left === 0) break
      first = Math.max(range.first, range.last - left + 1)
      left -= range.last - first + 1
    }
    if (left > 0) continue

    const finish = position.open(origin, epochRanges, tip)
    for (const range of upTo(first - 1)) finish(range, true)
  }
}
