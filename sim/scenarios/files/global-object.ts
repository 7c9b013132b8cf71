// The `globalThis` of a program file. What a program adds to it dies with its process.

import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'

const addedBy = new WeakMap<ExecutionContext, object>()
/**
 * For each simulated global object, the accessors of the bundle's variables that shadow globals.
 */
const links = new WeakMap<object, object>()
/**
 * The globals of Node.js that a program can replace. Reading `localStorage` and the like prints a
 * warning, so they are left out.
 */
const BUILT_IN: ReadonlySet<string> = new Set(
  Object.getOwnPropertyNames(globalThis).filter(
    (name) => !/^(undefined|NaN|Infinity|eval|require|\w+Storage)$/.test(name),
  ),
)

/**
 * The Node.js globals that a bundle mentions. Each gets a local variable, so that overwriting it
 * does not affect the simulator.
 */
export function builtInGlobalsIn(code: string): string[] {
  const names = [...new Set(code.match(/[\w$]+/g))].filter((name) => BUILT_IN.has(name))
  // Node.js loads some globals at their first use, which must not happen in a simulated process.
  for (const name of names) Reflect.get(globalThis, name)
  return names
}

/** Keeps each property of a global object in sync with the bundle's variable of the same name. */
export function linkGlobals(global: object, accessors: object): void {
  links.set(global, accessors)
}

/** @param own its initial properties. Reads of all others fall back to the real global object. */
export function createGlobalObject(executionContext: ExecutionContext, own: object): object {
  addedBy.set(executionContext, own)
  const linkOf = (key: string | symbol) => {
    const accessors = links.get(global)
    return accessors !== undefined && Object.hasOwn(accessors, key) ? accessors : undefined
  }
  const global: object = new Proxy(own, {
    get: (_, key) => Reflect.get(linkOf(key) ?? (Object.hasOwn(own, key) ? own : globalThis), key),
    has: (_, key) => Object.hasOwn(own, key) || (key in globalThis && !shared.has(key)),
    defineProperty(_, key, descriptor) {
      if (typeof key === 'string') share(key)
      const isDefined = Reflect.defineProperty(own, key, descriptor)
      const link = linkOf(key)
      const hasValue = 'value' in descriptor || 'get' in descriptor
      if (isDefined && hasValue && link !== undefined) Reflect.set(link, key, Reflect.get(own, key))
      return isDefined
    },
  })
  return global
}

/** The names of the globals that programs have added. */
const shared = new Set<string | symbol>()

/** Makes a bare `name` resolve to `globalThis.name` of the process whose code is running. */
export function share(key: string): void {
  if (key in globalThis) return
  const ofScenario = {}
  const owner = () => addedBy.get(currentExecutionContext() as ExecutionContext) ?? ofScenario
  shared.add(key)
  Object.defineProperty(globalThis, key, {
    configurable: true,
    get: () => Reflect.get(owner(), key),
    set: (value: unknown) => Reflect.set(owner(), key, value),
  })
}
