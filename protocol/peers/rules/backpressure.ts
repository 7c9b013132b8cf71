// Decides who has to wait for a busy link. There is one rule for the program, for each library and
// for the policy `keep-latest`: a sender waits only if the queue is too long, and if it has had its
// share of that queue. So its turn comes when the peer has confirmed its earlier messages.
// Spec: links.md 5 and 6.

import type { Sender } from '../../links/link-load.ts'
import { FRESH_MS, LITTLE_BYTES } from '../../links/links.ts'
import { isNearLimit } from '../delivery/mailbox-limits.ts'
import { CONGESTED_BYTES_MAX } from '../peer/message-queue.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'

/** A sender may fill this part of the bound, whatever the others do. */
const SENDER_SHARE = 1 / 4

/** Whether a sender should wait before it sends more to a peer. */
export function mustWait(peer: PeerRecord, sender: Sender): boolean {
  const { mailbox } = peer
  const boundBytes = standingBoundOf(peer, sender)
  if (!mailbox.congested && (boundBytes === undefined || mailbox.load.bytes <= boundBytes))
    return false
  if (isNearLimit(peer)) return true

  // Half of the queue is a share too, because small limits are reached with few bytes.
  const shareBytes = Math.max(LITTLE_BYTES, SENDER_SHARE * (boundBytes ?? CONGESTED_BYTES_MAX))
  return mailbox.load.bytesOf(sender) > Math.min(shareBytes, mailbox.load.bytes / 2)
}

/**
 * Whether a shout with the policy `keep-latest` has to wait. The share of its group is one shout.
 */
export function mustKeep(state: PeerMachineState, peer: PeerRecord, sender: string): boolean {
  const { mailbox } = peer
  if (!peer.isUp) return true
  if (mailbox.load.bytesOf(sender) === 0) return false

  // A peer that pauses has a queue too, however few bytes are in it.
  const estimate = mailbox.estimateLink(peer.liveness.roundTripMs, state.now)
  const askedAt = state.confirmations.requestTo(peer)?.at ?? state.now
  const isOverdue = state.now - askedAt > estimate.roundTripMs + FRESH_MS
  return isOverdue || mailbox.congested || mailbox.load.bytes > estimate.windowBytes(FRESH_MS)
}

/**
 * The most bytes that should be on their way, if the link has shown a standing queue. The library
 * of a foreign peer answers PINGs before its program has read, so its link has no such bound.
 */
function standingBoundOf(peer: PeerRecord, sender: Sender): number | undefined {
  const { estimate, load } = peer.mailbox
  return peer.resumable ? estimate?.boundBytes(load.bytes, sender !== undefined) : undefined
}
