// Stores the receipts (acknowledgements) that show how far each reader is, also an absent one.
// Spec: feeds.md.

import type { Receipt } from './feeds.ts'
import { finishedIn, handledIn, presumedIn, sharedUpTo, weightOf } from './history.ts'
import type { Mark } from './marks.ts'
import { isSurelyPassed } from './position.ts'
import { countOf, intersect, type Range, rangeAt, unite } from './ranges.ts'

/** The most items in the receipts of other readers. */
export const RECEIPTS_WEIGHT_MAX = 65_536
/** The size of a receipt without its trails, in items. */
const RECEIPT_WEIGHT = 8

/** The entries of a log, for backlogs. */
interface Holding {
  readonly origin: string
  readonly marks: readonly Mark[]
  readonly ranges: readonly Range[]
}

/** The latest receipt of each reader for each origin. A transient one replaces only its own kind (feeds.md 7.5). */
export class Receipts {
  readonly #receipts = new Map<string, Receipt>()
  /** By origin and name, the oldest first. */
  readonly #named = new Map<string, Set<Receipt>>()
  /** The keys of the receipts that protect no entry from deletion, oldest first. They are evicted first (feeds.md 7.1). */
  readonly #spare = new Set<string>()
  readonly #dropped: ((receipt: Receipt) => void) | undefined
  readonly #ownerOf: ((receipt: Receipt) => string) | undefined
  #watcher: ((receipt: Receipt) => void) | undefined
  #weight = 0

  /**
   * @param dropped called when the receipt of an expected reader is evicted.
   * @param ownerOf returns the device of a receipt. Eviction starts with the device that takes the most space (feeds.md 9.6).
   */
  constructor(dropped?: (receipt: Receipt) => void, ownerOf?: (receipt: Receipt) => string) {
    this.#dropped = dropped
    this.#ownerOf = ownerOf
  }

  /** The oldest first. A receipt is the same object until it is replaced. */
  get all(): Iterable<Receipt> {
    return this.#receipts.values()
  }

  /** Calls back with each receipt that comes or goes. There is one watcher. */
  watch(watcher: (receipt: Receipt) => void): void {
    this.#watcher = watcher
  }

  /** A receipt that a keeper relayed may be stale, so it must show more progress (feeds.md 7.2). @returns whether it was stored. */
  put(receipt: Receipt, isCarried: boolean): boolean {
    const key = keyOf(receipt)
    const known = this.#receipts.get(key)
    if (known !== undefined && isCarried && progressOf(receipt) <= progressOf(known)) return false
    this.#remove(key)
    this.#remove(keyOf({ ...receipt, isTransient: true }))
    this.#receipts.set(key, receipt)
    const named = `${receipt.origin} ${receipt.name}`
    this.#named.set(named, (this.#named.get(named) ?? new Set<Receipt>()).add(receipt))
    this.#watcher?.(receipt)
    this.#weight += RECEIPT_WEIGHT + weightOf(receipt.trails)
    if (receipt.isTransient || receipt.isForgotten) this.#spare.add(key)
    this.#makeRoom(key)
    return true
  }

