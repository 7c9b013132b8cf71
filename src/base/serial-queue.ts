// Runs asynchronous jobs one after the other.

/** A queue of jobs. A job that fails does not stop the next one. */
export class SerialQueue {
  #last: Promise<void> = Promise.resolve()
  #count = 0

  /** Whether no job runs or waits. */
  get isIdle(): boolean {
    return this.#count === 0
  }

  /** Calls `job` when all earlier jobs have ended. */
  async take<Result>(job: () => Promise<Result>): Promise<Result> {
    const before = this.#last
    let end = (): void => {}
    this.#last = new Promise<void>((resolve) => {
      end = resolve
    })
    this.#count++
    // With `await` in place of then(), the stack of an error reaches the caller.
    try {
      await before
      return await job()
    } finally {
      this.#count--
      end()
    }
  }

  /** Resolves when the jobs so far have ended. */
  async idle(): Promise<void> {
    await this.#last
  }
}
