// The fetch requests (WANTs) that a holder has yet to answer, and what they reveal about each
// requester's progress.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { Ack, HeldLog, Want } from './feeds.ts'
import { RANGES_MAX } from './field-codecs.ts'
import { finishedIn, handledIn, upTo } from './history-comparison.ts'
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

/** The progress of readers or keepers in one log. */
interface Share {
  /**
   * The highest entry number that these readers or keepers have finished, even if they skipped or
   * deleted that entry.
   */
  readonly reached: number
  readonly held: readonly Range[]
}

/**
 * Tracks how far other nodes have fetched this node's logs. A WANT implies that its sender has
 * finished all earlier entries.
 */
export class FetchProgress {
  readonly #asked = new RecentMap<string, number>(PROGRESS_MAX)
  /** The readers' progress in each log, both for all readers together and for each reader name. */
  readonly #read = new RecentMap<string, Share>(PROGRESS_MAX)
  /**
   * Each keeper's progress in each log. Only its latest WANT is used, because a keeper may delete
   * entries that it once had.
   */
  readonly #kept = new RecentMap<string, Share & { log: string; name: string }>(KEEPERS_MAX)

  /** For each log: the entries that any reader or keeper has ever fetched. */
  readonly #taken = new RecentMap<string, readonly Range[]>(PROGRESS_MAX)

  /** @param name of the peer that sent the WANT. */
  handleWant(peer: Uuid, name: string, want: Want): void {
    const { log, from, credit, isKeeper, held = upTo(from - 1) } = want
    if (credit === 0) return
    const puller = `${log} ${peer} ${isKeeper}`
    this.#asked.set(puller, Math.max(from - 1, this.#asked.get(puller) ?? 0))
    this.#taken.set(log, coarsen(unite([...(this.#taken.get(log) ?? []), ...held]), RANGES_MAX))
    const reached = held.length > 0 ? from - 1 : 0
    if (isKeeper) {
      this.#kept.set(puller, { log, name, reached, held })
      return
    }
    for (const key of [log, `${log} ${name}`]) {
      const known = this.#read.get(key) ?? { reached, held }
      const all = unite([...known.held, ...held]).slice(-RANGES_MAX)
      this.#read.set(key, { reached: Math.max(reached, known.reached), held: all })
    }
  }

  /** Whether the reader or the keeper of one peer has finished the entries up to a number. */
  hasPeerReached(peer: Uuid, isKeeper: boolean, log: string, number: number): boolean {
    return (this.#asked.get(`${log} ${peer} ${isKeeper}`) ?? 0) >= number
  }

  /**
   * The entry number up to which keepers and readers have fetched a log. If `to` is given, other
   * readers are ignored (feeds.md 7.10).
   * @param needed the entries that some keeper or reader must really have received. Other entries
   *   may have been skipped or deleted.
   * @param acks the acknowledgements of the same readers.
   */
  reachedIn(
    { id, epochRanges }: Pick<HeldLog, 'id' | 'epochRanges'>,
    to: string | undefined,
    needed: readonly Range[],
    acks: readonly Ack[],
  ): number {
    const shares: Share[] = [...this.#kept.values()].filter(({ log }) => log === id)
    const read = this.#read.get(to === undefined ? id : `${id} ${to}`)
    if (read !== undefined) shares.push(read)
    for (const { branchPositions } of acks) {
      const held = handledIn(branchPositions, epochRanges)
      if (held.length === 0) continue
      shares.push({
        reached: (finishedIn(branchPositions, epochRanges).at(-1) as Range).last,
        held,
      })
    }
    const reached = Math.max(0, ...shares.map((share) => share.reached))
    const [missing] = subtract(needed, unite(shares.flatMap(({ held }) => held)))
    return missing === undefined ? reached : Math.min(reached, missing.first - 1)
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
