// Connection setup: handles connections whose handshake is done, assigns each to its peer, and lets
// the peer enter. The plain way is handleReached() for our connection, handleInbound() and accept()
// for the peer's, and then enter(). The rest is for sessions that resume, seeds and restarts.
// Spec: harmony.md 2.1 to 2.7, 2.13, 3.2, 3.3, 5.1, 5.4, 5.7, 5.14, 8.2, 8.3 and 9.

import { isLoopback } from '../../base/addresses.ts'
import type { Uuid } from '../../base/bytes.ts'
import { formatEndpoint, type OwnEndpoint, parseEndpoint, reachable } from '../../base/endpoints.ts'
import { NEVER } from '../../base/time.ts'
import { isDeviceUuid } from '../../devices/device.ts'
import {
  type Headers,
  type Hello,
  ID_HEADER,
  INCARNATION_HEADER,
  type ZreMessage,
} from '../../zre/zre.ts'
import { isAccepted } from '../dialling/connection-table.ts'
import type { Up } from '../effects.ts'
import { ANSWER_TIMEOUT_MS } from '../liveness/probe-table.ts'
import type { ConnectionId } from '../peer/connection-states.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { SessionOffer } from '../peer/session-resumption.ts'
import { canHaveRead } from '../peer/session-resumption.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { type PendingConnection, refusalOf } from '../pending-connections.ts'
import { sendZmtpPing, write } from '../sending/outgoing-messages.ts'
import { shareIfCrowded, shareResumed } from './connection-sharing.ts'
import {
  abortOutbound,
  addPeer,
  connectsFromItsEndpoint,
  type DialFailure,
  endIfGone,
  handleDialFailure,
  inheritConnection,
  isUnanswered,
  redialElsewhere,
  sweepLater,
} from './dial-rules.ts'
import { leave } from './exit-rules.ts'
import { applyHello, sendHello } from './hello-exchange.ts'
import { limitGroups } from './incoming-messages.ts'
import { closePending, forget } from './peer-cleanup.ts'
import { expectAnswer, startProbe } from './probe-rules.ts'
import { isLate, reconnectSilent } from './quiet-peer-pings.ts'
import { handleNotes } from './session-notes.ts'

type HelloMessage = ZreMessage & { readonly type: 'hello' }

/** The longest delay before we dial back a peer whose HELLO has arrived. */
const HELLO_WAIT_MS = 100
/**
 * Multiplies HELLO_WAIT_MS if both nodes dialled at once and the peer will probably redial first.
 */
const CROSSED_WAITS = 4

// Connections that we dialled.

/**
 * Handles a successful dial. The node that answered may not be the peer, but another node that has
 * taken over its port.
 */
export function handleReached(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  up: Up,
): void {
  const { uuid, session } = up
  if (peer.isSeed && uuid !== undefined && !identify(state, peer, uuid)) return
  if (uuid !== peer.uuid && (uuid !== undefined || peer.hasNamedInbox || isDeviceUuid(peer.uuid))) {
    state.count('wrong-owner')
    leaveEndpoint(state, peer, { reason: 'another node is at its endpoint', nobodyListens: true })
    return
  }

  const { resendable } = peer.mailbox
  const isContinued =
    resendable !== undefined && session?.continues && canHaveRead(peer.mailbox, session.read)
  if (peer.present && resendable !== undefined && !isContinued) {
    // The peer has entered, but the node that answers at its endpoint cannot resume the session. It
    // may be an impostor, so it gets none of the messages.
    leaveEndpoint(state, peer, { reason: 'it does not know this contact', isForgotten: true })
    return
  }

  if (isContinued) handleNotes(state, peer, connection, session)
  peer.handleClaim(up.claim)
  state.connections.handleReached(peer, connection, up)
  peer.resumption.handleReached(session)
  peer.addressBook.handleReached()

  if (!isContinued && !peer.present) {
    sendHello(state, peer)
    return
  }

  const wasSilent = isLate(state, peer)
  // Resuming the session is a sign of life.
  if (isContinued) peer.liveness.handleData(state.now)
  // Reconnecting helped this silent peer, so reconnect the next one too.
  if (wasSilent) reconnectSilent(state)

  state.count('continued')
  state.trace({ type: 'returned', uuid: peer.uuid, endpoint: peer.endpoint })
  // Reset the pause between dials only if the peer has entered and its session does not keep
  // stalling. Any other peer may still hold our previous session and refuse each attempt, and we
  // would dial it in a tight loop.
  if (peer.present && !state.stalledSessions.repeats(peer)) peer.backoff.handleResumed()
  state.change(peer, 'send-hello')
  write(state, peer)
}

