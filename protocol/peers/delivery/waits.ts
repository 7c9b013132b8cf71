// The waits of the program. Those with the same question stand in one line, and only its first one
// is checked, so that a change costs the same however many tasks wait.
// Spec: links.md 5.6.

import type { Uuid } from '../../base/bytes.ts'
import { LinkedQueue } from '../../base/linked-queue.ts'

/** The peer `uuid`, or else the members of `group`, or else all peers. */
export interface Receivers {
  readonly uuid?: Uuid | undefined
  readonly group?: string | undefined
}

/** What a program asks before it sends more. */
export interface Question extends Receivers {
  /** Whether peers that do not answer count although their queues have room. */
  readonly everyMember?: boolean | undefined
  /** Whether the peers of a circle count as if they were not behind. */
  readonly pastCircle?: boolean
}

/** One call of drained(), or a series of calls of congested(). */
export interface Wait extends Question {
  /** Later waits have higher numbers. */
  readonly number: number
  readonly beganAt: number
  /** Whether the program asks congested() again and again, and so ends the wait itself. */
  readonly isPoll: boolean
  /** The bytes that its loop has sent in its turns of this standstill. */
  turnBytes: number
  pastCircle: boolean
}

interface Line {
  readonly waits: LinkedQueue<Wait>
  /** When its question last had no reason to wait. */
  freeAt: number
}

export class Waits {
  /** The oldest first. */
  readonly all = new Set<Wait>()
  /** The number of the next wait. */
  begunCount = 0
  readonly #lines = new Map<string, Line>()

  /** The first wait of each line, the oldest first. */
  firsts(): Wait[] {
    const firsts = Array.from(this.#lines.values(), ({ waits }) => waits.first as Wait)
    return firsts.sort((one, other) => one.number - other.number)
  }

  begin({ uuid, group, everyMember = false }: Question, isPoll: boolean, now: number): Wait {
    const number = this.begunCount++
    const wait = {
      uuid,
      group,
      everyMember,
      number,
      beganAt: now,
      isPoll,
      turnBytes: 0,
      pastCircle: false,
    }
    this.all.add(wait)
    this.#joinLine(wait)
    return wait
  }

  /** @returns false if it has ended before. */
  end(wait: Wait): boolean {
    if (!this.all.delete(wait)) return false
    this.#leaveLine(wait)
    return true
  }

  /** From now on, the peers of a circle do not hold this wait up. */
  letPass(wait: Wait): void {
    if (!this.all.has(wait)) return
    this.#leaveLine(wait)
    wait.pastCircle = true
    this.#joinLine(wait)
  }

  /** A wait could end now, and so could each one behind it. */
  handleFree(wait: Wait, now: number): void {
    this.#lineOf(wait).freeAt = now
  }

  /** Since when a wait that has not ended has had a reason, and not only others in front of it. */
  heldSince(wait: Wait): number {
    return Math.max(wait.beganAt, this.#lineOf(wait).freeAt)
  }

  #lineOf(wait: Wait): Line {
    return this.#lines.get(keyOf(wait)) as Line
  }

  #joinLine(wait: Wait): void {
    const key = keyOf(wait)
    const line = this.#lines.get(key) ?? { waits: new LinkedQueue(), freeAt: wait.beganAt }
    line.waits.push(wait)
    this.#lines.set(key, line)
  }

  #leaveLine(wait: Wait): void {
    const key = keyOf(wait)
    const line = this.#lines.get(key) as Line
    line.waits.delete(wait)
    if (line.waits.first === undefined) this.#lines.delete(key)
  }
}

function keyOf({ uuid = '', group, everyMember, pastCircle, isPoll }: Wait): string {
  return `${everyMember} ${pastCircle} ${isPoll} ${uuid} ${group === undefined} ${group}`
}
