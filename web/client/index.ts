/**
 * A browser tab as a peer. Lyre's server also offers these exports as `/lyre.js`.
 * @module lyre/browser
 */

import { copyOptions } from '../../src/base/copy-options.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import type {
  AllOptions,
  Remote,
  RemoteOfAll,
  UseOptions,
} from '../../src/libraries/services/client.ts'
import type {
  CallContext,
  ContextStore,
  ServeOptions,
} from '../../src/libraries/services/handlers.ts'
import { checkPeerOption } from '../../src/libraries/services/remote-proxy.ts'
import type { Implementation, Serving } from '../../src/libraries/services/serve.ts'
import type { AnyService, ServiceDefinition } from '../../src/libraries/services/service.ts'
import { READ_ONLY } from '../shared/tab-protocol.ts'
import { BrowserLyre, type JoinedTab, type JoinOptions } from './browser-lyre.ts'
import { trackHotUpdates } from './hot-reload.ts'
import { followUpdates } from './page-updates.ts'
import { ROOT } from './server-url-and-token.ts'
import { callsOf, type TabCalls } from './tab-calls.ts'
import { servicesOf } from './tab-services.ts'

export type { Peer } from '../../protocol/peers/peer/peer-record.ts'
export type { PeerValue } from '../../protocol/values/peer-values.ts'
export { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
export { MapError, MapTimeoutError } from '../../src/libraries/maps/errors.ts'
export { collect, type SettledReply } from '../../src/libraries/services/collect.ts'
export { CallError } from '../../src/libraries/services/errors.ts'
export { methodOf } from '../../src/libraries/services/remote-proxy.ts'
export { RepliesError, type SuccessfulReply } from '../../src/libraries/services/replies.ts'
export { defineService, inferService } from '../../src/libraries/services/service.ts'
export { type LyreEvent, text } from '../../src/node/events/events.ts'
export type { TypedValue, TypedValueEvent } from '../../src/node/typed/typed-values.ts'
export type {
  BrowserEvents,
  BrowserLyre,
  ConnectionState,
  JoinedTab,
  JoinOptions,
} from './browser-lyre.ts'
export { type BrowserMap, openMap } from './browser-map.ts'
export { type BrowserValues, typedValues } from './browser-values.ts'
export { rememberToken } from './server-url-and-token.ts'
export type { Store } from './store.ts'
export { connectionStore, mapStore, valueStore } from './tab-stores.ts'

const JOIN_WARNING_MS = 10_000
const ALL_OPTIONS = { timeoutMs: true, findMs: true, signal: true }

/**
 * Makes this tab a peer of all nodes. Handlers that you add before the next `await` get all events.
 * It waits while the server is away or full.
 * @throws UsageError if an option, the token or the version is wrong.
 */
export function join(options?: JoinOptions): Promise<BrowserLyre> {
  const warning = `join() still waits for ${ROOT}lyre/: start or upgrade Lyre's server, or forward that path to it. It may also lack its network, or be full (--peers-max)`
  const timer = setTimeout(() => console.warn(warning), JOIN_WARNING_MS)
  const joining = BrowserLyre.join(options)
  followUpdates(joining, options)
  return joining.then(trackHotUpdates).finally(() => clearTimeout(timer))
}

/**
 * Returns the methods of a service. Each call goes to `peer`, or to the least busy one that serves
 * it.
 */
export function use<Methods extends object>(
  lyre: JoinedTab,
  service: AnyService<Methods>,
  options: UseOptions = {},
): Remote<Methods> {
  refuseUnknownOptions('use()', options, { peer: true, ...ALL_OPTIONS })
  checkPeerOption(options, service)
  // Forward only the known options, because the node on the server would warn of the unknown ones
  // again.
  const { peer, timeoutMs, findMs, signal } = options
  return callsOfTab(lyre).remote(
    service,
    { ...(peer !== undefined && { peer }), timeoutMs, findMs, signal },
    false,
  ) as Remote<Methods>
}

/** Like use(), with a reply from each peer that serves the service. */
export function all<Methods extends object>(
  lyre: JoinedTab,
  service: AnyService<Methods>,
  options: AllOptions = {},
): RemoteOfAll<Methods> {
  refuseUnknownOptions('all()', options, ALL_OPTIONS)
  const { timeoutMs, findMs, signal } = options
  return callsOfTab(lyre).remote(
    service,
    { timeoutMs, findMs, signal },
    true,
  ) as RemoteOfAll<Methods>
}

/**
 * Lets peers call the methods of `handlers` in this tab. Without `onError`, their errors go to the
 * console.
 * @throws UsageError if it serves the service already, or can only read.
 */
export function serve<Methods extends object, Called extends object = Methods>(
  lyre: JoinedTab,
  service: ServiceDefinition<Called, Methods>,
  handlers: Implementation<Methods>,
  options: ServeOptions = {},
): Serving {
  if (lyre.isReadOnly) throw new UsageError(READ_ONLY)
  refuseUnknownOptions('serve()', options, { onError: true })
  const { onError } = copyOptions(options, { onError: true })
  return servicesOf(callsOfTab(lyre)).serve({ service, handlers, onError, contexts })
}

/**
 * The caller and the signal of the call that is being handled. Browsers cannot follow an `await`,
 * so call it before the first one.
 * @throws UsageError at any other time.
 */
export function callContext(): CallContext {
  const context = contexts.getStore()
  if (context !== undefined) return context
  throw new UsageError(
    'in a tab, callContext() works only in a handler of a service, before its first await',
  )
}

function callsOfTab(lyre: JoinedTab): TabCalls {
  const calls = callsOf.get(lyre)
  if (calls !== undefined) return calls
  throw new UsageError(
    'in a page, services take the result of await join() of the same copy of Lyre',
  )
}

let current: CallContext | undefined

const contexts: ContextStore = {
  getStore: () => current,
  run(context, act) {
    current = context
    try {
      return act()
    } finally {
      current = undefined
    }
  },
}
