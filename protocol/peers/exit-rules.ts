// Handles connections that break, and sessions ("contacts") that end.
// Spec: harmony.md 5.2, 5.7, 5.9 and 6.

import { handleDialFailure } from './dial-rules.ts'
import type { LinkChange } from './effects.ts'
import type { ConnectionId, Link } from './link-state.ts'
import { measure } from './outgoing-messages.ts'
import { discardMessages, forget } from './peer-cleanup.ts'
import type { Core, Ending } from './peer-machine-state.ts'
import type { ExitCause, PeerRecord } from './peer-record.ts'
import type { PendingConnection } from './pending-connections.ts'
import { expectAnswer } from './probe-rules.ts'
import { ANSWER_TIMEOUT_MS } from './probe-table.ts'

/** How long to wait for the last messages of a peer after a connection broke. */
const LAST_MESSAGES_MS = 250
/** How long to allow for nodes that react to our HELLO by closing their connection and sending a new HELLO. */
const GREET_AGAIN_MS = 1_500
/** A connection that breaks this soon after its dial counts as a failed dial. */
const SHORT_LIVED_MS = 50
/** The exit causes after which unsent messages stay queued, in case the peer comes back. */
const KEEPING: ReadonlySet<ExitCause> = new Set(['link', 'restart', 'sequence', 'stop'])

type Loss = LinkChange & { readonly type: 'lost' | 'refused' }

/** A connection of a peer is lost. */
export function handleLoss(
  core: Core,
  peer: PeerRecord,
  connection: ConnectionId,
  loss: Loss,
): void {
  const { link } = peer
  core.connections.handleLoss(connection)
  if (connection === link.connection) handleOutboundLoss(core, peer, link, loss)
  else handleInboundLoss(core, peer, loss)
}

/** Our connection to a peer is lost, or its dial failed. */
function handleOutboundLoss(core: Core, peer: PeerRecord, { state }: Link, loss: Loss): void {
  const { endpoint } = peer
  if (state !== 'dialling' && peer.present && loss.type === 'refused') {
    core.end(peer, { cause: 'refused', reason: loss.reason })
  } else if (state === 'dialling' || !peer.present) {
    if (loss.type === 'refused' && !peer.present) {
      core.refusals.add(endpoint, loss.reason, core.now)
    }
    handleDialFailure(core, peer, loss)
    if (state === 'dialling') core.dials.markVacant(endpoint, peer)
  } else if (peer.resumable) {
    core.trace({ type: 'link-lost', uuid: peer.uuid, reason: loss.reason })
    // A peer that closes each connection at once must not keep us busy.
    if (core.now - peer.backoff.dialledAt < SHORT_LIVED_MS) core.dials.retry(peer)
    else core.dials.retrySoon(peer)
  } else if (peer.inbound === undefined) {
    core.end(peer, { cause: causeOf(core, peer), reason: loss.reason })
  } else {
    expectAnswer(core, peer, { cause: causeOf(core, peer), ms: LAST_MESSAGES_MS })
  }
}

/** The connection that came from a peer is lost. */
function handleInboundLoss(core: Core, peer: PeerRecord, loss: Loss): void {
  const { reason } = loss
  if (loss.type === 'refused') {
    core.count('peer-refused')
    core.end(peer, { cause: 'refused', reason })
  } else if (peer.resumable && peer.heard) {
    // The peer will connect again and report then which messages it has.
    core.trace({ type: 'link-lost', uuid: peer.uuid, reason })
    measure(core, peer)
  } else {
    const cause = causeOf(core, peer)
    const isAnswer = peer.isUp && core.now - peer.greetedAt < GREET_AGAIN_MS
    const keepsOutbound = !peer.present || (isAnswer && (cause === 'link' || cause === 'restart'))
    core.end(peer, { cause, reason, keepsOutbound })
  }
}

/** If the peer was being probed, the lost connection counts as a failed probe, so the probe's cause applies. */
function causeOf(core: Core, peer: PeerRecord): ExitCause {
  return core.probes.about(peer)?.cause ?? 'link'
}

/**
 * Ends the session with a peer. The peer is dialled again, unless it said goodbye or was away for too long.
 * @returns the pending connection, if any, that sent a HELLO with the same uuid and was waiting for this session to end.
 */
export function end(core: Core, peer: PeerRecord, ending: Ending): PendingConnection | undefined {
  const { cause, reason, keepsOutbound = false } = ending
  core.trace({ type: 'drop', uuid: peer.uuid, endpoint: peer.endpoint, reason })

  const probe = core.probes.close(peer)
  const newcomer = probe?.newcomer
  const isReplaced = ending.isReplaced === true || probe?.isReplaced === true
  const wasPresent = peer.present
  core.search.unreached.keepHello(peer)

  // If our connection stays open, a resumable peer still reads everything written to it, so those messages are not lost.
  const isRead = keepsOutbound && peer.resumable
  if (core.change(peer, keepsOutbound ? 'lose-theirs' : 'end')) {
    leave(core, peer, cause, { isReplaced, isRead })
  } else if (cause === 'limit') {
    discardMessages(core, peer)
  }

  if (!keepsOutbound) core.connections.closeOutbound(peer, reason)
  core.connections.closeInbound(peer, reason)
  // The timeout for forgetting an absent peer starts at its last sign of life, as it does for a peer that expires.
  peer.reset(wasPresent ? peer.liveness.lastAt : peer.sinceAt)

  if (newcomer !== undefined) return newcomer
  if (keepsOutbound) {
    if (wasPresent) expectAnswer(core, peer, { cause: 'link', ms: ANSWER_TIMEOUT_MS })
  } else if (cause === 'goodbye' || cause === 'expired' || isReplaced) {
    forget(core, peer, reason)
  } else {
    if (ending.isElsewhere) peer.addressBook.handleOutcome('unanswered', core.now)
    core.dials.retry(peer)
  }
  return undefined
}

/** Removes a peer from its groups, and emits `exit`. */
export function leave(
  core: Core,
  peer: PeerRecord,
  cause: ExitCause,
  { isReplaced = false, isRead = false } = {},
): void {
  core.groups.exit(peer)
  core.jams.remove(peer)
  core.presentCount--
  core.search.unreached.delete(peer.uuid)
  if (cause === 'expired') core.search.handleExpired(peer, core.now)
  if (cause === 'goodbye') for (const sync of core.syncs) sync.handleGoodbye(peer.uuid)
  let lost = cause === 'stop' || isRead ? 0 : peer.mailbox.forsake()
  if (!KEEPING.has(cause) || isReplaced) lost += peer.mailbox.clear()
  core.effects.push({ type: 'exit', peer: peer.view('gone'), cause, lost })
}
