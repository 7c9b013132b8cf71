// The reports by which a program that is behind slows its senders, and by which nodes find out that
// they wait for each other.
// Spec: links.md 8.

import { fromHex, NO_BYTES, toHex, type Uuid } from '../../base/bytes.ts'
import { BEHIND_GROUP, WAITING_GROUP } from '../../channels/channels.ts'
import type { Frames } from '../../zre/zre.ts'
import type { Level } from '../delivery/slow-readers.ts'
import type { Question } from '../delivery/waits.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { sendLatest } from './keep-latest.ts'
import { post, sendZrePing } from './outgoing-messages.ts'

/** By the first byte of a report. */
const LEVELS: readonly Level[] = ['caught-up', 'behind', 'stuck']
const UUID_BYTES = 16
const MIB = 1_048_576
const LOAD_STEP_MIB = 4
/** A report names at most this many nodes. */
const AWAITED_MAX = 256
/** For each sender, this many bytes may wait that do not count towards the limit of a reader. */
const EXCUSED_BYTES_MAX = 67_108_864

// Our program as a receiver.

/** Tells a Lyre peer that our program is behind or stuck (links.md 8.1). */
export function tell(state: PeerMachineState, sender: PeerRecord): void {
  sendReport(state, sender)
  // Without a connection, the report leaves later, and the answer to the next PING has to do.
  const pingNumber = sender.mailbox.pingCount + 1
  sendZrePing(state, sender)
  state.slowPrograms.told.set(sender, { pingNumber, firstNumber: undefined, isWaiting: false })
}

/** Brings our report up to date, and breaks a circle (links.md 8.1 and 8.5 to 8.7). */
export function checkReaders(state: PeerMachineState): void {
  const { slowPrograms, slowReaders, circles, waits } = state
  const now = state.clock.callerNow
  const holding = waits.firsts().flatMap((wait) => slowPrograms.holding(wait))
  for (const wait of waits.firsts()) announceWait(state, wait)

  const awaited = new Set<Uuid>()
  for (const [peer, report] of circles.isStanding(now) ? holding : []) {
    report.isInCircle ||= report.awaited.includes(state.options.uuid)
    for (const uuid of [peer.uuid, ...report.awaited]) awaited.add(uuid)
  }

  const waitsForStuck = holding.some(([, { isStuck }]) => isStuck)
  setReport(state, slowReaders.level(waitsForStuck, now), [...awaited].slice(0, AWAITED_MAX).sort())
  circles.check(now)
  state.effects.push({ type: 'check-waits' })
}

/** Whether the backlog of our program differs much from what our report says. */
export function hasNewLoad(state: PeerMachineState): boolean {
  return Math.abs(loadMibOf(state) - state.slowPrograms.loadMib) >= LOAD_STEP_MIB
}

function loadMibOf({ slowReaders, slowPrograms }: PeerMachineState): number {
  const senderCount = Math.max(1, slowPrograms.told.size)
  return Math.min(0xff, Math.floor(slowReaders.bytes / senderCount / MIB))
}

function setReport(state: PeerMachineState, level: Level, awaited: readonly Uuid[]): void {
  const { slowPrograms } = state
  const isNewLevel = level !== slowPrograms.level
  const isSame = awaited.join() === slowPrograms.awaited.join() && !hasNewLoad(state)
  if (!isNewLevel && isSame) return
  slowPrograms.loadMib = loadMibOf(state)
  slowPrograms.level = level
  slowPrograms.awaited = awaited

  // A sender may begin or cease to wait at a new level, so what it had said no longer holds.
  const send = isNewLevel && level !== 'caught-up' ? tell : sendReport
  for (const peer of slowPrograms.told.keys()) send(state, peer)
  if (level !== 'caught-up') return
  slowPrograms.told.clear()
  for (const report of slowPrograms.behind.values()) report.isInCircle = false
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

/** The program of a peer has fallen behind, waits for other nodes, is stuck, or has caught up. */
export function handleReport(
  state: PeerMachineState,
  peer: PeerRecord,
  [flag = NO_BYTES, names = NO_BYTES]: Frames,
): void {
  const { behind } = state.slowPrograms
  const [levelByte = 0, loadMib = 0] = flag
  const level = LEVELS[levelByte] ?? 'caught-up'
  const isStuck = level === 'stuck'
  const before = behind.get(peer)
  const isInCircle = before?.isInCircle === true
  const knowsOfWait = before?.isStuck === isStuck && before.knowsOfWait
  if (level === 'caught-up') behind.delete(peer)
  else behind.set(peer, { isStuck, loadMib, awaited: decodeUuids(names), isInCircle, knowsOfWait })

  if (level !== 'behind') sendLatest(state, peer)
  checkReaders(state)
}

/** Tells the peers that hold a wait of our program up that it waits for them (links.md 8.4). */
export function announceWait(state: PeerMachineState, question: Question): void {
  for (const [peer, report] of state.slowPrograms.holding(question)) {
    if (report.knowsOfWait) continue
    report.knowsOfWait = true
    sendNotice(state, peer, WAITING_GROUP, [])
  }
}

function sendReport(state: PeerMachineState, peer: PeerRecord): void {
  const { level, loadMib, awaited } = state.slowPrograms
  const flag = Uint8Array.of(LEVELS.indexOf(level), loadMib)
  const content = level === 'caught-up' ? [flag] : [flag, fromHex(awaited.join(''))]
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
