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
  warnOfUnservedMethods,
} from '../kit.ts'
import { hubOf } from './call-hub.ts'
import { describeMethods } from './description.ts'
import { checkServed, methodsOf, type ServedService } from './handlers.ts'
import { optionsOf } from './service.ts'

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
  if (methods?.length) warnOfUnservedMethods(lyre, name, Object.keys(service.methods), methods)
  hub.serve({ name, methods }, new Set(single))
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
