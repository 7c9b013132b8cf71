// Sends the shouts of groups with the policy `keep-latest`, whole or in pieces.
// Spec: links.md 6 and 9.

import { PieceWindow } from '../../links/piece-window.ts'
import type { Shout } from '../../links/pieces.ts'
import { LAST_PIECE_GROUP } from '../../links/pieces.ts'
import { ShoutCutter } from '../../links/shout-cutter.ts'
import type { Frames } from '../../zre/zre.ts'
import { CROWDED_SHARE, sizeOf } from '../delivery/mailbox-limiter.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { QueuedMessage } from '../peer/queued-message.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { post, requestZreConfirmation, sendZmtpPing, write } from './outgoing-messages.ts'
import { mustKeep, senderOf } from './wait-reason.ts'

/** @returns how many peers get the message. */
export function shoutLatest(state: PeerMachineState, group: string, content: Frames): number {
  const message = messageOf({ group, content }, sizeOf(content), group)
  let count = 0
  for (const peer of state.groups.members(group) ?? []) {
    const { mailbox } = peer
    const weight = peer.isObserver ? 0 : 1
    const window = windowFor(peer, message.bytes)
    peer.handleProgramSend(state.clock)
    mailbox.latest?.handleOffer(group)
    const isReplacing = mailbox.latest?.has(group) === true
    window?.handleOffer(
      isReplacing || mailbox.latest?.begun?.group === group,
      isReplacing,
      state.now,
    )
    if (window?.isSplitting === false) sendPieces(state, peer)

    if (!window?.splits(message.bytes) && !mustWait(state, peer, group, message.bytes)) {
      dropLatest(state, peer, group)
      count += weight * postWhole(state, peer, message)
      continue
    }

    if (isReplacing) state.count('keep-latest')
    mailbox.keepLatest(group, message)
    if (state.mailboxLimiter.isCrowded(mailbox)) dropLatest(state, peer, group)
    else count += weight
    if (window?.isSplitting) sendLatest(state, peer)
    else requestConfirmation(state, peer)
  }
  return count
}

/** Sends the waiting shouts and pieces whose turn has come. */
export function sendLatest(state: PeerMachineState, peer: PeerRecord): void {
  const { mailbox } = peer
  const { latest } = mailbox
  if (!latest?.count) return

  const splits = (bytes: number): boolean => windowFor(peer, bytes)?.splits(bytes) === true
  sendPieces(state, peer)
  for (const group of latest.groups()) {
    const bytes = latest.bytesOf(group)
    if (mailbox.full(CROWDED_SHARE)) break
    if (!splits(bytes) && !mustWait(state, peer, group, bytes))
      postWhole(state, peer, latest.take(group) as QueuedMessage)
  }

  let next = latest.longestWaiting(splits)
  for (; next !== undefined && mayBegin(state, peer); next = latest.longestWaiting(splits)) {
    latest.begin(next, (message) => new ShoutCutter(message as Shout))
    sendPieces(state, peer)
  }
  requestConfirmation(state, peer)
}

/** Sends all that waits, because no later turn will come. */
export function sendAllLatest(state: PeerMachineState): void {
  for (const peer of state.peers.values()) {
    const { mailbox } = peer
    const { latest } = mailbox
    const begun = latest?.begun
    latest?.endBegun('taken')
    const rest = begun && messageOf(begun.cutter.cut(Infinity), 0, begun.group)
    const waiting = (latest?.groups() ?? []).map((group) => latest?.take(group))

    for (const message of [rest, ...waiting]) {
      if (message === undefined) continue
      if (mailbox.push(message)) write(state, peer)
      mailbox.tracked.latest = mailbox.contentCount
    }
  }
}

/** Drops the shout that waits for a peer, if there is one and it has not begun. */
export function dropLatest(state: PeerMachineState, { mailbox }: PeerRecord, group: string): void {
  if (mailbox.latest?.drop(group)) state.count('keep-latest')
}

