// Exposes a program's state to checks. Its methods run on their own machine's clock even when a check calls them, because a method such as
// `isLeader()` compares the current time with a time that it read earlier.

import type { Realm } from './execution-context.ts'

const states = new WeakMap<object, object>()

/** A proxy whose methods and getters run in the realm. Maps, arrays and other built-in objects read no clock, and stay as they are. */
export function viewOf<State>(state: State, realm: Realm): State {
  if (typeof state === 'function') return inRealm(state, undefined, realm) as State
  if (typeof state !== 'object' || state === null) return state
  if (Object.prototype.toString.call(state) !== '[object Object]') return state
  // A proxy must return the exact values of a frozen target, so use an unfrozen copy as the target.
  const target = Object.isFrozen(state)
    ? Object.setPrototypeOf({ ...state }, Object.getPrototypeOf(state))
    : state
  const view = new Proxy(target, {
    get(_, key) {
      const value: unknown = realm.run(() => Reflect.get(state, key))
      if (typeof value !== 'function' || key === 'constructor') return value
      return inRealm(value, state, realm)
    },
    set: (_, key, value) => realm.run(() => Reflect.set(state, key, value)),
  })
  states.set(view, state)
  return view
}

/** Unwraps `this` and the arguments before the call, because private fields cannot be read through a proxy. */
function inRealm(method: object, state: object | undefined, realm: Realm): unknown {
  return new Proxy(method as () => unknown, {
    apply(target, _, args: object[]) {
      const given = args.map((arg) => states.get(arg) ?? arg)
      return realm.run(() => Reflect.apply(target, state, given))
    },
  })
}
