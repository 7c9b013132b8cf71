// Decides who has to wait for a busy link. There is one rule for the program, for each library and
// for the policy `keep-latest`: a sender waits only if the queue is too long, and if it has had its
// share of that queue. So its turn comes when the peer has confirmed its earlier messages.
// Spec: links.md 4 to 6.

import type { Sender } from '../../links/bytes-in-flight.ts'
import { assumedBoundBytes } from '../../links/link-estimate.ts'
import { FRESH_MS, LITTLE_BYTES, SHARED_WINDOW_BYTES_MIN } from '../../links/links.ts'
import { isNearLimit } from '../delivery/mailbox-limiter.ts'
import { CONGESTED_BYTES_MAX } from '../peer/message-queue.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'

/** A sender may fill this part of the bound, whatever the others do. */
const SENDER_SHARE = 1 / 4

/** A shout that needs longer than this on the link is large. */
const LARGE_MS = 50
/** The queue in front of a large shout that leaves just in time. */
const JUST_IN_TIME_MS = 20
/**
 * A shout that leaves just in time waits for an answer, so the link is idle for a round trip. It
 * has to take this many round trips longer than LARGE_MS to be worth that.
 */
const LARGE_ROUND_TRIPS = 4
/** Only one larger shout of a group is in flight on a link that has not been measured. */
const UNMEASURED_BYTES_MAX = 32_768
/** A healthy peer may answer this much later than its link allows, as when it handles a message. */
const LATE_MS_MAX = 250

/**
 * Whether a sender should wait before it sends more to a peer.
 * @param linkCount how many links share the assumed rate.
 */
export function mustWait(peer: PeerRecord, sender: Sender, linkCount = 1): boolean {
  const { mailbox } = peer
  const { bytes } = mailbox.inFlight
  // No bound is below LITTLE_BYTES, so an idle link needs no calculation.
  const boundBytes = bytes > LITTLE_BYTES ? boundOf(peer, linkCount) : undefined
  if (!mailbox.congested && (boundBytes === undefined || bytes <= boundBytes)) return false
  if (isNearLimit(peer)) return true

  // Half of the queue is a share too, because small limits are reached with few bytes.
  const shareBytes = Math.max(LITTLE_BYTES, SENDER_SHARE * (boundBytes ?? CONGESTED_BYTES_MAX))
  return mailbox.inFlight.bytesOf(sender) > Math.min(shareBytes, bytes / 2)
}

/** Whether the program should wait for a peer: for its link, or for its program. */
export function mustProgramWait(state: PeerMachineState, peer: PeerRecord, linkCount = 1): boolean {
  return mustWait(peer, undefined, linkCount) || state.slowReceivers.slowsDown(peer)
}

/**
 * Whether the program should wait for any peer. The links that it is filling share the assumed
 * rate.
 * @param everyMember whether evasive and silent peers count although their queues have room.
 */
export function mustWaitForAnyPeer(state: PeerMachineState, everyMember: boolean): boolean {
  let linkCount = 0
  for (const peer of state.peers.values()) {
    if (peer.mailbox.inFlight.bytes > SHARED_WINDOW_BYTES_MIN && hasBound(peer)) linkCount++
  }

  for (const peer of state.peers.values()) {
    if (!peer.present || peer.isObserver) continue
    if (!mustProgramWait(state, peer, Math.max(1, linkCount))) continue
    if (everyMember || isResponsive(peer) || !hasRoom(state, peer)) return true
  }
  return false
}

/**
 * Whether the program should wait for any member of a group. The members share the assumed rate.
 * @param isSkipped chooses the members that do not count.
 */
export function mustWaitForAnyMember(
  state: PeerMachineState,
  members: ReadonlySet<PeerRecord>,
  isSkipped?: (peer: PeerRecord) => boolean,
): boolean {
  let linkCount = 0
  for (const peer of members) if (hasBound(peer)) linkCount++
  for (const peer of members) {
    if (!peer.isObserver && mustProgramWait(state, peer, linkCount) && !isSkipped?.(peer))
      return true
  }
  return false
}

/**
 * Like mustWaitForAnyMember(), but a member that has stopped answering does not hold up the others
 * while its queue has room. If no member answers, all count, because more messages would only fill
 * their queues (links.md 5.5).
 */
