// What the sockets of one context share.

import type { SocketNode } from '../../../base/socket-node.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import { TurnBudget } from './event-loop-budget.ts'
import { InprocTransport } from './inproc.ts'
import { nameTransport } from './names/transport.ts'
import { CONTEXT_SETTINGS } from './options.ts'
import { SendHold } from './send-hold-after-block.ts'
import { Sessions } from './session-registry.ts'
import { ipcTransport, tcpTransport } from './stream-transports.ts'
import type { ContextState, Transport } from './types.ts'

/** @param node resolves `lyre://` addresses. */
export function createContextState(host: SocketHost, node?: SocketNode): ContextState {
  const settings = { ...CONTEXT_SETTINGS }
  const transports = new Map<string, Transport>([
    ['tcp', tcpTransport],
    ['inproc', new InprocTransport()],
    ['lyre', nameTransport(node)],
  ])
  if (host.freePath !== undefined) transports.set('ipc', ipcTransport(host.freePath))
  const sendHold = new SendHold(host)
  const sessions = new Sessions(host, settings, sendHold)
  return {
    host,
    settings,
    transports,
    sessions,
    sendHold,
    budget: new TurnBudget(host),
    socketCount: 0,
  }
}

/**
 * Lets `inproc` reach the host's other threads. Call it for only one context per thread, before
 * that context has sockets.
 */
export function shareWithThreads({ host, transports }: ContextState): void {
  transports.set('inproc', new InprocTransport(host.threads))
}
