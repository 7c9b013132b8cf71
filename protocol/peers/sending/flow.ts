// Flow control: the one owner of the question whether a sender has to wait, and why. The node
// reports what the readers and senders of its program do. All times are on the caller's clock,
// which goes on while the process blocks, because a reader may be what blocks it.
// Spec: links.md 5 and 8, and harmony.md 7.17.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import type { Sender } from '../../links/bytes-in-flight.ts'
import type { Frames } from '../../zre/zre.ts'
import type { Question, Wait } from '../delivery/circles.ts'
import type { LongQueue } from '../delivery/long-queues.ts'
import { isNearLimit } from '../delivery/mailbox-limiter.ts'
import type { Reader, Receivers } from '../delivery/slow-programs.ts'
import type { Peer, WaitReason } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import {
  announceWait,
  checkCircles,
  isExcused,
  reportBehind,
  reportCaughtUp,
} from './backlog-reports.ts'
import { areAllBusy, endangeredBy } from './full-queues.ts'
import { linkReason, programReason } from './wait-reason.ts'

/** So much may wait for the peers to come back after a long block. */
const HELD_BYTES_MAX = 65_536
const EVERY_MEMBER: Question = { everyMember: true }

export class Flow {
  /** The memory of the messages that the node holds back after a long block (harmony.md 4.18). */
  heldBytes = 0
  readonly #state: PeerMachineState
  readonly #input: (now: number, act: () => void) => void
  /** The count of sent messages when a wait last passed a circle. */
  #passedAtCount = -1

  /** @param input runs something that may send as an input of the peer machine. */
  constructor(state: PeerMachineState, input: (now: number, act: () => void) => void) {
    this.#state = state
    this.#input = input
  }

  // Questions, which change nothing.

