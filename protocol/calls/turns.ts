// Gives each method that takes one call at a time to one call, and finds the calls that block a method although they have no caller.
// Spec: calls.md 3.8 and 3.9.

/** A cancelled handler gets this time to end before it is reported. The report repeats at this interval while calls wait. */
const REPORT_MS = 1_000

/** What Turns needs of a call. */
interface TurnTaker {
  readonly service: string
  readonly method: string
  hasTurn: boolean
}

interface Turn<Call> {
  readonly holder: Call
  readonly waiting: Set<Call>
  /** Set while no caller waits for the holder. The times are known from the first handleTimeout() after a call had to wait. */
  block: { beganAt?: number; reportAt?: number } | undefined
}

/** The turns of one callee. They belong to the names of a service and a method, so they outlast a service that is withdrawn. */
export class Turns<Call extends TurnTaker> {
  readonly #turns = new Map<string, Turn<Call>>()
  /** Turns that a report is due for, now or later. */
  readonly #blocked = new Set<Turn<Call>>()
  #dueAt = Number.POSITIVE_INFINITY

  /** @returns whether no other call of the method runs. If one does, this one waits. */
  take(call: Call): boolean {
    const turn = this.#turns.get(keyOf(call))
    if (turn === undefined) this.#give(call, new Set())
    else {
      turn.waiting.add(call)
      this.#watch(turn)
    }
    return turn === undefined
  }

  /** A call gives up. @returns whether it was waiting. */
  leave(call: Call): boolean {
    return this.#turns.get(keyOf(call))?.waiting.delete(call) === true
  }

  /** The holder of a turn has ended. @returns the call that has the turn now. */
  pass(holder: Call): Call | undefined {
    const turn = this.#turnOf(holder)
    this.#blocked.delete(turn)
    const [next] = turn.waiting
    if (next === undefined) this.#turns.delete(keyOf(holder))
    else {
      turn.waiting.delete(next)
      this.#give(next, turn.waiting)
    }
    return next
  }

  /** No caller waits for the holder of a turn. */
  abandon(holder: Call): void {
    const turn = this.#turnOf(holder)
    turn.block ??= {}
    this.#watch(turn)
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

  /** @returns the holders to report, each with the time since a call first had to wait for it. */
  handleTimeout(now: number): { readonly holder: Call; readonly blockedMs: number }[] {
    const due = []
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const turn of this.#blocked) {
      const { holder, waiting, block = {} } = turn
      block.beganAt ??= now
      block.reportAt ??= now + REPORT_MS
      if (block.reportAt <= now) {
        due.push({ holder, blockedMs: now - block.beganAt })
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

  #give(holder: Call, waiting: Set<Call>): void {
    holder.hasTurn = true
    this.#turns.set(keyOf(holder), { holder, waiting, block: undefined })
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
