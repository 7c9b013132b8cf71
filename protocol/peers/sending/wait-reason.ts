// Decides who has to wait for a busy link. There is one rule for the program, for each library and
// for the policy `keep-latest`: a sender waits only if the queue is too long, and if it has had its
// share of that queue. So its turn comes when the peer has confirmed its earlier messages.
// Spec: links.md 4 to 6.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import { OVERHEAD_BYTES, type Sender } from '../../links/bytes-in-flight.ts'
import { assumedBoundBytes } from '../../links/link-estimate.ts'
import { FRESH_MS, LITTLE_BYTES, SHARED_WINDOW_BYTES_MIN } from '../../links/links.ts'
import { isNearLimit } from '../delivery/mailbox-limiter.ts'
import type { Question } from '../delivery/waits.ts'
import { CONGESTED_BYTES_MAX } from '../peer/message-queue.ts'
import type { PeerRecord, WaitReason } from '../peer/peer-record.ts'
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
const UNMEASURED_MESSAGES_MAX = 1_024

/**
 * Why a sender should wait before it sends more over the link to a peer.
 * @param linkCount how many links share the assumed rate.
 */
export function linkReason(
  peer: PeerRecord,
  sender: Sender,
  linkCount = 1,
): WaitReason | undefined {
  const { mailbox } = peer
  const { bytes } = mailbox.inFlight
  // No bound is below LITTLE_BYTES, so an idle link needs no calculation.
  const boundBytes = bytes > LITTLE_BYTES ? boundOf(peer, linkCount) : undefined
  const isBeyondBound = boundBytes !== undefined && bytes > boundBytes
  // Libraries have windows of their own.
  const isFarAhead = sender === undefined && spareCountOf(peer) < 0
  if (!mailbox.congested && !isBeyondBound && !isFarAhead) return undefined
  if (isNearLimit(peer) || (mailbox.isRefusing && sender === undefined)) return 'queue-limit'

  // Half of the queue is a share too, because small limits are reached with few bytes.
  const shareBytes = Math.max(LITTLE_BYTES, SENDER_SHARE * (boundBytes ?? CONGESTED_BYTES_MAX))
  if (mailbox.inFlight.bytesOf(sender) <= Math.min(shareBytes, bytes / 2)) return undefined
  return mailbox.congested ? 'queue-limit' : 'link'
}

/** How many more bytes may go straight to the wire before any sender could have to wait. */
export function roomBeforeWait(state: PeerMachineState, peer: PeerRecord): number {
  const { bytes } = peer.mailbox.inFlight
  const boundBytes = boundOf(peer, state.presentCount) ?? NEVER
  // A link that passes this mark lowers the bounds of the others in anyPeerReason().
  const sharingBytes = bytes > SHARED_WINDOW_BYTES_MIN ? NEVER : SHARED_WINDOW_BYTES_MIN
  return Math.min(boundBytes - bytes, sharingBytes - bytes, OVERHEAD_BYTES * spareCountOf(peer))
}

/**
 * How many more messages may be in flight. Until a link has been measured, nothing shows how long
 * its peer needs for a message.
 */
function spareCountOf(peer: PeerRecord): number {
  const { mailbox } = peer
  if (mailbox.estimate?.isMeasured || !peer.resumable) return NEVER
  return UNMEASURED_MESSAGES_MAX - (mailbox.contentCount - mailbox.settledContentCount)
}

/**
 * Why the program should wait for the peer `uuid`, or else for `group`, or else for any peer.
 * @param now the default is the time of the last input.
 */
export function programReason(
  state: PeerMachineState,
  uuid: Uuid | undefined,
  group: string | undefined,
  how: Question,
  now?: number,
): WaitReason | undefined {
  if (uuid !== undefined) {
    const peer = state.peers.get(uuid)
    return peer?.present ? peerReason(state, peer, how, 1) : undefined
  }
  if (group === undefined) return anyPeerReason(state, how)

  const members = state.groups.members(group)
  if (members === undefined) return undefined
  const policy = state.mailboxLimiter.policyOf(group)
  if (policy === 'keep-latest') return isHeldForAll(members, group) ? 'latest-held' : undefined
  if (how.everyMember) return memberReason(state, members, how)
  const hasPolicy = policy !== undefined
  return answeringMemberReason(state, members, { ...how, hasPolicy }, now ?? state.now)
}

