// Detects a stall: work is waiting, but none of it finishes. Slow progress is not a stall.

import type { NodeClock } from '../base/node-clock.ts'
import { ResettableTimer } from '../base/resettable-timer.ts'
import type { Warnings } from '../node/warnings/warnings.ts'

/** The problem to raise during a stall. */
export interface StallProblem {
  readonly code: string
  readonly subject: string
  readonly text: string
}

/**
 * Long enough for normal delays: a worn SD card needs seconds for one fsync, and an access point
 * pauses for seconds.
 */
const STUCK_MS = 30_000

/** The progress of one kind of work. */
export class StallDetector {
  /** Called when the detector closes. */
  onClose: () => void = () => {}
  readonly #clock: NodeClock
  readonly #warnings: Warnings
  readonly #problem: StallProblem
  readonly #timer: ResettableTimer
  #waitingCount = 0
  #movedAt = 0
  #isStuck = false

  constructor(clock: NodeClock, warnings: Warnings, problem: StallProblem) {
    this.#clock = clock
    this.#warnings = warnings
    this.#problem = problem
    this.#timer = new ResettableTimer(clock, () => this.#check())
  }

  /** Watches a piece of work until its promise settles. */
  async watch<Result>(work: Promise<Result>): Promise<Result> {
    this.begin()
    try {
      return await work
    } finally {
      this.end()
    }
  }

  begin(): void {
    if (this.#waitingCount++ === 0) this.advance()
  }

  /**
   * Records that some work has finished, which restarts the stall timer. Cheap enough to call for
   * each message.
   */
  advance(): void {
    this.#movedAt = this.#clock.now()
    if (this.#isStuck) this.#warnings.end(this.#problem.code, this.#problem.subject)
    this.#isStuck = false
    if (this.#waitingCount > 0) this.#timer.by(this.#movedAt + STUCK_MS)
  }

  end(): void {
    if (--this.#waitingCount === 0) this.#timer.clear()
    this.advance()
  }

  /** Stops watching, and ends the problem if there is one. */
  close(): void {
    this.#timer.close()
    this.advance()
    this.onClose()
  }

  #check(): void {
    const stuckAt = this.#movedAt + STUCK_MS
    const { code, text, subject } = this.#problem
    this.#isStuck = this.#clock.now() >= stuckAt
    if (this.#isStuck) this.#warnings.note(code, text, { subject })
    else this.#timer.set(stuckAt)
  }
}
