// What a callee remembers of calls that have ended, so that a call that is sent again does not run
// again.
// Spec: calls.md 3.3.

import { Queue } from '../base/queue.ts'
import type { Frames } from '../zre/zre.ts'
import { bytesOf } from './calls.ts'

/** How long a callee remembers a call. */
export const REMEMBERED_MS = 60_000
/**
 * The most ended calls remembered per caller. After a disconnect, a caller can be missing only the
 * answers to the calls that it had open (calls.md 2.2), so older calls may be forgotten early.
 */
const ENDED_MAX = 4_000
/**
 * The most bytes of remembered answers per caller. A call whose answer was evicted is still known
 * to have run.
 */
const ANSWER_BYTES_MAX = 1_048_576

interface EndedCall {
  readonly id: number
  readonly endedAt: number
  answer: Frames | undefined
}

/** The ended calls of one caller. */
export class RememberedCalls {
  readonly #calls = new Map<number, EndedCall>()
  /** The calls in the order in which they ended. */
  readonly #order = new Queue<EndedCall>()
  /** The calls whose answer is kept, in the same order. */
  readonly #answers = new Queue<EndedCall>()
  #answerBytes = 0
  #oldestAt = Number.POSITIVE_INFINITY

  /** When the next call is to be forgotten. */
  get expiresAt(): number {
    return this.#oldestAt + REMEMBERED_MS
  }

  add(id: number, answer: Frames, now: number): void {
    const call: EndedCall = { id, endedAt: now, answer }
    this.#calls.set(id, call)
    this.#order.push(call)
    this.#answers.push(call)
    this.#answerBytes += bytesOf(answer)
    this.#oldestAt = Math.min(this.#oldestAt, now)
    if (this.#calls.size > ENDED_MAX) this.#forget()
    while (this.#answerBytes > ANSWER_BYTES_MAX) this.#forgetAnswer()
  }

  /**
   * @returns an ended call's answer, `lost` if the call ran but its answer was evicted, or
   *   undefined if the call is unknown.
   */
  find(id: number): Frames | 'lost' | undefined {
    const call = this.#calls.get(id)
    return call && (call.answer ?? 'lost')
  }

  /** Forgets what is too old. */
  handleTimeout(now: number): void {
    while (this.expiresAt <= now) this.#forget()
  }

  #forget(): void {
    const call = this.#order.shift()
    if (call !== undefined) this.#calls.delete(call.id)
    // Answers are evicted in the same order as calls, so if this call still has its answer, that is
    // the oldest answer.
    if (call?.answer !== undefined) this.#forgetAnswer()
    this.#oldestAt = this.#order.first?.endedAt ?? Number.POSITIVE_INFINITY
  }

  #forgetAnswer(): void {
    const call = this.#answers.shift()
    if (call?.answer === undefined) return
    this.#answerBytes -= bytesOf(call.answer)
    call.answer = undefined
  }
}
