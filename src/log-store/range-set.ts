// A set of mostly consecutive integers, such as the sequence numbers of records.

/** The numbers from `from` up to `end`, without `end`. */
export type Range = readonly [from: number, end: number]

/** A set of numbers, kept as ranges. */
export class Ranges {
  /** The beginning and the end of each range, in ascending order. */
  readonly #edges: number[] = []

  /** The number of separate ranges. */
  get count(): number {
    return this.#edges.length / 2
  }

  list(): Range[] {
    return Array.from({ length: this.count }, (_, index) => {
      const [from = 0, end = 0] = this.#edges.slice(2 * index, 2 * index + 2)
      return [from, end]
    })
  }

  /**
   * Adds numbers.
   * @returns those that are new.
   */
  add(range: Range): Range[] {
    const [from, end] = range
    const last = this.#edges.length - 1
    // Most numbers continue the last range.
    if (last > 0 && from === this.#edges[last] && end > from) {
      this.#edges[last] = end
      return [range]
    }

    const added = this.lacking(range)
    if (added.length === 0) return added
    const low = this.#countUpTo(from - 1)
    const high = this.#countUpTo(end)
    const edges = [...(low % 2 === 0 ? [from] : []), ...(high % 2 === 0 ? [end] : [])]
    this.#edges.splice(low, high - low, ...edges)
    return added
  }

  /** The parts of a range that are not in the set. */
  lacking([from, end]: Range): Range[] {
    const parts: Range[] = []
    for (let index = this.#countUpTo(from), at = from; at < end; index++) {
      const next = Math.min(end, this.#edges[index] ?? end)
      if (index % 2 === 0) parts.push([at, next])
      at = next
    }
    return parts
  }

  /**
   * The gap between `number` and the previous range. Undefined unless `number` starts a range, and
   * a previous range exists.
   */
  holeBefore(number: number): Range | undefined {
    const count = this.#countUpTo(number)
    const from = this.#edges[count - 2]
    return from !== undefined && this.#edges[count - 1] === number ? [from, number] : undefined
  }

  /** How many edges are at most this number. The count is odd if the number is in the set. */
  #countUpTo(number: number): number {
    let low = 0
    let high = this.#edges.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#edges[middle] as number) <= number) low = middle + 1
      else high = middle
    }
    return low
  }
}
