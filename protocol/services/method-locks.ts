// Gives each method that takes one call at a time to one call, and finds the calls that block a method because their caller is gone or does not read.
// Spec: calls.md 3.8 to 3.12.

import type { Uuid } from '../base/bytes.ts'

/** A cancelled handler gets this time to end before it is reported. The report repeats at this interval while calls wait. */
const REPORT_MS = 1_000
/** A stream may wait this long for its caller before it is reported, because callers ask for values in batches. */
const UNREAD_MS = 10_000

/** What MethodLocks needs of a call. */
interface TurnTaker {
  readonly uuid: Uuid
  readonly service: string
  readonly method: string
  hasTurn: boolean
}

interface Turn<Call> {
  holder: Call | undefined
  readonly waiting: Set<Call>
  /** Callers whose last answer is not sent yet. Their calls are passed over, so that answers do not pile up. */
  readonly slowCallers: Set<Uuid>
  /** Set while the holder has no caller, or is unread. The times are known from the first handleTimeout() after a call had to wait. */
  block: { readonly isUnread: boolean; beganAt?: number; reportAt?: number } | undefined
}

/** A call that makes others wait. */
interface Blocker<Call> {
  readonly holder: Call
  /** The time since a call first had to wait for it. */
  readonly blockedMs: number
  /** Whether it is a stream that waits for its caller. Otherwise it has no caller. */
  readonly isUnread: boolean
}

/** The turns of one callee. They belong to the names of a service and a method, so they outlast a service that is withdrawn. */
export class MethodLocks<Call extends TurnTaker> {
  readonly #turns = new Map<string, Turn<Call>>()
  /** Turns that a report is due for, now or later. */
  readonly #blocked = new Set<Turn<Call>>()
  #dueAt = Number.POSITIVE_INFINITY

  /** @returns whether the call has the turn. Otherwise it waits. */
  take(call: Call): boolean {
    const key = keyOf(call)
    let turn = this.#turns.get(key)
    if (turn === undefined) {
      turn = { holder: undefined, waiting: new Set(), slowCallers: new Set(), block: undefined }
      this.#turns.set(key, turn)
    }
    if (turn.holder === undefined && !turn.slowCallers.has(call.uuid)) this.#give(turn, call)
    else {
      turn.waiting.add(call)
      this.#watch(turn)
    }
    return call.hasTurn
  }

  /** A call gives up. @returns whether it was waiting. */
  leave(call: Call): boolean {
    return this.#turns.get(keyOf(call))?.waiting.delete(call) === true
  }

  /** The handler of a holder has ended. @returns the call that has the turn now. */
  pass(holder: Call): Call | undefined {
    this.reclaim(holder)
    holder.hasTurn = false
    this.#turnOf(holder).holder = undefined
    return this.#advance(holder)
  }

  /** Like pass(), but the calls of the same caller wait for resumeCaller(). */
  passOverCaller(holder: Call): Call | undefined {
    this.#turnOf(holder).slowCallers.add(holder.uuid)
    return this.pass(holder)
  }

  /** The answer of a former holder waits no longer. @returns the call that gets the turn because of that. */
  resumeCaller(former: Call): Call | undefined {
    const turn = this.#turnOf(former)
    turn.slowCallers.delete(former.uuid)
    return turn.holder === undefined ? this.#advance(former) : undefined
  }

  /** No caller waits for the holder of a turn. */
  abandon(holder: Call): void {
    const turn = this.#turnOf(holder)
    this.setUnread(holder, false)
    turn.block ??= { isUnread: false }
    this.#watch(turn)
  }

  /** The stream of a holder begins or ceases to wait for its caller. */
  setUnread(holder: Call, isUnread: boolean): void {
    const turn = this.#turnOf(holder)
    if (isUnread) {
      turn.block ??= { isUnread }
      this.#watch(turn)
    } else if (turn.block?.isUnread) this.reclaim(holder)
  }

  /** The caller of the holder of a turn is back. */
  reclaim(holder: Call): void {
    const turn = this.#turnOf(holder)
    turn.block = undefined
    this.#blocked.delete(turn)
  }

  /** When handleTimeout() is due. */
  pollTimeout(): number {
    return this.#blocked.size === 0 ? Number.POSITIVE_INFINITY : this.#dueAt
  }

  /** @returns the holders to report. */
  handleTimeout(now: number): Blocker<Call>[] {
    const due: Blocker<Call>[] = []
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const turn of this.#blocked) {
      const { holder, waiting, block = { isUnread: false } } = turn
      const { isUnread } = block
      block.beganAt ??= now
      block.reportAt ??= now + (isUnread ? UNREAD_MS : REPORT_MS)
      if (block.reportAt <= now) {
        due.push({ holder: holder as Call, blockedMs: now - block.beganAt, isUnread })
        block.reportAt = now + REPORT_MS
        if (waiting.size === 0) this.#blocked.delete(turn)
      }
      this.#dueAt = Math.min(this.#dueAt, block.reportAt)
    }
    return due
  }

  #turnOf(holder: Call): Turn<Call> {
    return this.#turns.get(keyOf(holder)) as Turn<Call>
  }

  /** Gives the free turn of the method of a former holder to the first call that may have it. */
  #advance(former: Call): Call | undefined {
    const turn = this.#turnOf(former)
    for (const call of turn.waiting) {
      if (turn.slowCallers.has(call.uuid)) continue
      turn.waiting.delete(call)
      this.#give(turn, call)
      return call
    }
    if (turn.slowCallers.size === 0) this.#turns.delete(keyOf(former))
    return undefined
  }

  #give(turn: Turn<Call>, holder: Call): void {
    holder.hasTurn = true
    turn.holder = holder
  }

  #watch(turn: Turn<Call>): void {
    if (turn.block === undefined || turn.waiting.size === 0 || this.#blocked.has(turn)) return
    this.#blocked.add(turn)
    this.#dueAt = Number.NEGATIVE_INFINITY
  }
}

function keyOf({ service, method }: TurnTaker): string {
  return JSON.stringify([service, method])
}
