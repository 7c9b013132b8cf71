// Queues messages to peers, and asks peers what they have read.
// Spec: harmony.md 4.8, 4.9, 5.8 and 7.6 to 7.8.

import { Writer } from '../../base/bytes.ts'
import { channelOfGroup, isOfLog, READ_GROUP } from '../../channels/channels.ts'
import { LITTLE_BYTES } from '../../links/links.ts'
import type { Frames } from '../../zre/zre.ts'
import { LARGE_BYTES } from '../delivery/long-queues.ts'
import { type OverflowPolicy, POLICY_SHARE, sizeOf } from '../delivery/mailbox-limiter.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { QueuedMessage, Withdrawal } from '../peer/queued-message.ts'
import type { Mark } from '../peer/written-messages.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'

/**
 * @returns how many peers get the message: 1, or 0 if there is no such peer or its queue is full.
 */
export function whisper(
  state: PeerMachineState,
  peer: PeerRecord | undefined,
  content: Frames,
  signal?: Withdrawal,
  isOfProgram = false,
  sender?: string,
): number {
  if (peer === undefined || !peer.present) return 0
  const bytes = isOfLog(content[0]) ? 0 : sizeOf(content)
  const message: QueuedMessage = { type: 'whisper', content, bytes, referenceCount: 0 }
  if (signal !== undefined) message.signal = signal
  if (sender !== undefined) message.sender = sender
  if (isOfProgram) peer.handleProgramSend(state.clock)
  if (bytes > LARGE_BYTES) state.longQueues.handleLarge(peer, bytes)
  return post(state, peer, message, isOfProgram)
}

/**
 * For groups without the policy `keep-latest`.
 * @returns how many peers get the message.
 */
export function shout(
  state: PeerMachineState,
  group: string,
  content: Frames,
  isOfProgram = false,
  sender?: string,
): number {
  const peers = state.groups.members(group)
  if (peers === undefined) return 0
  const message: QueuedMessage = {
    type: 'shout',
    group,
    content,
    bytes: sizeOf(content),
    referenceCount: 0,
  }
  const policy = state.mailboxLimiter.policyOf(group)
  if (sender !== undefined) message.sender = sender

  let count = 0
  for (const peer of peers) {
    if (sender === undefined) peer.handleProgramSend(state.clock)
    if (message.bytes > LARGE_BYTES) state.longQueues.handleLarge(peer, message.bytes)
    if (policy !== undefined && !applyOverflowPolicy(state, peer, { group, policy })) continue
    if (peer.isObserver && sender === undefined && channelOfGroup(group) === undefined) {
      showTo(state, peer, message)
      continue
    }
    // A group with a policy expects losses.
    count += post(state, peer, message, isOfProgram && policy === undefined)
  }
  return count
}

/**
 * No sender waits for an observer, so one that is too slow misses shouts instead of being dropped
 * (harmony.md 7.16).
 */
function showTo(state: PeerMachineState, observer: PeerRecord, message: QueuedMessage): void {
  if (observer.mailbox.full(POLICY_SHARE)) state.count('observer-skipped')
  else post(state, observer, message)
}

/**
 * Sends GOODBYE. We answer no PING after it, so a Lyre peer first learns how many of its messages
 * we have read, and how many our program has not got (harmony.md 6.13).
 */
export function sendGoodbye(state: PeerMachineState, peer: PeerRecord): void {
  const { mailbox, present, resumable, resumption } = peer
  // Peers that have not sent a HELLO get none of the waiting messages.
  if (!present) mailbox.clear()
  else if (resumable) {
    const content = [resumption.received, peer.unhandledCount].map((count) =>
      new Writer().u64(count).finish(),
    )
    mailbox.push({ type: 'shout', group: READ_GROUP, content, bytes: 0, referenceCount: 0 })
  }
  mailbox.push({ type: 'goodbye', bytes: 0, referenceCount: 0 })
  write(state, peer)
}

