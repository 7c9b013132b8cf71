// Decides which peers to connect to, at which endpoint, and what to do when a dial fails.
// Spec: harmony.md 2.6 to 2.16, 5.7 and 7.1.

import { parseEndpoint } from '../../base/endpoints.ts'
import { NEVER } from '../../base/time.ts'
import { isDeviceUuid } from '../../devices/device.ts'
import { DIAL, jitterOf } from '../dialling/dial-scheduler.ts'
import type { Outcome } from '../peer/address-book.ts'
import { isQuiet, sweepIntervalMs } from '../peer/liveness.ts'
import type { ReportedNode, UnreachableCode } from '../peer/peer-record.ts'
import { PeerRecord, type Source } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { forget } from './peer-cleanup.ts'
import { startProbe } from './probe-rules.ts'
import { closeForRenewal } from './quiet-peer-pings.ts'
import { notesFor } from './session-notes.ts'

/** Why a dial failed. */
export interface DialFailure {
  readonly reason: string
  readonly code?: UnreachableCode | undefined
  /** Whether the machine answers, but the peer does not listen there. */
  readonly nobodyListens?: boolean
  /**
   * Whether the other side closed the connection during the handshake, as a forwarded port does if
   * nobody listens behind it.
   */
  readonly isEarly?: boolean
  /** Whether the peer answers but does not know the session. */
  readonly isForgotten?: boolean
}

/**
 * When a peer's HELLO arrives, our dial to it is restarted if it has already taken this much longer
 * than recent dials.
 */
const UNANSWERED_MS = 1_000
/** Time between two dials to a present peer if nobody listens at its endpoint. */
const ABSENT_WAIT_MS = 250
/** Time between two dials to a present peer once several dials have not found it. */
const MISSING_WAIT_MS = 500
/**
 * The same, for a peer that is kept only because it may have moved. Each reboot of a machine leaves
 * such a peer, and each dial costs the new node there a handshake.
 */
const MOVED_WAIT_MS = 2_000
/**
 * How long a missing peer is kept at most without a sign of life, so that long timeouts do not hide
 * a crash.
 */
const MISSING_MS_MAX = 3_000
/** If gossip has not reported a node for this long, its gossip entry is assumed to have expired. */
const UNREPORTED_MS = 3_000

/**
 * Adds a node.
 * @returns undefined if there are too many.
 */
export function addPeer(state: PeerMachineState, node: ReportedNode): PeerRecord | undefined {
  const { peers, dials, now } = state
  const { uuid, endpoint, source } = node
  if (peers.size >= state.options.limits.peersMax && !evictStranger(state, source, endpoint)) {
    state.count('peers-limit')
    return undefined
  }

  const peer = new PeerRecord(node, state.mailboxLimiter.create(), now)
  peers.set(uuid, peer)
  if (source === 'seed') state.seedCount++
  state.evictionCandidates.handleDiscovered(peer)
  sweepLater(state)
  dials.waitFirst(peer)
  state.trace({ type: 'discovered', uuid, endpoint, reason: source })
  return peer
}

/** Starts the regular checks of peers, if they are not running. */
export function sweepLater(state: PeerMachineState): void {
  if (state.sweepAt !== Number.POSITIVE_INFINITY) return
  const { options, now } = state
  state.sweepAt = now + Math.ceil(sweepIntervalMs(options) * (1 - jitterOf(options.uuid)))
}

/** Dials a peer when the dial scheduler says that it is due. */
export function dial(state: PeerMachineState, peer: PeerRecord): void {
  const { connections, dials, refusals, now } = state
  if (peer.isUp && !closeForRenewal(state, peer)) {
    dials.remove(peer)
    return
  }

  const owner = connections.ownerOf(peer.endpoint)
  if (inheritConnection(state, peer)) return
  if (owner !== undefined && !yieldsEndpoint(state, owner, peer)) {
    if (!peer.isSeed) waitForEndpoint(state, peer, owner)
    else if (owner.present) forget(state, peer, 'its node is a peer', owner.uuid)
    else forget(state, peer, 'another node is dialled there')
    return
  }

  if (!peer.isSeed && !peer.present) {
    const until = dials.vacantUntil(peer)
    const refusal = refusals.at(peer.endpoint, now)
    if (refusal !== undefined) markUnreachable(state, peer, refusal)
    const dialAt = Math.max(until, refusal?.until ?? until)
    if (now < dialAt) {
      dials.waitUntil(peer, dialAt)
      return
    }
  }

  const late = dials.begin(peer)
  if (late !== undefined) {
    const reason = 'its inbox did not answer while other peers were waiting'
    state.connections.closeOutbound(late, reason)
    handleDialFailure(state, late, { reason })
  }
  begin(state, peer)
}

