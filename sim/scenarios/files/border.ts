// The border between a process and the replacements that its scenario gives it. Replacements outlive the process, so a process that
// has ended must not reach them from its `catch` blocks, and they must not reach the callbacks that it has left there.

import { types } from 'node:util'
import { currentRealm } from '../realm.ts'
import type { Machine } from './machine.ts'

type AnyFunction = (...args: unknown[]) => unknown

/** Wraps what crosses the border of one process. Plain data crosses as it is. */
export class Border {
  readonly #machine: Machine
  /** What the process gets for each object of the scenario, and the other way round. */
  readonly #inner = new WeakMap<object, unknown>()
  readonly #outer = new WeakMap<object, unknown>()

  constructor(machine: Machine) {
    this.#machine = machine
  }

  /** An object of the scenario as the process gets it. */
  wrap(target: object): unknown {
    return this.#inner.get(target) ?? this.#pair(this.#proxyOf(target), target).inner
  }

  #inward(value: unknown): unknown {
    if (types.isPromise(value)) return value.then((result) => this.#inward(result))
    return hasBehaviour(value) ? this.wrap(value) : value
  }

  #outward(value: unknown): unknown {
    const known = this.#outer.get(value as object)
    if (known !== undefined || typeof value !== 'function') return known ?? value
    const machine = this.#machine
    const apply = (callback: AnyFunction, self: unknown, args: unknown[]) => {
      let result: unknown
      const call = () => {
        result = callback.apply(self, args)
      }
      if (currentRealm() === machine.realm && !machine.realm.isOver) call()
      else machine.run(call)
      return result
    }
    return this.#pair(value, new Proxy(value as AnyFunction, { apply })).outer
  }

  #pair(inner: object, outer: object): { readonly inner: object; readonly outer: object } {
    this.#inner.set(outer, inner)
    this.#outer.set(inner, outer)
    return { inner, outer }
  }

  #proxyOf(object: object): object {
    const machine = this.#machine
    const out = (args: unknown[]) => args.map((arg) => this.#outward(arg))
    // An instance of a subclass is the program's own, and its inherited members have to see it.
    const selfOf = (receiver: unknown) => this.#outer.get(receiver as object) ?? receiver
    return new Proxy(object, {
      get: (target, key, receiver) => {
        machine.checkAlive()
        const value: unknown = Reflect.get(target, key, selfOf(receiver))
        const own = Reflect.getOwnPropertyDescriptor(target, key)
        const isFixed = own?.configurable === false && own.writable === false
        return isFixed || key === 'prototype' || key === 'constructor' ? value : this.#inward(value)
      },
      set: (target, key, value, receiver) => {
        machine.checkAlive()
        return Reflect.set(target, key, this.#outward(value), selfOf(receiver))
      },
      apply: (target, self, args) => {
        machine.checkAlive()
        const own = typeof self === 'function' ? self : selfOf(self)
        return this.#inward(Reflect.apply(target as AnyFunction, own, out(args)))
      },
      construct: (target, args, newTarget) => {
        machine.checkAlive()
        const made = selfOf(newTarget) as AnyFunction
        const instance: object = Reflect.construct(target as AnyFunction, out(args), made)
        return made === target ? (this.wrap(instance) as object) : instance
      },
    })
  }
}

/** Functions, and objects with methods. Node.js cannot use a proxy in place of bytes, dates and the like. */
function hasBehaviour(value: unknown): value is object {
  if (typeof value === 'function') return true
  if (Object.prototype.toString.call(value) !== '[object Object]') return false
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) return true
  return Object.values(Object.getOwnPropertyDescriptors(value)).some(
    (member) => typeof (member.value ?? member.get) === 'function',
  )
}
