// The position of a keeper. It follows from the logs in its store.
// Spec: feeds.md.

import { RecentMap } from '../base/recent-map.ts'
import { finishedIn, type Trail, tipOf } from './history.ts'
import type { StoredLog } from './losses.ts'
import type { Mark } from './marks.ts'
import { countOf, type Range, subtract } from './ranges.ts'

const ENDED_MAX = 1_024

/** A keeper has finished what its retention deleted, but not what is damaged (feeds.md 4.5). */
export class Copies {
  #logs: readonly StoredLog[]
  /** Logs that have left the store as a whole. Without them, the keeper would fetch and delete their entries for ever. */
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
  heldOf(origin: string, marks: readonly Mark[]): Range[] {
    const logs = this.#logs.filter((log) => log.origin === origin)
    return finishedIn(
      logs.map((log) => ({ ...log, passed: [] })),
      marks,
    )
  }

  trailsOf(origin: string): Trail[] {
    return [...this.#logs, ...this.#ended.values()]
      .filter((log) => log.origin === origin)
      .map(({ marks, since, damaged }) => {
        const ranges = subtract([{ first: since, last: tipOf(marks) }], damaged)
        return { marks, ranges, passed: [] }
      })
  }
}
