// Breaks a circle of programs whose readers each wait in drained() for the next one. A node cannot
// see which of its program's waits holds a reader up. So it lets them through in turn, and then
// gives the reader as many passes for each message as it has needed.
// Spec: links.md 8.5 and 8.6.

import { NEVER } from '../../base/time.ts'
import type { Frames } from '../../zre/zre.ts'
import { sizeOf } from './mailbox-limiter.ts'
import type { SlowPrograms } from './slow-programs.ts'
import type { Reader } from './slow-readers.ts'
import type { Question, Receivers, Wait, Waits } from './waits.ts'

/** A reader stands still if it needs this much longer than for its slowest message. */
const STANDSTILL_MS = 1_000
/** In one standstill, each loop may send this much without a pause between its turns. */
const ALLOWANCE_BYTES = 8_388_608
/** A small message takes more memory at its receiver than its content does. */
const MESSAGE_BYTES = 1_024
/** A program that has not asked congested() again for this long no longer waits. */
const POLL_GAP_MS = 2_000

/** A program that has found a long queue, and may ask again instead of calling drained(). */
interface Poll extends Receivers {
  askedAt: number
  /** Undefined until it has asked again. */
  wait: Wait | undefined
}

/** The progress of a reader that is behind. */
interface Pace {
  tookAt: number
  /** The same, or when an async listener last got a message. */
  busySince: number
  /** The longest time that it has needed for a message without the end of a wait. */
  slowestMs: number
  /** The waits with lower numbers began before `tookAt`. */
  firstWaitNumber: number
  /** The waits that were let through since `tookAt`. */
  passCount: number
  /** The most waits that were let through for one message. */
  passesNeeded: number
}

const NO_PACE = { slowestMs: 0, firstWaitNumber: 0, passCount: 0, passesNeeded: 0 }

/** The turns of one standstill. */
interface Turns {
  /** The waits that have yet to get their turn. */
  due: Wait[]
  /** What the loop that has its turn has sent in this standstill. */
  bytes: number
}

export class Circles {
  /** When to call check(). It may be early, because progress does not move it. */
  dueAt = NEVER
  readonly #slowPrograms: SlowPrograms
  readonly #waits: Waits
  readonly #readers = new Map<Reader, Pace>()
  readonly #polls = new Map<string, Poll>()
  /** Undefined while the readers move, or no wait is for a circle. */
  #turns: Turns | undefined
  #nextTurnsAt = -NEVER
  /** Whether a wait has ended, and neither a new one has begun nor a reader has gone on since. */
  #hasWaitEnded = false

  constructor(slowPrograms: SlowPrograms, waits: Waits) {
    this.#slowPrograms = slowPrograms
    this.#waits = waits
  }

  // Readers.

  /** A message has come for a reader that is behind, or that falls behind with it. */
  handleMessage(reader: Reader, now: number): void {
    const pace = this.#paceOf(reader, now)
    if (reader.isConcurrent) pace.busySince = now
  }

  handleProgress(reader: Reader, now: number): void {
    const pace = this.#paceOf(reader, now)
    if (!this.#hasWaitEnded) pace.slowestMs = Math.max(pace.slowestMs, now - pace.busySince)
    pace.tookAt = now
    pace.busySince = now
    pace.firstWaitNumber = this.#waits.begunCount
    pace.passesNeeded = Math.max(pace.passesNeeded, pace.passCount)
    pace.passCount = 0
    this.#handleMove()
  }

  removeReader(reader: Reader): void {
    this.#readers.delete(reader)
    if (this.#readers.size === 0) this.#endPollsBefore(NEVER)
    this.#handleMove()
  }

  #paceOf(reader: Reader, now: number): Pace {
    const pace = this.#readers.get(reader) ?? { ...NO_PACE, tookAt: now, busySince: now }
    this.#readers.set(reader, pace)
    return pace
  }

  #handleMove(): void {
    this.#hasWaitEnded = false
    this.#turns = undefined
  }

  // Waits.

