// Takes the place of a package that needs a mock, so that its program gets further. It has every
// member, and does nothing. Only the search for other such packages uses it, never a judged run.

import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'
import { unwindingError } from './dead-process-unwinding.ts'

/** More uses in one instant are a loop that waits for a real answer. */
const USES_MAX = 20_000
/** A callback may call the package again with further callbacks. */
const CALLBACKS_MAX = 200
const CALLBACK_MS = 10
/** A program gives up or begins again after these events. */
const ENDING_EVENT = /error|close|end|exit|disconnect|timeout/i

/** Call it in the process that loads the package. */
export function createInertModule(): object {
  const context = currentExecutionContext() as ExecutionContext
  let usedAt = Number.NaN
  let useCount = 0
  let callbackCount = 0

  const countUse = (): void => {
    const now = context.clock.now()
    useCount = now === usedAt ? useCount + 1 : 0
    usedAt = now
    if (useCount > USES_MAX) context.isOver = true
    if (context.isOver) throw unwindingError(context)
  }

  const callBack = (args: readonly unknown[]): void => {
    const [event] = args
    const callback = args.at(-1)
    if (typeof event === 'string' && ENDING_EVENT.test(event)) return
    if (typeof callback === 'function' && ++callbackCount <= CALLBACKS_MAX)
      context.clock.schedule(CALLBACK_MS, () => callback(null, create()))
  }

  /** @param isResult whether a call has returned it, so that it may stand for a promise. */
  const create = (isResult = false): object => {
    // Unlike an arrow function, a bound one can be constructed. It also has no fixed members.
    const inert: object = new Proxy(class {}.bind(null), {
      get(_, key) {
        countUse()
        if (key === Symbol.toPrimitive) return () => 0
        if (key === Symbol.iterator) return () => [].values()
        if (key !== 'then') return typeof key === 'symbol' ? undefined : create()
        return isResult ? (done?: () => unknown) => Promise.resolve(create()).then(done) : undefined
      },
      apply(_, __, args) {
        countUse()
        callBack(args)
        return create(true)
      },
      construct(_, args, derived) {
        callBack(args)
        return derived === inert ? create() : Object.create(derived.prototype)
      },
    })
    return inert
  }

  // esbuild copies the members of a module, but keeps its prototype, so any named import works.
  return new Proxy(create(), { getPrototypeOf: () => create() })
}
