// Pings quiet peers and replaces dead connections, no faster than the network answers.
// Spec: harmony.md 4.14, 4.15 and 5.17.

import { FEW_PEERS } from '../liveness/congestion-control.ts'
import type { Renewal } from '../liveness/quiet-peer-queue.ts'
import { graceMs, isQuiet, quietMs, sweepIntervalMs } from '../peer/liveness.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendZmtpPing } from '../sending/outgoing-messages.ts'
import { isListed } from './indirect-heartbeats.ts'

/** If more than FEW_PEERS peers are silent, only this many of them are dialled at a time. */
const TRIAL_DIALS_MAX = 2
/**
 * After an outage, beacons and indirect heartbeats get this many sweep intervals to arrive before
 * all quiet peers are pinged.
 */
const HOLD_STEPS = 2

/**
 * Plans the PINGs until the next check.
 * @param quiet the present peers that have been quiet for a while.
 */
export function planPings(state: PeerMachineState, quiet: readonly PeerRecord[]): void {
  const { now, options, quietPeers } = state
  const holdMs = HOLD_STEPS * sweepIntervalMs(options)
  const silenceMs = ({ liveness }: PeerRecord) => liveness.silenceMs(options, now)
  // Count only long silences: a peer that is often busy for seconds says nothing about the network
  // when it comes back.
  quietPeers.handleAbsence(quiet, (peer) => silenceMs(peer) >= options.expiredTimeoutMs / 2, now)
  if (quiet.length === 0) {
    quietPeers.handleSweep([], 'works', { now, holdMs })
    return
  }
  const isRemote = (peer: PeerRecord) => state.isRemote(peer)
  const waiting = quiet.filter((peer) => needsPing(state, peer))
  for (const peer of waiting) if (!isRemote(peer)) sendZmtpPing(state, peer)
  const remote = [...state.peers.values()].filter((peer) => peer.present && isRemote(peer))
  const lastAt = Math.max(...remote.map(({ liveness }) => liveness.lastAt))
  // Once we hear no peer, keep suspecting our own link even if expiry leaves only a few peers.
  const isCrowd = remote.length > (quietPeers.suspectsOwnLink ? 0 : FEW_PEERS)
  const deafMs = isCrowd ? now - lastAt : 0
  const outbound =
    deafMs >= options.evasiveTimeoutMs ? 'cut' : deafMs >= quietMs(options) / 2 ? 'deaf' : 'works'
  // Sort the shortest silence last, so that it is pinged first: that peer may still answer before
  // it becomes evasive.
  const queue = waiting.filter(isRemote).sort((one, other) => silenceMs(other) - silenceMs(one))
  quietPeers.handleSweep(queue, outbound, { now, holdMs })
}

/** Pings the quiet peers whose time has come. */
export function pingSuspects(state: PeerMachineState): void {
  const { quietPeers, now } = state
  for (let peer = quietPeers.due(now); peer !== undefined; peer = quietPeers.due(now)) {
    if (!needsPing(state, peer)) continue
    quietPeers.handlePing(peer, now)
    sendZmtpPing(state, peer)
  }
}

function needsPing(state: PeerMachineState, peer: PeerRecord): boolean {
  const { options, now, confirmations } = state
  if (!peer.present || !peer.detectsDeadConnections || confirmations.requestTo(peer) !== undefined)
    return false
  return isQuiet(peer.liveness.silenceMs(options, now), options) && !isListed(state, peer)
}

