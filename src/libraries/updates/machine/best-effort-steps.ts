// Best-effort steps, such as removing an old version. A failure is reported as a problem, and does
// not block an update or a rollback.

/** Runs the best-effort steps of one install root, and remembers their failures. */
export class BestEffortSteps {
  readonly #failures = new Map<string, string>()

  /** Messages for the user, such as `cannot remove PATH: EIO`. */
  get failures(): string[] {
    return [...this.#failures].map(([task, reason]) => `cannot ${task}: ${reason}`)
  }

  /**
   * Waits for a step, and never rejects. A success clears an earlier failure of the same task.
   * @param task describes the step, to follow "cannot" in a message.
   * @returns the step's result, or undefined if it failed.
   */
  async attempt<Result>(task: string, act: Promise<Result>): Promise<Result | undefined> {
    try {
      const result = await act
      this.#failures.delete(task)
      return result
    } catch (error) {
      this.fail(task, error)
      return undefined
    }
  }

  fail(task: string, error: unknown): void {
    this.#failures.set(task, error instanceof Error ? error.message : String(error))
  }

  /**
   * Forgets all failures. Call it before the steps are repeated.
   * @returns whether there were any.
   */
  reset(): boolean {
    const hasFailed = this.#failures.size > 0
    this.#failures.clear()
    return hasFailed
  }
}
