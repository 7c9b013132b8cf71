// Failure detection for peers: handles beacons, silence, and unanswered probes.
// Spec: harmony.md 4.4 to 4.6, 4.11, 4.12, 5.3 to 5.6, 5.16 and 6.3.

import { NEVER } from '../../base/time.ts'
import { classifySilence, graceMs, handshakeMs, sweepIntervalMs } from '../peer/liveness.ts'
import type { PeerRecord, ReportedNode } from '../peer/peer-record.ts'
import type { Mark } from '../peer/written-messages.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { requestZreConfirmation, sendZrePing } from '../sending/outgoing-messages.ts'
import { checkQueue } from '../sending/wait-reason.ts'
import { checkGreeted, shareIfOneWay } from './connection-sharing.ts'
import {
  abortOutbound,
  addPeer,
  endIfGone,
  handleDialFailure,
  isUnanswered,
  markUnreachable,
  redialElsewhere,
} from './dial-rules.ts'
import { pingIdlePeers } from './idle-pings.ts'
import { requestHeartbeatLists } from './indirect-heartbeats.ts'
import { closePending, forget } from './peer-cleanup.ts'
import { handleAnswer, startProbe } from './probe-rules.ts'
import { isLate, planPings, reconnectSilent, renew, renewStalled } from './quiet-peer-pings.ts'

/** How long a dial may take on a busy machine before the peer is forgotten (harmony.md 6.3). */
const DIAL_TIMEOUT_MS = 15_000
/**
 * Data in the last second also counts as an answer, because a large message may delay the answer.
 */
const ACTIVE_MS = 1_000
const NO_HELLO =
  'we are connected to it, but its HELLO never came: check that it can reach our inbox'

/** A node was reported at an endpoint. A beacon is also a sign of life. */
export function handleReport(state: PeerMachineState, report: ReportedNode): void {
  const peer = state.peers.get(report.uuid)
  if (peer === undefined) {
    addPeer(state, report)
    return
  }
  peer.handleReport(state.now)
  if (peer.addressBook.has(report.endpoint)) handleKnownEndpoint(state, peer, report)
  else handleNewEndpoint(state, peer, report.endpoint)
}

function handleKnownEndpoint(
  state: PeerMachineState,
  peer: PeerRecord,
  { endpoint, source }: ReportedNode,
): void {
  // A gossip hub may not have heard from the peer for a long time (gossip.md 5.2).
  if (source === 'gossip') return

  const { now, dials } = state
  if (endpoint === peer.endpoint) {
    peer.addressBook.handleHere(now)
  } else if (peer.present) {
    // While the peer has to answer a probe, a beacon from another endpoint is no sign of life.
    if (state.probes.isProbed(peer)) return
    if (peer.outbound.state === 'shared') {
      peer.addressBook.handleReport(endpoint)
      peer.addressBook.follow(now)
    } else if (peer.addressBook.handleElsewhere(peer.liveness.heardAt, now)) {
      handleNewEndpoint(state, peer, endpoint)
      return
    }
  }

  // Ignore beacons from an endpoint that did not recognize our session: the node there is not the
  // peer, or has forgotten us.
  const isDenied = peer.present && peer.addressBook.isDenied(endpoint)
  if (!isDenied) peer.liveness.handleBeacon(state.options, now)
  if (!peer.isUp) {
    peer.addressBook.handleReport(endpoint)
    if (!peer.present) followMoveAfterHello(state, peer, endpoint)
    else if (endpoint !== peer.endpoint) follow(state, peer)
  }
  dials.hurry(peer)
}

/**
 * A peer was reported at a new endpoint. It is asked at the known one first, and dialled at the new
 * one if it does not answer.
 */
function handleNewEndpoint(state: PeerMachineState, peer: PeerRecord, endpoint: string): void {
  state.count('endpoint-changed')
  if (peer.present) {
    peer.addressBook.handleReport(endpoint)
    if (peer.outbound.state === 'shared') peer.addressBook.follow(state.now)
    if (peer.isUp || !peer.resumable) startProbe(state, peer, 'link')
    else follow(state, peer)
    return
  }
  // Once the peer has sent a HELLO, its endpoint takes precedence, so accept only reports on the
  // same host.
  if (!peer.hasValidHello || peer.addressBook.isOnReporterHost(endpoint))
    peer.addressBook.handleReport(endpoint)
  if (peer.hasValidHello) followMoveAfterHello(state, peer, endpoint)
  else startProbe(state, peer, 'expired')
}

/**
 * A resumable peer without a connection was reported at another endpoint. It is dialled there,
 * unless the present dial may still succeed.
 */
