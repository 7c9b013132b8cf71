// Tracks the pending feed appends and other calls of one process. It adds no handler to their
// promises, because that would hide unhandled rejections, and change the order of the run.

import { inspect } from 'node:util'
import { type CallSite, captureSite } from '../../src/base/call-site.ts'
import type { UnfinishedWork } from './plan-and-result-types.ts'
import { beginsAtUser, userSite } from './stack-traces.ts'

/** One call. */
export interface TrackedCall {
  readonly promise: Promise<unknown>
  readonly caller: CallSite
  readonly describe: () => string
  isAwaited: boolean
}

/** How many calls may accumulate before the finished ones are removed. */
const GATHERED_MIN = 64
/**
 * Enough frames to get past packages such as fs-extra. Each frame costs time in each call, but only
 * a crash formats them.
 */
const FRAMES_MAX = 12

/** The work of one process that may still be under way. */
export class PendingCalls {
  #calls: TrackedCall[] = []
  #countMax = GATHERED_MIN

  /** Tracks a call. It takes the same arguments as noteWork(). */
  add(promise: unknown, method: unknown, describe: () => string): void {
    if (promise instanceof Promise) this.watch(promise, method, describe)
  }

  /** Like add(), but returns the record, so that the caller can read it later. */
  watch(promise: Promise<unknown>, method: unknown, describe: () => string): TrackedCall {
    if (this.#calls.length >= this.#countMax) this.#removeFinished()
    const call = { promise, caller: callerOf(method), describe, isAwaited: false }
    this.#calls.push(call)
    noticeAwait(promise, call)
    return call
  }

  /**
   * The unfinished calls that the program itself has made. Those that it did not await come first.
   */
  unfinished(): UnfinishedWork[] {
    this.#removeFinished()
    return this.#calls
      .flatMap(({ caller, describe, isAwaited }) => {
        // Skip calls that Lyre made itself, because it does not await all of them at once.
        const site = beginsAtUser(caller) ? userSite(caller) : undefined
        return site === undefined ? [] : { text: describe(), site, isAwaited }
      })
      .sort((one, other) => Number(one.isAwaited) - Number(other.isAwaited))
  }

  #removeFinished(): void {
    this.#calls = this.#calls.filter(({ promise }) => isPending(promise))
    this.#countMax = GATHERED_MIN + 2 * this.#calls.length
  }
}

function callerOf(method: unknown): CallSite {
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = FRAMES_MAX
  const site = captureSite(method)
  Error.stackTraceLimit = limit
  return site
}

function isPending(promise: Promise<unknown>): boolean {
  const text = inspect(promise, { depth: 0, customInspect: false, maxStringLength: 0 })
  return /^[^{]*\{\s*<pending>/.test(text)
}

/**
 * Detects `await`, then() and Promise.all() with a getter on `constructor`, which they read.
 * Follows catch() and finally() chains.
 */
function noticeAwait(promise: Promise<unknown>, call: TrackedCall): void {
  const passOn = (key: 'catch' | 'finally'): PropertyDescriptor => ({
    configurable: true,
    writable: true,
    value(handler: () => void): Promise<unknown> {
      const { isAwaited } = call
      const next = Reflect.apply(Promise.prototype[key], promise, [handler])
      call.isAwaited = isAwaited
      noticeAwait(next, call)
      return next
    },
  })

  const noticing = (value: unknown): PropertyDescriptor => ({
    configurable: true,
    get() {
      call.isAwaited = true
      return value
    },
  })

  const iterate = Reflect.get(promise, Symbol.asyncIterator)
  void Object.defineProperties(promise, {
    constructor: noticing(Promise),
    catch: passOn('catch'),
    finally: passOn('finally'),
    ...(iterate !== undefined && { [Symbol.asyncIterator]: noticing(iterate) }),
  })
}