function peerReason(
  { slowPrograms }: PeerMachineState,
  peer: PeerRecord,
  how: Question,
  linkCount: number,
): WaitReason | undefined {
  if (slowPrograms.slowsDown(peer, how)) return 'slow-program'
  return linkReason(peer, undefined, linkCount)
}

/** The links that the program is filling share the assumed rate. */
function anyPeerReason(state: PeerMachineState, how: Question): WaitReason | undefined {
  let linkCount = 0
  for (const peer of state.peers.values()) {
    if (peer.mailbox.inFlight.bytes > SHARED_WINDOW_BYTES_MIN && hasBound(peer)) linkCount++
  }

  for (const peer of state.peers.values()) {
    if (!peer.present || peer.isObserver) continue
    const reason = peerReason(state, peer, how, Math.max(1, linkCount))
    if (reason && (how.everyMember || isResponsive(peer) || !hasRoom(state, peer))) return reason
  }
  return undefined
}

/**
 * The members share the assumed rate.
 * @param isSkipped chooses the members that do not count.
 */
function memberReason(
  state: PeerMachineState,
  members: ReadonlySet<PeerRecord>,
  how: Question,
  isSkipped?: (peer: PeerRecord) => boolean,
): WaitReason | undefined {
  let linkCount = 0
  for (const peer of members) if (hasBound(peer)) linkCount++
  for (const peer of members) {
    const reason = peer.isObserver ? undefined : peerReason(state, peer, how, linkCount)
    if (reason && !isSkipped?.(peer)) return reason
  }
  return undefined
}

/**
 * Like memberReason(), but a member that has stopped answering does not hold up the others while
 * its queue has room. If no member answers, all count, because more messages would only fill their
 * queues (links.md 5.5).
 */
function answeringMemberReason(
  state: PeerMachineState,
  members: ReadonlySet<PeerRecord>,
  how: Question & { readonly hasPolicy: boolean },
  now: number,
): WaitReason | undefined {
  const hasAnswer = [...members].some((peer) => !peer.isObserver && isAnswering(state, peer, now))
  if (!hasAnswer) return memberReason(state, members, how)

  const isSkipped = (peer: PeerRecord): boolean => {
    if (!isResponsive(peer)) return how.hasPolicy || hasRoom(state, peer)
    // The fixed limits keep a short pause from overflowing a queue on a fast link.
    if (peer.mailbox.congested || state.slowPrograms.slowsDown(peer, how)) return false
    return now >= state.confirmations.pauseAt(peer)
  }
  return memberReason(state, members, how, isSkipped)
}

/**
 * Whether a shout is already held for every member of a `keep-latest` group. Only then is the group
 * congested, so a program that sends in a loop runs at the pace of the fastest member
 * (links.md 6.5).
 */
function isHeldForAll(members: ReadonlySet<PeerRecord>, group: string): boolean {
  let hasMember = false
  for (const { mailbox, isObserver } of members) {
    if (isObserver) continue
    if (!mailbox.latest?.has(group)) return false
    hasMember = true
  }
  return hasMember
}

/** Whether more messages can wait for an absent peer without the risk that it is dropped. */
function hasRoom({ mailboxLimiter }: PeerMachineState, { mailbox }: PeerRecord): boolean {
  return !mailbox.congested || !mailboxLimiter.isCrowded(mailbox)
}

/** Whether a peer is responsive, and has not paused. */
export function isAnswering(state: PeerMachineState, peer: PeerRecord, now: number): boolean {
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
  if (!peer.isUp || mailbox.isRefusing || state.slowPrograms.holdsLatest(peer)) return true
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
