// Breaks a circle of programs whose readers each wait in drained() for the next one. A node cannot
// see which of its program's waits holds a reader up. So it lets them through in turn, and then
// gives the reader as many passes for each message as it has needed.
// Spec: links.md 8.5 and 8.6.

import { NEVER } from '../../base/time.ts'
import type { Frames } from '../../zre/zre.ts'
import { sizeOf } from './mailbox-limiter.ts'
import type { Reader, Receivers, SlowPrograms } from './slow-programs.ts'

/** A reader stands still if it needs this much longer than for its slowest message. */
const STANDSTILL_MS = 1_000
/** In one standstill, the program may send this much without a pause between the turns. */
const ALLOWANCE_BYTES = 8_388_608
/** A small message takes more memory at its receiver than its content does. */
const MESSAGE_BYTES = 1_024
/** A program that has not asked congested() again for this long no longer waits. */
const POLL_GAP_MS = 2_000

/** What a program asks before it sends more. */
export interface Question extends Receivers {
  /** Whether peers that do not answer count although their queues have room. */
  readonly everyMember?: boolean | undefined
  /** Whether the peers of a circle count as if they were not behind. */
  readonly pastCircle?: boolean
}

/** One call of drained(), or a series of calls of congested(). */
export interface Wait extends Question {
  readonly beganAt: number
  /** The bytes that its loop has sent in its turns of this standstill. */
  turnBytes: number
  pastCircle: boolean
}

/** A program that has found a long queue, and may ask again instead of calling drained(). */
interface Poll extends Receivers {
  askedAt: number
  /** Undefined until it has asked again. */
  wait: Wait | undefined
}

/** The progress of a reader that is behind. */
interface Pace {
  tookAt: number
  /** The longest time that it has needed for a message without the end of a wait. */
  slowestMs: number
  /** The waits that were let through since `tookAt`. */
  passCount: number
  /** The most waits that were let through for one message. */
  passesNeeded: number
}

export type Standstill =
  | { readonly is: 'moving' }
  | { readonly is: 'standing'; readonly waits: Wait[] }
  /** Waits were let through, and the reader has still taken nothing. `held` have not ended. */
  | { readonly is: 'passed'; readonly waits: Wait[]; readonly held: Wait[] }

export class Circles {
  readonly #slowPrograms: SlowPrograms
  readonly #readers = new Map<Reader, Pace>()
  /** The oldest first. */
  readonly #waits = new Set<Wait>()
  readonly #polls = new Map<string, Poll>()
  #checkAt = NEVER
  /** Whether a wait has ended, and neither a new one has begun nor a reader has gone on since. */
  #hasWaitEnded = false
  /** The waits that have yet to get their turn in this standstill. */
  #due: Wait[] = []
  #nextTurnsAt = -NEVER
  /** While some is left, a new wait gets its turn too. Undefined before the first turns. */
  #allowanceBytes: number | undefined
  /** The `turnBytes` of the loop that has its turn. */
  #turnBytes = 0

  constructor(slowPrograms: SlowPrograms) {
    this.#slowPrograms = slowPrograms
  }

  addReader(reader: Reader, now: number): void {
    this.#readers.set(reader, { tookAt: now, slowestMs: 0, passCount: 0, passesNeeded: 0 })
    this.#arm(now)
  }

