// Breaks a circle of programs whose readers each wait in drained() for the next one. A node cannot
// see which of its program's waits holds a reader up. So it lets them through in turn, and then
// gives the reader as many passes for each message as it has needed.
// Spec: links.md 8.5 and 8.6.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Receivers, SlowPrograms } from '../../../protocol/peers/sending/flow.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { Clock, Timer } from '../../host/host.ts'
import { type Backlog, bytesOfContent } from './backlog.ts'

/** A reader stands still if it needs this much longer than for its slowest message. */
const STANDSTILL_MS = 1_000
/** In one standstill, the program may send this much without a pause between the turns. */
const ALLOWANCE_BYTES = 8_388_608
/** A small message takes more memory at its receiver than its content does. */
const MESSAGE_BYTES = 1_024
/** A program that has not asked congested() again for this long no longer waits. */
const POLL_GAP_MS = 2_000

export interface CirclesNode {
  readonly clock: Clock
  slowPrograms(): SlowPrograms
  /** The time for an input of the peer machine. */
  commandTime(): number
  /** Carries out the effects of the peer machine. */
  write(): void
  /** Lets the waits of the program check their conditions. */
  settle(): void
}

/** One call of drained(), or a row of calls of congested(). */
export interface DrainWait extends Receivers {
  readonly beganAt: number
  /** The bytes that its loop has sent in its turns of this standstill. */
  turnBytes: number
  /** Whether it may pass the peers of a circle. */
  mayPass: boolean
}

/** A program that has found a long queue, and may ask again instead of calling drained(). */
interface Poll extends Receivers {
  askedAt: number
  /** Undefined until it has asked again. */
  wait: DrainWait | undefined
}

/** A reader that is behind. */
interface Reader {
  tookAt: number
  /** The longest time that it has needed for a message without the end of a wait. */
  paceMs: number
  /** The waits that were let through since `tookAt`. */
  passCount: number
  /** The most waits that were let through for one message. */
  passesNeeded: number
}

export class Circles {
  readonly #node: CirclesNode
  readonly #readers = new Map<Backlog, Reader>()
  /** The oldest first. */
  readonly #waits = new Set<DrainWait>()
  readonly #polls = new Map<string, Poll>()
  #timer: Timer | undefined
  /** Whether a wait has ended, and neither a new one has begun nor a reader has gone on since. */
  #hasWaitEnded = false
  /** Whether the last report was for a reader that stands still. */
  #isReported = false
  /** The waits that have yet to get their turn in this standstill. */
  #due: DrainWait[] = []
  #nextTurnsAt = -NEVER
  /** While some is left, a new wait gets its turn too. Undefined before the first turns. */
  #allowanceBytes: number | undefined
  /** The `turnBytes` of the loop that has its turn. */
  #turnBytes = 0

  constructor(node: CirclesNode) {
    this.#node = node
  }

  addReader(backlog: Backlog): void {
    const tookAt = this.#node.clock.now()
    this.#readers.set(backlog, { tookAt, paceMs: 0, passCount: 0, passesNeeded: 0 })
    this.#arm()
  }

