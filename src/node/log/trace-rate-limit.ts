// Limits how many traces a node reports, because other nodes can cause any number of them.

import type { Trace } from '../../../protocol/peers/effects.ts'
import type { NodePart } from '../node-part.ts'

const TRACES_PER_SECOND = 50
const SECOND_MS = 1_000

/** The traces of one type. */
interface TraceCount {
  /** When the current second began. */
  since: number
  count: number
}

/**
 * Reports at most 50 traces of each type in a second. The next one after that is preceded by the
 * number of missing ones.
 */
export class TraceRateLimit implements NodePart {
  readonly #report: (trace: Trace) => void
  readonly #counts = new Map<string, TraceCount>()

  constructor(report: (trace: Trace) => void) {
    this.#report = report
  }

  handleTrace(trace: Trace, now: number): void {
    const { type } = trace
    const counted = this.#counts.get(type) ?? { since: now, count: 0 }
    this.#counts.set(type, counted)
    if (now - counted.since >= SECOND_MS) {
      const leftOut = counted.count - TRACES_PER_SECOND
      if (leftOut > 0) {
        this.#report({ type: 'traces-left-out', reason: `${leftOut} more of type ${type}` })
      }
      counted.since = now
      counted.count = 0
    }
    if (++counted.count <= TRACES_PER_SECOND) this.#report(trace)
  }
}
