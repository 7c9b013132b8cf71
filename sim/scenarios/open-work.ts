// The appends and calls that one process has begun. Watching them adds no handler to their promises: that would hide rejections
// which nothing catches, and change the order of the run.

import { inspect } from 'node:util'
import { type CallSite, captureSite } from '../../src/base/call-site.ts'
import { beginsAtUser, userSite } from './stacks.ts'
import type { UnfinishedWork } from './verdict.ts'

/** One call. */
export interface Work {
  readonly promise: Promise<unknown>
  readonly caller: CallSite
  readonly describe: () => string
  isAwaited: boolean
}

/** How much work may gather before the finished part is removed. */
const GATHERED_MIN = 64
/** Enough to get through packages such as fs-extra. Each frame costs time in each call, but only a crash makes text of them. */
const FRAMES_MAX = 12

/** The work of one process that may still be under way. */
export class OpenWork {
  #works: Work[] = []
  #countMax = GATHERED_MIN

  /** Has the arguments of noteWork(). */
  add(promise: unknown, method: unknown, describe: () => string): void {
    if (promise instanceof Promise) this.watch(promise, method, describe)
  }

  /** Like add(), for a caller that wants to know more of the work later. */
  watch(promise: Promise<unknown>, method: unknown, describe: () => string): Work {
    if (this.#works.length >= this.#countMax) this.#removeFinished()
    const work = { promise, caller: callerOf(method), describe, isAwaited: false }
    this.#works.push(work)
    noticeAwait(promise, work)
    return work
  }

  /** What the program itself has begun, and is not finished. The work that it did not await comes first. */
  unfinished(): UnfinishedWork[] {
    this.#removeFinished()
    return this.#works
      .flatMap(({ caller, describe, isAwaited }) => {
        // Lyre also uses its own functions, and does not await all of them at once.
        const site = beginsAtUser(caller) ? userSite(caller) : undefined
        return site === undefined ? [] : { text: describe(), site, isAwaited }
      })
      .sort((one, other) => Number(one.isAwaited) - Number(other.isAwaited))
  }

  #removeFinished(): void {
    this.#works = this.#works.filter(({ promise }) => isPending(promise))
    this.#countMax = GATHERED_MIN + 2 * this.#works.length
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

/** `await`, then() and Promise.all() read the constructor of a promise. catch() and finally() only pass the question on. */
function noticeAwait(promise: Promise<unknown>, work: Work): void {
  const passOn = (key: 'catch' | 'finally'): PropertyDescriptor => ({
    configurable: true,
    writable: true,
    value(handler: () => void): Promise<unknown> {
      const { isAwaited } = work
      const next = Reflect.apply(Promise.prototype[key], promise, [handler])
      work.isAwaited = isAwaited
      noticeAwait(next, work)
      return next
    },
  })
  const noticing = (value: unknown): PropertyDescriptor => ({
    configurable: true,
    get() {
      work.isAwaited = true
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
