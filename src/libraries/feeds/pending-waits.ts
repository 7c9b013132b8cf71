// Tracks the pending calls of fetched() and delivered(). A change rechecks only the affected calls,
// so the cost per call stays the same however many are pending.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Range } from '../../../protocol/feeds/ranges.ts'
import { WaitIndex } from '../../../protocol/feeds/wait-index.ts'
import { type NodeClock, ResettableTimer, Waiters } from '../kit.ts'

/** One pending call of fetched() or delivered(). Its settle() rechecks its condition. */
export type Wait = Waiters

/**
 * All pending calls of a feed. One shared entry in the feed's own `Waiters` notifies them of each
 * change, and of the close.
 */
export class Waits {
  readonly #clock: NodeClock
  readonly #ofFeed: Waiters
  readonly #changed: () => void
  readonly #all = new Set<Wait>()
  #isWatching = false

  /** @param changed called after each change of the feed, while there are waits. */
  constructor(clock: NodeClock, ofFeed: Waiters, changed: () => void) {
    this.#clock = clock
    this.#ofFeed = ofFeed
    this.#changed = changed
  }

  /** Creates a `Wait`, passes it to `call`, and tracks it until the call has ended. */
  async run<Result>(call: (wait: Wait) => Promise<Result>): Promise<Result> {
    const clock = this.#clock
    const timer = (callback: () => void) => new ResettableTimer(clock, callback)
    const wait = new Waiters({ now: clock.now, timer }, () => clock.defer(() => {}))
    this.#all.add(wait)
    this.#watch()
    try {
      return await call(wait)
    } finally {
      this.#all.delete(wait)
    }
  }

  #watch(): void {
    if (this.#isWatching) return
    this.#isWatching = true
    const poll = () => {
      this.#isWatching = this.#all.size > 0
      if (!this.#isWatching) return true
      this.#changed()
      return undefined
    }
    this.#ofFeed
      .wait({ signal: undefined, timeoutMs: NEVER }, { poll, late: () => '' })
      .catch(({ message }: Error) => {
        this.#isWatching = false
        for (const wait of this.#all) wait.reject(message)
      })
  }
}

/**
 * What a wait is for: an entry number in a log, confirmed by the reader `to`, or by any reader if
 * `to` is undefined.
 */
export interface WaitTarget {
  readonly logId: string
  readonly to: string | undefined
  readonly number: number
}

/** The group of waits that share one log and one `to`. */
export interface WaitGroup<Extra> {
  readonly to: string | undefined
  readonly awaited: WaitIndex<Wait>
  /** Data that the owner of the `WaitGroups` attaches to this group. */
  extra?: Extra
}

/** Indexes waits by log, `to` and number. */
export class WaitGroups<Extra = never> {
  readonly #byLog = new Map<string, Map<string | undefined, WaitGroup<Extra>>>()
  readonly #targets = new Map<Wait, WaitTarget>()

  get isEmpty(): boolean {
    return this.#targets.size === 0
  }

  get logIds(): Iterable<string> {
    return this.#byLog.keys()
  }

  /** The wait groups of a log, keyed by `to`. */
  of(logId: string): ReadonlyMap<string | undefined, WaitGroup<Extra>> {
    return this.#byLog.get(logId) ?? new Map()
  }

  /** Indexes a wait under `target`, replacing its previous target. */
  put(wait: Wait, target: WaitTarget): WaitGroup<Extra> {
    this.delete(wait)
    const { logId, to, number } = target
    const groups = this.#byLog.get(logId) ?? new Map<string | undefined, WaitGroup<Extra>>()
    const group = groups.get(to) ?? { to, awaited: new WaitIndex<Wait>() }
    this.#byLog.set(logId, groups.set(to, group))
    this.#targets.set(wait, target)
    group.awaited.add(number, wait)
    return group
  }

  delete(wait: Wait): void {
    const target = this.#targets.get(wait)
    if (target === undefined) return
    this.#targets.delete(wait)
    const groups = this.#byLog.get(target.logId) as Map<string | undefined, WaitGroup<Extra>>
    const { awaited } = groups.get(target.to) as WaitGroup<Extra>
    awaited.delete(target.number, wait)
    if (awaited.isEmpty) groups.delete(target.to)
    if (groups.size === 0) this.#byLog.delete(target.logId)
  }
}

/** Rechecks the waits in a group whose entry numbers are within the `decided` ranges. */
export function settleGroup({ awaited }: WaitGroup<unknown>, decided: readonly Range[]): void {
  for (const wait of awaited.handleDecided(decided)) wait.settle()
}
