// Keeps a call from starting after its timeout. Its `cancel` is not enough for that: after an
// outage, TCP delivers the call first, and the rest a round trip later. Spec: calls.md 7.

import type { Uuid } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Deadline } from './calls.ts'

/** The clock of a caller may run faster than that of a callee, by less than this fraction. */
const DRIFT = 0.001

/** What a caller knows about the clock of one callee, and the deadline that it has sent there. */
export class CalleeClock {
  readonly #calleeAt: number
  readonly #heardAt: number
  #sent: Deadline | undefined

  constructor(calleeAt: number, now: number) {
    this.#calleeAt = calleeAt
    this.#heardAt = now
  }

  /** Converts an instant to the callee's clock. The result may be early, but is never late. */
  convert(at: number): number {
    return toWire(this.#calleeAt + (1 - DRIFT) * (at - this.#heardAt))
  }

  /** The deadline to send before a call, unless the last one also suits this call. */
  renew(timeoutAt: number, ms: number): Deadline | undefined {
    const startBy = this.convert(timeoutAt)
    const timeoutMs = toWire(Math.ceil(ms))
    if (this.#sent?.timeoutMs === timeoutMs) {
      const earlyMs = startBy - this.#sent.startBy
      if (earlyMs >= 0 && earlyMs <= timeoutMs / 2) return undefined
    }
    this.#sent = { startBy, timeoutMs }
    return this.#sent
  }

  /** A deadline that has passed, so that the callee asks before it starts the next call. */
  forceProbe(ms: number): Deadline {
    this.#sent = undefined
    return { startBy: 0, timeoutMs: toWire(Math.ceil(ms)) }
  }
}

function toWire(ms: number): number {
  return Math.max(0, Math.min(Math.floor(ms), Number.MAX_SAFE_INTEGER))
}

/** An incoming call, with instants on the callee's clock. */
export interface TimedCall {
  readonly uuid: Uuid
  readonly isAborted: boolean
  /** Until then, its time is certainly not up. Undefined while its caller is being asked. */
  startBy: number | undefined
  /** From then on, its time is certainly up. */
  expiresAt: number
}

interface GateHandlers<Call> {
  /** Asks the caller whether it still waits for this call. */
  probe(call: Call, now: number): void
  /** The call is in time, or is cancelled. */
  pass(call: Call): void
}

/** Holds back calls that may be late, and later calls of their callers, which keeps the order. */
export class DeadlineGate<Call extends TimedCall> {
  readonly #handlers: GateHandlers<Call>
  readonly #callers = new Map<Uuid, { deadline: Deadline; readonly held: Queue<Call> }>()

  constructor(handlers: GateHandlers<Call>) {
    this.#handlers = handlers
  }

  handleDeadline(uuid: Uuid, deadline: Deadline): void {
    this.#callers.set(uuid, { deadline, held: this.#callers.get(uuid)?.held ?? new Queue() })
  }

  handleCall(call: Call, now: number): void {
    const caller = this.#callers.get(call.uuid)
    if (caller === undefined) {
      this.#handlers.pass(call)
      return
    }

    call.startBy = caller.deadline.startBy
    call.expiresAt = now + caller.deadline.timeoutMs
    if (this.#check(call, now) && caller.held.length === 0) this.#handlers.pass(call)
    else caller.held.push(call)
  }

  /** Passes the calls on that no longer have to wait. */
  release(uuid: Uuid, now: number): void {
    const held = this.#callers.get(uuid)?.held
    while (held?.first !== undefined && this.#check(held.first, now)) {
      this.#handlers.pass(held.shift() as Call)
    }
  }

  /** Call it after the calls of this caller have been cancelled. */
  handleExit(uuid: Uuid): void {
    this.release(uuid, NEVER)
    this.#callers.delete(uuid)
  }

  /**
   * Probes a call that may be late.
   * @returns whether the call may pass.
   */
  #check(call: Call, now: number): boolean {
    if (call.isAborted) return true
    if (call.startBy === undefined) return false
    if (now <= call.startBy) return true
    call.startBy = undefined
    this.#handlers.probe(call, now)
    return false
  }
}
