// Reports the calls that one process makes to the mocks of its scenario, under the names by which
// the program has reached them.

import {
  describeInstance,
  memberOf,
  snapshotArguments,
  snapshotProperty,
} from '../actions/descriptions.ts'
import type { ExecutionContext } from '../execution-context.ts'

type AnyFunction = (...args: unknown[]) => unknown

interface MockCall {
  readonly mock: object
  /** The value of `this`. */
  readonly self: unknown
  /** As the program has passed them. */
  readonly args: readonly unknown[]
}

/** These only pass a call on to the mock, which reports it. */
const FORWARDERS = [Function.prototype.call, Function.prototype.apply, Function.prototype.bind]

/** The membrane tells it what the program does. It gets the mocks themselves, not their proxies. */
export class MockRecorder {
  readonly #executionContext: ExecutionContext
  /** The property through which the program last read each object or function. */
  readonly #places = new WeakMap<object, { readonly owner: object; readonly key: string }>()
  readonly #modules = new WeakMap<object, string>()
  /** The names of the objects that the program has constructed. */
  readonly #instances = new WeakMap<object, string>()
  readonly #unreported = new WeakSet<object>(FORWARDERS)
  readonly #links = new WeakSet<object>()

  constructor(executionContext: ExecutionContext) {
    this.#executionContext = executionContext
  }

  /** @param name the key in the option `modules`. */
  loaded(exports: object, name: string): void {
    this.#modules.set(exports, name)
  }

  read(owner: object, key: string | symbol, value: unknown): void {
    if (Object(value) !== value) return
    // The language calls these itself, as for `instanceof`.
    if (key === Symbol.hasInstance || key === Symbol.toPrimitive)
      this.#unreported.add(value as object)

    const module = key === 'default' ? this.#modules.get(owner) : undefined
    if (module !== undefined) this.loaded(value as object, module)
    else this.#places.set(value as object, { owner, key: String(key) })
  }

  /**
   * Calls a mock.
   * @param trap the running trap.
   */
  call(trap: unknown, { mock, self, args }: MockCall, act: () => unknown): unknown {
    if (!this.#unreported.has(mock)) this.#report(trap, this.#nameOf(mock), args, self)
    const result = act()
    if (mock === Function.prototype.bind) this.#unreported.add(result as object)
    return result
  }

  constructing(trap: unknown, mock: object, args: readonly unknown[]): void {
    this.#report(trap, `new ${this.#nameOf(mock)}`, args)
  }

  constructed(instance: object, mock: object, args: readonly unknown[]): void {
    const { variables } = this.#executionContext
    this.#instances.set(instance, describeInstance(this.#nameOf(mock), args, variables))
  }

  setting(trap: unknown, owner: object, key: string | symbol, value: unknown): void {
    const executionContext = this.#executionContext
    const id = `${this.#prefixOf(owner)}${String(key)}`
    const instance = this.#instances.get(owner)
    const prepare = (): (() => string) => {
      const describe = snapshotProperty(String(key), value, executionContext.variables)
      return () => `${memberOf(instance, id)} = ${describe()}`
    }
    executionContext.handlers.act(executionContext, {
      kind: 'call',
      method: trap,
      id,
      instance,
      first: value,
      prepare,
    })
  }

  /** An instance of a program's subclass has no proxy, so its prototype chain reports the calls. */
  watchInherited(instance: object, { prototype }: AnyFunction): void {
    let heir = Object.getPrototypeOf(instance)
    while (heir !== null && Object.getPrototypeOf(heir) !== prototype) {
      heir = Object.getPrototypeOf(heir)
    }
    if (heir === null || this.#links.has(heir)) return

    const link: object = Object.create(prototype)
    for (const [key, member] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      if (key === 'constructor' || typeof member.value !== 'function') continue
      const apply = (_: unknown, self: unknown, args: unknown[]): unknown => {
        this.#report(apply, `${this.#prefixOf(link)}${key}`, args, self)
        return Reflect.apply(prototype[key], self, args)
      }
      Object.defineProperty(link, key, { ...member, value: new Proxy(member.value, { apply }) })
    }
    this.#links.add(link)
    Reflect.setPrototypeOf(heir, link)
  }

  #nameOf(mock: object): string {
    const place = this.#places.get(mock)
    if (place !== undefined) return `${this.#prefixOf(place.owner)}${place.key}`
    return this.#modules.get(mock) ?? String(ownValue(mock, 'name') || 'a mock')
  }

  #prefixOf(owner: object): string {
    const type = ownValue(Object.getPrototypeOf(owner), 'constructor')
    const name = this.#places.get(owner)?.key ?? ownValue(type, 'name')
    return !name || name === 'Object' || name === 'Function' ? '' : `${String(name)}.`
  }

  #report(method: unknown, id: string, args: readonly unknown[], self?: unknown): void {
    const instance = this.#instances.get(self as object)
    const executionContext = this.#executionContext
    const prepare = (): (() => string) => {
      const describe = snapshotArguments(args, executionContext.variables)
      return () => `${memberOf(instance, id)}(${describe()})`
    }
    if (!executionContext.isOver)
      executionContext.handlers.act(executionContext, {
        kind: 'call',
        method,
        id,
        instance,
        first: args[0],
        prepare,
      })
  }
}

/** Reads a property without running a getter of the mock. */
function ownValue(object: unknown, key: string): unknown {
  return Object.getOwnPropertyDescriptor(Object(object), key)?.value
}
