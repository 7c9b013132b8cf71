// Notices the work of a leader that starts lyre.every() and does not return it. Such work ends at
// once, so the node resigns while its loop runs on, and soon each node runs that loop.

import { type Lyre, type StartedLoop, usageWarningsOf, watchLoops } from '../kit.ts'

/** The loops that begin while the work of one term runs. */
export class ForgottenLoops {
  readonly #lyre: Lyre
  /** Only those of the present turn, because an earlier one may belong to other code. */
  readonly #loops = new Set<StartedLoop>()
  readonly #unwatch: () => void

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    this.#unwatch = watchLoops(lyre, (loop) => {
      this.#loops.add(loop)
      lyre.clock.defer(() => this.#loops.delete(loop))
    })
  }

  /** The work has ended by itself. Call this before the signal of its term is aborted. */
  handleEnd(role: string): void {
    const loop = [...this.#loops].find(({ signal }) => !signal?.aborted)
    if (loop === undefined) return

    const advice = `the work of ${role} has started a loop and then ended, so this node resigns and the next leader does the same: return lyre.every(ms, round, { signal }) from the work, with the signal of its term`
    usageWarningsOf(this.#lyre).warnSoon('loop-unawaited', advice, loop.site)
  }

  close(): void {
    this.#unwatch()
  }
}
