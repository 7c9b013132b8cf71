// What a puller knows about one log of one holder, and which of its numbers come next.
// Spec: feeds.md.

import { RecentMap } from '../base/recent-map.ts'
import type { EpochRange } from './epoch-ranges.ts'
import type { HeldLog } from './feeds.ts'
import { RANGES_MAX } from './field-codecs.ts'
import {
  type BranchPosition,
  finishedIn,
  presumedIn,
  tipOf,
  upTo,
  withEpochRanges,
} from './history-comparison.ts'
import { coarsen, intersect, type Range, rangeAt, subtract, unite } from './ranges.ts'

/**
 * The grace period: how long a reader waits for keepers to connect before it reports a gap or reads
 * past a hole.
 */
export const GRACE_MS = 3_000
/**
 * How long a puller waits for a copy to catch up when it cannot tell whether the copy is just
 * behind or has branched.
 */
export const DOUBT_MS = 90_000

const LEARNT_EPOCH_RANGES_MAX = 32
const PROBED_MAX = 256

/**
 * What to ask the holder for: the epoch range at a number, entries from a number on, or the entries
 * that the writer appends next.
 */
export interface Step {
  readonly kind: 'probe' | 'fetch' | 'follow'
  readonly from: number
}

/**
 * A grace period: when it ends, and the lost entries that have already triggered a grace period.
 */
export interface Grace {
  readonly endsAt: number
  readonly lost: readonly Range[]
}

/** One log of a holder, compared with the branch positions of a puller. */
export class RemoteLog {
  #log: HeldLog
  #epochRanges: readonly EpochRange[]
  readonly #learnt = new RecentMap<string, EpochRange>(LEARNT_EPOCH_RANGES_MAX)
  /**
   * The entry numbers already probed. Never shrinks, or a long series of probes could restart
   * before it finishes.
   */
  #probed: readonly Range[] = []
  /**
   * The finished entry numbers. Never shrinks, so that an available log is read only once, even if
   * the read position evicts it.
   */
  #finished: readonly Range[] = []
  #presumed: readonly Range[] = []
  #grace: Grace
  readonly #doubtEndsAt: number

  constructor(log: HeldLog, now: number, grace?: Grace) {
    this.#log = log
    this.#epochRanges = log.epochRanges
    this.#grace = grace ?? { endsAt: now + GRACE_MS, lost: log.lost }
    this.#doubtEndsAt = log.isOwn ? now : now + DOUBT_MS
  }

  /** The log as the holder described it, with the entries that it has sent since. */
  get log(): HeldLog {
    return this.#log
  }

  /** The epoch ranges that the holder announced, plus those that probes found. */
  get epochRanges(): readonly EpochRange[] {
    return this.#epochRanges
  }

  get finished(): readonly Range[] {
    return this.#finished
  }