export function mustWaitForGroup(state: PeerMachineState, group: string, now: number): boolean {
  const members = state.groups.members(group) ?? new Set()
  const isPaused = (peer: PeerRecord): boolean => now >= state.confirmations.pauseAt(peer)
  const hasAnswer = [...members].some((peer) => !peer.isObserver && isAnswering(state, peer, now))
  if (!hasAnswer) return mustWaitForAnyMember(state, members)

  const hasPolicy = state.mailboxLimiter.policyOf(group) !== undefined
  // The fixed limits keep a short pause from overflowing a queue on a fast link.
  const isSkipped = (peer: PeerRecord): boolean =>
    isResponsive(peer)
      ? isPaused(peer) && !peer.mailbox.congested && !state.slowReceivers.slowsDown(peer)
      : hasPolicy || hasRoom(state, peer)
  return mustWaitForAnyMember(state, members, isSkipped)
}

/** Whether more messages can wait for an absent peer without the risk that it is dropped. */
function hasRoom({ mailboxLimiter }: PeerMachineState, { mailbox }: PeerRecord): boolean {
  return !mailbox.congested || !mailboxLimiter.isCrowded(mailbox)
}

/**
 * Whether a peer still confirms, at the pace that its link has shown. A steady sender can fill the
 * queue of a peer that has stopped before that peer counts as paused (harmony.md 7.17).
 */
export function isConfirming(state: PeerMachineState, peer: PeerRecord, now: number): boolean {
  if (!peer.canAnswerPing || !isAnswering(state, peer, now)) return false
  const request = state.confirmations.requestTo(peer)
  const { estimate } = peer.mailbox
  if (request === undefined || estimate === undefined) return true
  return now < request.progressAt + estimate.answerMs(request.aheadBytes ?? 0) + LATE_MS_MAX
}

/** Whether a peer is responsive, and has not paused. */
function isAnswering(state: PeerMachineState, peer: PeerRecord, now: number): boolean {
  return isResponsive(peer) && now < state.confirmations.pauseAt(peer)
}

/** Whether a peer is neither evasive nor silent. */
function isResponsive({ liveness }: PeerRecord): boolean {
  return liveness.state === 'entered'
}

/**
 * Whether a shout with the policy `keep-latest` has to wait. The share of its group is one shout.
 */
export function mustKeep(
  state: PeerMachineState,
  peer: PeerRecord,
  group: string,
  bytes: number,
): boolean {
  const { mailbox } = peer
  if (!peer.isUp || state.slowReceivers.slowsDown(peer)) return true
  if (mailbox.inFlight.bytesOf(senderOf(group)) === 0) return false

  // A peer that pauses has a queue too, however few bytes are in it.
  const estimate = mailbox.estimateLink(peer.liveness.roundTripMs, state.now)
  const askedAt = state.confirmations.requestTo(peer)?.at ?? state.now
  const isOverdue = state.now - askedAt > estimate.roundTripMs + FRESH_MS
  if (isOverdue || mailbox.congested) return true

  // The assumed rate may be far too high, as for many members on one slow radio.
  if (!estimate.isMeasured && hasBound(peer) && bytes > UNMEASURED_BYTES_MAX) return true

  // If many shouts are dropped anyway, a queue in front of a large one only makes it older.
  const largeMs = LARGE_MS + LARGE_ROUND_TRIPS * estimate.roundTripMs
  const isLarge = bytes > estimate.bytesPerMs * largeMs
  const isJustInTime = isLarge && mailbox.latest?.isOverloaded(group) === true
  return mailbox.inFlight.bytes > estimate.windowBytes(isJustInTime ? JUST_IN_TIME_MS : FRESH_MS)
}

/**
 * The sender name of a group with the policy `keep-latest`. It begins with a line feed, which no
 * name of a channel has, so that it cannot equal the sender name of a library.
 */
export function senderOf(group: string): string {
  return `\n${group}`
}

/** Call it before and after each answer of a peer (links.md 7). */
export function noteInFlight(state: PeerMachineState, peer: PeerRecord): void {
  state.longQueues.handleInFlight(peer, boundOf(peer) ?? CONGESTED_BYTES_MAX, state.now)
}

/** Call it in each check of a peer that has messages in flight (links.md 7). */
export function checkQueue(state: PeerMachineState, peer: PeerRecord): void {
  state.longQueues.check(peer, boundOf(peer) ?? CONGESTED_BYTES_MAX, state.now)
}

/** The most bytes that should be in flight. Undefined if only the fixed limits apply. */
function boundOf(peer: PeerRecord, linkCount = 1): number | undefined {
  if (!hasBound(peer)) return undefined
  return peer.mailbox.estimate?.boundBytes(linkCount) ?? assumedBoundBytes(linkCount)
}

/**
 * The library of a foreign peer answers PINGs before its program has read, so its link has no
 * bound. A link that is known to be fast gets one only when it has shown a queue (links.md 4.1).
 */
function hasBound({ resumable, mailbox }: PeerRecord): boolean {
  return resumable && (!mailbox.path?.isUnlimited || mailbox.estimate?.hasBeenQueued === true)
}
