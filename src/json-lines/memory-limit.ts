// A byte budget for queued data, with backpressure.

import type { Lyre } from '../index.ts'

/** How long a command waits for the budget before ready() resolves anyway. */
export const STALL_MS = 5_000

/** A byte budget. While it is not full, one more item of any size may be added. */
export class MemoryLimit {
  readonly #bytesMax: number
  readonly #waiters = new Set<() => void>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax
  }

  take(bytes: number): void {
    this.#bytes += bytes
  }

  give(bytes: number): void {
    this.#bytes -= bytes
    if (this.isFull) return
    for (const wake of this.#waiters) wake()
  }

  /**
   * Resolves when the budget is no longer full, or after STALL_MS if `clock` is given. Returns
   * undefined if it is not full now.
   */
  ready(clock?: Lyre['clock']): Promise<void> | undefined {
    if (!this.isFull) return undefined
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel?.()
        this.#waiters.delete(wake)
        resolve()
      }
      const cancel = clock?.schedule(STALL_MS, wake)
      this.#waiters.add(wake)
    })
  }
}
