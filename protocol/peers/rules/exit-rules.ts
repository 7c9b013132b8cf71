// Handles connections that break, and sessions ("sessions") that end.
// Spec: harmony.md 5.2, 5.7, 5.9 and 6.

import { FORWARDED_GROUP } from '../../channels/channels.ts'
import type { ConnectionChange } from '../effects.ts'
import { ANSWER_TIMEOUT_MS } from '../liveness/probe-table.ts'
import type { ConnectionId, Outbound } from '../peer/connection-states.ts'
import type { ExitCause, PeerRecord } from '../peer/peer-record.ts'
import type { Ending, PeerMachineState } from '../peer-machine-state.ts'
import type { PendingConnection } from '../pending-connections.ts'
import { dropLatest } from '../sending/keep-latest.ts'
import { sendZmtpPing } from '../sending/outgoing-messages.ts'
import { handleDialFailure } from './dial-rules.ts'
import { discardMessages, forget } from './peer-cleanup.ts'
import { expectAnswer } from './probe-rules.ts'

/** How long to wait for the last messages of a peer after a connection broke. */
const LAST_MESSAGES_MS = 250
/**
 * How long to allow for nodes that react to our HELLO by closing their connection and sending a new
 * HELLO.
 */
const HELLO_AGAIN_MS = 1_500
/** A connection that breaks this soon after its dial counts as a failed dial. */
const SHORT_LIVED_MS = 50
/** The least time between two dials whose connections work for a moment, and then break. */
const REDIAL_MS = 250
/** The exit causes after which unsent messages stay queued, in case the peer comes back. */
const KEEPING: ReadonlySet<ExitCause> = new Set(['link', 'restart', 'sequence', 'stop'])

type Loss = ConnectionChange & { readonly type: 'lost' | 'refused' }

/** A connection of a peer is lost. */
export function handleLoss(
  state: PeerMachineState,
  peer: PeerRecord,
  connection: ConnectionId,
  loss: Loss,
): void {
  const { outbound } = peer
  state.connections.handleLoss(connection)
  if (loss.type === 'lost' && loss.isClosed) peer.handleClose(state.now)
  if (connection === outbound.connection) handleOutboundLoss(state, peer, outbound, loss)
  else handleInboundLoss(state, peer, loss)
}

/** Our connection to a peer is lost, or its dial failed. */
function handleOutboundLoss(
  state: PeerMachineState,
  peer: PeerRecord,
  { state: outboundState }: Outbound,
  loss: Loss,
): void {
  const { endpoint } = peer
  if (outboundState !== 'dialling' && peer.present && loss.type === 'refused') {
    state.end(peer, { cause: 'refused', reason: loss.reason })
  } else if (outboundState === 'dialling' || !peer.present) {
    if (loss.type === 'refused' && !peer.present) {
      state.refusals.add(endpoint, loss.reason, state.now, loss.code)
    }
    // A closed port may be a tunnel that restarts (harmony.md 5.20).
    const isForwarded = peer.present && peer.groups.has(FORWARDED_GROUP)
    handleDialFailure(state, peer, isForwarded ? { ...loss, nobodyListens: false } : loss)
    if (outboundState === 'dialling') state.dials.markVacant(endpoint, peer)
  } else if (peer.resumable) {
    state.trace({ type: 'link-lost', uuid: peer.uuid, reason: loss.reason })
    // A peer that closes each connection at once must not keep us busy.
    const { dialledAt } = peer.backoff
    if (state.now - dialledAt < SHORT_LIVED_MS) state.dials.retry(peer)
    else if (state.now - dialledAt < REDIAL_MS) state.dials.waitUntil(peer, dialledAt + REDIAL_MS)
    else state.dials.retrySoon(peer)
  } else if (peer.inboundId === undefined) {
    state.end(peer, { cause: causeOf(state, peer), reason: loss.reason })
  } else {
    expectAnswer(state, peer, { cause: causeOf(state, peer), ms: LAST_MESSAGES_MS })
  }
}