function begin(state: PeerMachineState, peer: PeerRecord): void {
  const connection = state.connections.dial(peer)
  const { endpoint, uuid, resumption, mailbox } = peer
  const { resendable } = mailbox
  const notes = notesFor(state, peer)
  const continues = resendable && { resendable, received: resumption.received, ...notes }
  state.effects.push({ type: 'dial', connection, endpoint, continues })
  state.trace({ type: 'dial', uuid, endpoint })
}

/** A dial to a peer failed, or the connection broke before the peer entered. */
export function handleDialFailure(
  state: PeerMachineState,
  peer: PeerRecord,
  failure: DialFailure,
): void {
  const { reason } = failure
  const outcome = outcomeOf(state, peer, failure)
  state.count('dial-failed')
  state.trace({ type: 'dial-failed', uuid: peer.uuid, endpoint: peer.endpoint, reason })

  if (peer.present) {
    if (peer.addressBook.handleOutcome(outcome, state.now, { isPresent: true }))
      handleAbsence(state, peer, failure)
    else state.dials.retry(peer)
    return
  }
  if (peer.isSeed) {
    forget(state, peer, reason)
    return
  }

  markUnreachable(state, peer, failure)
  state.probes.withdraw(peer)
  state.change(peer, 'lose-ours')

  // Forget an overdue peer now: it was kept only because this dial could still have succeeded
  // (harmony.md 6.3).
  const isOverdue = state.now - peer.sinceAt >= state.options.expiredTimeoutMs
  if (isOverdue || (failure.nobodyListens && isOldGossip(state, peer))) {
    forget(state, peer, reason)
    return
  }

  peer.addressBook.handleOutcome(outcome, state.now)
  state.dials.retry(peer)
}

/**
 * Whether a peer is known only from a gossip entry that seems to have expired. Live entries are
 * reported every second (gossip.md 5.3).
 */
function isOldGossip(
  { now }: PeerMachineState,
  { source, hasEverSentHello, reportedAt }: PeerRecord,
): boolean {
  return source === 'gossip' && !hasEverSentHello && now - reportedAt >= UNREPORTED_MS
}

function outcomeOf(
  state: PeerMachineState,
  peer: PeerRecord,
  { nobodyListens, isEarly, isForgotten }: DialFailure,
): Outcome {
  if (isForgotten) return mayLackHello(state, peer) ? 'failed' : 'forgotten'
  return nobodyListens || (isEarly && peer.liveness.state !== 'entered') ? 'absent' : 'failed'
}

/**
 * Whether the peer may not have read our HELLO yet, because we sent it over the peer's own
 * connection. If so, it is no error that its inbox does not know the session: the peer's next dial
 * resumes it. If that dial does not come in time, the peer has forgotten this node
 * (harmony.md 5.7).
 */
function mayLackHello(
  { now, options }: PeerMachineState,
  { addressBook, mailbox, outbound }: PeerRecord,
): boolean {
  const isRecent = 'downAt' in outbound && now - outbound.downAt < options.expiredTimeoutMs / 2
  return isRecent && addressBook.hasShared && mailbox.resendable?.confirmed === 0
}

/**
 * Handles a present peer that is not at its endpoint. With other evidence that it is gone, its
 * session ends now, not in endIfGone().
 */
function handleAbsence(state: PeerMachineState, peer: PeerRecord, failure: DialFailure): void {
  const { reason, isForgotten, nobodyListens } = failure
  const cause = state.probes.about(peer)?.cause ?? 'link'
  const isMissing = peer.addressBook.missingSince !== undefined
  // A handshake that was closed early (no `nobodyListens`) is evidence too, because it gets here
  // only if the peer is already evasive.
  const isExpected = cause === 'goodbye' || cause === 'restart' || !nobodyListens
  if (isMissing && (isForgotten || (isExpected && peer.inboundId === undefined))) {
    state.end(peer, { cause, reason })
  } else if (!endIfGone(state, peer)) {
    if (isMissing) state.missing.add(peer)
    state.dials.waitUntil(peer, state.now + redialWaitMs(state, peer))
  }
}

