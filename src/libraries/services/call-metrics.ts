// Counts the calls of one node for its metrics.

import { Histogram, type MetricSample, type Metrics } from '../kit.ts'

/** `out`: this node calls. `in`: it serves. */
export type Direction = 'in' | 'out'
/** How a call ended. */
export type CallOutcome =
  | 'ok'
  | 'failed'
  | 'cancelled'
  | 'timeout'
  | 'unserved'
  | 'exit'
  | 'stop'
  | 'busy'

/**
 * A gateway may call any number of different names. Beyond this many in one direction, methods are
 * counted without a name.
 */
const METHODS_MAX = 256
const BOUNDS_MS = [1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000]

/** The labels for counting calls whose service and method names come unchecked from a peer. */
export const NAMELESS = { service: '', method: '' } as const

type Counts = Map<CallOutcome, number>

class Side {
  readonly counts = new Map<string, Map<string, Counts>>()
  readonly times = new Histogram(BOUNDS_MS)
  #methodCount = 0

  countsOf(service: string, method: string): Counts {
    const known = this.counts.get(service)?.get(method)
    if (known !== undefined) return known
    if (this.#methodCount >= METHODS_MAX && service !== '') return this.countsOf('', '')
    this.#methodCount++
    const counts: Counts = new Map()
    this.counts.set(service, (this.counts.get(service) ?? new Map()).set(method, counts))
    return counts
  }
}

/** The counts and times of calls. */
export class CallMeter {
  readonly #sides = { in: new Side(), out: new Side() }

  count(
    direction: Direction,
    { service, method }: { readonly service: string; readonly method: string },
    outcome: CallOutcome,
  ): void {
    const counts = this.#sides[direction].countsOf(service, method)
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1)
  }

  time(direction: Direction, ms: number): void {
    this.#sides[direction].times.add(ms)
  }

  countSamples(): MetricSample[] {
    return Object.entries(this.#sides).flatMap(([direction, { counts }]) =>
      [...counts].flatMap(([service, methods]) =>
        [...methods].flatMap(([method, outcomes]) =>
          [...outcomes].map(([outcome, value]) => ({
            labels: { direction, service, method, outcome },
            value,
          })),
        ),
      ),
    )
  }

  timeSamples(): Metrics['lyre_call_seconds']['samples'] {
    return Object.entries(this.#sides).map(([direction, { times }]) => times.sample({ direction }))
  }
}
