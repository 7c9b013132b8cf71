// Counts the lines that a store has saved and lost, and reports when saving fails and when it
// recovers.

/** Callbacks for failures and other changes of a store. */
export interface StoreHandlers {
  /** Lines could not be written and are lost. It is called once until saving works again. */
  failed(error: Error): void
  /** Saving works again. `count` lines were lost since failed(). */
  recovered(count: number): void
  /**
   * Somebody has deleted, moved, replaced or truncated the file `former`. Later lines go into
   * `next`.
   */
  replaced?(former: string, next: string): void
  /** Lines have waited for some time, because another program has locked the store. */
  locked?(): void
  /** An old file was deleted, so that the disk keeps this reserve. */
  crowded?(reserveBytes: number): void
}

/** How many lines were written and lost. */
export interface StoreCounts {
  readonly saved: number
  readonly lost: number
}

/**
 * Saving counts as recovered only this long after the last error, because a full disk may still
 * accept a short line.
 */
const RECOVERY_MS = 1_000

/** Watches the writes of one store. */
export class WriteFailures {
  readonly #handlers: StoreHandlers
  #savedCount = 0
  #lostCount = 0
  /** Undefined while saving works. */
  #outage: { failedAt: number; lostCount: number } | undefined

  constructor(handlers: StoreHandlers) {
    this.#handlers = handlers
  }

  get counts(): StoreCounts {
    return { saved: this.#savedCount, lost: this.#lostCount }
  }

  /** @param write writes `count` lines, or throws and writes none. */
  attempt(count: number, write: () => void): void {
    try {
      write()
    } catch (error) {
      this.fail(count, error as Error)
      return
    }
    this.succeed(count)
  }

  /** Counts lines that are lost. */
  fail(count: number, error: Error): void {
    const outage = this.#outage
    this.#lostCount += count
    this.#outage = { failedAt: performance.now(), lostCount: (outage?.lostCount ?? 0) + count }
    if (outage === undefined) this.#handlers.failed(error)
  }

  /** Counts lines that were written. */
  succeed(count: number): void {
    const outage = this.#outage
    this.#savedCount += count
    if (outage === undefined || performance.now() - outage.failedAt < RECOVERY_MS) return
    this.#outage = undefined
    this.#handlers.recovered(outage.lostCount)
  }
}
