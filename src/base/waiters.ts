// Promises of calls that wait for a condition, such as waitForPeers(). The node calls settle() when
// a condition may have changed, so there is no polling.

import { TimeoutError, UsageError } from '../errors.ts'
import type { Clock } from '../host/host.ts'
import { onAbort } from './abort-signals.ts'
import { checkSignal } from './argument-checks.ts'
import { type CallSite, captureSite, withSite } from './call-site.ts'
import { beginAttempt } from './work-observer.ts'

interface Waiter {
  /** Resolves the promise if the condition is met. */
  readonly attempt: () => boolean
  /** Rejects the promise with a Lyre error. A string becomes the message of a TimeoutError. */
  readonly fail: (error: string | Error) => void
  readonly isForPeers: boolean
}

/** When to give up. `timeoutMs` may be Infinity. */
export interface WaitLimits {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
  /** Where the program began to wait, if that was before an `await`. Default: the current stack. */
  readonly site?: CallSite | undefined
}

/** What a call waits for. */
interface Condition<Found> {
  readonly poll: () => Found | undefined
  readonly late: () => string | Error
  /** Called when the wait ends for any reason, unless the condition was met at once. */
  readonly ended?: () => void
  /** The time from which the timeout counts, if that can become later than the call. */
  readonly countsFrom?: () => number
  /** Whether it waits for peers to come, which is pointless once the node has begun to stop. */
  readonly isForPeers?: boolean
}

/**
 * @returns the timeout.
 * @throws UsageError unless `timeoutMs` is a non-negative number.
 */
export function checkTimeout(timeoutMs: number): number {
  if (timeoutMs >= 0) return Number(timeoutMs)
  throw new UsageError(`timeoutMs has to be a number from 0, not ${String(timeoutMs)}`)
}

/** The pending promises of one node. */
export class Waiters {
  readonly #clock: Pick<Clock, 'now' | 'timer'>
  readonly #woke: () => void
  readonly #waiters = new Set<Waiter>()

  /** @param woke called when a promise is resolved or rejected. */
  constructor(clock: Pick<Clock, 'now' | 'timer'>, woke: () => void) {
    this.#clock = clock
    this.#woke = woke
  }

  get pendingCount(): number {
    return this.#waiters.size
  }

  /**
   * Resolves when `poll` returns anything but undefined. `poll` is called now and at each settle().
   * @throws UsageError if the timeout or the signal is wrong, the signal's reason, or after the
   *   timeout what `late` returns. A string from `late` becomes a TimeoutError.
   */
  wait<Found>(
    { signal, timeoutMs, site }: WaitLimits,
    { poll, late, ended, countsFrom, isForPeers = false }: Condition<Found>,
  ): Promise<Found> {
    checkSignal(signal)?.throwIfAborted()
    checkTimeout(timeoutMs)

    // A wait without a limit cannot be late, so no line needs the proof that it succeeds.
    const watched = signal || Number.isFinite(timeoutMs) ? beginAttempt(site) : undefined
    const found = poll()
    if (found !== undefined) {
      watched?.succeed()
      this.#woke()
      return Promise.resolve(found)
    }

    const origin = site ?? captureSite()
    return new Promise((resolve, reject) => {
      let timeoutAt = this.#clock.now() + timeoutMs
      const timer = this.#clock.timer(() => {
        if (waiter.attempt()) return
        const dueAt = timeoutAt
        if (countsFrom !== undefined) timeoutAt = countsFrom() + timeoutMs
        if (timeoutAt > dueAt) timer.set(timeoutAt)
        else waiter.fail(late())
      })
      const settled = () => {
        timer.set(Number.POSITIVE_INFINITY)
        stopListening()
        this.#waiters.delete(waiter)
        ended?.()
        this.#woke()
      }

      const giveUp = (error: unknown): void => {
        watched?.fail(error)
        reject(error)
      }
      const stopListening = onAbort(signal, () => {
        settled()
        giveUp(signal?.reason)
      })

      const waiter: Waiter = {
        isForPeers,
        attempt: () => {
          const found = poll()
          if (found === undefined) return false
          settled()
          watched?.succeed()
          resolve(found)
          return true
        },
        fail: (error) => {
          settled()
          giveUp(withSite(typeof error === 'string' ? new TimeoutError(error) : error, origin))
        },
      }

      this.#waiters.add(waiter)
      timer.set(timeoutAt)
    })
  }

  /** Call this after each change for which a promise may wait. */
  settle(): void {
    if (this.#waiters.size === 0) return
    for (const waiter of this.#waiters) waiter.attempt()
  }

  /**
   * Rejects all pending promises. It takes a string, because creating an Error up front would slow
   * down stopping an idle node.
   */
  reject(reason: string, { onlyForPeers = false } = {}): void {
    for (const waiter of this.#waiters) if (waiter.isForPeers || !onlyForPeers) waiter.fail(reason)
  }
}
