// Knows which work of the program the running code belongs to, across its awaits and callbacks.

import type { AsyncStore, Host } from '../../host/host.ts'

/** The term of a leader. It owns the loops of every() that its work starts. */
export interface LoopOwner {
  /** Ends the loops. */
  readonly signal: AbortSignal
  /** Whether a round may begin now. */
  mayRun(): boolean
  /** @param loop resolves when the loop has ended. */
  adopt(loop: Promise<void>): void
}

export interface Work {
  /** Identifies a running round of every(). */
  readonly round?: object | undefined
  readonly owner?: LoopOwner | undefined
}

/** On Node.js 20 and 22, a store in use slows down all promises, so it is off between rounds. */
export class WorkContext {
  /** It is a field, because each message reads it. */
  isInUse = false
  readonly #host: Host
  #store: AsyncStore<Work | undefined> | undefined
  #userCount = 0

  constructor(host: Host) {
    this.#host = host
  }

  get current(): Work | undefined {
    return this.#store?.getStore()
  }

  async runRound(round: object, act: () => unknown): Promise<void> {
    try {
      await this.#run({ ...this.current, round }, act)
    } finally {
      this.isInUse = --this.#userCount > 0
      if (!this.isInUse) this.#store?.disable()
    }
  }

  /** The store stays on, because a loop that the work starts after its term must not run. */
  runOwned<Result>(owner: LoopOwner, act: () => Result): Result {
    return this.#run({ ...this.current, owner }, act)
  }

  outside(act: () => void): void {
    if (this.current === undefined) act()
    else this.#store?.run(undefined, act)
  }

  #run<Result>(work: Work, act: () => Result): Result {
    this.#userCount++
    this.isInUse = true
    this.#store ??= this.#host.createAsyncStore()
    return this.#store.run(work, act)
  }
}