/** Another node is at the endpoint of a peer. Nothing is sent to it. */
function leaveEndpoint(state: PeerMachineState, peer: PeerRecord, failure: DialFailure): void {
  const { endpoint } = peer
  state.connections.closeOutbound(peer, failure.reason)
  handleDialFailure(state, peer, failure)
  state.dials.markVacant(endpoint, peer)
}

// Connections that we accepted.

/** A connection was accepted. */
export function handleInbound(state: PeerMachineState, connection: ConnectionId, up: Up): void {
  const { uuid, address, session, claim } = up
  if (uuid === undefined || uuid === state.options.uuid) {
    state.count('arrival-identity')
    state.connections.close(connection, 'it did not identify itself as another ZRE node')
    return
  }

  const peer = state.peers.get(uuid)
  if (session?.continues && peer?.hasValidHello) {
    handleContinued(state, peer, connection, { ...session, address })
    return
  }
  // In the handshake we told the peer how many of its messages we had received (`told`). That
  // session has ended since, so the peer would resume from a count that is no longer valid.
  if (session !== undefined && session.told > 0) {
    state.connections.close(connection, 'its contact has just ended')
    return
  }

  const token = session?.token
  const previous = session?.continues ? state.pendingConnections.withToken(token) : undefined
  if (previous !== undefined)
    closePending(state, previous, 'its node continues over a new connection')

  const identity = { uuid, address, token, claim }
  const { pending, evicted } = state.pendingConnections.add(connection, identity, state.now)
  if (pending === undefined || evicted !== undefined) {
    const reason = 'too many connections without a HELLO, and most come from its address'
    state.count('arrivals-limit')
    if (evicted !== undefined) closePending(state, evicted, reason)
    else state.connections.close(connection, reason)
  }
  if (pending !== undefined) sweepLater(state)
}

/** A peer proved its identity and resumes its session over a new connection. */
function handleContinued(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  offer: SessionOffer & { readonly address: string },
): void {
  const { read, address } = offer
  const { inboundId } = peer
  const wasShared = inboundId !== undefined && inboundId === peer.outboundId
  const isShareable = wasShared || !peer.isUp

  // Close a connection whose handshake is stale: a newer one was accepted (ids count down: -1, -2,
  // ...), or the peer has confirmed more messages since it dialled.
  const isDelayed = inboundId !== undefined && connection > inboundId
  if (isDelayed || (isShareable && read < (peer.mailbox.resendable?.confirmed ?? 0))) {
    state.connections.close(connection, 'its handshake was delayed')
    return
  }

  handleNotes(state, peer, connection, offer)
  state.connections.replaceInbound(peer, connection, 'the peer continues over a new connection')
  state.count('went-on')
  state.trace({ type: 'went-on', uuid: peer.uuid, endpoint: peer.endpoint })

  peer.liveness.handleData(state.now)
  peer.addressBook.handleAccepted(address, { isResumed: true })
  peer.resumption.handleResumed(offer)

  state.effects.push({ type: 'hold', connection })
  shareResumed(state, peer, { wasShared })
  if (peer.present && peer.inboundId === connection)
    state.effects.push({ type: 'resume', connection })

  if (inboundId !== undefined && !wasShared && peer.detectsDeadConnections) {
    peer.liveness.suspectStall()
    sendZmtpPing(state, peer)
  }
}