/** A peer has answered the PING behind its message with this number. */
export function timeLatest(
  state: PeerMachineState,
  { mailbox }: PeerRecord,
  number: number,
  roundTripMs: number,
): void {
  const minimumMs = mailbox.estimate?.roundTripMs ?? 0
  const isWaiting = (mailbox.latest?.groups().length ?? 0) > 0
  mailbox.pieceWindow?.handleAnswer({ number, roundTripMs, minimumMs, isWaiting }, state.now)
}

/** Undefined if such a shout always leaves whole. */
function windowFor({ mailbox, resumable }: PeerRecord, bytes: number): PieceWindow | undefined {
  if (!PieceWindow.isLarge(bytes) || !resumable || mailbox.path?.isUnlimited !== false)
    return undefined
  mailbox.pieceWindow ??= new PieceWindow()
  return mailbox.pieceWindow
}

/** No shout overtakes one of its own group. */
function mustWait(
  state: PeerMachineState,
  peer: PeerRecord,
  group: string,
  bytes: number,
): boolean {
  return peer.mailbox.latest?.begun?.group === group || mustKeep(state, peer, group, bytes)
}

/** Until its first piece can leave, a newer shout may replace a waiting one. */
function mayBegin(state: PeerMachineState, peer: PeerRecord): boolean {
  const { mailbox } = peer
  if (mailbox.latest?.begun !== undefined || mailbox.full(CROWDED_SHARE)) return false
  if (!peer.isUp || mailbox.isRefusing || state.slowPrograms.holdsLatest(peer)) return false
  return (mailbox.pieceWindow?.nextBytes(state.now) ?? 0) > 0
}

function sendPieces(state: PeerMachineState, peer: PeerRecord): void {
  const { latest, pieceWindow: window } = peer.mailbox
  while (latest?.begun !== undefined && window !== undefined && peer.isUp) {
    const { group, message, cutter } = latest.begun
    const bytes = window.nextBytes(state.now)
    if (bytes === 0) return

    const piece = cutter.cut(bytes)
    const { length } = piece.content[0] as Uint8Array
    const isLast = piece.group === LAST_PIECE_GROUP
    if (isLast) latest.endBegun('taken')
    // Only the last piece is a message of the application, and has bytes.
    const timed = { ...messageOf(piece, isLast ? length : 0, group), isTimed: true }
    if (postLatest(state, peer, timed) === 0) return
    window.handleSent(peer.mailbox.messageCount, length, message.bytes)
  }
}

function postWhole(state: PeerMachineState, peer: PeerRecord, message: QueuedMessage): number {
  const window = windowFor(peer, message.bytes)
  if (window === undefined || window.isSplitting) return postLatest(state, peer, message)

  message.isTimed = true
  const count = postLatest(state, peer, message)
  window.handleSent(peer.mailbox.messageCount, message.bytes, message.bytes)
  return count
}

function postLatest(state: PeerMachineState, peer: PeerRecord, message: QueuedMessage): number {
  const count = post(state, peer, message)
  peer.mailbox.tracked.latest = peer.mailbox.contentCount
  return count
}

function messageOf({ group, content }: Shout, bytes: number, senderGroup: string): QueuedMessage {
  const sender = senderOf(senderGroup)
  return { type: 'shout', group, content, bytes, referenceCount: 0, sender }
}

/** The next turn of a shout comes with an answer, so its PING does not wait for the other peers. */
function requestConfirmation(state: PeerMachineState, peer: PeerRecord): void {
  const { latest, pieceWindow } = peer.mailbox
  // A peer that is behind says by itself when it has caught up.
  if (state.slowPrograms.holdsLatest(peer) && latest?.begun === undefined) return
  if (pieceWindow?.isSplitting && pieceWindow.awaitsAnswer) return
  if (peer.canAnswerPing) sendZmtpPing(state, peer)
  else if (peer.isUp) requestZreConfirmation(state, peer)
}
