// The pending calls of fetched() and delivered(). A change polls only the affected ones, so the cost per call does not grow with their
// number.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Range } from '../../../protocol/feeds/ranges.ts'
import { WaitIndex } from '../../../protocol/feeds/wait-index.ts'
import { type NodeClock, ResettableTimer, Waiters } from '../kit.ts'

/** One call. Its settle() polls it. */
export type Wait = Waiters

/** All waits of a feed. A single proxy among the feed's own waiters notifies them of each change, and of the close. */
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

  /** Runs a call with a wait of its own. */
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

/** The target of a wait: a number of a log, for the reader `to` or for any. */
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

  /** The lines of a log, by `to`. */
  of(logId: string): ReadonlyMap<string | undefined, WaitGroup<Extra>> {
    return this.#byLog.get(logId) ?? new Map()
  }

  /** A wait has one place at a time. */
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

/** Polls the waits of a line for which something has been decided. */
export function settleGroup({ awaited }: WaitGroup<unknown>, decided: readonly Range[]): void {
  for (const wait of awaited.handleDecided(decided)) wait.settle()
}
