// The fetch requests (WANTs) that a holder has yet to answer, and what they reveal about each
// requester's progress.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import { SetMap } from '../base/set-map.ts'
import type { Ack, HeldLog, Want } from './feeds.ts'
import { RANGES_MAX } from './field-codecs.ts'
import { finishedIn, handledIn, tipOf, upTo } from './history-comparison.ts'
import { coarsen, type Range, rangeAt, subtract, unite } from './ranges.ts'

const PROGRESS_MAX = 1_024
const KEEPERS_MAX = 256

/** A WANT, and when it arrived. */
export interface PendingWant extends Want {
  readonly arrivedAt: number
}

/** The tip of a log of this node. Undefined if there is no such log. */
export type TipOf = (log: string) => number | undefined

/** A peer has at most two WANTs for each log: that of its reader, and that of its keeper. */
export class PendingWants {
  readonly #tipOf: TipOf
  readonly #pending = new Map<Uuid, Map<string, PendingWant>>()

  constructor(tipOf: TipOf) {
    this.#tipOf = tipOf
  }

  /** The peers that wait for an answer. */
  get peers(): Iterable<Uuid> {
    return this.#pending.keys()
  }

  /**
   * Queues a WANT in place of the previous one. Ignores it if the log is unknown: HAVE tells the
   * peer that it is gone (feeds.md 3.2).
   */
  handleWant(peer: Uuid, want: Want, now: number): void {
    if (this.#tipOf(want.log) === undefined) return
    const pending = this.#pending.get(peer) ?? new Map<string, PendingWant>()
    this.#pending.set(peer, pending)
    pending.set(`${want.log} ${want.isKeeper}`, { ...want, arrivedAt: now })
  }

  handleExit(peer: Uuid): void {
    this.#pending.delete(peer)
  }

  /**
   * Dequeues a peer's oldest WANT that can be answered now. A WANT for entries beyond the tip stays
   * queued until they exist.
   */
  take(peer: Uuid): PendingWant | undefined {
    const pending = this.#pending.get(peer) ?? new Map<string, PendingWant>()
    for (const [key, want] of pending) {
      const tip = this.#tipOf(want.log)
      if (tip !== undefined && want.credit > 0 && want.from > tip) continue
      pending.delete(key)
      if (tip !== undefined) return want
    }
    return undefined
  }
}

/** The sender of a WANT. */
export interface Puller {
  readonly uuid: Uuid
  readonly name: string
  /** The key of its acknowledgements, if it is a reader with a disk. */
  readonly reader: string
  readonly isTransient: boolean
}

/** What a writer knows of the nodes that can take some of its entries. */
export interface Takers {
  /** The recipient of the entries. Undefined if they are for all readers. */
  readonly to: string | undefined
  /** The acknowledgements of the other nodes that may read them. */
  readonly acks: readonly Ack[]
  /** The keys of the expected readers among these nodes. */
  readonly readers: readonly string[]
  /** Whether the writer knows a keeper with a disk. */
  readonly hasKeeper: boolean
}

/** How far other nodes have fetched a log. */
export interface Reach {
  /** The writer may leave as far as the entries up to this number are concerned. */
  readonly number: number
  /** The number up to which each expected reader needs nothing from the writer. */
  readonly readers: ReadonlyMap<string, number>
}

/** The progress of one reader or keeper in one log. */
interface Share {
  /** The highest entry number that it has finished, even if it skipped or deleted that entry. */
  readonly reached: number
  readonly held: readonly Range[]
}

type PullerShare = Share & Puller & { readonly log: string }

/**
 * Tracks how far other nodes have fetched this node's logs. A WANT implies that its sender has
 * finished all earlier entries.
 */
export class FetchProgress {
  readonly #asked = new RecentMap<string, number>(PROGRESS_MAX)
  /** Each reader's progress in each log. */
  readonly #read = new RecentMap<string, PullerShare>(PROGRESS_MAX)
  /**
   * Each keeper's progress in each log. Only its latest WANT is used, because a keeper may delete
   * entries that it once had.
   */
  readonly #kept = new RecentMap<string, PullerShare>(KEEPERS_MAX)

  /** For each log: the entries that any reader or keeper has ever fetched. */
  readonly #taken = new RecentMap<string, readonly Range[]>(PROGRESS_MAX)

