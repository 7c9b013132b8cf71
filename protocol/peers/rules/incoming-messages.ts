// Handles the messages of entered peers.
// Spec: harmony.md 3.5, 4.1 to 4.3, 4.8 and 4.9; elections.md.

import { WireError } from '../../base/errors.ts'
import { NEVER } from '../../base/time.ts'
import {
  BEHIND_GROUP,
  channelOfGroup,
  EXIT_GROUP,
  MEMBERS_GROUP,
  READ_GROUP,
  STOPPING_GROUP,
  WAITING_GROUP,
} from '../../channels/channels.ts'
import { isPiece, type Shout } from '../../links/pieces.ts'
import type { Frames, ZreMessage } from '../../zre/zre.ts'
import { answerTo, candidateOf, type ElectionMessage } from '../elections.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { handleReport, handleWaiting } from '../sending/backlog-reports.ts'
import { dropLatest } from '../sending/keep-latest.ts'
import { post } from '../sending/outgoing-messages.ts'
import { handleMembers } from './member-list-responder.ts'
import { startProbe } from './probe-rules.ts'
import { renew } from './quiet-peer-pings.ts'

/**
 * If a peer pings us while its confirmation is overdue by this much, our connection to it counts as
 * dead.
 */
const UNHEARD_MS = 1_000
const COUNT_BYTES = 8

/**
 * Handles all messages except HELLO and answers to probes. Keep this short, because each message
 * passes here and V8 inlines only small functions.
 */
export function handleCommand(
  state: PeerMachineState,
  peer: PeerRecord,
  message: ZreMessage,
): void {
  switch (message.type) {
    case 'whisper':
      state.effects.push({ type: 'whisper', peer: peer.view(), content: message.content })
      state.lastSender = peer
      break

    case 'shout':
      if (state.groups.own.has(message.group)) {
        const { group, content } = message
        state.effects.push({ type: 'shout', peer: peer.view(), group, content })
        state.lastSender = peer
      } else {
        handleUnjoinedShout(state, peer, message)
      }
      break

    case 'join':
      handleJoin(state, peer, message)
      break
    case 'leave':
      handleLeave(state, peer, message)
      break

    case 'ping':
      if (isUnheard(state, peer))
        renew(state, peer, 'link', 'the peer does not receive what we write')
      if (peer.mailbox.isAnswerQueueFull) state.count('ping-unanswered')
      else post(state, peer, { type: 'ping-ok', bytes: 0, referenceCount: 0 })
      break

    case 'goodbye':
      handleGoodbye(state, peer)
      break

    case 'elect':
    case 'leader':
      handleElection(state, peer, message)
      break
    case 'unknown':
      state.count('ignored-unknown')
      break
  }
}

/**
 * Whether our connection to a peer that has just pinged us is dead. A resumable peer sends a ZRE
 * PING only after hearing nothing from us for seconds, or for synced(). If it has reported no
 * progress either, our data does not reach it (harmony.md 5.7).
 */
function isUnheard({ confirmations, now }: PeerMachineState, peer: PeerRecord): boolean {
  const request = confirmations.requestTo(peer)
  return (
    peer.resumable &&
    request !== undefined &&
    now - request.progressAt >= UNHEARD_MS + 2 * peer.liveness.travelMs
  )
}

/**
 * If all peers together are in too many groups, the peer in the most groups has to go
 * (harmony.md 7.2).
 */
export function limitGroups(state: PeerMachineState, newest: PeerRecord): void {
  const peer = state.groups.inMostGroups(newest, state.peers.values())
  if (peer === undefined) return
  state.count('peer-groups-limit')
  const reason = 'all peers together are in too many groups, and this one is in the most'
  state.end(peer, { cause: 'refused', reason })
}

/** A shout to a group that this node has not joined. Some such groups are part of the protocol. */
function handleUnjoinedShout(
  state: PeerMachineState,
  peer: PeerRecord,
  { group, content }: Extract<ZreMessage, { readonly type: 'shout' }>,
): void {
  if (group === MEMBERS_GROUP) handleMembers(state, peer, content)
  else if (group === EXIT_GROUP) startProbe(state, peer, 'goodbye')
  else if (group === BEHIND_GROUP) handleReport(state, peer, content)
  else if (group === WAITING_GROUP) handleWaiting(state, peer)
  else if (isPiece(group)) handlePiece(state, peer, { group, content })
  else if (group === READ_GROUP) handleRead(peer, content)
  else {
    state.count('shout-after-leave')
    if (state.groups.own.has(STOPPING_GROUP) && channelOfGroup(group) === undefined)
      peer.countUnhandled()
  }
}

