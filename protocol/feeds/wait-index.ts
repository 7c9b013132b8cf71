// Indexes pending waits by entry number, so that a change wakes only the affected ones.
// Spec: feeds.md.

import { countOf, type Range, rangeAt, subtract } from './ranges.ts'

/**
 * The pending waits for entries of one log. The caller must check that a wait is still undecided
 * before it adds it.
 */
export class WaitIndex<Wait> {
  readonly #waits = new Map<number, Set<Wait>>()
  #decided: readonly Range[] = []

  get isEmpty(): boolean {
    return this.#waits.size === 0
  }

  get all(): Wait[] {
    return [...this.#waits.values()].flatMap((waits) => [...waits])
  }

  add(number: number, wait: Wait): void {
    this.#waits.set(number, (this.#waits.get(number) ?? new Set<Wait>()).add(wait))
  }

  delete(number: number, wait: Wait): void {
    const waits = this.#waits.get(number)
    waits?.delete(wait)
    if (waits?.size === 0) this.#waits.delete(number)
  }

  /** The waits for numbers that are decided now, and were not at the last call. */
  handleDecided(decided: readonly Range[]): Wait[] {
    const fresh = subtract(decided, this.#decided)
    this.#decided = decided
    const numbers =
      countOf(fresh) > this.#waits.size
        ? [...this.#waits.keys()].filter((number) => rangeAt(fresh, number))
        : fresh.flatMap(({ first, last }) =>
            Array.from({ length: last - first + 1 }, (_, index) => first + index),
          )
    return numbers.flatMap((number) => [...(this.#waits.get(number) ?? [])])
  }
}
