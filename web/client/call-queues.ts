// Keeps the calls of a tab in order and within their timeouts, although validators may be
// asynchronous.

import { onAbort } from '../../src/base/abort-signals.ts'
import { isPromise } from '../../src/base/standard-schema.ts'

/** setTimeout() fires at once for longer delays. */
export const DELAY_MAX_MS = 2 ** 31 - 1

/** When to give up on a validator. */
export interface ValidatorLimits {
  readonly signal: AbortSignal | undefined
  /** Default: forever. */
  readonly ms?: number
  /** The error after `ms`. */
  readonly late?: () => Error
}

/**
 * The result of a validator. If that is a promise, it rejects at the latest on timeout or abort.
 */
export function withDeadline(
  valid: unknown,
  { signal, ms = DELAY_MAX_MS, late }: ValidatorLimits,
): unknown {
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

/** FIFO queues of calls, one for each key. */
export class CallQueues {
  readonly #last = new Map<string, Promise<unknown>>()

  /** Validates at once, and settles with the result after all earlier calls with the same key. */
  async take(key: string, validate: () => unknown): Promise<unknown> {
    const valid = (async () => validate())()
    const settled = Promise.allSettled([valid, this.#last.get(key)]).then(() => {})
    this.#last.set(key, settled)
    await settled
    if (this.#last.get(key) === settled) this.#last.delete(key)
    return valid
  }
}
