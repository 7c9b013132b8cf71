// Serves a service: peers can call its handlers.

import { SERVICES_MAX } from '../../../protocol/services/calls.ts'
import {
  type Closable,
  checkNode,
  closable,
  describerOf,
  type Lyre,
  noteOffer,
  UsageError,
  warnOfUnknownOptions,
} from '../kit.ts'
import { hubOf } from './call-hub.ts'
import { describeMethods } from './description.ts'
import { type CallContext, checkServed, methodsOf, type ServedService } from './handlers.ts'
import { optionsOf, type Service, type ServiceDefinition } from './service.ts'

/** What a handler may return: also a promise, if the method of the interface returns none. */
export type Served<Result> = [Result] extends [AsyncIterable<infer Value>]
  ? AsyncIterable<Value> | Promise<AsyncIterable<Value>>
  : Awaited<Result> | Promise<Awaited<Result>>

/**
 * An object with a handler for each method of a service. A handler gets exactly the arguments of
 * its caller.
 */
export type Implementation<Methods> = {
  readonly [Name in keyof Methods]: NonNullable<Methods[Name]> extends (
    ...args: infer Args
  ) => infer Result
    ? (...args: Args) => Served<Result>
    : never
}

/**
 * The handler of one method of service(). It gets the arguments, and after them the context. A
 * method with a variable number of arguments gets no context, and one with optional arguments
 * cannot be served: let it take an object.
 * @deprecated Use defineService() and Implementation.
 */
export type Handler<Method> = Method extends (...args: infer Args) => infer Result
  ? number extends Args['length']
    ? (...args: Args) => Served<Result>
    : [Args['length']] extends [Required<Args>['length']]
      ? (...args: [...Args, context: CallContext]) => Served<Result>
      : 'a method of a service has no optional arguments: let it take an object'
  : never

/**
 * An object with a handler for each method of service().
 * @deprecated Use defineService() and Implementation.
 */
export type Handlers<Methods> = { readonly [Name in keyof Methods]: Handler<Methods[Name]> }

/** The service that serve() has got. If the compiler has inferred none, a result of service(). */
export type GivenService<Methods extends object, Given> = unknown extends Given
  ? Service<Methods>
  : // biome-ignore lint/suspicious/noExplicitAny: any service has to fit, whatever its methods are.
    Given extends ServiceDefinition<any, any> | Service<any>
    ? Given
    : ServiceDefinition<object>

/** The handlers that fit a `GivenService`. */
export type HandlersOfGiven<Methods extends object, Given> =
  // biome-ignore lint/suspicious/noExplicitAny: the types of the callers do not matter here.
  Given extends ServiceDefinition<any, infer Implemented>
    ? Implementation<Implemented>
    : Given extends Service<infer Handled>
      ? Handlers<Handled>
      : Handlers<Methods>

/** A service that this node serves. */
export interface Serving extends Closable {
  /** Stops serving. Calls that are already running are allowed to finish. */
  close(): void
  /** The same as close(). */
  stop(): void
}

/**
 * What serve() does.
 * @throws UsageError if something is wrong, or if this node serves the service already, or 1,024
 *   others.
 */
export function startServing(lyre: Lyre, served: ServedService): Serving {
  checkNode(lyre, 'serve()')
  checkServed(served)
  const { service } = served
  const hub = hubOf(lyre)
  const { services } = hub.runner
  const { name } = service
  if (services.has(name)) throw new UsageError(`this node serves ${name} already`)
  if (services.size >= SERVICES_MAX) {
    throw new UsageError(`a node serves at most ${SERVICES_MAX} services`)
  }
  const single = Object.keys(service.methods).filter(
    (method) => optionsOf(service, method).oneAtATime,
  )
  const methods = methodsOf(served)
  if (methods?.length) {
    // Warn of options for unknown methods, because those of a misspelt method would have no effect.
    const names = Object.fromEntries(methods.map((method) => [method, true]))
    warnOfUnknownOptions(lyre, `the service ${name}`, service.methods, names)
  }
  hub.serve({ name, isExact: service.isExact === true, methods }, new Set(single))
  services.set(name, served)
  noteOffer('service', name)

  const isDescribed = methods.some((method) => optionsOf(service, method).arguments)
  const describer = isDescribed ? describerOf(lyre) : undefined
  describer?.set(`service ${name}`, () => ({ methods: describeMethods(service) }))

  const close = (): void => {
    if (services.get(name) !== served) return
    services.delete(name)
    hub.withdraw(name)
    describer?.delete(`service ${name}`)
  }
  return { ...closable(close), stop: close }
}