/** The connection that came from a peer is lost. */
function handleInboundLoss(state: PeerMachineState, peer: PeerRecord, loss: Loss): void {
  const { reason } = loss
  if (loss.type === 'refused') {
    state.count('peer-refused')
    state.end(peer, { cause: 'refused', reason })
  } else if (peer.resumable && peer.hasValidHello) {
    // The peer will connect again and report then which messages it has.
    state.trace({ type: 'link-lost', uuid: peer.uuid, reason })
    sendZmtpPing(state, peer)
  } else {
    const cause = causeOf(state, peer)
    const isAnswer = peer.isUp && state.now - peer.helloSentAt < HELLO_AGAIN_MS
    const keepsOutbound = !peer.present || (isAnswer && (cause === 'link' || cause === 'restart'))
    state.end(peer, { cause, reason, keepsOutbound })
  }
}

/**
 * If the peer was being probed, the lost connection counts as a failed probe, so the probe's cause
 * applies.
 */
function causeOf(state: PeerMachineState, peer: PeerRecord): ExitCause {
  return state.probes.about(peer)?.cause ?? 'link'
}

/**
 * Ends the session with a peer. The peer is dialled again, unless it said goodbye or was away for
 * too long.
 * @returns the pending connection, if any, that sent a HELLO with the same uuid and was waiting for
 *   this session to end.
 */
export function end(
  state: PeerMachineState,
  peer: PeerRecord,
  ending: Ending,
): PendingConnection | undefined {
  const { cause, reason, keepsOutbound = false } = ending
  state.trace({ type: 'drop', uuid: peer.uuid, endpoint: peer.endpoint, reason })

  const probe = state.probes.close(peer)
  const newcomer = probe?.newcomer
  const isReplaced = ending.isReplaced === true || probe?.isReplaced === true
  const wasPresent = peer.present
  state.discoveryProgress.unreached.keepHello(peer)

  // If our connection stays open, a resumable peer still reads everything written to it, so those
  // messages are not lost.
  const isRead = keepsOutbound && peer.resumable
  if (state.change(peer, keepsOutbound ? 'lose-theirs' : 'end')) {
    leave(state, peer, cause, { isReplaced, isRead })
  } else if (cause === 'limit') {
    discardMessages(state, peer)
  }

  if (!keepsOutbound) state.connections.closeOutbound(peer, reason)
  state.connections.closeInbound(peer, reason)
  // The timeout for forgetting an absent peer starts at its last sign of life, as it does for a
  // peer that expires.
  peer.reset(wasPresent ? peer.liveness.lastAt : peer.sinceAt)

  if (newcomer !== undefined) return newcomer
  if (keepsOutbound) {
    if (wasPresent) expectAnswer(state, peer, { cause: 'link', ms: ANSWER_TIMEOUT_MS })
  } else if (cause === 'goodbye' || cause === 'expired' || isReplaced) {
    forget(state, peer, reason)
  } else {
    if (ending.isElsewhere) peer.addressBook.handleOutcome('unanswered', state.now)
    state.dials.retry(peer)
  }
  return undefined
}

/** Removes a peer from its groups, and emits `exit`. */
export function leave(
  state: PeerMachineState,
  peer: PeerRecord,
  cause: ExitCause,
  { isReplaced = false, isRead = false, lostAtStop = 0 } = {},
): void {
  state.groups.exit(peer)
  for (const group of peer.mailbox.latest?.groups() ?? []) dropLatest(state, peer, group)
  state.stalledSessions.remove(peer)
  state.slowPrograms.remove(peer)
  state.presentCount--
  state.discoveryProgress.unreached.delete(peer.uuid)
  if (cause === 'expired') state.discoveryProgress.handleExpired(peer, state.now)
  if (cause === 'goodbye') peer.handleGoodbye()
  if (cause === 'goodbye') for (const sync of state.syncs) sync.handleGoodbye(peer.uuid)
  let lost = cause === 'stop' || isRead ? lostAtStop : peer.mailbox.endSession()
  const contents = cause === 'stop' ? [] : peer.mailbox.takeCalls()
  if (contents.length > 0) state.effects.push({ type: 'unsent-calls', uuid: peer.uuid, contents })
  if (!KEEPING.has(cause) || isReplaced) lost += peer.mailbox.clear()
  state.effects.push({ type: 'exit', peer: peer.view('gone'), cause, lost })
}
