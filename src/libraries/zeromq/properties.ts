// Options are properties of sockets and contexts. This file checks their values and defines them.

import { SocketError } from '../../../protocol/sockets/errors.ts'

/** One option of an object of type `Target`. Without `set`, it is read-only. */
export interface Property<Target> {
  get(target: Target): unknown
  set?(target: Target, value: unknown): void
}

export const INT32_MAX = 2 ** 31 - 1

export function toBoolean(value: unknown): boolean {
  if (typeof value !== 'boolean') throw new TypeError('Option value must be a boolean')
  return value
}

/** Returns a check for whole numbers in a range. A fraction is cut off. */
export function toNumber(min: number, max: number = INT32_MAX): (value: unknown) => number {
  return (value) => {
    if (typeof value !== 'number') throw new TypeError('Option value must be a number')
    if (!(value >= min && value <= max)) throw new SocketError('EINVAL')
    return Math.trunc(value)
  }
}

/** Copies a string or bytes. `null` is empty. */
export function toBytes(value: unknown, bytesMax = 255): Uint8Array {
  if (value !== null && typeof value !== 'string' && !ArrayBuffer.isView(value)) {
    throw new TypeError('Option value must be a string or buffer')
  }
  const bytes = new Uint8Array(Buffer.from((value ?? '') as string))
  if (bytes.length > bytesMax) throw new SocketError('EINVAL')
  return bytes
}

export function textOf(bytes: Uint8Array | null): string | null {
  return bytes?.length ? Buffer.from(bytes).toString() : null
}

/** An option that only keeps its value, because it tunes something that Lyre does not have. */
export function ignored<Target extends object>(
  initial: unknown,
  check: (value: unknown) => unknown,
): Property<Target> {
  const values = new WeakMap<Target, unknown>()
  return {
    get: (target) => values.get(target) ?? initial,
    set: (target, value) => void values.set(target, check(value)),
  }
}

/**
 * Adds options to a class.
 * @param targetOf finds the object that the options of an instance work on.
 */
export function defineProperties<Instance extends object, Target>(
  { prototype, name: className }: { readonly prototype: Instance; readonly name: string },
  properties: Readonly<Record<string, Property<Target>>>,
  targetOf: (instance: Instance) => Target,
): void {
  for (const [name, { get, set }] of Object.entries(properties)) {
    Object.defineProperty(prototype, name, {
      configurable: true,
      get(this: Instance): unknown {
        return get(targetOf(this))
      },
      set(this: Instance, value: unknown): void {
        if (set === undefined) {
          throw new TypeError(
            `Cannot set property ${name} of #<${className}> which has only a getter`,
          )
        }
        set(targetOf(this), value)
      },
    })
  }
}

export function checkOptions(options: unknown): void {
  if (typeof options !== 'object' || options === null) {
    throw new TypeError('Options must be an object')
  }
}

/**
 * Applies constructor options. A misspelt option throws a TypeError, because the instance is made
 * non-extensible. The value `undefined` throws too, so that a missing key variable cannot switch
 * off security.
 */
export function assignOptions(instance: object, options: object): void {
  Object.preventExtensions(instance)
  Object.assign(instance, options)
}