/** Sends JOIN or LEAVE to all peers that have our HELLO. */
export function sendGroupChange(
  state: PeerMachineState,
  type: 'join' | 'leave',
  group: string,
): void {
  const message: QueuedMessage = {
    type,
    group,
    status: state.groups.ownStatus,
    bytes: 0,
    referenceCount: 0,
  }
  for (const peer of state.peers.values()) post(state, peer, message)
}

/**
 * @returns how many peers get the message: 1, or 0 if the peer does not have our HELLO or its queue
 *   is full.
 */
export function post(
  state: PeerMachineState,
  peer: PeerRecord,
  message: QueuedMessage,
  isOfProgram = false,
): number {
  // A peer that has our HELLO but no connection gets the message over its next connection.
  if (!peer.isUp && peer.mailbox.resendable === undefined && !peer.present) return 0
  const slowest = state.mailboxLimiter.slowest(peer, message, state.peers)
  if (slowest !== undefined) endSlowest(state, slowest)
  if (slowest === peer) return 0
  if (peer.mailbox.push(message, isOfProgram)) {
    write(state, peer)
    if (state.confirmations.isOccasional(peer, state.now)) sendZmtpPing(state, peer)
  }
  return 1
}

/** Asks the caller to write the mailbox of a peer, if there is a connection for it. */
export function write(state: PeerMachineState, { outboundId: connection }: PeerRecord): void {
  if (connection !== undefined) state.effects.push({ type: 'write', connection })
}

/**
 * Sends a ZRE PING.
 * @returns false if there is no connection to the peer.
 */
export function sendZrePing(state: PeerMachineState, peer: PeerRecord): boolean {
  return peer.isUp && post(state, peer, { type: 'ping', bytes: 0, referenceCount: 0 }) > 0
}

/** Asks a peer by a ZMTP PING what it has read, if it can answer one. */
export function sendZmtpPing(state: PeerMachineState, peer: PeerRecord): void {
  const { outboundId: connection, canAnswerPing } = peer
  if (connection === undefined || !canAnswerPing) return
  if (state.confirmations.request(peer, state.now))
    state.effects.push({ type: 'zmtp-ping', connection })
}

/** The answer to a ZMTP PING. */
interface Answer {
  readonly mark: Mark
  readonly roundTripMs: number
  readonly incomingBytes: number
}

/** Gives an answer to the estimate of a link. Call it before the liveness of the peer gets it. */
export function estimateLink(state: PeerMachineState, peer: PeerRecord, answer: Answer): void {
  const { mailbox, liveness } = peer
  const { mark, roundTripMs, incomingBytes } = answer
  const { bytes: position = 0, aheadBytes = 0 } = mark
  if (mailbox.estimate === undefined && aheadBytes <= LITTLE_BYTES) return

  const behindBytes = mailbox.inFlight.bytes
  const isResumed = position - aheadBytes < mailbox.resumedPosition
  const sample = { roundTripMs, position, aheadBytes, behindBytes, incomingBytes, isResumed }
  if (!mailbox.estimateLink(liveness.roundTripMs, state.now).handleSample(sample, state.now)) return

  // New messages wait in the mailbox until the next write, so that the PING leaves before them.
  mailbox.detach()
  sendZmtpPing(state, peer)
}

/** Asks a peer by a ZRE PING what it has read, unless a PING already follows our last content. */
export function requestZreConfirmation(state: PeerMachineState, peer: PeerRecord): void {
  if (peer.mailbox.queueConfirmingPing()) write(state, peer)
}

function endSlowest(state: PeerMachineState, peer: PeerRecord): void {
  state.count('mailbox-overflow')
  const { messages, bytes } = peer.mailbox.waiting
  const reason = `it reads too slowly: ${messages} messages with ${bytes} bytes wait for it`
  state.end(peer, { cause: 'limit', reason })
}

/** @returns false if the shout has to be left out (harmony.md 7.8). */
function applyOverflowPolicy(
  state: PeerMachineState,
  { mailbox }: PeerRecord,
  { group, policy }: { readonly group: string; readonly policy: OverflowPolicy },
): boolean {
  for (;;) {
    const outcome = state.mailboxLimiter.relieve(mailbox, group)
    if (outcome === 'room') return true
    state.count(policy)
    if (outcome === 'refused') return false
  }
}