  removeReader(reader: Reader): void {
    this.#readers.delete(reader)
    if (this.#readers.size === 0) this.#endPollsBefore(NEVER)
    this.#handleMove()
  }

  handleProgress(reader: Reader, now: number): void {
    const pace = this.#readers.get(reader) as Pace
    if (!this.#hasWaitEnded) pace.slowestMs = Math.max(pace.slowestMs, now - pace.tookAt)
    pace.tookAt = now
    // It grows in steps, because the passes of one standstill may have gone to another loop.
    const passCount = Math.min(pace.passCount, 2 * pace.passesNeeded + 2)
    pace.passesNeeded = Math.max(pace.passesNeeded, passCount)
    pace.passCount = 0
    this.#handleMove()
  }

  /** Call endWait() when the wait has ended. Another wait may be let through. */
  beginWait({ uuid, group, everyMember }: Question, now: number): Wait {
    const wait = { uuid, group, everyMember, beganAt: now, turnBytes: 0, pastCircle: false }
    this.#waits.add(wait)
    this.#hasWaitEnded = false
    if (this.#readers.size === 0) return wait

    const hasPass = [...this.#readers.values()].some((one) => one.passCount < one.passesNeeded)
    const isInCircle = this.#slowPrograms.isInCircle(wait)
    if (hasPass && isInCircle) this.#letPass([wait])
    else {
      // The last wait that had its turn is back. It has not held the reader up, or the reader sends
      // several messages for one.
      if (isInCircle && this.#allowanceBytes) {
        // A flood of large messages must not use up the allowance before the reader has finished.
        wait.turnBytes = this.#turnBytes
        this.#due.push(wait)
        this.#due.sort((one, other) => one.turnBytes - other.turnBytes)
      }
      this.#letPass(this.#due.splice(0, 1))
    }
    if (this.#waits.size === 1) this.#arm(now)
    return wait
  }

  endWait(wait: Wait): void {
    this.#waits.delete(wait)
    this.#hasWaitEnded = true
    if (this.#waits.size === 0) this.#checkAt = NEVER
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
    poll.wait ??= this.beginWait(question, now)
    return poll.wait
  }

  get hasPolls(): boolean {
    return this.#polls.size > 0
  }

  /** The program may send again, or waits in drained(). */
  endPoll({ uuid, group }: Receivers): void {
    const wait = this.#polls.get(`${uuid} ${group}`)?.wait
    this.#polls.delete(`${uuid} ${group}`)
    if (wait !== undefined) this.endWait(wait)
  }

  #endPollsBefore(at: number): void {
    for (const poll of this.#polls.values()) if (poll.askedAt < at) this.endPoll(poll)
  }

  /** Call it for each message of the program. */
  handleSent(content: Frames): void {
    if (!this.#allowanceBytes) return
    const bytes = sizeOf(content) + MESSAGE_BYTES
    this.#turnBytes += bytes
    this.#allowanceBytes = Math.max(0, this.#allowanceBytes - bytes)
  }

  /** Whether a wait has lasted longer than any in a circle does. */
  hasLongWait(now: number): boolean {
    const [oldest] = this.#waits
    return oldest !== undefined && now - oldest.beganAt > 2 * STANDSTILL_MS
  }

  standstill(now: number): Standstill {
    this.#endPollsBefore(now - POLL_GAP_MS)
    const standing = [...this.#readers.values()].filter((pace) => now >= standstillAt(pace))
    if (standing.length === 0) return { is: 'moving' }

    const waits = [...this.#waits]
    if (standing.some(({ passCount }) => passCount === 0)) return { is: 'standing', waits }
    return { is: 'passed', waits, held: waits.filter(({ pastCircle }) => pastCircle) }
  }

  /** Gives the waits of a standstill their turns, once a second. */
  giveTurns(standstill: Standstill, now: number): void {
    const waits = standstill.is === 'moving' ? [] : standstill.waits
    const inCircle = waits.filter((wait) => !wait.pastCircle && this.#slowPrograms.isInCircle(wait))
    if (inCircle.length > 0 && now >= this.#nextTurnsAt) {
      this.#nextTurnsAt = now + STANDSTILL_MS
      this.#due = inCircle
      for (const wait of inCircle) wait.turnBytes = 0
      this.#allowanceBytes ??= ALLOWANCE_BYTES
      const isConcurrent = [...this.#readers].some(
        ([reader, pace]) => reader.isConcurrent && now >= standstillAt(pace),
      )
      this.#letPass(this.#due.splice(0, isConcurrent ? inCircle.length : 1))
    }
    this.#arm(now)
  }

  /** When to call giveTurns(). It may be early, because progress does not move it. */
  pollTimeout(): number {
    return this.#checkAt
  }

  #handleMove(): void {
    this.#hasWaitEnded = false
    this.#due = []
    this.#allowanceBytes = undefined
  }

  #letPass(waits: readonly Wait[]): void {
    if (waits.length === 0) return
    for (const wait of waits) {
      wait.pastCircle = true
      this.#turnBytes = wait.turnBytes
    }
    for (const pace of this.#readers.values()) pace.passCount++
  }

  #arm(now: number): void {
    const isIdle = this.#waits.size === 0 || this.#readers.size === 0
    const times = [...[...this.#readers.values()].map(standstillAt), this.#nextTurnsAt]
    this.#checkAt = isIdle
      ? NEVER
      : Math.min(now + STANDSTILL_MS, ...times.filter((at) => at > now))
  }
}

function standstillAt({ tookAt, slowestMs }: Pace): number {
  return tookAt + slowestMs + STANDSTILL_MS
}
