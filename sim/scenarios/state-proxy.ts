// Exposes a program's state to checks. Its methods run on their own machine's clock even when a
// check calls them, because a method such as `isLeader()` compares the current time with a time
// that it read earlier.

import type { ExecutionContext } from './execution-context.ts'

const states = new WeakMap<object, object>()

/**
 * A proxy whose methods and getters run in the execution context. Maps, arrays and other built-in
 * objects read no clock, and stay as they are.
 */
export function viewOf<State>(state: State, executionContext: ExecutionContext): State {
  if (typeof state === 'function')
    return inExecutionContext(state, undefined, executionContext) as State
  if (typeof state !== 'object' || state === null) return state
  if (Object.prototype.toString.call(state) !== '[object Object]') return state
  // A proxy must return the exact values of a frozen target, so use an unfrozen copy as the target.
  const target = Object.isFrozen(state)
    ? Object.setPrototypeOf({ ...state }, Object.getPrototypeOf(state))
    : state
  const view = new Proxy(target, {
    get(_, key) {
      const value: unknown = executionContext.run(() => Reflect.get(state, key))
      if (typeof value !== 'function' || key === 'constructor') return value
      return inExecutionContext(value, state, executionContext)
    },
    set: (_, key, value) => executionContext.run(() => Reflect.set(state, key, value)),
  })
  states.set(view, state)
  return view
}

/**
 * Unwraps `this` and the arguments before the call, because private fields cannot be read through a
 * proxy.
 */
function inExecutionContext(
  method: object,
  state: object | undefined,
  executionContext: ExecutionContext,
): unknown {
  return new Proxy(method as () => unknown, {
    apply(target, _, args: object[]) {
      const given = args.map((arg) => states.get(arg) ?? arg)
      return executionContext.run(() => Reflect.apply(target, state, given))
    },
  })
}
