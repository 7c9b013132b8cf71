// Failure detection for peers: handles beacons, silence, and unanswered probes.
// Spec: harmony.md 4.4 to 4.6, 4.11, 4.12, 5.3 to 5.6, 5.16 and 6.3.

import type { Uuid } from '../base/bytes.ts'
import { NEVER } from '../base/time.ts'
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
import { callRolls } from './indirect-heartbeats.ts'
import { classifySilence, graceMs, handshakeMs, sweepIntervalMs } from './liveness.ts'
import { ping } from './outgoing-messages.ts'
import { closePending, forget } from './peer-cleanup.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord, Source } from './peer-record.ts'
import { handleAnswer, startProbe } from './probe-rules.ts'
import { isLate, planPings, reconnectSilent, renew, renewStalled } from './quiet-peer-pings.ts'

/** How long a dial may take on a busy machine before the peer is forgotten (harmony.md 6.3). */
const DIAL_TIMEOUT_MS = 15_000
/** Data in the last second also counts as an answer, because a large message may delay the answer. */
const ACTIVE_MS = 1_000
const NO_HELLO =
  'we are connected to it, but its HELLO never came: check that it can reach our inbox'

interface Report {
  readonly uuid: Uuid
  readonly endpoint: string
  readonly source: Source
}

/** A node was reported at an endpoint. A beacon is also a sign of life. */
export function handleReport(core: Core, report: Report): void {
  const peer = core.peers.get(report.uuid)
  if (peer === undefined) {
    addPeer(core, report)
    return
  }
  peer.handleReport(core.now)
  if (peer.addressBook.has(report.endpoint)) handleKnownEndpoint(core, peer, report)
  else handleNewEndpoint(core, peer, report.endpoint)
}

function handleKnownEndpoint(core: Core, peer: PeerRecord, { endpoint, source }: Report): void {
  // A gossip hub may not have heard from the peer for a long time (gossip.md 5.2).
  if (source === 'gossip') return

  const { now, dials } = core
  if (endpoint === peer.endpoint) {
    peer.addressBook.handleHere(now)
  } else if (peer.present) {
    // While the peer has to answer a probe, a beacon from another endpoint is no sign of life.
    if (core.probes.isProbed(peer)) return
    if (peer.link.state === 'shared') {
      peer.addressBook.handleReport(endpoint)
      peer.addressBook.follow(now)
    } else if (peer.addressBook.handleElsewhere(peer.liveness.heardAt, now)) {
      handleNewEndpoint(core, peer, endpoint)
      return
    }
  }

  // Ignore beacons from an endpoint that did not recognize our session: the node there is not the peer, or has forgotten us.
  const isDenied = peer.present && peer.addressBook.isDenied(endpoint)
  if (!isDenied) peer.liveness.handleBeacon(core.options, now)
  if (!peer.isUp) {
    peer.addressBook.handleReport(endpoint)
    if (!peer.present) followMoveAfterHello(core, peer, endpoint)
    else if (endpoint !== peer.endpoint) follow(core, peer)
  }
  dials.hurry(peer)
}

/**
 * A peer was reported at a new endpoint. It is asked at the known one first, and dialled at the new one if it does not answer.
 */
function handleNewEndpoint(core: Core, peer: PeerRecord, endpoint: string): void {
  core.count('endpoint-changed')
  if (peer.present) {
    peer.addressBook.handleReport(endpoint)
    if (peer.link.state === 'shared') peer.addressBook.follow(core.now)
    if (peer.isUp || !peer.resumable) startProbe(core, peer, 'link')
    else follow(core, peer)
    return
  }
  // Once the peer has sent a HELLO, its endpoint takes precedence, so accept only reports on the same host.
  if (!peer.heard || peer.addressBook.isOnReporterHost(endpoint))
    peer.addressBook.handleReport(endpoint)
  if (peer.heard) followMoveAfterHello(core, peer, endpoint)
  else startProbe(core, peer, 'expired')
}

