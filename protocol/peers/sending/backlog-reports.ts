// The reports by which a program that is behind slows its senders, and by which nodes find out that
// they wait for each other.
// Spec: links.md 8.

import { fromHex, toHex, type Uuid } from '../../base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../channels/channels.ts'
import type { Frames } from '../../zre/zre.ts'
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
  const { told, awaited } = state.slowReceivers
  sendReport(state, sender, awaited)
  // Without a connection, the report leaves later, and the answer to the next PING has to do.
  const pingNumber = sender.mailbox.pingCount + 1
  sendZrePing(state, sender)
  told.set(sender, { pingNumber, firstNumber: undefined, isWaiting: false })
}

export function reportCaughtUp(state: PeerMachineState): void {
  const { slowReceivers } = state
  const told = [...slowReceivers.told.keys()]
  slowReceivers.told.clear()
  slowReceivers.awaited = []
  for (const report of slowReceivers.behind.values()) report.isInCircle = false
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
  const { told } = state.slowReceivers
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
  const known = state.slowReceivers.told.get(peer)
  if (known !== undefined) known.isWaiting = true
}

// Our program as a sender.

/** The program of a peer has fallen behind, waits for other nodes, or has caught up. */
export function handleReport(
  state: PeerMachineState,
  peer: PeerRecord,
  [flag, names]: Frames,
): void {
  const { behind } = state.slowReceivers
  if (flag?.[0] === 1) {
    const before = behind.get(peer) ?? { isInCircle: false, knowsOfWait: false }
    behind.set(peer, { ...before, awaited: names && decodeUuids(names) })
  } else {
    behind.delete(peer)
    sendLatest(state, peer)
  }
  state.effects.push({ type: 'backlog-report' })
}

/** Our program has begun to wait for these peers, which are behind (links.md 8.4). */
export function announceWait(state: PeerMachineState, peers: readonly PeerRecord[]): void {
  for (const peer of peers) {
    const report = state.slowReceivers.behind.get(peer)
    if (report?.awaited === undefined || report.knowsOfWait) continue
    report.knowsOfWait = true
    sendNotice(state, peer, WAITING_GROUP, [])
  }
}

// Circles.

/**
 * A reader of our program stands still while the program waits for these peers (links.md 8.5).
 * @param peers empty once that has ended.
 * @param passed undefined unless the node has let waits pass, and its reader has still taken
 *   nothing. Then: the peers of such waits that have not ended.
 */
export function reportAwaited(
  state: PeerMachineState,
  peers: readonly PeerRecord[],
  passed: readonly PeerRecord[] | undefined,
): void {
  const { slowReceivers } = state
  const awaited = new Set<Uuid>()
  for (const peer of peers) {
    const report = slowReceivers.behind.get(peer)
    if (report === undefined) continue
    report.isInCircle ||= report.awaited?.includes(state.options.uuid) === true
    const mayName = passed === undefined || (passed.includes(peer) && !report.isInCircle)
    if (mayName) for (const uuid of [peer.uuid, ...(report.awaited ?? [])]) awaited.add(uuid)
  }

  const sorted = [...awaited].slice(0, AWAITED_MAX).sort()
  if (sorted.join() === slowReceivers.awaited.join()) return
  slowReceivers.awaited = sorted
  for (const peer of slowReceivers.told.keys()) sendReport(state, peer, sorted)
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