function follow(state: PeerMachineState, peer: PeerRecord): void {
  if (peer.outbound.state === 'dialling' && !isUnanswered(state, peer)) return
  state.connections.closeOutbound(peer, 'it was reported at another endpoint')
  redialElsewhere(state, peer)
}

/**
 * A peer has moved since its HELLO: the endpoint of the HELLO does not answer, and its beacons come
 * from the host that sent the HELLO.
 */
function followMoveAfterHello(state: PeerMachineState, peer: PeerRecord, endpoint: string): void {
  const isNews =
    peer.hasValidHello && endpoint !== peer.endpoint && peer.addressBook.isOnReporterHost(endpoint)
  if (!isNews || !isUnanswered(state, peer)) return
  abortOutbound(state, peer, 'no answer from the endpoint in its HELLO')
  redialElsewhere(state, peer)
}

/**
 * The library of a foreign peer has confirmed our messages up to `mark`. That says nothing about
 * its program, which only a ZRE PING reaches. But while that PING waits in our own queue, the
 * program has had no chance to answer (harmony.md 4.17).
 */
export function handleForeignConfirmation(
  state: PeerMachineState,
  peer: PeerRecord,
  mark: Mark,
): void {
  const { mailbox, liveness } = peer
  // A PING that was only sent after seconds of silence would be too late on such a link.
  if (mailbox.estimate?.isQueued) requestZreConfirmation(state, peer)
  if (mark.aheadBytes && mailbox.isPingBehind(mark)) liveness.handleData(state.now)
}

/** Checks all peers. Called at regular intervals. */
export function sweep(state: PeerMachineState): void {
  const { now, options, pendingConnections, dials, peers } = state
  for (const pending of pendingConnections.late(now)) {
    state.count('hello-timeout')
    closePending(state, pending, `no HELLO within ${handshakeMs(options)} ms`)
    pendingConnections.interrupt(pending, now + options.expiredTimeoutMs)
  }

  dials.sweep()
  state.stalledSessions.sweep()

  const quiet: PeerRecord[] = []
  const stalled: PeerRecord[] = []
  for (const peer of peers.values()) {
    if (peer.mailbox.inFlight.bytes > 0) checkQueue(state, peer)
    if (peer.present && peer.isUp && watchConnection(state, peer) === 'stalled') stalled.push(peer)
    if (!peer.present) watchAbsent(state, peer)
    else if (watch(state, peer) === 'quiet') quiet.push(peer)
    shareIfOneWay(state, peer)
  }

  renewStalled(state, stalled)
  planPings(state, quiet)
  if (quiet.some((peer) => isLate(state, peer))) reconnectSilent(state)
  requestHeartbeatLists(state)
  if (!state.quietPeers.suspectsOwnLink) pingIdlePeers(state)

  state.sweepAt =
    peers.size === 0 && pendingConnections.idle ? NEVER : now + sweepIntervalMs(options)
}

/**
 * Checks whether our connection to a peer has stalled. Beacons only show that the peer is running
 * (harmony.md 4.12 and 5.16).
 */
function watchConnection(state: PeerMachineState, peer: PeerRecord): 'stalled' | undefined {
  const { now, options } = state
  const { liveness, mailbox } = peer
  if (peer.backoff.handleConnected(now)) state.refusals.forget(peer.endpoint)
  if (!peer.resumable) return undefined
  const request = state.confirmations.requestTo(peer)
  if (request === undefined) {
    if (peer.detectsDeadConnections) liveness.trustBeacons(options, now)
    return undefined
  }
  const isIdle = mailbox.waiting.messages + mailbox.unconfirmed === 0
  if (isIdle && liveness.isBackSince(request.at, options, now)) return undefined
  const moreMs = graceMs(request.progressAt - request.at, options)
  return liveness.isStalled(request.progressAt, options, now - moreMs) ? 'stalled' : undefined
}

/** @returns `quiet` if the peer has not expired, but has to be pinged. */
function watch(state: PeerMachineState, peer: PeerRecord): 'quiet' | undefined {
  const { now, options } = state
  if (!peer.isUp && endIfGone(state, peer)) return undefined
  const ms = peer.liveness.silenceMs(options, now)
  const silence = classifySilence(ms, options)
  if (silence === 'none') {
    if (!peer.detectsDeadConnections) sendKeepalive(state, peer)
    return undefined
  }
  if (silence === 'expired' && !hasOutageGrace(state, ms)) {
    state.end(peer, { cause: 'expired', reason: `nothing came for ${Math.round(ms)} ms` })
    return undefined
  }
  if (!peer.detectsDeadConnections) sendZrePing(state, peer)
  if (isUnasked(state, peer)) return 'quiet'
  for (
    let type = peer.liveness.advanceState(silence);
    type;
    type = peer.liveness.advanceState(silence)
  ) {
    state.effects.push({ type, peer: peer.view() })
  }
  return 'quiet'
}

