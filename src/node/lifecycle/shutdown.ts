// The hooks of beforeStop(), with which libraries send what they have queued before the node says goodbye.

import type { Waiters, WaitLimits } from '../../base/waiters.ts'
import { UsageError } from '../../errors.ts'

/**
 * Sends what a library has queued. If it returns a promise, stop() waits for that.
 * `signal` is aborted when stop() waits no longer.
 */
export type StopHook = (context: { readonly signal: AbortSignal }) => unknown

/** Tells a loop of every() to end. @returns a promise of that end if a round is running. */
export type LoopHook = () => Promise<void> | undefined

/** Libraries wait for running rounds for this share of the time, because a round may still use them. */
const ROUNDS_SHARE = 1 / 3

/** The hooks of one node, over all its starts and stops. */
export class StopHooks {
  readonly #waiters: Waiters
  readonly #now: () => number
  readonly #warn: (text: string) => void
  /** Each hook has an object of its own, so that a function can be added twice. */
  readonly #entries = new Set<{ readonly hook: StopHook }>()
  readonly #loops = new Set<LoopHook>()

  constructor(waiters: Waiters, now: () => number, warn: (text: string) => void) {
    this.#waiters = waiters
    this.#now = now
    this.#warn = warn
  }

  /** @returns a function that removes the hook. @throws UsageError if it is no function. */
  add(hook: StopHook): () => void {
    if (typeof hook !== 'function') throw new UsageError('beforeStop() takes a function')
    const entry = { hook }
    this.#entries.add(entry)
    return () => void this.#entries.delete(entry)
  }

  /** @returns a function that removes the hook. */
  addLoop(hook: LoopHook): () => void {
    this.#loops.add(hook)
    return () => void this.#loops.delete(hook)
  }

  /** Waits for work of the program. It never rejects. @returns how long that took. */
  async awaitWork(ended: Promise<unknown>, limits: WaitLimits): Promise<number> {
    const beganAt = this.#now()
    const hasEnded = this.#follow([ended])
    try {
      await this.#waiters.wait(limits, { poll: () => hasEnded() || undefined, late: () => LATE })
    } catch {
      // The library reports the work that it has to cut off.
    }
    return this.#now() - beganAt
  }

  /** Ends all loops, and then calls all hooks at once. @returns a promise that never rejects, or undefined if there is nothing to wait for. */
  run(limits: WaitLimits): Promise<void> | undefined {
    const rounds = Array.from(this.#loops, (end) => end()).filter((round) => round !== undefined)
    return this.#entries.size + rounds.length === 0 ? undefined : this.#run(limits, rounds)
  }

  async #run({ signal, timeoutMs }: WaitLimits, rounds: readonly Promise<void>[]): Promise<void> {
    const patience = new AbortController()
    const haveRoundsEnded = this.#follow(rounds)
    const wait = (ms: number, isDone: () => boolean) =>
      this.#waiters.wait(
        { signal, timeoutMs: ms },
        { poll: () => isDone() || undefined, late: () => LATE },
      )
    let leftMs = timeoutMs
    if (rounds.length > 0) {
      const beganAt = this.#now()
      try {
        await wait(timeoutMs * ROUNDS_SHARE, haveRoundsEnded)
      } catch {
        // A round may end only when its library closes.
      }
      leftMs = Math.max(0, timeoutMs - (this.#now() - beganAt))
    }
    const calls = [...this.#entries].map((entry) => this.#call(entry, patience.signal))
    const haveHooksEnded = this.#follow(calls)
    try {
      await wait(leftMs, () => haveHooksEnded() && haveRoundsEnded())
    } catch (reason) {
      // A caller that allows no time expects losses.
      if (timeoutMs > 0 && !signal?.aborted) this.#warn(haveHooksEnded() ? LATE_ROUND : LATE)
      patience.abort(reason)
    }
  }

  /** @returns a function that says whether all promises have resolved. */
  #follow(promises: readonly Promise<unknown>[]): () => boolean {
    let count = promises.length
    for (const promise of promises) {
      void promise.then(() => {
        count--
        this.#waiters.settle()
      })
    }
    return () => count === 0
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
const LATE_ROUND =
  'the node stops before a round of every() has ended: end the round when its signal is aborted, or give stop() a longer lingerMs'
