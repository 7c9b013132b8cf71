// Decides which entries a holder declares gone. A gap is final, so only the writer declares one,
// and keepers relay that declaration.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import type { HeldLog } from './feeds.ts'
import { sharedUpTo, tipOf, upTo } from './history-comparison.ts'
import { intersect, type Range, subtract, unite } from './ranges.ts'

/** How long a writer waits for an absent keeper before it declares damaged entries lost. */
export const DAMAGE_MS = 300_000
/** How many keepers, and how many declarations of writers, a node remembers. */
export const REMEMBERED_MAX = 256

/** A log of this node, as its store describes it. */
export interface StoredLog extends Omit<HeldLog, 'deleted' | 'lost'> {
  readonly damaged: readonly Range[]
  readonly since: number
}

/** What one node knows about entries that are gone. */
export class LostEntries {
  readonly #known = new RecentMap<string, true>(REMEMBERED_MAX)
  readonly #present = new Map<Uuid, string>()
  readonly #declarations = new RecentMap<string, HeldLog>(REMEMBERED_MAX)
  #copies = new WeakMap<StoredLog, HeldLog>()
  /**
   * The damaged ranges of own logs that were declared lost. They stay declared when a keeper
   * leaves.
   */
  #lost = new Map<string, readonly Range[]>()
  #isWithholding = false
  #waitEndsAt: number
  readonly #changed: () => void

  /**
   * @param waitEndsAt the value saved when the feed was last open.
   * @param changed called when `waitEndsAt` has changed.
   */
  constructor(waitEndsAt = NEVER, changed: () => void = () => {}) {
    this.#waitEndsAt = waitEndsAt
    this.#changed = changed
  }

  /**
   * When the writer stops waiting for absent keepers. It has to be saved, because a writer may run
   * for only seconds at a time.
   */
  get waitEndsAt(): number {
    return this.#waitEndsAt
  }

  /** The keepers that this node has met. */
  get keepers(): string[] {
    return [...this.#known.keys()]
  }

  /** The logs whose writers have declared entries deleted or lost. */
  get declarations(): HeldLog[] {
    return [...this.#declarations.values()]
  }

  /**
   * @param peer undefined for a keeper from saved state.
   * @returns whether it is new.
   */
  handleKeeper(keeper: string, peer?: Uuid): boolean {
    const isNew = !this.#known.has(keeper)
    this.#known.set(keeper, true)
    if (peer === undefined) return isNew
    this.#present.set(peer, keeper)
    if (this.absentKeepers.length === 0) this.#waitUntil(NEVER)
    return isNew
  }

  handleExit(peer: Uuid): void {
    this.#present.delete(peer)
  }

  /**
   * Records the deleted and lost entries of a log that a peer announced to this keeper.
   * @returns whether there is something to save.
   */
  handleLog(log: HeldLog): boolean {
    if (log.deleted.length + log.lost.length === 0) return false
    const key = `${log.origin} ${log.writer}`
    if (!log.isOwn && this.#declarations.has(key)) return false
    this.#declarations.set(key, log)
    this.#copies = new WeakMap()
    return true
  }

  /**
   * The logs to announce in HAVE. For a copied log, the same object is returned until the log
   * changes.
   */
  describe(logs: readonly StoredLog[], now: number): HeldLog[] {
    const own = logs.filter(({ isOwn }) => isOwn)
    this.#declareDamage(own, now)
    return logs.map((log) => (log.isOwn ? this.#describeOwn(log, own) : this.#describeCopy(log)))
  }

  /** The time at which the result of describe() changes without further input. */
  pollTimeout(): number {
    return this.#isWithholding ? this.#waitEndsAt : NEVER
  }

  /** The damaged numbers of an own log that are not yet declared lost. Readers block at them. */
  withheldIn({ id, damaged }: StoredLog): Range[] {
    return subtract(damaged, this.#lost.get(id) ?? [])
  }

  /**
   * Forgets a keeper, unless it is present.
   * @returns whether it was known.
   */
  forgetKeeper(keeper: string): boolean {
    if (!this.absentKeepers.includes(keeper)) return false
    this.#known.delete(keeper)
    return true
  }

  get absentKeepers(): string[] {
    const present = new Set(this.#present.values())
    return this.keepers.filter((keeper) => !present.has(keeper))
  }

  /**
   * Declares damaged entries lost, but first waits for absent keepers, which may have copies
   * (feeds.md 5.3).
   */
  #declareDamage(own: readonly StoredLog[], now: number): void {
    this.#isWithholding = false
    if (own.every((log) => this.withheldIn(log).length === 0)) return
    const absent = this.absentKeepers
    if (absent.length > 0 && now < this.#waitEndsAt) {
      this.#isWithholding = true
      this.#waitUntil(Math.min(this.#waitEndsAt, now + DAMAGE_MS))
      return
    }
    for (const keeper of absent) this.#known.delete(keeper)
    this.#lost = new Map(own.map(({ id, damaged }) => [id, damaged]))
    this.#waitUntil(NEVER)
  }

  #waitUntil(at: number): void {
    if (at === this.#waitEndsAt) return
    this.#waitEndsAt = at
    this.#changed()
  }

  #describeOwn(log: StoredLog, own: readonly StoredLog[]): HeldLog {
    const others = own.filter((other) => other !== log && other.origin === log.origin)
    const elsewhere = others.map(({ since, epochRanges }) => ({
      first: since,
      last: tipOf(epochRanges),
    }))
    const before = intersect(unite(elsewhere), upTo(log.since - 1))
    const kept = unite([...log.ranges, ...log.damaged, ...before])
    const lost = intersect(this.#lost.get(log.id) ?? [], log.damaged)
    return { ...log, deleted: subtract(upTo(tipOf(log.epochRanges)), kept), lost }
  }

  #describeCopy(log: StoredLog): HeldLog {
    const known = this.#copies.get(log)
    if (known !== undefined) return known
    const declarations = this.declarations.filter(({ origin }) => origin === log.origin)
    const goneBy = (cause: 'deleted' | 'lost') => {
      const gone = declarations.flatMap((declaration) =>
        intersect(declaration[cause], upTo(sharedUpTo(declaration.epochRanges, log.epochRanges))),
      )
      return subtract(unite(gone), log.ranges)
    }
    const copy = { ...log, deleted: goneBy('deleted'), lost: goneBy('lost') }
    this.#copies.set(log, copy)
    return copy
  }
}