function redialWaitMs({ now }: PeerMachineState, { addressBook, liveness }: PeerRecord): number {
  const { missingSince } = addressBook
  if (missingSince === undefined) return ABSENT_WAIT_MS
  const missingMs = now - Math.max(missingSince, liveness.lastAt)
  return missingMs < MISSING_MS_MAX ? MISSING_WAIT_MS : MOVED_WAIT_MS
}

/**
 * Ends the session with a peer that has been missing for a while without a sign of life. A firewall
 * that resets connections, or a machine that has got the address of the peer, looks like a crash at
 * first (harmony.md 5.7).
 */
export function endIfGone(state: PeerMachineState, peer: PeerRecord): boolean {
  const { missingSince } = peer.addressBook
  if (missingSince === undefined || peer.inboundId !== undefined) return false
  const { options, now } = state
  const { lastAt } = peer.liveness
  // A program that ends closes its connections. A peer whose connections were only reset, or fell
  // silent, may have left the network, and another machine may have got its address.
  const mayHaveMoved = peer.closedAt < lastAt && state.isRemote(peer)
  const ms = now - Math.max(missingSince, lastAt)
  const isOverdue = !mayHaveMoved && (ms >= MISSING_MS_MAX || isQuiet(ms, options))
  if (!isOverdue && !hasSuccessor(state, peer, mayHaveMoved)) return false
  state.end(peer, { cause: 'link', reason: 'it no longer listens at its endpoint' })
  return true
}

/**
 * Whether a new node has entered from a peer's machine since that peer was lost. If so, no firewall
 * explains the loss.
 * @param needsName whether it also needs the peer's name, because the address proves nothing.
 */
function hasSuccessor(
  { peers }: PeerMachineState,
  { outbound, liveness, addressBook, name }: PeerRecord,
  needsName: boolean,
): boolean {
  const lostAt = Math.max('downAt' in outbound ? outbound.downAt : NEVER, liveness.lastAt)
  for (const other of peers.values()) {
    const isNew = other.present && other.sinceAt > lostAt && (!needsName || other.name === name)
    if (isNew && other.addressBook.reportedBy === addressBook.reportedBy) return true
  }
  return false
}

/** Dials a peer at the endpoint that was reported last. */
export function redialElsewhere(state: PeerMachineState, peer: PeerRecord): void {
  peer.addressBook.handleOutcome('moved', state.now)
  peer.backoff.hasTimedOut = false
  state.dials.retrySoon(peer)
}

/** Ends a dial or connection. The peer is dialled again later. */
export function abortOutbound(state: PeerMachineState, peer: PeerRecord, reason: string): void {
  state.connections.closeOutbound(peer, reason)
  state.probes.withdraw(peer)
  // The session with a present peer continues without connections.
  if (!peer.present) state.change(peer, 'lose-ours')
}

/** Whether a dial has had no answer for so long that the peer is probably not there. */
export function isUnanswered(
  { now, roundTrips }: PeerMachineState,
  { outbound, backoff }: PeerRecord,
): boolean {
  const travelMs = DIAL.roundTripCount * roundTrips.longestMs
  return outbound.state === 'dialling' && now - backoff.dialledAt >= UNANSWERED_MS + travelMs
}

/** Whether a peer's inbound connection comes from the host in its endpoint. */
export function connectsFromItsEndpoint({ inboundId, addressBook, endpoint }: PeerRecord): boolean {
  return inboundId !== undefined && addressBook.isOnReporterHost(endpoint)
}

/** Records why a peer cannot enter. */
export function markUnreachable(
  state: PeerMachineState,
  peer: PeerRecord,
  { reason, code, isEarly }: DialFailure,
): void {
  if (peer.present || !peer.handleUnreachable(reason, isEarly ? 'handshake-lost' : code)) return
  const { uuid, endpoint } = peer
  state.trace({ type: 'unreachable', uuid, endpoint, reason })
  state.evictionCandidates.handleUnreachable(peer)
}

