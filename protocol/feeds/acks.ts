// Stores the acknowledgements that show how far each reader has read, including readers that are
// absent.
// Spec: feeds.md.

import { SetMap } from '../base/set-map.ts'
import type { EpochRange } from './epoch-ranges.ts'
import type { Ack } from './feeds.ts'
import { finishedIn, handledIn, presumedIn, sharedUpTo, weightOf } from './history-comparison.ts'
import { countOf, intersect, type Range, rangeAt, unite } from './ranges.ts'
import { isSurelyPassed } from './read-position.ts'

/** The memory limit for the acknowledgements of other readers, in items (see weightOf()). */
export const ACKS_WEIGHT_MAX = 65_536
/** The size of an acknowledgement without its branch positions, in items. */
const ACK_WEIGHT = 8

/** The entries of a log, for backlogs. */
interface LogEntries {
  readonly origin: string
  readonly epochRanges: readonly EpochRange[]
  readonly ranges: readonly Range[]
}

/**
 * The latest acknowledgement of each reader for each origin. A transient one replaces only its own
 * kind (feeds.md 7.5).
 */
export class Acks {
  readonly #acks = new Map<string, Ack>()
  /** The acknowledgements by origin and reader name, oldest first. */
  readonly #named = new SetMap<string, Ack>()
  readonly #byOrigin = new SetMap<string, Ack>()
  /**
   * The keys of the acknowledgements that protect no entry from deletion, oldest first. They are
   * evicted first (feeds.md 7.1).
   */
  readonly #evictFirst = new Set<string>()
  readonly #dropped: ((ack: Ack) => void) | undefined
  readonly #ownerOf: ((ack: Ack) => string) | undefined
  #watcher: ((ack: Ack) => void) | undefined
  #weight = 0

  /**
   * @param dropped called when the acknowledgement of an expected reader is evicted.
   * @param ownerOf returns the device of an acknowledgement. Eviction starts with the device that
   *   takes the most space (feeds.md 9.6).
   */
  constructor(dropped?: (ack: Ack) => void, ownerOf?: (ack: Ack) => string) {
    this.#dropped = dropped
    this.#ownerOf = ownerOf
  }

  /** The oldest first. An acknowledgement is the same object until it is replaced. */
  get all(): Iterable<Ack> {
    return this.#acks.values()
  }

  /**
   * Calls back whenever an acknowledgement is added or removed. A new watcher replaces the previous
   * one.
   */
  watch(watcher: (ack: Ack) => void): void {
    this.#watcher = watcher
  }

  /**
   * Stores an acknowledgement. If a keeper relayed it, it may be stale, so it must show more
   * progress than the stored one (feeds.md 7.2).
   * @returns whether it was stored.
   */
  put(ack: Ack, isRelayed: boolean): boolean {
    const key = keyOf(ack)
    const known = this.#acks.get(key)
    if (known !== undefined && isRelayed && progressOf(ack) <= progressOf(known)) return false
    this.#remove(key)
    this.#remove(keyOf({ ...ack, isTransient: true }))
    this.#acks.set(key, ack)
    this.#named.add(`${ack.origin} ${ack.name}`, ack)
    this.#byOrigin.add(ack.origin, ack)
    this.#watcher?.(ack)
    this.#weight += ACK_WEIGHT + weightOf(ack.branchPositions)
    if (ack.isTransient || ack.isForgotten) this.#evictFirst.add(key)
    this.#evict(key)
    return true
  }

  /**
   * The acknowledgements for an origin. If `to` is given, only those from the reader with that
   * name.
   */
  of(origin: string, to?: string): Ack[] {
    return to === undefined ? this.#byOrigin.get(origin) : this.#named.get(`${origin} ${to}`)
  }

  /**
   * For each reader, its name and how many entries of these logs it has not finished.
   * @param present the keys of the connected readers. A transient reader is included only while
   *   connected (feeds.md 7.4).
   */
  backlogs(
    logs: readonly LogEntries[],
    present: ReadonlySet<string> = new Set(),
  ): Map<string, { name: string; backlog: number }> {
    const backlogs = new Map<string, { name: string; backlog: number }>()
    const total = logs.reduce((sum, { ranges }) => sum + countOf(ranges), 0)
    const byOrigin = new SetMap<string, LogEntries>()
    for (const log of logs) byOrigin.add(log.origin, log)

    const counted = [...this.all].filter((it) => !it.isTransient || present.has(it.reader))
    for (const { reader, name, origin, branchPositions } of latestOf(counted)) {
      let backlog = backlogs.get(reader)?.backlog ?? total
      for (const log of byOrigin.get(origin)) {
        backlog -= countOf(intersect(log.ranges, presumedIn(branchPositions, log.epochRanges)))
      }
      backlogs.set(reader, { name, backlog })
    }
    return backlogs
  }

