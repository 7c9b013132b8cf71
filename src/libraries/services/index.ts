/**
 * Typed calls between nodes.
 * @module lyre/services
 */

import { createAsyncStore } from '../../host/system/async-store.ts'
import { copyOptions, type Lyre, refuseUnknownOptions, UsageError } from '../kit.ts'
import type { CallContext, ContextStore, ServeOptions } from './handlers.ts'
import { type Implementation, type Serving, startServing } from './serve.ts'
import type { ServiceDefinition } from './service.ts'

export type {
  Description,
  MethodDescription,
  SettingDescription,
  ValueDescription,
} from '../../../protocol/descriptions/descriptions.ts'
export type { SchemaIssue, SchemaResult, StandardSchema } from '../kit.ts'
export { type DescriptionWatch, watchDescriptions } from '../kit.ts'
export type { Server } from './announcements.ts'
export {
  type AllOptions,
  all,
  findServers,
  type Remote,
  type RemoteOfAll,
  servers,
  type UseOptions,
  use,
  watchServers,
} from './client.ts'
export { collect, type Reply, type SettledReply } from './collect.ts'
export { CallError } from './errors.ts'
export type { CallContext, FailedCall, ServeOptions } from './handlers.ts'
export type {
  CalledMethods,
  MethodOptions,
  MethodSchemas,
  OptionsOfMethod,
  ServedMethods,
  ServiceSchemas,
  ValidatorOf,
} from './method-types.ts'
export { methodOf, type RemoteMethod } from './remote-proxy.ts'
export { RepliesError, type SuccessfulReply } from './replies.ts'
export type { Implementation, Served, Serving } from './serve.ts'
export {
  type AnyService,
  defineService,
  inferService,
  type ServiceDefinition,
} from './service.ts'

const contexts: ContextStore = createAsyncStore<CallContext>()

/**
 * Lets peers call the methods of `handlers`. This also works before start(), and lasts until you
 * call close() of the result.
 * @param handlers with inferService(), peers can call the methods that it lists. With
 *   defineService(), they can call all, except those inherited from EventEmitter.
 * @throws UsageError if this node serves the service already, or 1,024 others.
 */
export function serve<Methods extends object, Called extends object = Methods>(
  lyre: Lyre,
  service: ServiceDefinition<Called, Methods>,
  handlers: Implementation<Methods>,
  options: ServeOptions = {},
): Serving {
  refuseUnknownOptions('serve()', options, { onError: true })
  const { onError } = copyOptions(options, { onError: true })
  return startServing(lyre, { service, handlers, onError, contexts })
}

/**
 * The caller and the signal of the call that is being handled. It works anywhere in a handler,
 * also after an `await` and in the functions that the handler calls.
 * @throws UsageError outside of a handler.
 */
export function callContext(): CallContext {
  const context = contexts.getStore()
  if (context !== undefined) return context
  throw new UsageError('callContext() works only in a handler of a service')
}
