// Runs asynchronous jobs one after the other.

/** A line of jobs. A job that fails does not stop the next one. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve()

  /** Calls `job` when all earlier jobs have ended. */
  take<Result>(job: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(job)
    // The line must not hold on to the result.
    this.#last = result.then(ignore, ignore)
    return result
  }

  /** Resolves when the jobs so far have ended. */
  async idle(): Promise<void> {
    await this.#last
  }
}

function ignore(): void {}
