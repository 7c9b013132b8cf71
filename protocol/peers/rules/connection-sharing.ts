// One connection in both directions, for Lyre nodes of which only one can connect to the other.
// Spec: harmony.md 5.11, 5.13, 5.19 and 7.14.

import type { ZreMessage } from '../../zre/zre.ts'
import type { ConnectionId } from '../peer/connection-states.ts'
import { isQuiet } from '../peer/liveness.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { refusalOf } from '../pending-connections.ts'
import { sendZrePing, write } from '../sending/outgoing-messages.ts'
import { abortOutbound } from './dial-rules.ts'
import { leave } from './exit-rules.ts'
import { applyHello, sendHello } from './hello-exchange.ts'

/**
 * If this node cannot connect to a peer for this long, the peer's own connection is used in both
 * directions.
 */
const SHARE_AFTER_MS = 1_000

/**
 * Whether this node and a peer may use one connection in both directions. Every code path that
 * shares one checks this first.
 */
function mayShare(peer: PeerRecord): boolean {
  return peer.resumable
}

// We send over the connection of the peer.

/** Uses the connection of a peer if we have had none of our own for too long. */
export function shareIfOneWay(state: PeerMachineState, peer: PeerRecord): void {
  if (isOneWay(peer, state.now)) share(state, peer, { isNew: false })
}

/**
 * A peer has sent its HELLO. With many nodes on a slow network, a second connection per pair would
 * double the time to connect all.
 */
export function shareIfCrowded(state: PeerMachineState, peer: PeerRecord): void {
  if (state.isCrowded) share(state, peer, { isNew: false })
}

/**
 * A peer has resumed its session over a new connection. Shares it if the previous one was shared,
 * or if we cannot dial the peer.
 */
export function shareResumed(
  state: PeerMachineState,
  peer: PeerRecord,
  { wasShared }: { readonly wasShared: boolean },
): void {
  if (wasShared || peer.addressBook.isUndialable || isOneWay(peer, state.now))
    share(state, peer, { isNew: true })
}

function isOneWay({ outbound }: PeerRecord, now: number): boolean {
  return 'downAt' in outbound && now - outbound.downAt >= SHARE_AFTER_MS
}

/**
 * Starts sending over the peer's inbound connection.
 * @param isNew whether a handshake has just told us how many messages it received.
 */
function share(
  state: PeerMachineState,
  peer: PeerRecord,
  { isNew }: { readonly isNew: boolean },
): void {
  const { inboundId } = peer
  if (inboundId === undefined || !mayShare(peer)) return

  state.connections.closeOutbound(peer, 'its own connection is used in both directions')
  const { resendable } = peer.mailbox
  const epoch = peer.epoch + (state.greeted.has(peer.uuid) ? 1 : 0)
  if (
    resendable !== undefined &&
    !peer.resumption.hasReportedCount(peer.mailbox, epoch, { isNew })
  ) {
    const reason = 'it has to say what it has read'
    if (isNew) {
      state.end(peer, { cause: 'link', reason: 'it does not know this contact' })
    } else {
      state.connections.closeInbound(peer, reason)
      state.dials.retrySoon(peer)
    }
    return
  }

  peer.addressBook.handleShared(state.now, { isNew })
  state.connections.share(peer, inboundId)
  if (resendable === undefined && !peer.present) {
    sendHello(state, peer)
    return
  }

  state.change(peer, 'send-hello')
  write(state, peer)
}

// The peer sends over our connection.

/**
 * A peer that cannot connect to this node sends over our connection.
 * @returns whether the message still has to be handled.
 */
export function receiveOverOutbound(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  message: ZreMessage,
): boolean {
  if (state.endpoint === undefined) {
    // This node is stopping. It kept reading its own connection for PING answers, and stops at the
    // first message (harmony.md 6.5).
    state.effects.push({ type: 'hold', connection })
    return false
  }

  const isHello = message.type === 'hello'
  if (!mayShare(peer) || !peer.isUp || (!isHello && !peer.hasValidHello)) {
    state.count('message-from-inbox')
    return false
  }

  state.connections.replaceInbound(peer, connection, 'the peer now sends over our connection')
  if (peer.resumption.handleShared({ isHello }) || !isHello) return true

  const refusal = refusalOf(message, state.options.limits.peerGroupsMax)
  if (refusal !== undefined) {
    state.count('hello-refused')
    state.end(peer, { cause: 'refused', reason: refusal })
    return false
  }

  if (peer.hasValidHello) {
    // The peer began a new session instead of resuming the one on its own connection.
    if (state.change(peer, 'lose-theirs')) leave(state, peer, 'restart', { isRead: true })
    peer.reset()
  }

  applyHello(state, peer, message)
  state.change(peer, 'receive-hello')
  return false
}

/**
 * Pings a peer that got our HELLO but has not sent its own, and redials if there is no answer. A
 * peer that cannot dial us sends its HELLO over our connection, and neither side would otherwise
 * notice that this connection is dead (harmony.md 5.13).
 */
export function checkGreeted(state: PeerMachineState, peer: PeerRecord): void {
  if (!mayShare(peer)) return
  const { now, options } = state
  const request = state.confirmations.requestTo(peer)
  if (!isQuiet(now - Math.max(peer.helloSentAt, peer.liveness.wholeAt), options)) return
  if (request === undefined) {
    // If the peer sends over a dead connection, this PING makes it open another one.
    sendZrePing(state, peer)
  } else if (isQuiet(now - request.at - state.roundTrips.longestMs, options)) {
    abortOutbound(state, peer, 'it does not answer')
    state.dials.retrySoon(peer)
  }
}
