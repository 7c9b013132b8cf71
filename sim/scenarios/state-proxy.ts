// Exposes a program's state to checks. Its methods run on their own machine's clock even when a
// check calls them, because a method such as `isLeader()` compares the current time with a time
// that it read earlier.

import { Lyre } from '../../src/node/lyre.ts'
import type { ExecutionContext } from './execution-context.ts'

/** Decides what a check gets for a member of a view, or for the result of a method. */
type Show = (value: unknown) => unknown

const states = new WeakMap<object, object>()

/**
 * A proxy whose methods and getters run in the execution context. Maps, arrays and other built-in
 * objects read no clock, and stay as they are.
 */
export function viewOf<State>(
  state: State,
  executionContext: ExecutionContext,
  show: Show = (value) => value,
): State {
  if (typeof state === 'function')
    return inExecutionContext(state, undefined, executionContext, show) as State
  if (!isOrdinary(state)) return state
  // A proxy must return the exact values of a frozen target, so use an unfrozen copy as the target.
  const target = Object.isFrozen(state) ? unfrozenCopyOf(state) : state
  const methods = new WeakMap<object, unknown>()
  const view = new Proxy(target, {
    get(_, key) {
      const value: unknown = executionContext.run(() => Reflect.get(state, key))
      if (key === 'constructor' || isFixed(target, key)) return value
      if (typeof value !== 'function') return show(value)
      if (!methods.has(value))
        methods.set(value, inExecutionContext(value, state, executionContext, show))
      return methods.get(value)
    },
    set: (_, key, value) => executionContext.run(() => Reflect.set(state, key, stateOf(value))),
  })
  states.set(view, state)
  return view
}

/**
 * Creates the function that gives the view of a file's exports. Each export with methods or getters
 * is a view too, and the same one at each read. Other objects stay as they are, because a check
 * would not find a view in the array or map that holds its object.
 */
export function exportsViewer(executionContext: ExecutionContext): (all: object) => object {
  const shown = new WeakMap<object, object>()
  return (all) => {
    // A node has its own clock, and the functions of Lyre need the node itself.
    const needsView = (value: object): boolean =>
      !(value instanceof Lyre) && hasCode(value) && executionContext.run(() => holds(all, value))
    const show: Show = (value) => {
      if (!isOrdinary(value)) return value
      if (!shown.has(value))
        shown.set(value, needsView(value) ? viewOf(value, executionContext, show) : value)
      return shown.get(value)
    }
    return viewOf(all, executionContext, show)
  }
}

/** The object behind a view. Any other value stays as it is. */
export function stateOf(value: unknown): unknown {
  return states.get(value as object) ?? value
}

function isOrdinary(value: unknown): value is object {
  return Object.prototype.toString.call(value) === '[object Object]'
}

function holds(all: object, value: object): boolean {
  return Object.keys(all).some((key) => {
    try {
      return Reflect.get(all, key) === value
    } catch {
      // The top level has not reached this export yet.
      return false
    }
  })
}

/** Whether an object has or inherits a method or a getter, other than those of all objects. */
function hasCode(object: object | null): boolean {
  if (object === null || object === Object.prototype) return false
  const isCode = (key: string | symbol): boolean => {
    const { get, value } = Object.getOwnPropertyDescriptor(object, key) ?? {}
    return key !== 'constructor' && typeof (get ?? value) === 'function'
  }
  return Reflect.ownKeys(object).some(isCode) || hasCode(Object.getPrototypeOf(object))
}

/** Reads no getter, because one may throw or need its program's clock. */
function unfrozenCopyOf<State extends object>(state: State): State {
  const copy: State = Object.create(Object.getPrototypeOf(state))
  for (const key of Reflect.ownKeys(state)) {
    const descriptor = Object.getOwnPropertyDescriptor(state, key)
    Object.defineProperty(copy, key, { ...descriptor, configurable: true })
  }
  return copy
}

/** A proxy may not replace the value of such a property. */
function isFixed(target: object, key: string | symbol): boolean {
  const { configurable, writable } = Object.getOwnPropertyDescriptor(target, key) ?? {}
  return configurable === false && writable === false
}

/**
 * Unwraps `this` and the arguments before the call, because private fields cannot be read through a
 * proxy.
 */
function inExecutionContext(
  method: object,
  state: object | undefined,
  executionContext: ExecutionContext,
  show: Show,
): unknown {
  return new Proxy(method as () => unknown, {
    // A static method of an exported class may get a view as its argument too.
    get(target, key) {
      const value: unknown = Reflect.get(target, key)
      const isStatic =
        typeof value === 'function' && Object.hasOwn(target, key) && !isFixed(target, key)
      return isStatic ? inExecutionContext(value, target, executionContext, show) : value
    },
    apply: (target, _, args: unknown[]) =>
      show(executionContext.run(() => Reflect.apply(target, state, args.map(stateOf)))),
  })
}