  /** The receipts for an origin: of the reader `to`, or of all. */
  of(origin: string, to?: string): Receipt[] {
    if (to !== undefined) return [...(this.#named.get(`${origin} ${to}`) ?? [])]
    return [...this.all].filter((it) => it.origin === origin)
  }

  /**
   * For each reader, its name and how many entries of these logs it has not finished.
   * @param present the keys of the readers that are here. A transient reader counts only then (feeds.md 7.4).
   */
  backlogs(
    logs: readonly Holding[],
    present: ReadonlySet<string> = new Set(),
  ): Map<string, { name: string; backlog: number }> {
    const backlogs = new Map<string, { name: string; backlog: number }>()
    const total = logs.reduce((sum, { ranges }) => sum + countOf(ranges), 0)
    const counted = [...this.all].filter((it) => !it.isTransient || present.has(it.reader))
    for (const { reader, name, origin, trails } of latestOf(counted)) {
      let backlog = backlogs.get(reader)?.backlog ?? total
      for (const log of logs) {
        if (log.origin !== origin) continue
        backlog -= countOf(intersect(log.ranges, presumedIn(trails, log.marks)))
      }
      backlogs.set(reader, { name, backlog })
    }
    return backlogs
  }

  /** Evicts receipts until they fit the limit. @param newest is spared, because delivered() may wait for it. */
  #makeRoom(newest: string): void {
    for (const key of this.#spare) {
      if (this.#weight <= RECEIPTS_WEIGHT_MAX) return
      if (key !== newest) this.#remove(key)
    }
    while (this.#weight > RECEIPTS_WEIGHT_MAX) {
      const victim = this.#chooseVictim()
      this.#remove(keyOf(victim))
      this.#dropped?.(victim)
    }
  }

  #chooseVictim(): Receipt {
    if (this.#ownerOf === undefined) return this.#receipts.values().next().value as Receipt
    const shares = new Map<string, { readonly oldest: Receipt; weight: number }>()
    for (const receipt of this.all) {
      const owner = this.#ownerOf(receipt)
      const share = shares.get(owner) ?? { oldest: receipt, weight: 0 }
      share.weight += RECEIPT_WEIGHT + weightOf(receipt.trails)
      shares.set(owner, share)
    }
    return [...shares.values()].reduce((most, it) => (it.weight > most.weight ? it : most)).oldest
  }

  #remove(key: string): void {
    const known = this.#receipts.get(key)
    if (known === undefined) return
    this.#receipts.delete(key)
    this.#spare.delete(key)
    const named = `${known.origin} ${known.name}`
    const others = this.#named.get(named) as Set<Receipt>
    others.delete(known)
    if (others.size === 0) this.#named.delete(named)
    this.#watcher?.(known)
    this.#weight -= RECEIPT_WEIGHT + weightOf(known.trails)
  }
}

/**
 * `handled` if a handler got the entry. `passed` if all these readers finished it without their handlers, and `unknown` if one of them no
 * longer knows which of the two happened (feeds.md 7.3).
 */
export function outcomeOf(
  receipts: readonly Receipt[],
  marks: readonly Mark[],
  number: number,
): 'handled' | 'passed' | 'unknown' | undefined {
  if (receipts.some(({ trails }) => rangeAt(handledIn(trails, marks), number))) return 'handled'
  const isFinished = ({ trails }: Receipt) => rangeAt(finishedIn(trails, marks), number)
  const judges = judgesOf(receipts)
  if (judges.length === 0 || !judges.every(isFinished)) return undefined
  const isSure = ({ trails }: Receipt) =>
    trails.some(
      (trail) => isSurelyPassed(trail, number) && sharedUpTo(trail.marks, marks) >= number,
    )
  return judges.every(isSure) ? 'passed' : 'unknown'
}

/** The numbers for which outcomeOf() has an outcome. */
export function decidedIn(receipts: readonly Receipt[], marks: readonly Mark[]): Range[] {
  const [first = [], ...others] = judgesOf(receipts).map(({ trails }) => finishedIn(trails, marks))
  const handled = receipts.flatMap(({ trails }) => handledIn(trails, marks))
  return unite([...handled, ...others.reduce((all, each) => intersect(all, each), first)])
}

function keyOf({ origin, reader, isTransient = false }: Receipt): string {
  return `${origin} ${isTransient} ${reader}`
}

/** The last receipt of each reader for each origin. */
function latestOf(receipts: readonly Receipt[]): Receipt[] {
  return [...new Map(receipts.map((it) => [`${it.origin} ${it.reader}`, it])).values()]
}

/** The receipts of the readers that can still handle an entry, or else those of the forgotten ones. */
function judgesOf(receipts: readonly Receipt[]): Receipt[] {
  const expected = receipts.filter(({ isForgotten }) => !isForgotten)
  return latestOf(expected.length > 0 ? expected : receipts)
}

function progressOf({ trails }: Receipt): number {
  return trails.reduce((sum, { ranges }) => sum + countOf(ranges), 0)
}
