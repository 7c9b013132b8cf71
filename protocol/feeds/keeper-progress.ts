// Tracks how far a keeper has fetched, derived from the logs in its store.
// Spec: feeds.md.

import { RecentMap } from '../base/recent-map.ts'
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
  #logs: readonly StoredLog[]
  /**
   * Tombstones of logs that were evicted entirely. Without them, the keeper would fetch and delete
   * their entries forever.
   */
  readonly #ended = new RecentMap<string, StoredLog>(ENDED_MAX)

  constructor(logs: readonly StoredLog[]) {
    this.#logs = logs
  }

  /** @returns the origins that have new damage. */
  handleLogs(logs: readonly StoredLog[]): string[] {
    const before = new Map(this.#logs.map((log) => [log.id, log]))
    const damaged: string[] = []
    for (const log of logs) {
      if (countOf(log.damaged) > countOf(before.get(log.id)?.damaged ?? []))
        damaged.push(log.origin)
      before.delete(log.id)
    }
    for (const [id, log] of before) this.#ended.set(id, log)
    this.#logs = logs
    return damaged
  }

  /** The numbers of a history that the keeper has now. */
  heldOf(origin: string, epochRanges: readonly EpochRange[]): Range[] {
    const logs = this.#logs.filter((log) => log.origin === origin)
    return finishedIn(
      logs.map((log) => ({ ...log, passed: [] })),
      epochRanges,
    )
  }

  branchPositionsOf(origin: string): BranchPosition[] {
    return [...this.#logs, ...this.#ended.values()]
      .filter((log) => log.origin === origin)
      .map(({ epochRanges, since, damaged }) => {
        const ranges = subtract([{ first: since, last: tipOf(epochRanges) }], damaged)
        return { epochRanges, ranges, passed: [] }
      })
  }
}
