// What becomes of a message of the program that does not fit into a queue.
// Spec: harmony.md 7.17.

import type { Uuid } from '../../base/bytes.ts'
import { type Frames, isVisitor } from '../../zre/zre.ts'
import { sizeOf } from '../delivery/mailbox-limiter.ts'
import type { Receivers } from '../delivery/slow-programs.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { isAnswering } from './wait-reason.ts'

/** A healthy peer may answer this much later than its link allows, as when it handles a message. */
const LATE_MS_MAX = 250

/**
 * The peers that would be dropped if this message were sent to the peer `uuid`, or else to `group`.
 * Visitors and the members of a group with an overflow policy are left out.
 */
export function endangeredBy(
  state: PeerMachineState,
  content: Frames,
  uuid: Uuid | undefined,
  group: string | undefined,
): PeerRecord[] {
  const { mailboxLimiter, peers } = state
  const bytes = sizeOf(content)
  if (mailboxLimiter.isHarmless(bytes)) return []
  if (group !== undefined && mailboxLimiter.policyOf(group) !== undefined) return []

  return recipientsOf(state, { uuid, group })
    .flatMap((peer) => mailboxLimiter.endangered(peer, bytes, peers) ?? [])
    .filter((peer) => !isVisitor(peer))
}

/** Whether each recipient of a message has a congested queue, but still confirms. */
export function areAllBusy(state: PeerMachineState, receivers: Receivers, now: number): boolean {
  return recipientsOf(state, receivers).every(
    (peer) => peer.isObserver || (peer.mailbox.congested && isConfirming(state, peer, now)),
  )
}

function recipientsOf({ groups, peers }: PeerMachineState, to: Receivers): PeerRecord[] {
  if (to.uuid === undefined) return [...(groups.members(to.group as string) ?? [])]
  const peer = peers.get(to.uuid)
  return peer?.present ? [peer] : []
}

/**
 * Whether a peer still confirms, at the pace that its link has shown. A steady sender can fill the
 * queue of a peer that has stopped before that peer counts as paused.
 */
function isConfirming(state: PeerMachineState, peer: PeerRecord, now: number): boolean {
  if (!peer.canAnswerPing || !isAnswering(state, peer, now)) return false
  const request = state.confirmations.requestTo(peer)
  const { estimate } = peer.mailbox
  if (request === undefined || estimate === undefined) return true
  return now < request.progressAt + estimate.answerMs(request.aheadBytes ?? 0) + LATE_MS_MAX
}
