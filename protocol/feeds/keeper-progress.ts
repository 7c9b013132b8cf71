// Tracks how far a keeper has fetched, derived from the logs in its store.
// Spec: feeds.md.

import { SetMap } from '../base/set-map.ts'
import type { EpochRange } from './epoch-ranges.ts'
import { type BranchPosition, finishedIn, tipOf } from './history-comparison.ts'
import type { StoredLog } from './lost-entries.ts'
import { countOf, type Range, subtract } from './ranges.ts'

const ENDED_MAX = 1_024

/**
 * A keeper's copies of logs. Entries deleted by retention count as finished. Damaged entries are
 * fetched again (feeds.md 4.5).
 */
export class KeeperProgress {
  readonly #logs = new Map<string, StoredLog>()
  /**
   * Tombstones of logs that were evicted entirely, oldest first. Without them, the keeper would
   * fetch and delete their entries forever.
   */
  readonly #ended: StoredLog[] = []
  /** Has both the logs and the tombstones. */
  readonly #byOrigin = new SetMap<string, StoredLog>()

  constructor(logs: readonly StoredLog[]) {
    for (const log of logs) this.handleLog(log)
  }

  /** @returns whether the log has new damage. */
  handleLog(log: StoredLog): boolean {
    const before = this.#logs.get(log.id)
    if (before !== undefined) this.#byOrigin.delete(log.origin, before)
    this.#logs.set(log.id, log)
    this.#byOrigin.add(log.origin, log)
    return countOf(log.damaged) > countOf(before?.damaged ?? [])
  }

  /** A log was evicted entirely. */
  handleEnd(id: string): void {
    const log = this.#logs.get(id)
    if (log === undefined) return
    this.#logs.delete(id)
    this.#ended.push(log)
    const oldest = this.#ended.length > ENDED_MAX && this.#ended.shift()
    if (oldest) this.#byOrigin.delete(oldest.origin, oldest)
  }

  /** The numbers of a history that the keeper has now. */
  heldOf(origin: string, epochRanges: readonly EpochRange[]): Range[] {
    const logs = this.#byOrigin.get(origin).filter(({ id }) => this.#logs.has(id))
    return finishedIn(
      logs.map((log) => ({ ...log, passed: [] })),
      epochRanges,
    )
  }

  branchPositionsOf(origin: string): BranchPosition[] {
    return this.#byOrigin.get(origin).map(({ epochRanges, since, damaged }) => {
      const ranges = subtract([{ first: since, last: tipOf(epochRanges) }], damaged)
      return { epochRanges, ranges, passed: [] }
    })
  }
}
