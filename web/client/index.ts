// Exports of '/lyre.js': a browser tab as a peer.

import type { Handlers, Serving } from '../../src/services/calls/serve.ts'
import type { Service } from '../../src/services/calls/service.ts'
import type { AllOptions, Remote, RemoteOfAll, UseOptions } from '../../src/services/calls/use.ts'
import { BrowserLyre, type JoinOptions } from './browser-lyre.ts'
import { callsOf } from './tab-calls.ts'

export type { Peer, PeerValue } from '../../protocol/index.ts'
export { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
export { type LyreEvent, text } from '../../src/node/events.ts'
export { CallError } from '../../src/services/calls/errors.ts'
export { service } from '../../src/services/calls/service.ts'
export type { BrowserEvents, BrowserLyre, JoinOptions } from './browser-lyre.ts'

/**
 * Makes this tab a peer of all nodes. Handlers that you add before the next `await` get all events.
 * @throws UsageError if an option is wrong, or if the server refuses.
 */
export function join(options?: JoinOptions): Promise<BrowserLyre> {
  return BrowserLyre.join(options)
}

/** Returns the methods of a service. Each call goes to `peer`, or to the least busy one that serves it. */
export function use<Methods extends object>(
  lyre: BrowserLyre,
  service: Service<Methods>,
  options: UseOptions = {},
): Remote<Methods> {
  return callsOf.get(lyre)!.remote(service, options, false) as Remote<Methods>
}

/** Like use(), with a reply from each peer that serves the service. */
export function all<Methods extends object>(
  lyre: BrowserLyre,
  service: Service<Methods>,
  options: AllOptions = {},
): RemoteOfAll<Methods> {
  return callsOf.get(lyre)!.remote(service, options, true) as RemoteOfAll<Methods>
}

/** Lets peers call the methods of `handlers` in this tab. @throws UsageError if it serves the service already. */
export function serve<Methods extends object>(
  lyre: BrowserLyre,
  service: Service<Methods>,
  handlers: Handlers<Methods>,
): Serving {
  return callsOf.get(lyre)!.serve({ service, handlers })
}