/**
 * A resumable peer without a connection was reported at another endpoint. It is dialled there, unless the present dial may still
 * succeed.
 */
function follow(core: Core, peer: PeerRecord): void {
  if (peer.link.state === 'dialling' && !isUnanswered(core, peer)) return
  core.connections.closeOutbound(peer, 'it was reported at another endpoint')
  redialElsewhere(core, peer)
}

/**
 * A peer has moved since its HELLO: the endpoint of the HELLO does not answer, and its beacons come from the host that sent the
 * HELLO.
 */
function followMoveAfterHello(core: Core, peer: PeerRecord, endpoint: string): void {
  const isNews =
    peer.heard && endpoint !== peer.endpoint && peer.addressBook.isOnReporterHost(endpoint)
  if (!isNews || !isUnanswered(core, peer)) return
  abortOutbound(core, peer, 'no answer from the endpoint in its HELLO')
  redialElsewhere(core, peer)
}

/** Checks all peers. Called at regular intervals. */
export function sweep(core: Core): void {
  const { now, options, pendingConnections, dials, peers } = core
  for (const pending of pendingConnections.late(now)) {
    core.count('hello-timeout')
    closePending(core, pending, `no HELLO within ${handshakeMs(options)} ms`)
    pendingConnections.interrupt(pending, now + options.expiredTimeoutMs)
  }

  dials.sweep()
  core.jams.sweep()

  const quiet: PeerRecord[] = []
  const stalled: PeerRecord[] = []
  for (const peer of peers.values()) {
    if (peer.present && peer.isUp && watchLink(core, peer) === 'stalled') stalled.push(peer)
    if (!peer.present) watchAbsent(core, peer)
    else if (watch(core, peer) === 'quiet') quiet.push(peer)
    shareIfOneWay(core, peer)
  }

  renewStalled(core, stalled)
  planPings(core, quiet)
  if (quiet.some((peer) => isLate(core, peer))) reconnectSilent(core)
  callRolls(core)
  if (!core.suspects.isDeaf) pingIdlePeers(core)

  core.sweepAt =
    peers.size === 0 && pendingConnections.idle ? NEVER : now + sweepIntervalMs(options)
}

/** Checks whether our connection to a peer has stalled. Beacons only show that the peer is running (harmony.md 4.12 and 5.16). */
function watchLink(core: Core, peer: PeerRecord): 'stalled' | undefined {
  const { now, options } = core
  const { liveness, mailbox } = peer
  if (peer.backoff.handleConnected(now)) core.refusals.forget(peer.endpoint)
  if (!peer.resumption.reportsProgress) return undefined
  const request = core.confirmations.requestTo(peer)
  if (request === undefined) {
    if (peer.detectsDeadLinks) liveness.trustBeacons(options, now)
    return undefined
  }
  const isIdle = mailbox.waiting.messages + mailbox.unconfirmed === 0
  if (isIdle && liveness.isBackSince(request.at, options, now)) return undefined
  const moreMs = graceMs(request.progressAt - request.at, options)
  return liveness.isStalled(request.progressAt, options, now - moreMs) ? 'stalled' : undefined
}

/** @returns `quiet` if the peer has not expired, but has to be pinged. */
function watch(core: Core, peer: PeerRecord): 'quiet' | undefined {
  const { now, options } = core
  if (!peer.isUp && endIfGone(core, peer)) return undefined
  const ms = peer.liveness.silenceMs(options, now)
  const silence = classifySilence(ms, options)
  if (silence === 'none') {
    if (!peer.detectsDeadLinks) sendKeepalive(core, peer)
    return undefined
  }
  if (silence === 'expired' && !hasOutageGrace(core, ms)) {
    core.end(peer, { cause: 'expired', reason: `nothing came for ${Math.round(ms)} ms` })
    return undefined
  }
  if (!peer.detectsDeadLinks) ping(core, peer)
  if (isUnasked(core, peer)) return 'quiet'
  for (let type = peer.liveness.fall(silence); type; type = peer.liveness.fall(silence)) {
    core.effects.push({ type, peer: peer.view() })
  }
  return 'quiet'
}

