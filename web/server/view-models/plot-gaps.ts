// Puts gaps into the plot lines of a node while the server does not hear it, because the node is quiet or the server is suspended.

import type { Lyre } from '../../../src/index.ts'
import type { ValueTable } from './value-table.ts'

/** If the server does nothing for longer, it has slept. */
const SLEEP_MS = 1_500
/** Values that have waited for the server arrive within this time after it wakes. */
const BACKLOG_MS = 5_000
/** The delayed values of one node arrive in a burst, which takes at most this fraction of the sleep. */
const BURST_SHARE = 0.05

/** Why the lines of a node are interrupted. */
interface Away {
  /** Until then, its values may have waited for the server. */
  untilAt: number
  /** How long these values take, from the first to the last. */
  readonly burstMs: number
  /** When the latest of them arrived. */
  staleAt?: number
}

/** Times are on `clock.uptime()`. */
export class Gaps {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  /** The nodes whose lines are interrupted. */
  readonly #away = new Map<string, Away>()
  #awakeAt: number

  constructor(lyre: Lyre, table: ValueTable) {
    this.#lyre = lyre
    this.#table = table
    this.#awakeAt = lyre.clock.uptime()
  }

  /** Call this before the table changes or is read, because any of these can be the first step after a sleep. */
  noticeSleep(now: number): void {
    const sleptAt = this.#awakeAt
    this.#awakeAt = now
    if (now - sleptAt < SLEEP_MS) return
    const burstMs = BURST_SHARE * (now - sleptAt)
    for (const node of this.#table.nodes()) {
      this.#table.interrupt(node, sleptAt)
      if (node === this.#lyre.uuid) this.#table.resume(node, now)
      else this.#away.set(node, { untilAt: now + BACKLOG_MS, burstMs })
    }
  }

  /** Continues the lines of the nodes that are heard again. Call it twice a second. */
  poll(now: number): void {
    this.noticeSleep(now)
    for (const [uuid, away] of this.#away) {
      const state = this.#lyre.peer(uuid)?.state
      if (state === undefined) this.#away.delete(uuid)
      if (state === 'entered' && now >= away.untilAt) this.#resume(uuid, away, now)
    }
  }

  handleEvasive(uuid: string, now: number): void {
    this.#table.interrupt(uuid, now - this.#lyre.timeouts.evasiveTimeoutMs)
    const untilAt = this.#away.get(uuid)?.untilAt ?? now
    if (untilAt <= now) this.#away.set(uuid, { untilAt: now, burstMs: 0 })
  }

  /** A new session brings all values again, with their true ages. */
  handleEnter(uuid: string): void {
    this.#away.delete(uuid)
  }

  /** Call this before the table gets a value. @returns whether it may have waited for the sleeping server, so that its age is unknown. */
  handleValue(uuid: string, now: number): boolean {
    const away = this.#away.get(uuid)
    if (away === undefined) return false
    if (now >= away.untilAt) {
      if (away.staleAt !== undefined) this.#resume(uuid, away, now)
      return false
    }
    away.untilAt = Math.min(away.untilAt, now + away.burstMs)
    away.staleAt = now
    return true
  }

  #resume(uuid: string, { staleAt }: Away, now: number): void {
    this.#away.delete(uuid)
    this.#table.resume(uuid, staleAt ?? now)
  }
}
