// Decides which numbers a holder declares gone. A gap is final, so only a writer declares it, and keepers repeat its word.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { NEVER } from '../base/time.ts'
import type { HeldLog } from './feeds.ts'
import { sharedUpTo, tipOf, upTo } from './history.ts'
import { intersect, type Range, subtract, unite } from './ranges.ts'

/** How long a writer waits for an absent keeper before it declares damaged entries lost. */
export const DAMAGE_MS = 300_000
/** How many keepers, and how many words of writers, a node remembers. */
export const REMEMBERED_MAX = 256

/** A log of this node, as its store describes it. */
export interface StoredLog extends Omit<HeldLog, 'deleted' | 'lost'> {
  readonly damaged: readonly Range[]
  readonly since: number
}

/** What one node knows about entries that are gone. */
export class Losses {
  readonly #known = new RecentMap<string, true>(REMEMBERED_MAX)
  readonly #present = new Map<Uuid, string>()
  readonly #words = new RecentMap<string, HeldLog>(REMEMBERED_MAX)
  #copies = new WeakMap<StoredLog, HeldLog>()
  /** The damage of own logs that is declared. It stays so when a keeper leaves. */
  #lost = new Map<string, readonly Range[]>()
  #withheldUntil = NEVER

  /** The keepers that this node has met. */
  get keepers(): string[] {
    return [...this.#known.keys()]
  }

  /** The logs in which writers have declared numbers gone. */
  get words(): HeldLog[] {
    return [...this.#words.values()]
  }

  /** @param peer undefined for a keeper from saved state. @returns whether it is new. */
  handleKeeper(keeper: string, peer?: Uuid): boolean {
    const isNew = !this.#known.has(keeper)
    this.#known.set(keeper, true)
    if (peer !== undefined) this.#present.set(peer, keeper)
    return isNew
  }

  handleExit(peer: Uuid): void {
    this.#present.delete(peer)
  }

  /** A keeper has seen a log of a peer. @returns whether it has to remember something. */
  handleLog(log: HeldLog): boolean {
    if (log.deleted.length + log.lost.length === 0) return false
    const key = `${log.origin} ${log.writer}`
    if (!log.isOwn && this.#words.has(key)) return false
    this.#words.set(key, log)
    this.#copies = new WeakMap()
    return true
  }

  /** The logs for HAVE. A copy is the same object until it changes. */
  describe(logs: readonly StoredLog[], now: number): HeldLog[] {
    const own = logs.filter(({ isOwn }) => isOwn)
    this.#declareDamage(own, now)
    return logs.map((log) => (log.isOwn ? this.#describeOwn(log, own) : this.#describeCopy(log)))
  }

  /** When describe() changes by itself. */
  pollTimeout(): number {
    return this.#withheldUntil
  }

  /** An absent keeper may have what is damaged here (feeds.md 5.3). */
  #declareDamage(own: readonly StoredLog[], now: number): void {
    const isNew = ({ id, damaged }: StoredLog) => subtract(damaged, this.#lost.get(id) ?? []).length
    if (own.some(isNew)) {
      const present = new Set(this.#present.values())
      this.#withheldUntil = Math.min(this.#withheldUntil, now + DAMAGE_MS)
      if (now < this.#withheldUntil && this.keepers.some((keeper) => !present.has(keeper))) return
      this.#lost = new Map(own.map(({ id, damaged }) => [id, damaged]))
    }
    this.#withheldUntil = NEVER
  }

  #describeOwn(log: StoredLog, own: readonly StoredLog[]): HeldLog {
    const others = own.filter((other) => other !== log && other.origin === log.origin)
    const elsewhere = others.map(({ since, marks }) => ({ first: since, last: tipOf(marks) }))
    const before = intersect(unite(elsewhere), upTo(log.since - 1))
    const kept = unite([...log.ranges, ...log.damaged, ...before])
    const lost = intersect(this.#lost.get(log.id) ?? [], log.damaged)
    return { ...log, deleted: subtract(upTo(tipOf(log.marks)), kept), lost }
  }

  #describeCopy(log: StoredLog): HeldLog {
    const known = this.#copies.get(log)
    if (known !== undefined) return known
    const words = this.words.filter(({ origin }) => origin === log.origin)
    const goneBy = (cause: 'deleted' | 'lost') => {
      const gone = words.flatMap((word) =>
        intersect(word[cause], upTo(sharedUpTo(word.marks, log.marks))),
      )
      return subtract(unite(gone), log.ranges)
    }
    const copy = { ...log, deleted: goneBy('deleted'), lost: goneBy('lost') }
    this.#copies.set(log, copy)
    return copy
  }
}
