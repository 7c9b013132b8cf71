// Interrupts the lines of a node while the server does not hear it: because the node is quiet, or because the server sleeps.

import type { Lyre } from '../../../src/index.ts'
import type { ValueTable } from './value-table.ts'

/** If the server does nothing for longer, it has slept. Values that have waited for the server arrive within the same time. */
const SLEEP_MS = 5_000

/** Times are on `clock.uptime()`. */
export class Gaps {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  /** The nodes whose lines are interrupted, and when these may continue. */
  readonly #away = new Map<string, number>()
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
    this.#interrupt(this.#lyre.uuid, sleptAt, now)
    for (const node of this.#table.nodes()) {
      if (node !== this.#lyre.uuid) this.#interrupt(node, sleptAt, now + SLEEP_MS)
    }
  }

  /** Continues the lines of the nodes that are heard again. Call it at least once a second. */
  look(now: number): void {
    this.noticeSleep(now)
    for (const [node, untilAt] of this.#away) {
      const state = node === this.#lyre.uuid ? 'entered' : this.#lyre.peer(node)?.state
      if (state === undefined) this.#away.delete(node)
      if (state !== 'entered' || now < untilAt) continue
      this.#away.delete(node)
      this.#table.resume(node, now)
    }
  }

  handleEvasive(uuid: string, now: number): void {
    this.#interrupt(uuid, now - this.#lyre.timeouts.evasiveTimeoutMs, now)
  }

  /** A new contact brings all values again, with their true ages. */
  handleEnter(uuid: string): void {
    this.#away.delete(uuid)
  }

  /** Whether a value of this node may have waited for the sleeping server, so that its age is unknown. */
  isStale(uuid: string, now: number): boolean {
    return now < (this.#away.get(uuid) ?? now)
  }

  #interrupt(node: string, at: number, untilAt: number): void {
    this.#table.interrupt(node, at)
    this.#away.set(node, Math.max(untilAt, this.#away.get(node) ?? untilAt))
  }
}
