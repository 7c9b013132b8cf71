// Lets a logger hold one large summary at a time, because several would exhaust a small heap.

import { pause, perNode, type Scope } from '../../kit.ts'
import type { ExportPart } from './export-parts.ts'

/** A reader that takes nothing for this long, such as a paused download, holds up nobody. */
const STALLED_MS = 30_000
const POLL_MS = 250

const holdersOf = perNode(() => new Set<SummaryTurn>())

/** The place of one export among those of its node. */
export class SummaryTurn {
  readonly #scope: Scope
  readonly #holders: Set<SummaryTurn>
  /** Infinite unless a part waits for the reader. */
  #stalledAt = Number.POSITIVE_INFINITY

  constructor(scope: Scope) {
    this.#scope = scope
    this.#holders = holdersOf(scope.lyre)
  }

  /** Passes on the parts of the export, and ends its turn with them. */
  async *during(parts: AsyncIterable<ExportPart>): AsyncGenerator<ExportPart> {
    try {
      for await (const part of parts) {
        this.#stalledAt = this.#scope.lyre.clock.now() + STALLED_MS
        yield part
        this.#stalledAt = Number.POSITIVE_INFINITY
      }
    } finally {
      this.#holders.delete(this)
    }
  }

  /** Waits for the turn. The parts are empty: a caller that has left is noticed only at one. */
  async *take(): AsyncGenerator<ExportPart> {
    if (this.#holders.has(this)) return
    const { lyre, signal } = this.#scope
    const isActive = (turn: SummaryTurn): boolean => lyre.clock.now() < turn.#stalledAt

    while (!signal.aborted && [...this.#holders].some(isActive)) {
      await pause(lyre.clock, POLL_MS, signal)
      yield {}
    }
    this.#holders.add(this)
  }
}
