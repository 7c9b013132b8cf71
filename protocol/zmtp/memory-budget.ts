// Limits the memory that is preallocated for announced frames before their bytes have arrived, over
// all connections.
// Spec: zmtp.md 3.11.

/** The most memory that is preallocated for all incomplete frames together. */
export const AHEAD_BYTES_MAX = 67_108_864

const budgets = new WeakMap<object, MemoryBudget>()

/** The memory that is still available for preallocating frames. */
export class MemoryBudget {
  #freeBytes = AHEAD_BYTES_MAX

  /**
   * The budget of all connections that get their memory from this function. A real process has one
   * such function, and each simulated process has its own, so simulations do not affect each other.
   */
  static of(allocate: object): MemoryBudget {
    const budget = budgets.get(allocate) ?? new MemoryBudget()
    budgets.set(allocate, budget)
    return budget
  }

  /**
   * Takes all of these bytes or none.
   * @returns whether they were free.
   */
  take(bytes: number): boolean {
    if (bytes > this.#freeBytes) return false
    this.#freeBytes -= bytes
    return true
  }

  giveBack(bytes: number): void {
    this.#freeBytes += bytes
  }
}
