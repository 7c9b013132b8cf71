// Runs the clock of a simulation step by step, and lets the promises of applications resolve in
// between.

import { UsageError } from '../src/errors.ts'
import type { VirtualClock } from './world/clock.ts'
import { turn } from './world/event-loop-turn.ts'
import { forgetStandstill, watchStandstill } from './world/standstill.ts'

/** Steps between two turns of the real event loop, so that the process still handles signals. */
const STEPS_MAX = 20_000
/** More steps than this without a change of the virtual time are an endless loop. */
const INSTANT_STEPS_MAX = 5_000_000

/** The loop in which virtual time passes. */
export class SimulationLoop {
  readonly #clock: VirtualClock
  #isRunning = false
  /** Whether a promise of the application may have resolved. */
  #isWoken = false
  /** Errors that handlers of applications threw. run() throws them again. */
  #failures: { readonly error: unknown }[] = []

  constructor(clock: VirtualClock) {
    this.#clock = clock
    watchStandstill(clock)
  }

  /**
   * Call this when a promise of the application may have resolved, so that the application
   * continues before time passes.
   */
  readonly wake = (): void => {
    this.#isWoken = true
  }

  /** Keeps an error that a handler of the application threw. */
  readonly fail = (error: unknown): void => {
    this.#failures.push({ error })
  }

  /**
   * Lets virtual time pass until `done` returns true, or until `endUs`.
   * @returns whether `done` returned true.
   */
  async run(endUs: number, done?: () => boolean): Promise<boolean> {
    if (this.#isRunning) throw new UsageError('run() is already running: await sleep() instead')
    this.#isRunning = true
    forgetStandstill()

    const clock = this.#clock
    try {
      // First, let promises that need no virtual time resolve.
      await turn()

      let instantSteps = 0
      for (let steps = 0; ; steps++) {
        this.#throwFailure()
        const nextUs = clock.nextUs
        if (nextUs > clock.nowUs) {
          if (done?.()) return true
          if (nextUs > endUs) break
          instantSteps = 0
        } else if (++instantSteps > INSTANT_STEPS_MAX) {
          throw new Error(
            `virtual time is stuck at ${clock.now} ms: a program schedules calls without a delay, again and again`,
          )
        }

        clock.step()
        if (!this.#isWoken && steps < STEPS_MAX) continue
        this.#isWoken = false
        steps = 0
        await turn()
      }

      clock.advance(endUs)
      return false
    } finally {
      this.#isRunning = false
      watchStandstill(clock)
    }
  }

  #throwFailure(): void {
    // This runs before each step, and shift() takes as long as a step even if the list is empty.
    if (this.#failures.length > 0) throw (this.#failures.shift() as { error: unknown }).error
  }
}