/** A message arrived over a connection that has not sent its HELLO. */
export function handlePendingMessage(
  state: PeerMachineState,
  pending: PendingConnection,
  message: ZreMessage,
): void {
  if (pending.hello !== undefined) {
    state.count('message-while-held')
    return
  }

  const peer = state.peers.get(pending.uuid)
  if (message.type !== 'hello') {
    state.count('before-hello')
    // libzmq reconnects without sending a new HELLO. So set a deadline, after which we send another
    // HELLO to make the peer send a new one of its own.
    if (peer?.session === 'hello-sent' && !state.probes.isProbed(peer)) {
      expectAnswer(state, peer, { cause: 'link', ms: ANSWER_TIMEOUT_MS })
    }
    if (state.pendingConnections.ignore(pending))
      closePending(state, pending, 'no HELLO came first')
    return
  }

  const refusal = refusalOf(message, state.options.limits.peerGroupsMax)
  if (refusal !== undefined) {
    state.count('hello-refused')
    closePending(state, pending, refusal)
    return
  }

  const seed = seedOf(state, pending, message)
  if (seed !== undefined) identify(state, seed, pending.uuid)
  if (peer?.hasValidHello) handleDuplicateHello(state, peer, pending, message)
  else accept(state, pending, message)
}

/**
 * Another connection sends a HELLO with the uuid of a peer. It is held while we probe the peer
 * (harmony.md 5.4).
 */
function handleDuplicateHello(
  state: PeerMachineState,
  peer: PeerRecord,
  pending: PendingConnection,
  hello: Hello,
): void {
  const { probes } = state
  const probe = probes.about(peer)
  if (probe?.newcomer !== undefined) {
    state.count('second-connection')
    closePending(state, pending, 'another connection claims to be this peer already')
    return
  }

  pending.hello = hello
  if (probe === undefined) probes.open(peer, { cause: 'restart', until: NEVER, newcomer: pending })
  else probe.newcomer = pending
  state.effects.push({ type: 'hold', connection: pending.connection })
  if (!peer.present) {
    peer.addressBook.handleReport(reachable(hello.endpoint, pending.address))
  }

  if (!peer.present && peer.inboundId === undefined) {
    // The old session has no connection left that we could probe, so it ends at once.
    state.end(peer, { cause: 'restart', reason: 'it greets this node again' })
  } else if (isSuccessor(hello.headers, peer.headers) && isLost(peer)) {
    endReplaced(state, peer, false)
  } else {
    startProbe(state, peer, 'restart')
  }
}

/**
 * Assigns a pending connection to the peer that sent the HELLO. Reading from it pauses until our
 * own connection is ready.
 */
export function accept(state: PeerMachineState, pending: PendingConnection, hello: Hello): void {
  const { connection, uuid, address } = pending
  const endpoint = reachable(hello.endpoint, address)
  state.pendingConnections.remove(pending)
  const peer = state.peers.get(uuid) ?? addPeer(state, { uuid, endpoint, source: 'hello' })
  if (peer === undefined) {
    state.connections.close(connection, 'we know too many peers')
    return
  }

  state.connections.accept(peer, connection)
  peer.handleClaim(pending.claim)
  peer.backoff.hasTimedOut = false
  peer.liveness.handleData(state.now)
  peer.addressBook.handleAccepted(address)

  const waitMs = adoptHelloEndpoint(state, peer, { endpoint, address })
  applyHello(state, peer, hello)
  peer.resumption.handleAccepted(pending)
  endPreviousIncarnation(state, peer)
  // If our HELLO is sent, this queues the peer for enter(), which follows at the end of the input.
  state.change(peer, 'receive-hello')

  if (peer.present || (peer.outbound.state === 'down' && inheritConnection(state, peer))) return
  if (connectsFromItsEndpoint(peer)) state.refusals.allowDial(peer.endpoint)
  state.effects.push({ type: 'hold', connection })
  if (peer.outbound.state !== 'down') return

  // The peer is running, so dial it soon. Keep a minimum pause, so that a peer cannot make us dial
  // in a tight loop.
  state.dials.waitAtMost(peer, waitMs)
  shareIfCrowded(state, peer)
}

/**
 * Adopts the endpoint of a HELLO, which takes precedence over reports from others (harmony.md 2.6).
 * @returns how long to wait before the next dial.
 */
