// Puts gaps into the plot lines of a node while the server does not hear it, because the node is
// quiet or the server is suspended.

import type { Lyre } from '../../../src/index.ts'
import type { ValueTable } from './value-table.ts'

/** If the server does nothing for longer, it has slept. */
const SLEEP_MS = 1_500
/**
 * Values that were queued while the server was suspended arrive within this time after it wakes.
 */
const BACKLOG_MS = 5_000
/**
 * The delayed values of one node arrive in a burst, which takes at most this fraction of the sleep.
 */
const BURST_SHARE = 0.05

/** Why the lines of a node are interrupted. */
interface Away {
  /**
   * Until this time, the node's values count as stale, because they may have been queued while the
   * server was suspended.
   */
  untilAt: number
  /** The longest expected duration of the burst of queued values. */
  readonly burstMs: number
  /** When the server woke. A value that is older than that has its wait in its age. */
  readonly wokeAt: number
  /** Whether the node's values have that, which those of release 0.13 do not. */
  hasAges?: boolean
  /** When the latest queued value arrived. */
  staleAt?: number
}

/** Begins and ends the gaps in plot lines. Times are on `clock.uptime()`. */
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

  /**
   * Detects that the server was suspended. Call it before every read or change of the table, since
   * any may be the first after waking.
   */
  noticeSleep(now: number): void {
    const sleptAt = this.#awakeAt
    this.#awakeAt = now
    if (now - sleptAt < SLEEP_MS) return
    const burstMs = BURST_SHARE * (now - sleptAt)
    for (const node of this.#table.nodes()) {
      this.#table.interrupt(node, sleptAt)
      if (node === this.#lyre.uuid) this.#table.resume(node, now)
      else this.#away.set(node, { untilAt: now + BACKLOG_MS, burstMs, wokeAt: now })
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
    if (untilAt <= now) this.#away.set(uuid, { untilAt: now, burstMs: 0, wokeAt: now })
  }

  /**
   * Stops tracking the gap of a node that enters again, because its new session resends all values
   * with their true ages.
   */
  handleEnter(uuid: string): void {
    this.#away.delete(uuid)
  }

  /**
   * Call this before adding a value to the table.
   * @returns whether its age is unknown, as it may have been queued during a suspend.
   */
  handleValue(uuid: string, now: number, ageMs: number): boolean {
    const away = this.#away.get(uuid)
    if (away === undefined) return false
    if (now >= away.untilAt) {
      if (away.staleAt !== undefined) this.#resume(uuid, away, now)
      return false
    }
    away.untilAt = Math.min(away.untilAt, now + away.burstMs)
    away.staleAt = now
    away.hasAges ||= now - ageMs < away.wokeAt
    return !away.hasAges
  }

  #resume(uuid: string, { staleAt }: Away, now: number): void {
    this.#away.delete(uuid)
    this.#table.resume(uuid, staleAt ?? now)
  }
}
