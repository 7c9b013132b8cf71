// Flow control: the one owner of the question whether a sender has to wait, and why. The node
// reports what the readers and senders of its program do. All times are on the caller's clock,
// which goes on while the process blocks, because a reader may be what blocks it.
// Spec: links.md 5 and 8, and harmony.md 7.17.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import type { Sender } from '../../links/bytes-in-flight.ts'
import type { Frames } from '../../zre/zre.ts'
import type { LongQueue } from '../delivery/long-queues.ts'
import { isNearLimit, sizeOf } from '../delivery/mailbox-limiter.ts'
import type { Reader } from '../delivery/slow-readers.ts'
import type { Question, Wait } from '../delivery/waits.ts'
import type { WaitReason } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { announceWait, checkReaders, hasNewLoad, isExcused, tell } from './backlog-reports.ts'
import { judge, type Verdict } from './full-queues.ts'
import type { OpenRow } from './open-row.ts'
import { linkReason, programReason } from './wait-reason.ts'

/** So much may wait for the peers to come back after a long block. */
const HELD_BYTES_MAX = 65_536
const EVERY_MEMBER: Question = { everyMember: true }

export class Flow {
  /** The memory of the messages that the node holds back after a long block (harmony.md 4.18). */
  heldBytes = 0
  readonly #state: PeerMachineState
  readonly #row: OpenRow
  readonly #input: (now: number, act: () => void) => void
  /** The count of sent messages when a wait last passed a circle. */
  #passedAtCount = -1
  /** Until then, no queue refuses, so that a harmless message needs no look at its recipients. */
  #hasRefused = false
  /** What the last effect `stuck` has said. */
  #isStuck = false

  /** @param input runs something that may send as an input of the peer machine. */
  constructor(
    state: PeerMachineState,
    row: OpenRow,
    input: (now: number, act: () => void) => void,
  ) {
    this.#state = state
    this.#row = row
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
    // A row ends before any of its recipients is congested.
    const row = this.#row
    if (row.isOpen && row.uuid === uuid && row.group === group) return true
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
  nextPauseAt(now: number): number {
    const state = this.#state
    const at = state.peek(now)
    const groups = state.waits.firsts().flatMap(({ group }) => group ?? [])
    let nextAt = NEVER
    for (const peer of groups.flatMap((group) => [...(state.groups.members(group) ?? [])])) {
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
   * The program calls drained(). The wait lasts until endNextWait() returns it, or until endWait().
   * @returns undefined if it need not wait.
   */
  beginWait(question: Question, now: number): Wait | undefined {
    const { circles, effects } = this.#state
    circles.endPoll(question)
    if (!this.#ask(question, now)) return undefined

    this.#announce(question, now)
    effects.push({ type: 'check-waits' })
    return circles.beginWait(question, false, now)
  }

  /**
   * Ends the oldest wait in drained() that can end. Let its task go on before you call this again
   * (links.md 5.6).
   */
  endNextWait(now: number): Wait | undefined {
    const { waits } = this.#state
    const free = waits.firsts().filter((one) => !one.isPoll && !this.waitReason(one, now))
    for (const one of free) waits.handleFree(one, now)

    const [wait] = free
    if (wait === undefined) return undefined
    this.#notePass(wait)
    this.endWait(wait)
    return wait
  }

  /** See `Waits.heldSince()`. A time limit counts from then. */
  heldSince(wait: Wait): number {
    return this.#state.waits.heldSince(wait)
  }

  endWait(wait: Wait): void {
    this.#state.circles.endWait(wait)
  }

  /** Call it before a message of the program, if any messages wait. See judge(). */
  admit(
    content: Frames,
    uuid: Uuid | undefined,
    group: string | undefined,
    congestedBefore: readonly Uuid[],
    now: number,
  ): Verdict | undefined {
    const state = this.#state
    const bytes = sizeOf(content)
    if (!this.#hasRefused && state.mailboxLimiter.isHarmless(bytes)) return undefined
    const verdict = judge(state, { uuid, group, bytes }, congestedBefore, state.peek(now))
    this.#hasRefused ||= verdict?.is === 'refused'
    return verdict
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
    if (this.waitReason(wait, now) !== undefined) return true
    this.#notePass(wait)
    return false
  }

  #notePass({ pastCircle }: Wait): void {
    if (pastCircle) this.#passedAtCount = this.#state.mailboxLimiter.liveCounts.sent
  }

  #announce(question: Question, now: number): void {
    if (this.#state.slowPrograms.behind.size > 0)
      this.#input(now, () => announceWait(this.#state, question))
  }

  // The program as a receiver.

  /** Whether a reader has fallen behind, and has not caught up yet. */
  isSlow(reader: Reader): boolean {
    return this.#state.slowReaders.stageOf(reader) !== undefined
  }

  /**
   * Whether a reader must not drop the message that has just come (links.md 8.3).
   * @param excusedBytes the memory of such messages that wait for that reader.
   */
  isExcused(reader: Reader, sender: Uuid, excusedBytes: number): boolean {
    const { slowReaders, peers } = this.#state
    if (slowReaders.stageOf(reader) === 'given-up') return false
    return isExcused(this.#state, peers.get(sender), excusedBytes)
  }

  /**
   * A message has come for a reader that is slow, or that falls behind with it (links.md 8.1).
   * @returns whether there are effects.
   */
  handleBehind(reader: Reader, sender: Uuid, now: number): boolean {
    const state = this.#state
    const stage = state.slowReaders.stageOf(reader)
    if (stage === 'given-up') return false
    state.circles.handleMessage(reader, now)
    if (stage === undefined) state.slowReaders.handleWork(reader, now)
    if (stage === undefined || hasNewLoad(state)) this.#check(now)

    const peer = state.peers.get(sender)
    if (peer?.present && peer.resumable && !state.slowPrograms.told.has(peer))
      this.#input(now, () => tell(state, peer))
    return state.effects.length > 0
  }

  /** A slow reader has handled something. */
  handleProgress(reader: Reader, now: number): void {
    const { slowPrograms, slowReaders, circles } = this.#state
    const wasMoving = slowReaders.stageOf(reader) === 'behind' && slowPrograms.level === 'behind'
    slowReaders.handleWork(reader, now)
    circles.handleProgress(reader, now)
    const isSame = wasMoving && slowPrograms.awaited.length === 0 && !hasNewLoad(this.#state)
    if (!isSame) this.#check(now)
  }

  /** A slow reader has caught up, or gets no more messages. */
  handleCaughtUp(reader: Reader, now: number): void {
    this.#state.slowReaders.remove(reader)
    this.#state.circles.removeReader(reader)
    this.#check(now)
  }

  #check(now: number): void {
    const { slowReaders, effects } = this.#state
    this.#input(now, () => checkReaders(this.#state))
    if (slowReaders.isAnyStuck === this.#isStuck) return
    this.#isStuck = !this.#isStuck
    effects.push({ type: 'stuck', isStuck: this.#isStuck })
  }

  /** The peer machine calls this when `dueAt` of the circles or of the readers has come. */
  handleTimeout(now: number): void {
    const { slowReaders, circles } = this.#state
    if (circles.hasLongWait(now)) slowReaders.handleLongWait(now)
    for (const reader of slowReaders.handleTimeout(now)) circles.removeReader(reader)
    this.#check(now)
  }
}