  /**
   * Why the program has to wait. A question about several peers skips observers. It also skips
   * peers that do not answer while their queues have room, because one such peer would block
   * sending to all others (links.md 5.5).
   */
  waitReason(question: Question, now: number): WaitReason | undefined {
    if (this.heldBytes > HELD_BYTES_MAX) return 'after-block'
    const at = this.#state.peek(now)
    return programReason(this.#state, question.uuid, question.group, question, at)
  }

  /**
   * Whether the program may send, and handleAsked() has nothing to do. Loops ask this for each
   * message, so it needs no time and allocates nothing.
   */
  isClear(uuid: Uuid | undefined, group: string | undefined): boolean {
    const state = this.#state
    if (state.slowPrograms.behind.size > 0 || state.circles.hasPolls) return false
    if (this.heldBytes > HELD_BYTES_MAX) return false
    return programReason(state, uuid, group, EVERY_MEMBER) === undefined
  }

  /** Whether a library has to wait for its turn before it sends more to a peer (links.md 5). */
  mustWait(uuid: Uuid, sender: Sender): boolean {
    const peer = this.#state.peers.get(uuid)
    return peer?.present === true && linkReason(peer, sender) !== undefined
  }

  /** Whether even small messages to a peer have to wait (links.md 5.4). */
  isNearLimit(uuid: Uuid): boolean {
    const peer = this.#state.peers.get(uuid)
    return peer?.present === true && isNearLimit(peer)
  }

  /** The first long queue to which the program has kept adding messages (links.md 7). */
  get longQueue(): LongQueue | undefined {
    return this.#state.longQueues.first
  }

  /** When the next member of a group counts as paused, which can end a wait without any input. */
  nextPauseAt(group: string, now: number): number {
    const state = this.#state
    const at = state.peek(now)
    let nextAt = NEVER
    for (const peer of state.groups.members(group) ?? []) {
      const pauseAt = state.confirmations.pauseAt(peer)
      if (pauseAt > at) nextAt = Math.min(nextAt, pauseAt)
    }
    // After a block, the machine's own clock has not caught up yet, so only a distance is valid.
    return now + Math.ceil(nextAt - at)
  }

  /** The peers whose queues have reached their fixed thresholds. */
  congestedPeers(): Uuid[] {
    return [...this.#state.peers.values()].flatMap(({ uuid, mailbox }) =>
      mailbox.congested ? uuid : [],
    )
  }

  endangeredBy(content: Frames, uuid: Uuid | undefined, group: string | undefined): Peer[] {
    return endangeredBy(this.#state, content, uuid, group).map((peer) => peer.view())
  }

  areAllBusy(receivers: Receivers, now: number): boolean {
    return areAllBusy(this.#state, receivers, this.#state.peek(now))
  }

  // The program as a sender.

  /**
   * The program asks congested(). That is an input, because a program that only polls can be in a
   * circle.
   * @returns whether it has to wait.
   */
  handleAsked(question: Question, now: number): boolean {
    const mustWait = this.#ask(question, now) && this.#poll(question, now)
    if (!mustWait) this.#state.circles.endPoll(question)
    return mustWait
  }

  /**
   * The program calls drained(). Call endWait() when the wait has ended.
   * @returns undefined if it need not wait.
   */
  beginWait(question: Question, now: number): Wait | undefined {
    const { circles, effects } = this.#state
    circles.endPoll(question)
    if (!this.#ask(question, now)) return undefined

    this.#announce(question, now)
    effects.push({ type: 'check-waits' })
    return circles.beginWait(question, now)
  }

  /** @returns whether the wait may end, which its caller then has to let it do. */
  tryWait(wait: Wait, now: number): boolean {
    if (this.waitReason(wait, now) !== undefined) return false
    if (wait.pastCircle) this.#passedAtCount = this.#state.mailboxLimiter.liveCounts.sent
    return true
  }

  endWait(wait: Wait): void {
    this.#state.circles.endWait(wait)
  }

  /** Call it for each message of the program. */
  handleSent(content: Frames): void {
    this.#state.circles.handleSent(content)
  }

  #ask(question: Question, now: number): boolean {
    if (this.waitReason(question, now) !== undefined) return true
    // A member that is passed over during an outage must not drop what is sent meanwhile.
    this.#announce(question, now)
    return false
  }

  /** @returns false if a circle lets the program pass. */
  #poll(question: Question, now: number): boolean {
    const { circles, mailboxLimiter, effects } = this.#state
    // A loop may ask again after its wait, before it sends.
    if (this.#passedAtCount === mailboxLimiter.liveCounts.sent)
      return this.waitReason({ ...question, pastCircle: true }, now) !== undefined

    const wait = circles.handlePoll(question, now)
    if (wait === undefined) return true
    this.#announce(question, now)
    effects.push({ type: 'check-waits' })
    return !this.tryWait(wait, now)
  }

  #announce(receivers: Receivers, now: number): void {
    const peers = this.#state.slowPrograms.behindAmong(receivers)
    if (peers.length > 0) this.#input(now, () => announceWait(this.#state, peers))
  }

  // The program as a receiver.

  /** Whether a reader has fallen behind, and has not caught up yet. */
  isSlow(reader: Reader): boolean {
    const { readers, stuckReaders } = this.#state.slowPrograms
    return readers.has(reader) || stuckReaders.has(reader)
  }

  /**
   * Whether a reader must not drop the message that has just come (links.md 8.3).
   * @param excusedBytes the memory of such messages that wait for that reader.
   */
  isExcused(reader: Reader, sender: Uuid, excusedBytes: number): boolean {
    const { slowPrograms, peers } = this.#state
    if (slowPrograms.stuckReaders.has(reader)) return false
    return isExcused(this.#state, peers.get(sender), excusedBytes)
  }

  /**
   * A message has come for a reader that is slow, or that falls behind with it (links.md 8.1).
   * @returns whether its sender gets a report now.
   */
  handleBehind(reader: Reader, sender: Uuid, now: number): boolean {
    const { peers, slowPrograms } = this.#state
    if (slowPrograms.stuckReaders.has(reader)) return false
    if (!slowPrograms.readers.has(reader)) this.#hold(reader, now)

    const peer = peers.get(sender)
    if (!peer?.present || !peer.resumable || slowPrograms.told.has(peer)) return false
    this.#input(now, () => reportBehind(this.#state, peer))
    return true
  }

  /** A slow reader has handled something. */
  handleProgress(reader: Reader, now: number): void {
    const { slowPrograms, circles } = this.#state
    if (this.#endStuck(reader)) {
      this.#hold(reader, now)
      return
    }
    slowPrograms.readers.set(reader, now)
    circles.handleProgress(reader, now)
    if (slowPrograms.awaited.length > 0) this.#input(now, () => checkCircles(this.#state))
  }

  /** A slow reader has caught up, or gets no more messages. */
  handleCaughtUp(reader: Reader, now: number): void {
    if (!this.#endStuck(reader)) this.#input(now, () => this.#release(reader))
  }

  #hold(reader: Reader, now: number): void {
    this.#state.slowPrograms.readers.set(reader, now)
    this.#state.circles.addReader(reader, now)
  }

  #release(reader: Reader): void {
    const state = this.#state
    state.slowPrograms.readers.delete(reader)
    if (state.slowPrograms.readers.size === 0) reportCaughtUp(state)
    state.circles.removeReader(reader)
    checkCircles(state)
  }

  /** @returns whether the reader was stuck. */
  #endStuck(reader: Reader): boolean {
    const { slowPrograms, effects } = this.#state
    if (!slowPrograms.stuckReaders.delete(reader)) return false
    if (slowPrograms.stuckReaders.size === 0) effects.push({ type: 'stuck', isStuck: false })
    return true
  }

  // Time. The peer machine calls these.

  pollTimeout(): number {
    return Math.min(this.#state.circles.pollTimeout(), this.#state.slowPrograms.pollTimeout())
  }

  handleTimeout(now: number): void {
    const { slowPrograms, circles, effects } = this.#state
    if (now >= circles.pollTimeout()) checkCircles(this.#state)
    // In a pipeline, a reader stands still for as long as the next program needs to catch up.
    if (circles.hasLongWait(now))
      for (const reader of slowPrograms.readers.keys()) slowPrograms.readers.set(reader, now)

    for (const reader of slowPrograms.overdueReaders(now)) {
      slowPrograms.stuckReaders.add(reader)
      this.#release(reader)
      effects.push({ type: 'stuck', isStuck: true })
    }
  }
}