  handleWant(puller: Puller, want: Want): void {
    const { log, from, credit, isKeeper, held = upTo(from - 1) } = want
    if (credit === 0) return
    const key = `${log} ${puller.uuid} ${isKeeper}`
    this.#asked.set(key, Math.max(from - 1, this.#asked.get(key) ?? 0))
    this.#taken.set(log, coarsen(unite([...(this.#taken.get(log) ?? []), ...held]), RANGES_MAX))
    if (isKeeper) {
      // A keeper leaves out its newest entries until it has synced them.
      const reached = Math.min(from - 1, held.at(-1)?.last ?? 0)
      this.#kept.set(key, { ...puller, log, reached, held })
      return
    }

    const readerKey = `${log} ${puller.isTransient} ${puller.reader}`
    const known = this.#read.get(readerKey)
    this.#read.set(readerKey, {
      ...puller,
      log,
      reached: Math.max(held.length > 0 ? from - 1 : 0, known?.reached ?? 0),
      held: unite([...(known?.held ?? []), ...held]).slice(-RANGES_MAX),
    })
  }

  /** Whether the reader or the keeper of one peer has finished the entries up to a number. */
  hasPeerReached(peer: Uuid, isKeeper: boolean, log: string, number: number): boolean {
    return (this.#asked.get(`${log} ${peer} ${isKeeper}`) ?? 0) >= number
  }

  /**
   * How far keepers and readers have fetched a log (feeds.md 7.10, 7.13 and 7.14).
   * @param needed the entries that some keeper or reader must really have received. Other entries
   *   may have been skipped or deleted.
   */
  reachIn(
    { id, epochRanges, ranges }: Pick<HeldLog, 'id' | 'epochRanges' | 'ranges'>,
    needed: readonly Range[],
    { to, acks, readers, hasKeeper }: Takers,
  ): Reach {
    const knowsDisk = hasKeeper || readers.length > 0
    // A keeper cannot stand in for a recipient that has already handled its entry.
    const countsTransientReaders = to === undefined ? !knowsDisk : readers.length === 0
    const kept = [...this.#kept.values()].filter(
      ({ log, isTransient }) => log === id && !(isTransient && knowsDisk),
    )
    const acknowledged = acks.map(({ reader, isTransient, branchPositions }) => {
      const held = handledIn(branchPositions, epochRanges)
      const finished = finishedIn(branchPositions, epochRanges)
      const reached = held.length > 0 ? (finished.at(-1) as Range).last : 0
      return { reader, isTransient, reached, held, finished }
    })
    const asking = [...this.#read.values()]
      .filter(({ log, name }) => log === id && name === (to ?? name))
      .map((share) => ({ ...share, finished: upTo(share.reached) }))
    const read = [...asking, ...acknowledged].filter(
      ({ isTransient }) => countsTransientReaders || !isTransient,
    )

    const finishedBy = new SetMap<string, Range>()
    for (const { reader, finished } of read) {
      for (const range of finished) finishedBy.add(reader, range)
    }
    const keptUpTo = reachedBy(kept, needed)
    const unkept = subtract(ranges, unite([...upTo(keptUpTo), ...kept.flatMap(({ held }) => held)]))
    const each = (to === undefined ? readers : []).map((reader) => {
      const [lacking] = subtract(unkept, unite(finishedBy.get(reader)))
      return [reader, lacking === undefined ? tipOf(epochRanges) : lacking.first - 1] as const
    })

    const number = Math.min(reachedBy([...kept, ...read], needed), ...each.map(([, at]) => at))
    return { number, readers: new Map(each) }
  }

  /**
   * The subset of `numbers` that no reader or keeper has ever fetched (feeds.md 7.12).
   * @param acks those of other nodes.
   */
  untakenIn(
    { id, epochRanges }: Pick<HeldLog, 'id' | 'epochRanges'>,
    numbers: readonly Range[],
    acks: readonly Ack[],
  ): Range[] {
    const handled = acks.flatMap(({ branchPositions }) => handledIn(branchPositions, epochRanges))
    return subtract(numbers, unite([...(this.#taken.get(id) ?? []), ...handled]))
  }

  /** The name of a keeper that has fetched a number, and no longer has it. */
  keeperWithout(id: string, number: number): string | undefined {
    return [...this.#kept.values()].find(
      ({ log, reached, held }) => log === id && reached >= number && !rangeAt(held, number),
    )?.name
  }
}

/** The number up to which these readers and keepers have fetched a log together. */
function reachedBy(shares: readonly Share[], needed: readonly Range[]): number {
  const reached = Math.max(0, ...shares.map((share) => share.reached))
  const [missing] = subtract(needed, unite(shares.flatMap(({ held }) => held)))
  return missing === undefined ? reached : Math.min(reached, missing.first - 1)
}