/** Plans new connections to the silent peers that have had their time to answer. */
export function reconnectSilent(state: PeerMachineState): void {
  const { now, options, quietPeers, confirmations } = state
  const silent = [...state.peers.values()].filter(
    (peer) => peer.present && peer.resumable && isLate(state, peer),
  )
  const isMany = silent.length > FEW_PEERS
  const isBusy = (peer: PeerRecord) => !peer.isUp || quietPeers.renewalOf(peer) !== undefined
  let count = isMany ? TRIAL_DIALS_MAX - silent.filter(isBusy).length : silent.length
  const hasWaited = (peer: PeerRecord) =>
    !peer.detectsDeadConnections ||
    now - (confirmations.requestTo(peer)?.at ?? now) >= sweepIntervalMs(options) / 2
  const candidates = silent.filter(
    (peer) => !isBusy(peer) && hasWaited(peer) && !hasGrace(state, peer),
  )
  const waitedMs = (peer: PeerRecord) => now - (confirmations.requestTo(peer)?.at ?? now)
  for (const peer of candidates.sort((one, other) => waitedMs(other) - waitedMs(one))) {
    if (count-- > 0) renew(state, peer, 'both', 'it does not answer')
  }
}

/**
 * Whether a large message to or from a silent peer is in transit, and TCP may still complete it.
 */
function hasGrace({ options, now, confirmations }: PeerMachineState, peer: PeerRecord): boolean {
  const { liveness } = peer
  const { at = 0, progressAt = 0 } = confirmations.requestTo(peer) ?? {}
  const moreMs = graceMs(Math.max(progressAt - at, liveness.partMs), options)
  return liveness.silenceMs(options, now) < options.silentTimeoutMs + moreMs
}

/** Plans new connections to the peers that are alive but do not confirm what we write. */
export function renewStalled(state: PeerMachineState, stalled: readonly PeerRecord[]): void {
  const { now, options, quietPeers } = state
  // Do not renew while many connections are catching up: new ones would wait in the same network
  // queue, and resend their messages.
  const isCatchingUp =
    stalled.length > FEW_PEERS &&
    now - quietPeers.slowAnswerAt < HOLD_STEPS * sweepIntervalMs(options)
  for (const peer of stalled) {
    const planned = quietPeers.renewalOf(peer)
    if (planned === undefined && !isCatchingUp)
      renew(state, peer, 'stall', 'the peer does not confirm what we write')
    else if (planned?.of === 'stall' && isCatchingUp) quietPeers.dropRenewal(peer)
  }
}

/** Whether a peer has been silent for so long that its connections may be dead without an error. */
export function isLate({ options, now }: PeerMachineState, { liveness }: PeerRecord): boolean {
  return liveness.silenceMs(options, now) >= options.silentTimeoutMs + liveness.travelMs
}

/**
 * Plans a new connection to a resumable peer. The old one stays open until the dial is due, because
 * it may still answer.
 */
export function renew(
  state: PeerMachineState,
  peer: PeerRecord,
  of: Renewal['of'],
  reason: string,
): void {
  if (state.quietPeers.renewalOf(peer)?.of === 'both') return
  state.quietPeers.planRenewal(peer, { of, reason, at: state.now })
  state.dials.retrySoon(peer)
}

/**
 * Closes the old connection of a peer when its planned redial is due.
 * @returns false if the redial is no longer needed.
 */
export function closeForRenewal(state: PeerMachineState, peer: PeerRecord): boolean {
  const renewal = state.quietPeers.renewalOf(peer)
  state.quietPeers.dropRenewal(peer)
  if (renewal === undefined) return false
  const { of, reason, at } = renewal
  const progressAt = state.confirmations.requestTo(peer)?.progressAt ?? at
  if ((of === 'both' ? peer.liveness.lastAt : progressAt) > at) return false
  if (of === 'stall') {
    state.count('stalled')
    peer.liveness.handleStall()
  }
  state.stalledSessions.handleStall(peer)
  state.trace({ type: 'link-lost', uuid: peer.uuid, reason })
  state.connections.closeOutbound(peer, reason)
  if (of === 'probe') peer.addressBook.handleOutcome('unanswered', state.now)
  if (of === 'both') {
    state.probes.withdraw(peer)
    state.connections.closeInbound(peer, reason)
    peer.addressBook.handleSilence(state.now)
  }
  return true
}
