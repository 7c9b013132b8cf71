// The object that use() and all() return: it has a method for every name.

import type { CallRequest } from '../../../protocol/services/caller.ts'
import { NAME_BYTES_MAX } from '../../../protocol/services/calls.ts'
import { fits } from '../../../protocol/zre/zre.ts'
import { type CallSite, captureSite, checkSignal, noteWork, UsageError } from '../kit.ts'
import type { MethodOptions } from './method-types.ts'
import { type AnyService, checkService, optionsOf } from './service.ts'

/** The default of `timeoutMs`. */
export const TIMEOUT_MS = 30_000

/** What to call. All calls of a method share it. */
export interface CallTarget extends CallRequest {
  readonly options: MethodOptions
  readonly signal: AbortSignal | undefined
}

/** A method of any service. Its answer is a promise, and also a stream for `for await`. */
export type RemoteMethod = (
  ...args: readonly unknown[]
) => Promise<unknown> & AsyncIterable<unknown>

/** The options of use() and all() that all their calls share. */
type SharedOptions = {
  readonly [Name in 'timeoutMs' | 'findMs' | 'signal' | 'uuid' | 'name']?:
    | CallTarget[Name]
    | undefined
}

/** Makes one call. */
type Start = (target: CallTarget, args: readonly unknown[], site: CallSite) => unknown

/**
 * Names that are never treated as service methods, because `await`, loggers and test runners call
 * them on any object.
 */
const PROBED: ReadonlySet<string> = new Set(['then', 'asymmetricMatch'])
/**
 * pino reads these properties in this order to detect an HTTP request or response, and would then
 * call methods of one. A service may have methods with these names, so the last two are hidden only
 * when they are read in this order.
 */
const HTTP_PROBE: readonly string[] = ['method', 'headers', 'socket', 'setHeader']
/**
 * Frameworks take an object with one of these properties for their own kind, or call it as a
 * lifecycle hook. So they are methods only if the definition of the service names them.
 */
const FRAMEWORK_NAMES: ReadonlySet<string> = new Set([
  // NestJS
  'onModuleInit',
  'onApplicationBootstrap',
  'onModuleDestroy',
  'beforeApplicationShutdown',
  'onApplicationShutdown',
  // Angular
  'ngOnDestroy',
  // Vue
  '__v_raw',
  '__v_isRef',
  '__v_isReactive',
  '__v_isReadonly',
  '__v_isShallow',
])
/** All copies of Lyre in a program share this symbol. */
const METHOD_OF = Symbol.for('lyre.methodOf')

/** @throws UsageError if the program has looked up a peer in vain, and so means no other one. */
export function checkPeerOption(options: { readonly peer?: unknown }, service: AnyService): void {
  if (options.peer !== undefined || !('peer' in options)) return
  throw new UsageError(
    `the option peer of use() is undefined, so calls of ${service?.name} would run on any peer: pass the name of the peer, or leave the option out`,
  )
}

/** @throws UsageError if an option is wrong. */
export function createRemote(service: AnyService, options: SharedOptions, start: Start): object {
  checkService(service)
  const { timeoutMs = TIMEOUT_MS, findMs = 5_000, signal, uuid, name } = options
  for (const [option, ms] of Object.entries({ timeoutMs, findMs })) {
    if (typeof ms === 'number' && ms >= 0) continue
    throw new UsageError(`${option} has to be a number from 0, not ${String(ms)}`)
  }
  checkSignal(signal)

  let probedCount = 0
  const create = (method: string): unknown => {
    if (!fits(method, NAME_BYTES_MAX)) throw new UsageError('the name of a method is too long')
    const options = optionsOf(service, method)
    const { idempotent: isIdempotent = false } = options
    const request = { service: service.name, method, isIdempotent }
    const target: CallTarget = { ...request, uuid, name, timeoutMs, findMs, options, signal }
    const describeCall = (): string => `the call ${service.name}.${method}()`
    const call = (...args: readonly unknown[]): unknown => {
      probedCount = 0
      return noteWork(start(target, args, captureSite(call)), call, describeCall)
    }
    return call
  }

  const describe = (): string => `[service ${service.name}]`
  const own: object = Object.create({
    [METHOD_OF]: create,
    [Symbol.for('nodejs.util.inspect.custom')]: describe,
    [Symbol.for('chai/inspect')]: describe,
    [Symbol.toStringTag]: 'Remote',
    toJSON: describe,
    toString: describe,
  })

  const methods = new Map<string, unknown>()
  const get = (_: object, key: string | symbol): unknown => {
    if (typeof key === 'symbol' || key in own || PROBED.has(key)) return Reflect.get(own, key)
    if (FRAMEWORK_NAMES.has(key) && !Object.hasOwn(service.methods, key)) return undefined
    probedCount = key === HTTP_PROBE[probedCount] ? probedCount + 1 : Number(key === HTTP_PROBE[0])
    if (probedCount > 2) return undefined
    if (!methods.has(key)) methods.set(key, create(key))
    return methods.get(key)
  }

  return new Proxy(own, { get })
}

/**
 * A method of a result of use() or all() by its name, for programs that learn the name at run time.
 * It also works for names that the object keeps for itself, such as `then` and `toJSON`.
 * @throws UsageError if the name is too long.
 */
export function methodOf(remote: object, name: string): RemoteMethod {
  const create = (remote as { readonly [METHOD_OF]?: (name: string) => RemoteMethod })?.[METHOD_OF]
  if (create === undefined) throw new UsageError('methodOf() needs a result of use() or all()')
  return create(name)
}