  removeReader(backlog: Backlog): void {
    this.#readers.delete(backlog)
    if (this.#readers.size === 0) this.#endPollsBefore(NEVER)
    this.#handleMove()
  }

  handleProgress(backlog: Backlog): void {
    const reader = this.#readers.get(backlog) as Reader
    const now = this.#node.clock.now()
    if (!this.#hasWaitEnded) reader.paceMs = Math.max(reader.paceMs, now - reader.tookAt)
    reader.tookAt = now
    // It grows in steps, because the passes of one standstill may have gone to another loop.
    const passCount = Math.min(reader.passCount, 2 * reader.passesNeeded + 2)
    reader.passesNeeded = Math.max(reader.passesNeeded, passCount)
    reader.passCount = 0
    this.#handleMove()
  }

  /** Call endWait() when the wait has ended. */
  beginWait({ uuid, group }: Receivers): DrainWait {
    const node = this.#node
    const wait = { uuid, group, beganAt: node.clock.now(), turnBytes: 0, mayPass: false }
    this.#waits.add(wait)
    this.#hasWaitEnded = false
    this.announceWait(wait)
    if (this.#readers.size === 0) return wait

    const hasPass = [...this.#readers.values()].some((one) => one.passCount < one.passesNeeded)
    const isInCircle = node.slowPrograms().isInCircle(wait)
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
    if (this.#waits.size === 1) this.#arm()
    return wait
  }

  /** Tells those of the receivers that are behind that the program waits when it has to. */
  announceWait(receivers: Receivers): void {
    const node = this.#node
    node.slowPrograms().announceWait(receivers, node.commandTime())
    node.write()
  }

  endWait(wait: DrainWait): void {
    this.#waits.delete(wait)
    this.#hasWaitEnded = true
    if (this.#waits.size === 0) this.#timer?.set(NEVER)
  }

  /**
   * congested() has found a long queue. Only a node with a reader that is behind can be in a
   * circle.
   * @returns the wait, if the program has asked before.
   */
  handlePoll({ uuid, group }: Receivers): DrainWait | undefined {
    if (this.#readers.size === 0) return undefined
    const askedAt = this.#node.clock.now()
    const poll = this.#polls.get(`${uuid} ${group}`)
    if (poll === undefined) {
      this.#polls.set(`${uuid} ${group}`, { uuid, group, askedAt, wait: undefined })
      return undefined
    }
    poll.askedAt = askedAt
    poll.wait ??= this.beginWait(poll)
    return poll.wait
  }

  /** The program may send again, or waits in drained(). */
  endPoll(uuid: Uuid | undefined, group: string | undefined): void {
    if (this.#polls.size === 0) return
    const wait = this.#polls.get(`${uuid} ${group}`)?.wait
    this.#polls.delete(`${uuid} ${group}`)
    if (wait !== undefined) this.endWait(wait)
  }

  #endPollsBefore(at: number): void {
    for (const { uuid, group, askedAt } of this.#polls.values())
      if (askedAt < at) this.endPoll(uuid, group)
  }

  /** Call it for each message of the program. */
  handleSent(content: Frames): void {
    if (!this.#allowanceBytes) return
    const bytes = bytesOfContent(content) + MESSAGE_BYTES
    this.#turnBytes += bytes
    this.#allowanceBytes = Math.max(0, this.#allowanceBytes - bytes)
  }

  /** Whether a wait has lasted longer than any in a circle does. */
  hasLongWait(now: number): boolean {
    const [oldest] = this.#waits
    return oldest !== undefined && now - oldest.beganAt > 2 * STANDSTILL_MS
  }

  /** Call it after each report of a peer. */
  check(): void {
    if (this.#readers.size === 0 && !this.#isReported) return
    const node = this.#node
    const slowPrograms = node.slowPrograms()
    const now = node.clock.now()
    this.#endPollsBefore(now - POLL_GAP_MS)
    const standing = [...this.#readers].filter(([, reader]) => now >= standstillAt(reader))
    const waits = standing.length === 0 ? [] : [...this.#waits]

    const hasPassed = standing.every(([, { passCount }]) => passCount > 0)
    const passed = hasPassed ? waits.filter(({ mayPass }) => mayPass) : undefined
    slowPrograms.reportAwaited(waits, passed, node.commandTime())
    this.#isReported = waits.length > 0
    node.write()

    const inCircle = waits.filter((wait) => !wait.mayPass && slowPrograms.isInCircle(wait))
    if (inCircle.length > 0 && now >= this.#nextTurnsAt) {
      this.#nextTurnsAt = now + STANDSTILL_MS
      this.#due = inCircle
      for (const wait of inCircle) wait.turnBytes = 0
      this.#allowanceBytes ??= ALLOWANCE_BYTES
      const isConcurrent = standing.some(([backlog]) => backlog.isConcurrent)
      this.#letPass(this.#due.splice(0, isConcurrent ? inCircle.length : 1))
    }
    this.#arm()
  }

  #handleMove(): void {
    this.#hasWaitEnded = false
    this.#due = []
    this.#allowanceBytes = undefined
    if (this.#isReported) this.check()
  }

  #letPass(waits: readonly DrainWait[]): void {
    if (waits.length === 0) return
    for (const wait of waits) {
      wait.mayPass = true
      this.#turnBytes = wait.turnBytes
    }
    for (const reader of this.#readers.values()) reader.passCount++
    this.#node.settle()
  }

  /** The timer may fire early, because progress does not move it. */
  #arm(): void {
    if (this.#waits.size === 0 || this.#readers.size === 0) return
    const { clock } = this.#node
    const now = clock.now()
    const times = [...[...this.#readers.values()].map(standstillAt), this.#nextTurnsAt]
    this.#timer ??= clock.timer(() => this.check())
    this.#timer.set(Math.min(now + STANDSTILL_MS, ...times.filter((at) => at > now)))
  }
}

function standstillAt({ tookAt, paceMs }: Reader): number {
  return tookAt + paceMs + STANDSTILL_MS
}