/** While the unfinished shouts of others are large, a peer gets only its share (links.md 9.2). */
function handlePiece(state: PeerMachineState, peer: PeerRecord, piece: Shout): void {
  const {
    messageBytesMax = NEVER,
    messageFramesMax = NEVER,
    unreadBytesMax = NEVER,
  } = state.options.limits
  const assembler = peer.openAssembler()
  let otherBytes = 0
  for (const other of state.peers.values())
    otherBytes += other === peer ? 0 : (other.assembler?.bytes ?? 0)
  const isCrowded = otherBytes > unreadBytesMax / 2
  const bytesMax = Math.min(
    messageBytesMax,
    isCrowded ? unreadBytesMax / state.presentCount : NEVER,
  )

  try {
    const shout = assembler.add(piece, { bytesMax, framesMax: messageFramesMax })
    if (shout === undefined) return
    if (state.groups.own.has(shout.group))
      state.effects.push({ type: 'shout', peer: peer.view(), ...shout })
    else state.count('shout-after-leave')
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    state.count('peer-refused')
    state.end(peer, { cause: 'refused', reason: error.message })
  }
}

/**
 * The count takes effect only with the GOODBYE. Otherwise a peer could confirm messages without
 * reading them, and so get around the limits of its queue (harmony.md 6.13).
 */
function handleRead({ resumption }: PeerRecord, [read, unhandled]: Frames): void {
  resumption.finalCount = countIn(read)
  resumption.finalUnhandledCount = countIn(unhandled)
}

function countIn(frame: Uint8Array | undefined): number | undefined {
  if (frame?.length !== COUNT_BYTES) return undefined
  return Number(new DataView(frame.buffer, frame.byteOffset).getBigUint64(0))
}

function handleGoodbye(state: PeerMachineState, peer: PeerRecord): void {
  const { mailbox, resumption, epoch, uuid } = peer
  // After several HELLOs, the peer may be counting from an earlier one (harmony.md 5.19).
  const isAboutLast = mailbox.confirmedCount > 0 || (epoch <= 1 && !state.greeted.has(uuid))
  if (resumption.finalCount !== undefined && isAboutLast)
    mailbox.confirmFinalCount(resumption.finalCount)
  if (resumption.finalUnhandledCount !== undefined)
    mailbox.setUnhandledCount(resumption.finalUnhandledCount)
  state.end(peer, { cause: 'goodbye', reason: 'it said GOODBYE' })
}

function handleJoin(
  state: PeerMachineState,
  peer: PeerRecord,
  { group, status }: { readonly group: string; readonly status: number },
): void {
  checkStatus(state, peer, status)
  addToGroup(state, peer, group)
}

export function addToGroup(state: PeerMachineState, peer: PeerRecord, group: string): void {
  const outcome = state.groups.handleJoin(peer, group)
  if (outcome === 'too-many') {
    state.count('peer-groups-limit')
    state.end(peer, { cause: 'refused', reason: 'it is in too many groups' })
  } else if (outcome === 'joined') {
    if (group === STOPPING_GROUP) handleStopAnnounced(state, peer)
    state.effects.push({ type: 'join', peer: peer.view(), group })
    limitGroups(state, peer)
  }
}

function handleStopAnnounced(state: PeerMachineState, peer: PeerRecord): void {
  peer.mailbox.handleStopAnnounced()
  for (const group of peer.mailbox.latest?.groups() ?? []) dropLatest(state, peer, group)
}

function handleLeave(
  state: PeerMachineState,
  peer: PeerRecord,
  { group, status }: { readonly group: string; readonly status: number },
): void {
  checkStatus(state, peer, status)
  if (state.groups.handleLeave(peer, group)) {
    dropLatest(state, peer, group)
    state.effects.push({ type: 'leave', peer: peer.view(), group })
  }
}

/** A wrong status is counted and accepted, because some nodes count modulo 255 (harmony.md 4.3). */
function checkStatus(state: PeerMachineState, peer: PeerRecord, status: number): void {
  const before = peer.status
  if (peer.followStatus(status)) return
  state.count('wrong-status')
  state.trace({ type: 'wrong-status', uuid: peer.uuid, reason: `${before} to ${status}` })
}

function handleElection(state: PeerMachineState, peer: PeerRecord, message: ElectionMessage): void {
  const { type, group } = message
  const uuid = candidateOf(message)
  if (uuid === undefined || !state.groups.own.has(group)) {
    state.count(`ignored-${type}`)
    return
  }
  if (peer.mailbox.isAnswerQueueFull) state.count('election-unanswered')
  else post(state, peer, { ...answerTo(message), bytes: 0, referenceCount: 0 })
  const leader = type === 'leader' ? state.peers.get(uuid) : undefined
  if (leader !== undefined && state.groups.elect(group, leader)) {
    state.effects.push({ type: 'leader', peer: leader.view(), group })
  }
}
