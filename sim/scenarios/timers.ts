// The timers of Node.js on the clock of an execution context.

import { AsyncResource } from 'node:async_hooks'
import type { TimerOptions } from 'node:timers'
import type { ExecutionContext } from './execution-context.ts'
import type { Job } from './jobs/job.ts'

const DELAY_MS_MAX = 2 ** 31 - 1

/**
 * The timers that a program has converted to numeric ids. The ids are negative, so that they never
 * collide with real timers.
 */
const numbered = new WeakMap<
  ExecutionContext,
  { readonly timers: Map<number, Timeout>; count: number }
>()

/**
 * What setTimeout(), setInterval() and setImmediate() return in an execution context. Stacks show
 * its name, as in Node.js.
 */
export class Timeout {
  readonly #executionContext: ExecutionContext
  readonly #callback: () => void
  /** Undefined for an immediate. */
  readonly #delayMs: number | undefined
  readonly #repeats: boolean
  /** Carries the program's own AsyncLocalStorage to the callback. */
  readonly #resource = new AsyncResource('Timeout', { requireManualDestroy: true })
  /** The program's own function. Undefined for a sleep. */
  readonly #given: unknown
  readonly #isJob: boolean
  #job: Job | undefined
  #cancel: (() => void) | undefined
  /**
   * A generation counter to ignore stale callbacks, because a callback that came due during a pause
   * can no longer be cancelled.
   */
  #setCount = 0
  #number: number | undefined
  #hasRef = true
  #isClosed = false

  /** @param kind a `deadline` is a timeout that cannot be cancelled, and is not meant to matter. */
  constructor(
    executionContext: ExecutionContext,
    kind: 'timeout' | 'deadline' | 'interval' | 'immediate',
    act: () => void,
    ms = 1,
    given?: unknown,
  ) {
    const delayMs = ms * 1
    this.#executionContext = executionContext
    this.#callback = act
    this.#given = given
    this.#isJob = kind !== 'deadline'
    this.#repeats = kind === 'interval'
    if (kind !== 'immediate') {
      this.#delayMs = delayMs >= 1 && delayMs <= DELAY_MS_MAX ? Math.trunc(delayMs) : 1
      executionContext.handlers.note(executionContext, () => `set a timer of ${this.#delayMs} ms`)
    }
    this.refresh()
  }

  /** Finds the timer that was passed to clearTimeout() or its relatives. */
  static of(given: unknown, executionContext: ExecutionContext | undefined): Timeout | undefined {
    if (given instanceof Timeout) return given
    if (executionContext === undefined || typeof given === 'object') return undefined
    return numbered.get(executionContext)?.timers.get(Number(given))
  }

  ref(): this {
    this.#hasRef = true
    return this
  }

  unref(): this {
    this.#hasRef = false
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  refresh(): this {
    if (this.#isClosed || this.#executionContext.isOver) return this
    const { clock } = this.#executionContext
    const setCount = ++this.#setCount
    this.#executionContext.timeouts.add(this)
    const fire = () => {
      if (setCount === this.#setCount) this.#fire()
    }
    this.#cancel?.()
    // An immediate waits until the promises of earlier callbacks have resolved, also after a pause.
    if (this.#delayMs === undefined) clock.defer(fire)
    else this.#cancel = this.#set(this.#delayMs, fire)
    if (this.#number !== undefined)
      numbered.get(this.#executionContext)?.timers.set(this.#number, this)
    return this
  }

  close(): this {
    this.#isClosed = true
    this.#executionContext.timeouts.delete(this)
    this.#setCount++
    this.#cancel?.()
    this.#forgetNumber()
    return this
  }

  [Symbol.dispose](): void {
    this.close()
  }

  [Symbol.toPrimitive](): number {
    const known = numbered.get(this.#executionContext) ?? { timers: new Map(), count: 0 }
    numbered.set(this.#executionContext, known)
    this.#number ??= -++known.count
    if (!this.#isClosed) known.timers.set(this.#number, this)
    return this.#number
  }

  /** @returns a function that cancels the timer. */
  #set(delayMs: number, fire: () => void): () => void {
    const { clock, handlers } = this.#executionContext
    const start = (due: () => void) => clock.schedule(delayMs, () => clock.defer(due))
    if (!this.#isJob) return start(fire)

    const { job, cancel } = handlers.jobs.set(this.#executionContext, {
      delayMs,
      callback: this.#given,
      repeats: this.#repeats,
      job: this.#job,
      start,
      fire,
    })
    this.#job = job
    return cancel
  }

  #fire(): void {
    this.#executionContext.timeouts.delete(this)
    if (this.#repeats) this.refresh()
    else this.#forgetNumber()
    this.#resource.runInAsyncScope(() =>
      this.#executionContext.enter(() => this.#callback.call(this)),
    )
  }

  #forgetNumber(): void {
    if (this.#number !== undefined)
      numbered.get(this.#executionContext)?.timers.delete(this.#number)
  }
}

/** The error of `node:timers/promises` for an aborted signal. */
function abortError({ reason }: AbortSignal): Error {
  const error = new Error('The operation was aborted', { cause: reason })
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' })
}

/**
 * Like setTimeout() and setImmediate() of `node:timers/promises`. In a process that has ended, it
 * never settles.
 */
export function wait<Value>(
  executionContext: ExecutionContext,
  kind: 'timeout' | 'immediate',
  { ms, value, signal }: TimerOptions & { readonly ms?: number | undefined; readonly value: Value },
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = () => {
      timer.close()
      if (!executionContext.isOver) reject(abortError(signal as AbortSignal))
    }
    const finish = () => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }
    const timer = new Timeout(executionContext, kind, finish, ms)
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

/**
 * Like setInterval() of `node:timers/promises`: a slow reader gets all ticks that it has missed.
 */
export async function* ticks<Value>(
  executionContext: ExecutionContext,
  { ms, value, signal }: TimerOptions & { readonly ms?: number | undefined; readonly value: Value },
): AsyncGenerator<Value> {
  let dueCount = 0
  let wake = () => {}
  const tick = () => {
    dueCount++
    wake()
  }

  const abort = () => executionContext.isOver || wake()
  const timer = new Timeout(executionContext, 'interval', tick, ms)
  signal?.addEventListener('abort', abort, { once: true })

  try {
    while (!signal?.aborted) {
      if (dueCount === 0) {
        await new Promise<void>((resolve) => {
          wake = resolve
        })
      }
      for (; dueCount > 0; dueCount--) yield value
    }
    throw abortError(signal)
  } finally {
    timer.close()
    signal?.removeEventListener('abort', abort)
  }
}
