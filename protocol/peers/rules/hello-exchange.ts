// Sends our HELLO to a peer, and processes the peer's HELLO.
// Spec: harmony.md 2.1, 2.11 and 2.12.

import { helloEndpoint, ownEndpointFor, parseEndpoint } from '../../base/endpoints.ts'
import type { Hello } from '../../zre/zre.ts'
import { handshakeMs } from '../peer/liveness.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendZmtpPing, write } from '../sending/outgoing-messages.ts'
import { identifyPeer } from './device-identity.ts'
import { expectAnswer } from './probe-rules.ts'

/** Sends our HELLO, always as the first message (harmony.md 2.1). */
export function sendHello(state: PeerMachineState, peer: PeerRecord): void {
  peer.handleHelloSent(state.now)
  peer.mailbox.begin({
    type: 'hello',
    endpoint: advertisedEndpoint(state, peer),
    groups: [...state.groups.own],
    status: state.groups.ownStatus,
    name: state.options.name,
    headers: state.headers,
  })
  write(state, peer)
  if (peer.resumable && state.isCrowded) sendZmtpPing(state, peer)
  state.change(peer, 'send-hello')
  if (peer.isSeed) expectAnswer(state, peer, { cause: 'link', ms: handshakeMs(state.options) })
}

/** The endpoint of this node that a peer gets in our HELLO (harmony.md 2.11 and 2.12). */
export function advertisedEndpoint(
  state: PeerMachineState,
  { endpoint, outbound }: PeerRecord,
): string {
  const localAddress = outbound.state === 'own' ? outbound.localAddress : undefined
  const { host } = parseEndpoint(endpoint) as { readonly host: string }
  return helloEndpoint(
    ownEndpointFor(host, state.ownEndpoints, localAddress) ?? (state.endpoint as string),
  )
}

/** Stores the data of a peer's valid HELLO, and checks its identity. */
export function applyHello(state: PeerMachineState, peer: PeerRecord, hello: Hello): void {
  state.evictionCandidates.handleHello(peer)
  peer.handleHello(hello)
  identifyPeer(state, peer)
}
