// Counts measurements in buckets, for the metrics of a node and of its libraries.

import type { HistogramSample, MetricLabels } from './metrics.ts'

/** Counts values by size. */
export class Histogram {
  readonly #bounds: readonly number[]
  readonly #counts: number[]
  #sum = 0
  /** The smallest value since the last take(). */
  #min = Number.POSITIVE_INFINITY
  #max = 0
  /** Totals at the last take(). */
  #takenCount = 0
  #takenSum = 0

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = new Array<number>(bounds.length + 1).fill(0)
  }

  add(ms: number): void {
    let index = 0
    while (index < this.#bounds.length && ms > (this.#bounds[index] as number)) index++
    this.#counts[index] = (this.#counts[index] as number) + 1
    this.#sum += ms
    if (ms < this.#min) this.#min = ms
    if (ms > this.#max) this.#max = ms
  }

  /** A summary of the values since the last call. */
  take(): {
    readonly count: number
    readonly min: number
    readonly mean: number
    readonly max: number
  } {
    const min = this.#min
    const max = this.#max
    const total = this.#counts.reduce((sum, count) => sum + count, 0)
    const count = total - this.#takenCount
    const mean = (this.#sum - this.#takenSum) / count
    this.#takenCount = total
    this.#takenSum = this.#sum
    this.#min = Number.POSITIVE_INFINITY
    this.#max = 0
    return { count, min, mean, max }
  }

  sample(labels: MetricLabels): HistogramSample {
    let count = 0
    const buckets = this.#bounds.map((bound, index) => {
      count += this.#counts[index] as number
      return { le: bound / 1_000, count }
    })
    count += this.#counts[this.#bounds.length] as number
    return { labels, buckets, count, sum: this.#sum / 1_000 }
  }
}
