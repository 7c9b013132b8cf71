// The reports by which a program that is behind slows its senders, and by which nodes find out that
// they wait for each other.
// Spec: links.md 8.

import { fromHex, toHex, type Uuid } from '../../base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../channels/channels.ts'
import type { Frames } from '../../zre/zre.ts'
import type { Standstill, Wait } from '../delivery/circles.ts'
import type { BehindReport } from '../delivery/slow-programs.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendLatest } from './keep-latest.ts'
import { post, sendZrePing } from './outgoing-messages.ts'

const UUID_BYTES = 16
/** A report names at most this many nodes. */
const AWAITED_MAX = 256
/** For each sender, this many bytes may wait that do not count towards the limit of a reader. */
const EXCUSED_BYTES_MAX = 67_108_864

// Our program as a receiver.

/** Tells a Lyre peer that our program is behind (links.md 8.1). */
export function reportBehind(state: PeerMachineState, sender: PeerRecord): void {
  const { told, awaited } = state.slowPrograms
  sendReport(state, sender, awaited)
  // Without a connection, the report leaves later, and the answer to the next PING has to do.
  const pingNumber = sender.mailbox.pingCount + 1
  sendZrePing(state, sender)
  told.set(sender, { pingNumber, firstNumber: undefined, isWaiting: false })
}

export function reportCaughtUp(state: PeerMachineState): void {
  const { slowPrograms } = state
  const told = [...slowPrograms.told.keys()]
  slowPrograms.told.clear()
  slowPrograms.awaited = []
  for (const report of slowPrograms.behind.values()) report.isInCircle = false
  for (const peer of told) sendReport(state, peer, undefined)
}

/**
 * Whether the message that has just come from a peer must not be dropped (links.md 8.3).
 * @param excusedBytes the memory of such messages that wait for the same reader.
 */
export function isExcused(
  state: PeerMachineState,
  sender: PeerRecord | undefined,
  excusedBytes: number,
): boolean {
  const { told } = state.slowPrograms
  // The node has held this message back, as it does during its start, and its sender has left.
  if (!sender?.present) return excusedBytes < (told.size + 1) * EXCUSED_BYTES_MAX

  const known = told.size === 0 ? undefined : told.get(sender)
  const senderCount = told.size + (known === undefined ? 1 : 0)
  if (!sender.resumable || excusedBytes >= senderCount * EXCUSED_BYTES_MAX) return false
  if (known === undefined || known.isWaiting) return true
  if (sender.mailbox.answerCount < known.pingNumber) return true

  // A loop sends first, and asks then.
  known.firstNumber ??= sender.resumption.received
  return known.firstNumber === sender.resumption.received
}

/** The program of a peer waits for ours. */
export function handleWaiting(state: PeerMachineState, peer: PeerRecord): void {
  const known = state.slowPrograms.told.get(peer)
  if (known !== undefined) known.isWaiting = true
}

// Our program as a sender.

/** The program of a peer has fallen behind, waits for other nodes, or has caught up. */
export function handleReport(
  state: PeerMachineState,
  peer: PeerRecord,
  [flag, names]: Frames,
): void {
  const { behind } = state.slowPrograms
  if (flag?.[0] === 1) {
    const before = behind.get(peer) ?? { isInCircle: false, knowsOfWait: false }
    behind.set(peer, { ...before, awaited: names && decodeUuids(names) })
  } else {
    behind.delete(peer)
    sendLatest(state, peer)
  }
  checkCircles(state)
}

/** Our program has begun to wait for these peers, which are behind (links.md 8.4). */
export function announceWait(state: PeerMachineState, peers: readonly PeerRecord[]): void {
  for (const peer of peers) {
    const report = state.slowPrograms.behind.get(peer)
    if (report?.awaited === undefined || report.knowsOfWait) continue
    report.knowsOfWait = true
    sendNotice(state, peer, WAITING_GROUP, [])
  }
}

// Circles.

/** Reports for whom a reader that stands still waits, and breaks a circle (links.md 8.5, 8.6). */
export function checkCircles(state: PeerMachineState): void {
  const { circles, clock } = state
  const standstill = circles.standstill(clock.callerNow)
  reportAwaited(state, standstill)
  circles.giveTurns(standstill, clock.callerNow)
  state.effects.push({ type: 'check-waits' })
}

function reportAwaited(state: PeerMachineState, standstill: Standstill): void {
  const { slowPrograms } = state
  const peersOf = (waits: readonly Wait[]): Set<PeerRecord> =>
    new Set(waits.flatMap((wait) => slowPrograms.behindAmong(wait)))
  const held = standstill.is === 'passed' ? peersOf(standstill.held) : undefined

  const awaited = new Set<Uuid>()
  for (const peer of standstill.is === 'moving' ? [] : peersOf(standstill.waits)) {
    const report = slowPrograms.behind.get(peer) as BehindReport
    report.isInCircle ||= report.awaited?.includes(state.options.uuid) === true
    const mayName = held === undefined || (held.has(peer) && !report.isInCircle)
    if (mayName) for (const uuid of [peer.uuid, ...(report.awaited ?? [])]) awaited.add(uuid)
  }

  const sorted = [...awaited].slice(0, AWAITED_MAX).sort()
  if (sorted.join() === slowPrograms.awaited.join()) return
  slowPrograms.awaited = sorted
  for (const peer of slowPrograms.told.keys()) sendReport(state, peer, sorted)
}

/** @param awaited undefined if the program has caught up. */
function sendReport(
  state: PeerMachineState,
  peer: PeerRecord,
  awaited: readonly Uuid[] | undefined,
): void {
  const content =
    awaited === undefined ? [Uint8Array.of(0)] : [Uint8Array.of(1), fromHex(awaited.join(''))]
  sendNotice(state, peer, BEHIND_GROUP, content)
}

function sendNotice(
  state: PeerMachineState,
  peer: PeerRecord,
  group: string,
  content: Frames,
): void {
  post(state, peer, { type: 'shout', group, content, bytes: 0, referenceCount: 0 })
}

function decodeUuids(frame: Uint8Array): Uuid[] {
  const length = Math.min(AWAITED_MAX, Math.floor(frame.length / UUID_BYTES))
  return Array.from({ length }, (_, index) =>
    toHex(frame.subarray(index * UUID_BYTES, (index + 1) * UUID_BYTES)),
  )
}
