// Lets the virtual time of a run pass, and has its checks evaluated whenever programs have run.

import type { Simulation } from '../../simulation.ts'

export const SLICE_MS = 1_000

/** What time needs of its run. */
interface RunContext {
  isOver(): boolean
  check(): void
  /** Called after each slice of time. */
  progress(): void
}

export class VirtualTime {
  readonly #simulation: Simulation
  readonly #run: RunContext
  /** Real work for which virtual time waits. */
  #held: { readonly work: Promise<unknown>; readonly done: () => void }[] = []
  /** Whether code of a program may have run since the checks were evaluated. */
  #hasRun = true

  constructor(simulation: Simulation, run: RunContext) {
    this.#simulation = simulation
    this.#run = run
  }

  /** See `ExecutionHandlers.hold()`. */
  hold(work: Promise<unknown>, done: () => void): void {
    this.#held.push({ work, done })
  }

  /** Lets virtual time pass until `endAt`, the first failure, or until `isDone` is true. */
  async pass(endAt: number, isDone: () => boolean = () => false): Promise<void> {
    const simulation = this.#simulation
    let isEnded = this.#run.isOver()
    while (!isEnded) {
      let isSliceOver = false
      const cancel = simulation.schedule(Math.min(SLICE_MS, endAt - simulation.now), () => {
        isSliceOver = true
      })
      // The simulation calls this after all events of one instant, so checks see no intermediate
      // state.
      const isPaused = () => {
        if (this.#held.length > 0) return true
        isEnded = this.#hasRun ? this.runChecks() || isDone() : this.#run.isOver()
        return isEnded || isSliceOver
      }
      await simulation.runUntil(isPaused, { timeoutMs: 2 * SLICE_MS })
      cancel()
      if (this.#held.length > 0) await this.#awaitHeld()
      else isEnded ||= simulation.now >= endAt - 0.0005
      this.#run.progress()
    }
  }

  async #awaitHeld(): Promise<void> {
    const held = this.#held
    this.#held = []
    await Promise.allSettled(held.map(({ work }) => work))
    for (const { done } of held) done()
  }

  /** @returns whether the run is over. */
  runChecks(): boolean {
    this.#hasRun = false
    // This microtask detects that a program has run: the simulation drains microtasks only after
    // calling a program, which few steps do.
    void Promise.resolve().then(() => {
      this.#hasRun = true
    })
    if (!this.#run.isOver()) this.#run.check()
    return this.#run.isOver()
  }
}