/**
 * Hands our connection over from one peer record to another with the same endpoint. We dialled the
 * other peer there, and the inbox got our HELLO without identifying itself. Now this peer sends a
 * HELLO from that endpoint, so the connection leads to it. A second HELLO would make the peer
 * restart its session (harmony.md 2.15).
 */
export function inheritConnection(state: PeerMachineState, peer: PeerRecord): boolean {
  const owner = state.connections.ownerOf(peer.endpoint)
  if (owner === undefined || !connectsFromItsEndpoint(peer) || !isUnclaimed(owner)) return false
  // That connection is not authenticated with a device key (device.md 4.5).
  if (isDeviceUuid(peer.uuid)) return false
  if (owner.mailbox.waiting.messages + peer.mailbox.waiting.messages > 0) return false
  state.connections.handOver(owner, peer)
  peer.inheritHello(owner)
  handleDialFailure(state, owner, { reason: 'another peer sent a HELLO from its endpoint' })
  state.change(peer, 'send-hello')
  return true
}

/**
 * Whether we sent our HELLO to this peer's endpoint, but the inbox there never identified itself.
 */
function isUnclaimed({ session, outbound, hasNamedInbox, isSeed }: PeerRecord): boolean {
  return session === 'hello-sent' && outbound.state === 'own' && !hasNamedInbox && !isSeed
}

/**
 * Takes an endpoint from its `owner` for `peer`, and returns whether it did. That happens if the
 * HELLO of `peer` came from that host, and the owner has sent no HELLO or does not answer a dial.
 * An unverified owner also yields to a present peer, because it may exist only because of a corrupt
 * beacon (harmony.md 2.10).
 */
function yieldsEndpoint(state: PeerMachineState, owner: PeerRecord, peer: PeerRecord): boolean {
  const isAbsent = owner.inboundId === undefined || isUnanswered(state, owner)
  const isAtItsEndpoint =
    connectsFromItsEndpoint(peer) || (peer.present && !owner.hasEverSentHello && !owner.isUp)
  if (!isAtItsEndpoint || owner.present || !isAbsent) return false
  const reason = 'another peer sent a HELLO from its endpoint'
  state.connections.closeOutbound(owner, reason)
  handleDialFailure(state, owner, { reason })
  return true
}

/**
 * A second connection to an inbox would replace the first, so first probe the peer that owns the
 * endpoint (harmony.md 2.10).
 */
function waitForEndpoint(state: PeerMachineState, peer: PeerRecord, owner: PeerRecord): void {
  state.count('endpoint-taken')
  const reason = 'another peer is at its endpoint'
  if (peer.present && owner.isUp && owner.hasNamedInbox) {
    // The inbox identified itself as `owner`, so `peer` does not listen at this endpoint.
    handleDialFailure(state, peer, { reason, nobodyListens: true })
    return
  }
  markUnreachable(state, peer, { reason, code: 'endpoint-taken' })
  peer.addressBook.handleOutcome('taken', state.now)
  // Probe a present owner only if this peer was heard after the owner got the endpoint.
  const isNews =
    peer.inboundId !== undefined ||
    peer.liveness.beaconAt >= Math.max(owner.sinceAt, owner.liveness.heardAt)
  if (isNews || !owner.present) startProbe(state, owner, 'expired')
  if (state.probes.isProbed(owner)) {
    state.dials.waitUntil(peer, state.probes.about(owner)?.until ?? state.now)
  } else {
    state.dials.retry(peer)
  }
}

/**
 * Evicts a peer that never entered to free a slot, because anybody can invent nodes
 * (harmony.md 7.1).
 */
function evictStranger(state: PeerMachineState, source: Source, endpoint: string): boolean {
  const reporter = parseEndpoint(endpoint)?.host ?? ''
  const isUnreliable = state.dials.isUnreliable(source)
  const evicted = state.evictionCandidates.chooseEviction({ source, reporter, isUnreliable })
  if (evicted === undefined) return false
  state.count('stranger-evicted')
  forget(state, evicted, 'it never entered, and a new peer needed its place')
  return true
}
