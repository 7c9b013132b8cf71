// The `globalThis` of a program file. What a program adds to it dies with its process.

import { currentRealm, type Realm } from '../realm.ts'

const addedBy = new WeakMap<Realm, object>()

/** @param own its own properties at first. It finds all others in the real global object. */
export function createGlobalObject(realm: Realm, own: object): object {
  addedBy.set(realm, own)
  return new Proxy(own, {
    get: (_, key) => Reflect.get(Object.hasOwn(own, key) ? own : globalThis, key),
    has: (_, key) => Object.hasOwn(own, key) || (key in globalThis && !shared.has(key)),
    defineProperty(_, key, descriptor) {
      if (typeof key === 'string') share(key)
      return Reflect.defineProperty(own, key, descriptor)
    },
  })
}

/** The names that programs have added. */
const shared = new Set<string | symbol>()

/** Makes a name without `globalThis.` before it find the value of the process that asks. */
export function share(key: string): void {
  if (key in globalThis) return
  const ofScenario = {}
  const holder = () => addedBy.get(currentRealm() as Realm) ?? ofScenario
  shared.add(key)
  Object.defineProperty(globalThis, key, {
    configurable: true,
    get: () => Reflect.get(holder(), key),
    set: (value: unknown) => Reflect.set(holder(), key, value),
  })
}