  /**
   * Evicts acknowledgements until they fit the limit.
   * @param newest is spared, because delivered() may wait for it.
   */
  #evict(newest: string): void {
    for (const key of this.#evictFirst) {
      if (this.#weight <= ACKS_WEIGHT_MAX) return
      if (key !== newest) this.#remove(key)
    }
    while (this.#weight > ACKS_WEIGHT_MAX) {
      const victim = this.#chooseVictim()
      this.#remove(keyOf(victim))
      this.#dropped?.(victim)
    }
  }

  #chooseVictim(): Ack {
    if (this.#ownerOf === undefined) return this.#acks.values().next().value as Ack
    const shares = new Map<string, { readonly oldest: Ack; weight: number }>()
    for (const ack of this.all) {
      const owner = this.#ownerOf(ack)
      const share = shares.get(owner) ?? { oldest: ack, weight: 0 }
      share.weight += ACK_WEIGHT + weightOf(ack.branchPositions)
      shares.set(owner, share)
    }
    return [...shares.values()].reduce((most, it) => (it.weight > most.weight ? it : most)).oldest
  }

  #remove(key: string): void {
    const known = this.#acks.get(key)
    if (known === undefined) return
    this.#acks.delete(key)
    this.#evictFirst.delete(key)
    this.#named.delete(`${known.origin} ${known.name}`, known)
    this.#byOrigin.delete(known.origin, known)
    this.#watcher?.(known)
    this.#weight -= ACK_WEIGHT + weightOf(known.branchPositions)
  }
}

/**
 * What became of an entry. `handled`: a handler received it. `passed`: all readers finished it
 * without calling their handlers. `unknown`: all finished it, but a reader no longer knows whether
 * it called its handler (feeds.md 7.3).
 */
export function outcomeOf(
  acks: readonly Ack[],
  epochRanges: readonly EpochRange[],
  number: number,
): 'handled' | 'passed' | 'unknown' | undefined {
  if (acks.some(({ branchPositions }) => rangeAt(handledIn(branchPositions, epochRanges), number)))
    return 'handled'
  const isFinished = ({ branchPositions }: Ack) =>
    rangeAt(finishedIn(branchPositions, epochRanges), number)
  const deciding = decidingAcksOf(acks)
  if (deciding.length === 0 || !deciding.every(isFinished)) return undefined
  const isSure = ({ branchPositions }: Ack) =>
    branchPositions.some(
      (branchPosition) =>
        isSurelyPassed(branchPosition, number) &&
        sharedUpTo(branchPosition.epochRanges, epochRanges) >= number,
    )
  return deciding.every(isSure) ? 'passed' : 'unknown'
}

/** The entry numbers for which outcomeOf() does not return undefined. */
export function decidedIn(acks: readonly Ack[], epochRanges: readonly EpochRange[]): Range[] {
  const [first = [], ...others] = decidingAcksOf(acks).map(({ branchPositions }) =>
    finishedIn(branchPositions, epochRanges),
  )
  const handled = acks.flatMap(({ branchPositions }) => handledIn(branchPositions, epochRanges))
  return unite([...handled, ...others.reduce((all, each) => intersect(all, each), first)])
}

function keyOf({ origin, reader, isTransient = false }: Ack): string {
  return `${origin} ${isTransient} ${reader}`
}

/** The last acknowledgement of each reader for each origin. */
function latestOf(acks: readonly Ack[]): Ack[] {
  return [...new Map(acks.map((it) => [`${it.origin} ${it.reader}`, it])).values()]
}

/**
 * The acknowledgements that decide an outcome: those of expected readers or, if there are none,
 * those of forgotten ones.
 */
function decidingAcksOf(acks: readonly Ack[]): Ack[] {
  const expected = acks.filter(({ isForgotten }) => !isForgotten)
  return latestOf(expected.length > 0 ? expected : acks)
}

function progressOf({ branchPositions }: Ack): number {
  return branchPositions.reduce((sum, { ranges }) => sum + countOf(ranges), 0)
}