  /** The numbers that the holder has and the puller has not finished. */
  get open(): Range[] {
    return subtract(this.#held(), this.#finished)
  }

  /** The unfinished numbers that the writer no longer has. */
  get gone(): Range[] {
    const gone = unite([...this.#log.deleted, ...this.#log.lost])
    return subtract(intersect(gone, upTo(tipOf(this.#epochRanges))), this.#finished)
  }

  /** The numbers that are probably not finished. */
  get unread(): Range[] {
    return subtract(upTo(tipOf(this.#epochRanges)), this.#presumed)
  }

  get grace(): Grace {
    return this.#grace
  }

  /** Whether the reader still waits for keepers that may have what this log lacks. */
  isInGrace(now: number): boolean {
    return now < this.#grace.endsAt
  }

  /** The times at which the result of next() can change without further input. */
  get deadlines(): number[] {
    const isDoubted = intersect(this.open, this.#presumed).length > 0
    const hasHoles = subtract(upTo(tipOf(this.#epochRanges)), this.#finished).length > 0
    return [...(hasHoles ? [this.#grace.endsAt] : []), ...(isDoubted ? [this.#doubtEndsAt] : [])]
  }

  handleHave(log: HeldLog, now: number): void {
    // A writer rediscovers its damage after each start, so only new losses restart the grace
    // period.
    const lost = unite([...this.#grace.lost, ...log.lost]).slice(-RANGES_MAX)
    const hasNewLosses = subtract(subtract(log.lost, this.#log.lost), this.#grace.lost).length > 0
    if (hasNewLosses) this.#grace = { endsAt: now + GRACE_MS, lost }
    this.#describe(log)
  }

  /** The holder has answered a probe. */
  handleEpochRange(number: number, epochRange: EpochRange | undefined): void {
    this.#probed = coarsen(unite([...this.#probed, { first: number, last: number }]), PROBED_MAX)
    if (epochRange === undefined || rangeAt([epochRange], number) === undefined) return
    this.#learnt.set(epochRange.epoch, epochRange)
    this.#describe(this.#log)
  }

  /** The holder has sent the entries from `first` to `epochRange.last`. */
  handleEntries(first: number, epochRange: EpochRange): void {
    if (epochRange.last <= tipOf(this.#epochRanges)) return
    const epochRanges = withEpochRanges(this.#log.epochRanges, [epochRange]).slice(-RANGES_MAX)
    const ranges = unite([...this.#log.ranges, { first, last: epochRange.last }])
    this.#describe({ ...this.#log, epochRanges, ranges })
  }

  /** Updates the finished numbers from the puller's read positions. */
  compare(branchPositions: readonly BranchPosition[]): void {
    this.finish(finishedIn(branchPositions, this.#epochRanges))
    this.#presumed = unite([...this.#finished, ...presumedIn(branchPositions, this.#epochRanges)])
  }

  finish(ranges: readonly Range[]): void {
    this.#finished = unite([...this.#finished, ...ranges]).slice(-RANGES_MAX)
  }

  /** Forgets that numbers are finished, because the puller has lost them. */
  reset(): void {
    this.#finished = []
  }

  /**
   * What to ask for next. Call compare() first.
   * @param isOrdered whether the puller keeps the order.
   */
  next(
    branchPositions: readonly BranchPosition[],
    isOrdered: boolean,
    now: number,
  ): Step | undefined {
    const { open } = this
    const probe = this.#probeFor(branchPositions, unite([...open, ...this.gone]))
    if (probe !== undefined) return { kind: 'probe', from: probe }
    const due = now < this.#doubtEndsAt ? subtract(open, this.#presumed) : open
    const step = isOrdered
      ? this.#inOrder(due, now)
      : due[0] && ({ kind: 'fetch', from: due[0].first } as const)
    if (step !== undefined || !this.#log.isOwn) return step
    const tip = tipOf(this.#epochRanges)
    const mayFollow = !isOrdered || rangeAt(this.#presumed, tip) !== undefined
    return mayFollow ? { kind: 'follow', from: tip + 1 } : undefined
  }

  #held(): Range[] {
    return intersect(this.#log.ranges, upTo(tipOf(this.#epochRanges)))
  }

  #describe(log: HeldLog): void {
    const tip = tipOf(log.epochRanges)
    const learnt = [...this.#learnt.values()].filter(({ last }) => last < tip)
    this.#log = log
    this.#epochRanges = withEpochRanges(log.epochRanges, learnt)
  }

  /**
   * The highest entry number to probe: its epoch range could reveal that some of `wanted` is
   * already finished (feeds.md 4.2).
   */
  #probeFor(
    branchPositions: readonly BranchPosition[],
    wanted: readonly Range[],
  ): number | undefined {
    let highest: number | undefined
    for (const branchPosition of branchPositions) {
      const lowest = intersect(wanted, branchPosition.ranges)[0]?.first
      if (lowest === undefined) continue
      const held = this.#held()
      for (const epochRange of branchPosition.epochRanges) {
        if (epochRange.last < lowest) continue
        for (const end of [epochRange.first, epochRange.last]) {
          const range = held.find(({ last }) => last >= end)
          const number = range && Math.max(range.first, end)
          if (number !== undefined && number > (highest ?? 0) && this.isUnknown(number)) {
            highest = number
          }
        }
      }
    }
    return highest
  }

  /** Whether only a probe can tell the epoch of a number. */
  isUnknown(number: number): boolean {
    return (
      rangeAt(this.#probed, number) === undefined &&
      rangeAt(this.#epochRanges, number) === undefined
    )
  }

  /**
   * The next step of an in-order read: from the lowest due entry that follows a finished entry or
   * begins an epoch (feeds.md 5.1).
   */
  #inOrder(due: readonly Range[], now: number): Step | undefined {
    for (const { first, last } of due) {
      if (first === 1 || rangeAt(this.#presumed, first - 1)) return { kind: 'fetch', from: first }
      if (this.isInGrace(now)) return undefined
      for (let from = first; from <= last; ) {
        if (this.isUnknown(from)) return { kind: 'probe', from }
        const epochRange = rangeAt(this.#epochRanges, from)
        if (epochRange === undefined) break
        if (epochRange.first === from) return { kind: 'fetch', from }
        from = epochRange.last + 1
      }
    }
    return undefined
  }
}