function adoptHelloEndpoint(
  state: PeerMachineState,
  peer: PeerRecord,
  { endpoint, address }: { readonly endpoint: string; readonly address: string },
): number {
  const isNew = endpoint !== peer.endpoint
  let waitMs = HELLO_WAIT_MS

  peer.addressBook.handleHello(endpoint)
  if (isNew) {
    const isElsewhere = !leadsTo(state, address, peer)
    const mayBeStale = isElsewhere || (!peer.hasNamedInbox && peer.mailbox.waiting.messages > 0)
    if (peer.outbound.state !== 'down' && mayBeStale) {
      // Abort our dial or connection: only discovery says that the node there has this uuid, and
      // anybody can claim any uuid.
      state.count('greeted-elsewhere')
      abortOutbound(state, peer, 'its HELLO names another endpoint')
      // Both nodes may have dialled each other at different addresses. Only one of them must change
      // its connection (harmony.md 2.13).
      if (isElsewhere && state.options.uuid < peer.uuid) waitMs *= CROSSED_WAITS
    }
  }

  if (isUnanswered(state, peer)) {
    // The peer was probably not there when that dial began. TCP retransmits with exponential
    // backoff, so a new dial is faster.
    abortOutbound(state, peer, 'its HELLO arrived, but the dial had no answer')
  }
  if (isNew && peer.outbound.state === 'down') peer.addressBook.handleOutcome('moved', state.now)
  return waitMs
}

/** Emits `enter` once both HELLOs are exchanged. The application sees the peer from now on. */
export function enter(state: PeerMachineState, peer: PeerRecord): void {
  state.probes.withdraw(peer)
  state.evictionCandidates.handleEntered(peer)
  state.presentCount++
  state.hasMetPeer = true
  peer.handleEntered(state.now)

  state.effects.push({ type: 'enter', peer: peer.view() })
  state.groups.enter(peer)
  for (const group of peer.groups) {
    state.effects.push({ type: 'join', peer: peer.view(), group })
  }

  peer.mailbox.open()
  write(state, peer)
  const { inboundId: connection } = peer
  if (connection !== undefined && isAccepted(connection))
    state.effects.push({ type: 'resume', connection })

  if (state.probes.about(peer)?.newcomer !== undefined) startProbe(state, peer, 'restart')
  // Probe the peer if our HELLO is so old that it may have forgotten us. Not needed if its HELLO
  // came over our connection.
  if (
    peer.resumable &&
    isAccepted(connection ?? -1) &&
    state.now - peer.helloSentAt >= ANSWER_TIMEOUT_MS
  )
    startProbe(state, peer, 'link')

  limitGroups(state, peer)
  // Drop dead peers now, or a program in a crash loop would be listed many times.
  for (const other of state.missing) {
    if (other.present && !other.isUp) endIfGone(state, other)
    else state.missing.delete(other)
  }
}

/** Another HELLO over the same connection means that the peer started again (harmony.md 5.1). */
export function handleRestart(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  hello: HelloMessage,
): void {
  const refusal = refusalOf(hello, state.options.limits.peerGroupsMax)
  if (refusal !== undefined) {
    state.count('hello-refused')
    state.end(peer, { cause: hello.sequence === 1 ? 'refused' : 'sequence', reason: refusal })
    return
  }
  if (peer.resumable) {
    state.end(peer, { cause: 'sequence', reason: 'it sent two HELLOs over one connection' })
    return
  }
  if (state.change(peer, 'lose-ours')) leave(state, peer, 'restart')
  state.connections.closeOutbound(peer, 'the peer has started again')
  state.probes.withdraw(peer)
  peer.reset(state.now)
  applyHello(state, peer, hello)
  state.effects.push({ type: 'hold', connection })
  state.dials.retry(peer)
}

// Seeds: nodes of which only the endpoint is known.

/**
 * Turns a seed that has identified itself into a peer, which keeps the seed's connection and our
 * HELLO on it (harmony.md 8.2).
 * @returns false if the seed is this node, or a peer with a better connection. The seed's
 *   connection is then closed, and a peer that we have not reached yet is dialled at the seed's
 *   endpoint.
 */