  /** Call endWait() when the wait has ended. This one or another may be let through. */
  beginWait(question: Question, isPoll: boolean, now: number): Wait {
    const wait = this.#waits.begin(question, isPoll, now)
    this.#hasWaitEnded = false
    if (this.#readers.size === 0) return wait

    const turns = this.#turns
    const isInCircle = this.#slowPrograms.isInCircle(wait)
    if (turns !== undefined) {
      // The last wait that had its turn is back. It has not held the reader up, or the reader sends
      // several messages for one.
      wait.turnBytes = turns.bytes
      if (isInCircle && turns.bytes < ALLOWANCE_BYTES) turns.due.push(wait)
      this.#giveTurns(turns, 1)
    } else if (isInCircle && [...this.#readers.values()].some(hasPass)) this.#letPass([wait])
    this.dueAt = Math.min(this.dueAt, this.#nextCheckAt(now))
    return wait
  }

  endWait(wait: Wait): void {
    if (this.#waits.end(wait)) this.#hasWaitEnded = true
  }

  /** Call it for each message of the program. */
  handleSent(content: Frames): void {
    if (this.#turns !== undefined) this.#turns.bytes += sizeOf(content) + MESSAGE_BYTES
  }

  /** Whether a wait has lasted longer than any in a circle does. */
  hasLongWait(now: number): boolean {
    return this.#waits.firsts().some(({ beganAt }) => now - beganAt > 2 * STANDSTILL_MS)
  }

  // Programs that poll.

  get hasPolls(): boolean {
    return this.#polls.size > 0
  }

  /**
   * congested() has found a long queue. Only a node with a reader that is behind can be in a
   * circle.
   * @returns the wait, if the program has asked before.
   */
  handlePoll(question: Question, now: number): Wait | undefined {
    if (this.#readers.size === 0) return undefined
    const { uuid, group } = question
    const poll = this.#polls.get(`${uuid} ${group}`)
    if (poll === undefined) {
      this.#polls.set(`${uuid} ${group}`, { uuid, group, askedAt: now, wait: undefined })
      return undefined
    }
    poll.askedAt = now
    poll.wait ??= this.beginWait(question, true, now)
    return poll.wait
  }

  /** The program may send again, or waits in drained(). */
  endPoll({ uuid, group }: Receivers): void {
    if (this.#polls.size === 0) return
    const wait = this.#polls.get(`${uuid} ${group}`)?.wait
    this.#polls.delete(`${uuid} ${group}`)
    if (wait !== undefined) this.endWait(wait)
  }

  #endPollsBefore(at: number): void {
    for (const poll of this.#polls.values()) if (poll.askedAt < at) this.endPoll(poll)
  }

  // Standstills.

  isStanding(now: number): boolean {
    return [...this.#readers.values()].some((pace) => now >= standstillAt(pace))
  }

  /** Gives the waits for a circle their turns, once a second while a reader stands still. */
  check(now: number): void {
    this.#endPollsBefore(now - POLL_GAP_MS)
    if (now >= this.#nextTurnsAt && this.isStanding(now)) this.#beginTurns(now)
    this.dueAt = this.#nextCheckAt(now)
  }

  #beginTurns(now: number): void {
    const all = [...this.#waits.all]
    const due = all.filter((wait) => !wait.pastCircle && this.#slowPrograms.isInCircle(wait))
    if (due.length === 0) return

    const standing = [...this.#readers].filter(([, pace]) => now >= standstillAt(pace))
    const isConcurrent = standing.some(([reader]) => reader.isConcurrent)
    let first = due
    if (this.#turns === undefined) {
      // The wait of a loop has begun since it took its message, and is most likely the newest one.
      // Older ones hold it up only if it awaits another task, so they get less, and later.
      const isNew = ({ number }: Wait): boolean =>
        isConcurrent || standing.some(([, pace]) => number >= pace.firstWaitNumber)
      const usedBytes = all.some(isNew) ? ALLOWANCE_BYTES : 0
      for (const wait of all) wait.turnBytes = isNew(wait) ? 0 : usedBytes
      if (!isConcurrent) first = due.filter(isNew).reverse()
    }

    this.#turns = { due: first, bytes: 0 }
    this.#nextTurnsAt = now + STANDSTILL_MS
    this.#giveTurns(this.#turns, isConcurrent ? due.length : 1)
  }

  #giveTurns(turns: Turns, count: number): void {
    const waits = turns.due.splice(0, count)
    turns.bytes = waits.at(-1)?.turnBytes ?? turns.bytes
    if (waits.length > 0) this.#letPass(waits)
  }

  #letPass(waits: readonly Wait[]): void {
    for (const wait of waits) this.#waits.letPass(wait)
    for (const pace of this.#readers.values()) pace.passCount++
  }

  #nextCheckAt(now: number): number {
    if (this.#waits.all.size === 0 || this.#readers.size === 0) return NEVER
    const times = [...Array.from(this.#readers.values(), standstillAt), this.#nextTurnsAt]
    return Math.min(now + STANDSTILL_MS, ...times.filter((at) => at > now))
  }
}

function hasPass({ passCount, passesNeeded }: Pace): boolean {
  return passCount < passesNeeded
}

function standstillAt({ tookAt, slowestMs }: Pace): number {
  return tookAt + slowestMs + STANDSTILL_MS
}
