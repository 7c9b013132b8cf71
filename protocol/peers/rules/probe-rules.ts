// Probes whether peers are still there, and handles their answers.
// Spec: harmony.md 5.3 to 5.6.

import { ANSWER_TIMEOUT_MS } from '../liveness/probe-table.ts'
import type { ExitCause, PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendZmtpPing, sendZrePing } from '../sending/outgoing-messages.ts'
import { closePending } from './peer-cleanup.ts'

/**
 * Asks a peer for a sign of life, unless it is being probed already.
 * @param cause why it exits if it does not answer.
 */
export function startProbe(
  state: PeerMachineState,
  peer: PeerRecord,
  cause: ExitCause,
  isReplaced = false,
): void {
  const { probes } = state
  if (probes.isProbed(peer)) return
  if (peer.canAnswerPing && (peer.resumable || (cause === 'link' && peer.hasNamedInbox))) {
    // Use a ZMTP PING, which takes no sequence number, unlike a ZRE PING.
    sendZmtpPing(state, peer)
  } else if (!sendZrePing(state, peer) && !(peer.present && peer.resumable)) {
    return
  }
  state.trace({ type: 'probe', uuid: peer.uuid, reason: cause })
  expectAnswer(state, peer, { cause, ms: ANSWER_TIMEOUT_MS, isReplaced })
}

/**
 * Gives a peer `ms` milliseconds to answer. The `newcomer` connection of an earlier probe stays
 * pending.
 */
export function expectAnswer(
  state: PeerMachineState,
  peer: PeerRecord,
  {
    cause,
    ms,
    isReplaced = false,
  }: { readonly cause: ExitCause; readonly ms: number; readonly isReplaced?: boolean },
): void {
  const until = state.now + ms + peer.liveness.travelMs
  const newcomer = state.probes.about(peer)?.newcomer
  state.probes.open(peer, { cause, until, newcomer, isReplaced })
}

/** A peer is still there. Another connection that claims to be it is closed. */
export function handleAnswer(state: PeerMachineState, peer: PeerRecord): void {
  // Ignore the answer unless the connections in both directions are up.
  if (!peer.hasBothDirections) return
  const newcomer = state.probes.close(peer)?.newcomer
  if (newcomer === undefined) return
  state.count('second-connection')
  closePending(state, newcomer, 'the peer it claims to be is alive')
}
