// Sends our HELLO to a peer, and processes the peer's HELLO.
// Spec: harmony.md 2.1, 2.11 and 2.12.

import { helloEndpoint, ownEndpointFor, parseEndpoint } from '../base/endpoints.ts'
import type { Hello } from '../zre/zre.ts'
import { identifyPeer } from './device-identity.ts'
import { handshakeMs } from './liveness.ts'
import { measure, write } from './outgoing-messages.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord } from './peer-record.ts'
import { expectAnswer } from './probe-rules.ts'

/** Sends our HELLO, always as the first message (harmony.md 2.1). */
export function greet(core: Core, peer: PeerRecord): void {
  peer.handleGreeted(core.now)
  peer.mailbox.begin({
    type: 'hello',
    endpoint: advertisedEndpoint(core, peer),
    groups: [...core.groups.own],
    status: core.groups.ownStatus,
    name: core.options.name,
    headers: core.headers,
  })
  write(core, peer)
  if (peer.resumable && core.isCrowded) measure(core, peer)
  core.change(peer, 'greet')
  if (peer.isSeed) expectAnswer(core, peer, { cause: 'link', ms: handshakeMs(core.options) })
}

/** The endpoint of this node that a peer gets in our HELLO (harmony.md 2.11 and 2.12). */
export function advertisedEndpoint(core: Core, { endpoint, link }: PeerRecord): string {
  const localAddress = link.state === 'own' ? link.localAddress : undefined
  const { host } = parseEndpoint(endpoint) as { readonly host: string }
  return helloEndpoint(
    ownEndpointFor(host, core.ownEndpoints, localAddress) ?? (core.endpoint as string),
  )
}

/** Stores the data of a peer's valid HELLO, and checks its identity. */
export function applyHello(core: Core, peer: PeerRecord, hello: Hello): void {
  core.strangers.handleHello(peer)
  peer.handleHello(hello)
  identifyPeer(core, peer)
}