function identify(state: PeerMachineState, seed: PeerRecord, uuid: Uuid): boolean {
  const { endpoint } = seed
  const peer = state.peers.get(uuid)
  const isReached = peer !== undefined && (peer.present || peer.isUp)
  const isHeard = peer !== undefined && (peer.hasValidHello || peer.mailbox.waiting.messages > 0)
  if (uuid === state.options.uuid || isReached || isHeard) {
    forget(state, seed, 'its node is known already', uuid)
    if (peer === undefined) return false
    peer.addressBook.handleReport(endpoint)
    if (isReached) return false
    abortOutbound(state, peer, 'it is reached elsewhere')
    redialElsewhere(state, peer)
    return false
  }
  if (peer !== undefined) forget(state, peer, 'it is reached as a seed')
  state.peers.delete(seed.uuid)
  state.peers.set(uuid, seed)
  seed.identify(uuid)
  state.trace({ type: 'discovered', uuid, endpoint, reason: 'seed' })
  const greeted = seed.isUp
  state.effects.push({ type: 'seed', endpoint, uuid, greeted, reason: '' })
  return true
}

/**
 * The seed that sent this HELLO. The HELLO comes from the address that we connected to, so no other
 * node can claim the seed (harmony.md 8.2).
 */
function seedOf(
  state: PeerMachineState,
  { address, uuid }: PendingConnection,
  { endpoint }: Hello,
): PeerRecord | undefined {
  const { port } = parseEndpoint(endpoint) as { readonly port: number }
  for (const host of [address, '127.0.0.1', '::1']) {
    const owner = state.connections.ownerOf(formatEndpoint(host, port))
    // A node with a device uuid identifies itself in its handshake. A seed that is connected and
    // still unidentified has not done so, and cannot be the sender of this HELLO.
    if (owner?.isUp && isDeviceUuid(uuid)) continue
    if (owner?.isSeed && leadsTo(state, address, owner)) return owner
  }
  return undefined
}

/**
 * Whether the peer's endpoint leads to `address`: its host is that address, or is loopback while
 * the address is one of ours.
 */
function leadsTo(state: PeerMachineState, address: string, { endpoint }: PeerRecord): boolean {
  const { host } = parseEndpoint(endpoint) as { readonly host: string }
  const isOurs = (own: OwnEndpoint) => parseEndpoint(own.endpoint)?.host === address
  return host === address || (isLoopback(host) && state.ownEndpoints.some(isOurs))
}

// Nodes that restarted with another uuid.

/**
 * Removes the previous incarnation of a node that restarted. Anybody can claim any id, so the old
 * peer is probed first (harmony.md 9.2).
 */
function endPreviousIncarnation(state: PeerMachineState, successor: PeerRecord): void {
  if (successor.headers[ID_HEADER] === undefined) return
  for (const peer of state.peers.values()) {
    if (peer === successor || !peer.present) continue
    // Anybody can copy a stable id, but not a device key (device.md 4.6).
    if (peer.claim !== undefined && peer.claim.id !== successor.claim?.id) continue
    const isPrevious = isSuccessor(successor.headers, peer.headers)
    if (!isPrevious && !isSameStart(successor.headers, peer.headers)) continue
    state.count('superseded')
    if (isPrevious && isLost(peer)) endReplaced(state, peer, true)
    else startProbe(state, peer, 'restart', true)
  }
}

function endReplaced(state: PeerMachineState, peer: PeerRecord, isReplaced: boolean): void {
  const reason = 'it has started again'
  state.end(peer, { cause: 'restart', reason, isReplaced })
}

/** Whether these headers belong to the same node after a later start (harmony.md 9.1). */
function isSuccessor(later: Headers, previous: Headers): boolean {
  const id = later[ID_HEADER]
  return (
    id !== undefined && id === previous[ID_HEADER] && incarnationOf(later) > incarnationOf(previous)
  )
}

/**
 * Whether two HELLOs have the same id and incarnation, as from a clone or a node that cannot save
 * its start counter (harmony.md 9.2).
 */
function isSameStart(one: Headers, other: Headers): boolean {
  const count = incarnationOf(one)
  return one[ID_HEADER] === other[ID_HEADER] && count > 0 && count === incarnationOf(other)
}

function incarnationOf(headers: Headers): number {
  const text = headers[INCARNATION_HEADER] ?? ''
  return /^\d{1,15}$/.test(text) ? Number(text) : 0
}

/** Whether a peer is silent, or lacks a connection in one of the two directions. */
function isLost(peer: PeerRecord): boolean {
  return !peer.hasBothDirections || peer.liveness.state === 'silent'
}
