// What becomes of a message of the program that does not fit into a queue.
// Spec: harmony.md 7.17.

import type { Uuid } from '../../base/bytes.ts'
import { isVisitor } from '../../zre/zre.ts'
import type { Receivers } from '../delivery/waits.ts'
import type { Peer, PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { isAnswering } from './wait-reason.ts'

/** A healthy peer may answer this much later than its link allows, as when it handles a message. */
const LATE_MS_MAX = 250

/** Why a message is not sent. */
export type Verdict =
  /** The program has filled the queue of this peer in one turn. */
  | { readonly is: 'burst'; readonly peer: Peer }
  | { readonly is: 'refused'; readonly recipients: readonly Peer[] }

/**
 * @param congestedBefore the peers whose queues were congested before this turn of the event loop.
 * @returns undefined if the message may be sent, even if that drops a peer.
 */
export function judge(
  state: PeerMachineState,
  { bytes, ...to }: Receivers & { readonly bytes: number },
  congestedBefore: readonly Uuid[],
  now: number,
): Verdict | undefined {
  const { mailboxLimiter, peers } = state
  if (to.group !== undefined && mailboxLimiter.policyOf(to.group) !== undefined) return undefined
  const all = recipientsOf(state, to)
  const recipients = all.filter(({ isObserver }) => !isObserver)

  if (!recipients.every(({ mailbox }) => mailbox.isRefusing)) {
    const endangered = all
      .flatMap((peer) => mailboxLimiter.endangered(peer, bytes, peers) ?? [])
      .filter((peer) => !isVisitor(peer))
    const surprised = endangered.find(({ uuid }) => !congestedBefore.includes(uuid))
    if (surprised !== undefined) return { is: 'burst', peer: surprised.view() }

    // One weak member must not keep a message from the others.
    const isBusy = (peer: PeerRecord): boolean =>
      peer.mailbox.congested && isConfirming(state, peer, now)
    if (endangered.length === 0 || !recipients.every(isBusy)) return undefined
  }
  if (recipients.length === 0) return undefined

  for (const { mailbox } of recipients) mailbox.beginRefusing()
  state.count('burst-refused')
  return { is: 'refused', recipients: recipients.map((peer) => peer.view()) }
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
