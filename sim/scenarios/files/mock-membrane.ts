// A proxy membrane between a process and the mocks (replacements) from its scenario. Mocks outlive
// the process, so the membrane cuts both directions when it ends: its `catch` blocks cannot call
// the mocks, and the mocks cannot call its callbacks.

import { types } from 'node:util'
import { noteMockError } from '../errors/expected-errors.ts'
import { currentExecutionContext } from '../execution-context.ts'
import { MockRecorder } from './mock-recorder.ts'
import type { Machine } from './process-interface.ts'

type AnyFunction = (...args: unknown[]) => unknown

/**
 * Wraps objects and functions that pass between one process and the scenario. Plain data passes
 * unchanged.
 */
export class Membrane {
  readonly #machine: Machine
  readonly #recorder: MockRecorder
  /** Maps each object of the scenario to its proxy in the process. `#outer` is the reverse map. */
  readonly #inner = new WeakMap<object, unknown>()
  readonly #outer = new WeakMap<object, unknown>()
  /**
   * The proxy that the scenario gets for each callback of the process, or for each object with
   * callbacks.
   */
  readonly #guarded = new WeakMap<object, object>()
  /**
   * Instances of program classes that extend a mock. Their inherited members need the real object.
   */
  readonly #derived = new WeakSet<object>()

  constructor(machine: Machine) {
    this.#machine = machine
    this.#recorder = new MockRecorder(machine.executionContext)
  }

  /**
   * Wraps the exports of a replaced module.
   * @param name its key in the option `modules`.
   */
  wrapModule(exports: object, name: string): unknown {
    this.#recorder.loaded(exports, name)
    return this.#wrap(exports)
  }

  /** Wraps an object of the scenario in a proxy for the process. */
  #wrap(target: object): unknown {
    const known = this.#inner.get(target)
    if (known !== undefined) return known
    const proxy = this.#proxyOf(target)
    this.#inner.set(target, proxy)
    this.#outer.set(proxy, target)
    return proxy
  }

  #noteHanded(value: unknown): void {
    const { executionContext } = this.#machine
    if (value instanceof Error)
      executionContext.handlers.errors.handleLeftMock(executionContext, value)
  }

  #inward(value: unknown): unknown {
    this.#noteHanded(value)
    noteMockError(value)
    if (types.isPromise(value)) return value.then((result) => this.#inward(result), throwOfMock)
    return this.#inner.get(value as object) ?? (hasBehaviour(value) ? this.#wrap(value) : value)
  }

  #outward(value: unknown): unknown {
    const known = this.#outer.get(value as object) ?? this.#guarded.get(value as object)
    if (known !== undefined) return known
    if (this.#derived.has(value as object) || !hasBehaviour(value)) return value
    const guarded = this.#guard(value)
    this.#guarded.set(value, guarded)
    this.#inner.set(guarded, value)
    return guarded
  }

  /** Wraps an object or a function of the process in a proxy for the scenario. */
  #guard(object: object): object {
    const machine = this.#machine
    const apply = (callback: object, self: unknown, args: unknown[]) => {
      let result: unknown
      const call = () => {
        const own = this.#inner.get(self as object) ?? self
        // An EventEmitter calls its listeners with apply(), so their arguments come in an array.
        for (const arg of callback === Function.prototype.apply ? args.flat() : [])
          this.#noteHanded(arg)
        const given = args.map((arg) => this.#inward(arg))
        result = this.#outward(Reflect.apply(callback as AnyFunction, own, given))
      }
      if (
        currentExecutionContext() === machine.executionContext &&
        !machine.executionContext.isOver
      )
        call()
      else machine.run(call)
      return result
    }
    const get = (target: object, key: string | symbol) => {
      const value: unknown = Reflect.get(target, key)
      return staysAsItIs(target, key, value) ? value : this.#outward(value)
    }
    return new Proxy(thawed(object), { apply, get })
  }

  #proxyOf(object: object): object {
    const machine = this.#machine
    const recorder = this.#recorder
    const out = (args: unknown[]) => args.map((arg) => this.#outward(arg))
    // An instance of a subclass belongs to the program and has no proxy, so its inherited members
    // get it as `this`.
    const selfOf = (receiver: unknown) => this.#outer.get(receiver as object) ?? receiver
    const traps: ProxyHandler<object> = {
      get: (target, key, receiver) => {
        machine.checkAlive()
        const value: unknown = Reflect.get(target, key, selfOf(receiver))
        if (staysAsItIs(target, key, value)) return value
        recorder.read(object, key, value)
        return this.#inward(value)
      },
      set: (target, key, value, receiver) => {
        machine.checkAlive()
        recorder.setting(traps.set, object, key, value)
        return Reflect.set(target, key, this.#outward(value), selfOf(receiver))
      },
      apply: (target, self, args) => {
        machine.checkAlive()
        const own = typeof self === 'function' ? self : selfOf(self)
        const act = (): unknown =>
          inMock(() => Reflect.apply(target as AnyFunction, own, out(args)))
        return this.#inward(recorder.call(traps.apply, { mock: object, self: own, args }, act))
      },
      construct: (target, args, newTarget) => {
        machine.checkAlive()
        recorder.constructing(traps.construct, object, args)
        const made = selfOf(newTarget) as AnyFunction
        const instance: object = inMock(() =>
          Reflect.construct(target as AnyFunction, out(args), made),
        )
        recorder.constructed(instance, object, args)
        if (made === target) return this.#wrap(instance) as object
        this.#derived.add(instance)
        recorder.watchInherited(instance, target as AnyFunction)
        return instance
      },
    }
    return new Proxy(thawed(object), traps)
  }
}

function inMock<Result>(act: () => Result): Result {
  try {
    return act()
  } catch (error) {
    return throwOfMock(error)
  }
}

function throwOfMock(error: unknown): never {
  noteMockError(error)
  throw error
}

/**
 * True for functions, objects with methods, and their containers. False for buffers, dates etc.:
 * Node.js rejects proxies of those.
 */
function hasBehaviour(value: unknown, seen = new Set<unknown>()): value is object {
  if (typeof value === 'function') return true
  if (typeof value !== 'object' || value === null || seen.has(value)) return false
  seen.add(value)
  if (Array.isArray(value)) return value.some((item) => hasBehaviour(item, seen))
  if (Object.prototype.toString.call(value) !== '[object Object]') return false
  if (!isPlain(value)) return true
  return Object.values(Object.getOwnPropertyDescriptors(value)).some((member) =>
    hasBehaviour(member.value ?? member.get, seen),
  )
}

function isPlain(object: object): boolean {
  return [Object.prototype, null].includes(Object.getPrototypeOf(object))
}

/**
 * Returns an unfrozen copy, because a proxy must return the members of a frozen target unchanged.
 */
function thawed(object: object): object {
  if (!Object.isFrozen(object)) return object
  if (Array.isArray(object)) return [...object]
  return isPlain(object) ? { ...object } : object
}

/**
 * Whether a property is returned unwrapped. Built-in array and object methods are, so they run on
 * the proxy and yield wrapped items.
 */
function staysAsItIs(target: object, key: string | symbol, value: unknown): boolean {
  if (key === 'prototype' || key === 'constructor') return true
  if (value === Reflect.get(Array.prototype, key)) return true
  const own = Reflect.getOwnPropertyDescriptor(target, key)
  return own?.configurable === false && own.writable === false
}