/**
 * After a network outage, peers get extra time before they expire, but at most twice the timeout in
 * all (harmony.md 4.16).
 */
function hasOutageGrace(
  { now, options, quietPeers }: PeerMachineState,
  silenceMs: number,
): boolean {
  const { expiredTimeoutMs } = options
  return now - quietPeers.backAt < expiredTimeoutMs / 2 && silenceMs < 2 * expiredTimeoutMs
}

/**
 * Whether a peer has had no chance to answer a PING yet, while this node's own link may still work
 * (harmony.md 4.14).
 */
function isUnasked(state: PeerMachineState, peer: PeerRecord): boolean {
  const { confirmations, quietPeers, roundTrips, options, now } = state
  if (!peer.detectsDeadConnections || quietPeers.isCutOff) return false
  // The last round trip to the peer may have included an outage.
  const travelMs = Math.min(peer.liveness.travelMs, roundTrips.longestMs)
  return now - (confirmations.requestTo(peer)?.at ?? now) < sweepIntervalMs(options) / 2 + travelMs
}

/**
 * Sends a keepalive to a peer that is sending a long message over a slow network, and so gets no
 * answer until that has arrived. This has to be a ZMTP PING, because a ZRE PING means that this
 * node does not hear the peer.
 */
function sendKeepalive(state: PeerMachineState, peer: PeerRecord): void {
  if (!peer.liveness.takeKeepalive(state.options, state.now)) return
  const { outboundId: connection, canAnswerPing } = peer
  if (connection !== undefined && canAnswerPing)
    state.effects.push({ type: 'zmtp-ping', connection })
}

/** Marks a peer that has not entered as unreachable after a while, and forgets it later. */
function watchAbsent(state: PeerMachineState, peer: PeerRecord): void {
  if (state.dials.isHeldBack(peer)) return
  const { evasiveTimeoutMs, expiredTimeoutMs } = state.options
  const ageMs = state.now - peer.sinceAt
  if (ageMs >= evasiveTimeoutMs && peer.unreachable === undefined) {
    const reason = peer.session === 'hello-sent' ? NO_HELLO : 'no answer from its inbox'
    markUnreachable(state, peer, { reason })
  }
  if (peer.session === 'hello-sent') checkGreeted(state, peer)
  // Keep the peer while a dial is within its timeout, because the dial may still succeed, and the
  // peer may then see us enter.
  const isDialled =
    peer.outbound.state === 'dialling' && state.now - peer.backoff.dialledAt < DIAL_TIMEOUT_MS
  if (ageMs >= expiredTimeoutMs && !isDialled) forget(state, peer, peer.unreachable ?? '')
}

/** A peer has not answered in time. */
export function handleNoAnswer(state: PeerMachineState, peer: PeerRecord): void {
  const probe = state.probes.about(peer)
  if (probe === undefined) return

  const { cause, newcomer, isReplaced } = probe
  const isActive = peer.hasBothDirections && state.now - peer.liveness.heardAt < ACTIVE_MS
  if (peer.session === 'hello-sent') {
    state.probes.withdraw(peer)
    state.connections.closeOutbound(peer, NO_HELLO)
    handleDialFailure(state, peer, { reason: NO_HELLO })
  } else if (peer.resumable && newcomer === undefined && !isReplaced) {
    state.probes.withdraw(peer)
    // The probe went over our connection. The peer's own connection may still work.
    if (peer.isUp && (!isActive || cause === 'link'))
      renew(state, peer, isActive ? 'probe' : 'both', 'it did not answer in time')
  } else if (isActive) {
    handleAnswer(state, peer)
  } else {
    const reason = peer.hasBothDirections
      ? 'it did not answer in time'
      : 'its connection did not come back'
    const isElsewhere = cause === 'link' && peer.hasBothDirections

    // Keep our connection if a resumable peer sent a new HELLO but answered over that unshared
    // connection, because it still knows us.
    const isOurs = peer.outbound.state === 'own' && peer.outboundId !== peer.inboundId
    const isAnswered = isOurs && state.confirmations.requestTo(peer) === undefined
    const keepsOutbound = peer.resumable && newcomer !== undefined && isAnswered
    state.end(peer, { cause, reason, isElsewhere, keepsOutbound })
  }
}
