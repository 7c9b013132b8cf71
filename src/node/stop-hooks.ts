// The hooks of beforeStop(), with which libraries send what they have queued before the node says goodbye.

import type { Waiters, WaitLimits } from '../base/waiters.ts'
import { UsageError } from '../errors.ts'

/**
 * Sends what a library has queued. If it returns a promise, stop() waits for that.
 * `signal` is aborted when stop() waits no longer.
 */
export type StopHook = (context: { readonly signal: AbortSignal }) => unknown

/** The hooks of one node, over all its starts and stops. */
export class StopHooks {
  readonly #waiters: Waiters
  readonly #warn: (text: string) => void
  /** Each hook has an object of its own, so that a function can be added twice. */
  readonly #entries = new Set<{ readonly hook: StopHook }>()

  constructor(waiters: Waiters, warn: (text: string) => void) {
    this.#waiters = waiters
    this.#warn = warn
  }

  /** @returns a function that removes the hook. @throws UsageError if it is no function. */
  add(hook: StopHook): () => void {
    if (typeof hook !== 'function') throw new UsageError('beforeStop() takes a function')
    const entry = { hook }
    this.#entries.add(entry)
    return () => void this.#entries.delete(entry)
  }

  /** Calls all hooks at once. @returns a promise that never rejects, or undefined if there is no hook. */
  run(limits: WaitLimits): Promise<void> | undefined {
    return this.#entries.size === 0 ? undefined : this.#run(limits)
  }

  async #run({ signal, timeoutMs }: WaitLimits): Promise<void> {
    const patience = new AbortController()
    const running = new Set(this.#entries)
    for (const entry of running) {
      void this.#call(entry, patience.signal).then(() => {
        running.delete(entry)
        this.#waiters.settle()
      })
    }
    const poll = () => running.size === 0 || undefined
    try {
      await this.#waiters.wait({ signal, timeoutMs }, { poll, late: () => LATE })
    } catch (reason) {
      // A caller that allows no time expects losses.
      if (timeoutMs > 0 && !signal?.aborted) this.#warn(LATE)
      patience.abort(reason)
    }
  }

  async #call(entry: { readonly hook: StopHook }, signal: AbortSignal): Promise<void> {
    const { hook } = entry
    try {
      // An earlier hook may have removed it.
      if (this.#entries.has(entry)) await hook({ signal })
    } catch (error) {
      if (signal.aborted) return
      const why = error instanceof Error ? `: ${error.message}` : ''
      this.#warn(`a hook of beforeStop() failed${why}`)
    }
  }
}

const LATE =
  'the node stops before a library has sent all that it has queued: give stop() a longer lingerMs'
