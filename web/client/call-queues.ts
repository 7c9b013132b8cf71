// Keeps the calls of a tab in their order and in their time, although validators may be asynchronous.

import { onAbort } from '../../src/base/signals.ts'
import { isPromise } from '../../src/base/standard-schema.ts'

/** setTimeout() fires at once for longer delays. */
const DELAY_MAX_MS = 2 ** 31 - 1

/** When to give up on a validator. */
export interface Patience {
  readonly signal: AbortSignal | undefined
  /** Default: forever. */
  readonly ms?: number
  /** The error after `ms`. */
  readonly late?: () => Error
}

/** The result of a validator. If that is a promise, it rejects at the latest when the patience ends. */
export function inTime(valid: unknown, { signal, ms = DELAY_MAX_MS, late }: Patience): unknown {
  if (!isPromise(valid)) return valid
  let end = (): void => {}
  return new Promise((resolve, reject) => {
    const timer = ms < DELAY_MAX_MS ? setTimeout(() => reject(late?.()), ms) : undefined
    const stopListening = onAbort(signal, () => reject(signal?.reason))
    end = () => {
      clearTimeout(timer)
      stopListening()
    }
    valid.then(resolve, reject)
    signal?.throwIfAborted()
  }).finally(() => end())
}

/** Lines of calls, by a key. */
export class CallQueues {
  readonly #last = new Map<string, Promise<unknown>>()

  /** Validates at once, and settles with the result after all earlier calls in this line. */
  async take(key: string, validate: () => unknown): Promise<unknown> {
    const valid = (async () => validate())()
    const turn = Promise.allSettled([valid, this.#last.get(key)]).then(() => {})
    this.#last.set(key, turn)
    await turn
    if (this.#last.get(key) === turn) this.#last.delete(key)
    return valid
  }
}