/** After a network outage, peers get extra time before they expire, but at most twice the timeout in all (harmony.md 4.16). */
function hasOutageGrace({ now, options, suspects }: Core, silenceMs: number): boolean {
  const { expiredTimeoutMs } = options
  return now - suspects.backAt < expiredTimeoutMs / 2 && silenceMs < 2 * expiredTimeoutMs
}

/** Whether a peer has had no chance to answer a PING yet, while this node's own link may still work (harmony.md 4.14). */
function isUnasked(core: Core, peer: PeerRecord): boolean {
  const { confirmations, suspects, roundTrips, options, now } = core
  if (!peer.detectsDeadLinks || suspects.isCutOff) return false
  // The last round trip to the peer may have included an outage.
  const travelMs = Math.min(peer.liveness.travelMs, roundTrips.longestMs)
  return now - (confirmations.requestTo(peer)?.at ?? now) < sweepIntervalMs(options) / 2 + travelMs
}

/**
 * Sends a keepalive to a peer that is sending a long message over a slow network, and so gets no answer until that has arrived. This has to
 * be a ZMTP PING, because a ZRE PING means that this node does not hear the peer.
 */
function sendKeepalive(core: Core, peer: PeerRecord): void {
  if (!peer.liveness.takeKeepalive(core.options, core.now)) return
  const { outbound: connection, answers } = peer
  if (connection !== undefined && answers) core.effects.push({ type: 'measure', connection })
}

/** Marks a peer that has not entered as unreachable after a while, and forgets it later. */
function watchAbsent(core: Core, peer: PeerRecord): void {
  if (core.dials.isHeldBack(peer)) return
  const { evasiveTimeoutMs, expiredTimeoutMs } = core.options
  const ageMs = core.now - peer.sinceAt
  if (ageMs >= evasiveTimeoutMs && peer.unreachable === undefined) {
    const reason = peer.contact === 'greeted' ? NO_HELLO : 'no answer from its inbox'
    markUnreachable(core, peer, reason)
  }
  if (peer.contact === 'greeted') checkGreeted(core, peer)
  // Keep the peer while a dial is within its timeout, because the dial may still succeed, and the peer may then see us enter.
  const isDialled =
    peer.link.state === 'dialling' && core.now - peer.backoff.dialledAt < DIAL_TIMEOUT_MS
  if (ageMs >= expiredTimeoutMs && !isDialled) forget(core, peer, peer.unreachable ?? '')
}

/** A peer has not answered in time. */
export function handleNoAnswer(core: Core, peer: PeerRecord): void {
  const probe = core.probes.about(peer)
  if (probe === undefined) return

  const { cause, newcomer, isReplaced } = probe
  const isActive = peer.whole && core.now - peer.liveness.heardAt < ACTIVE_MS
  if (peer.contact === 'greeted') {
    core.probes.withdraw(peer)
    core.connections.closeOutbound(peer, NO_HELLO)
    handleDialFailure(core, peer, { reason: NO_HELLO })
  } else if (peer.resumable && newcomer === undefined && !isReplaced) {
    core.probes.withdraw(peer)
    // The probe went over our connection. The peer's own connection may still work.
    if (peer.isUp && (!isActive || cause === 'link'))
      renew(core, peer, isActive ? 'probe' : 'both', 'it did not answer in time')
  } else if (isActive) {
    handleAnswer(core, peer)
  } else {
    const reason = peer.whole ? 'it did not answer in time' : 'its connection did not come back'
    const isElsewhere = cause === 'link' && peer.whole

    // Keep our connection if a resumable peer sent a new HELLO but answered over that unshared connection, because it still knows us.
    const isOurs = peer.link.state === 'own' && peer.outbound !== peer.inbound
    const isAnswered = isOurs && core.confirmations.requestTo(peer) === undefined
    const keepsOutbound = peer.resumable && newcomer !== undefined && isAnswered
    core.end(peer, { cause, reason, isElsewhere, keepsOutbound })
  }
}
