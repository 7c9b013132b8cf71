// Keeps a call from starting after its timeout. Its `cancel` is not enough for that: after an
// outage, TCP delivers the call first, and the rest a round trip later. Spec: calls.md 7.

import type { Uuid } from '../base/bytes.ts'
import { DRIFT, PeerClock } from '../base/peer-clock.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Deadline } from './calls.ts'

/**
 * A deadline that is early makes the callee probe a call that is in time, and a slow link has no
 * time for that round trip. So a shared deadline may be early by only this fraction of its timeout.
 */
const SHARING_SHARE = 0.01
/** The same for the allowance for drift, which grows until the callee sends its time again. */
const DRIFT_SHARE = 0.02
/** Bounds the traffic for short timeouts. The allowance for drift reaches 30 ms in this time. */
const REFRESH_MS_MIN = 30_000
/** A call that is barely in time still waits this fraction of its timeout for earlier ones. */
const WAIT_SHARE_MIN = 0.1

/** What a caller knows about the clock of one callee, and the deadline that it has sent there. */
export class CalleeClock {
  readonly #clock: PeerClock
  #refreshedAt: number
  #sent: Deadline | undefined

  constructor(calleeAt: number, now: number) {
    this.#clock = new PeerClock(calleeAt, now)
    this.#refreshedAt = now
  }

  /** When to ask the callee for its time again, for calls with this timeout (calls.md 7.6). */
  refreshAt(timeoutMs: number): number {
    return this.#refreshedAt + Math.max(REFRESH_MS_MIN, (timeoutMs * DRIFT_SHARE) / DRIFT)
  }

  handleAsked(now: number): void {
    this.#refreshedAt = now
  }

  /** Converts an instant to the callee's clock. The result may be early, but is never late. */
  convert(at: number): number {
    return toWire(this.#clock.convert(at))
  }

  /** The deadline to send before a call, unless the last one also suits this call. */
  renew(timeoutAt: number, ms: number): Deadline | undefined {
    const startBy = this.convert(timeoutAt)
    const timeoutMs = toWire(Math.ceil(ms))
    if (this.#sent?.timeoutMs === timeoutMs) {
      const earlyMs = startBy - this.#sent.startBy
      if (earlyMs >= 0 && earlyMs <= timeoutMs * SHARING_SHARE) return undefined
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
  /** The call is in time, is cancelled, or has expired. */
  pass(call: Call): void
}

interface CallerRecord<Call> {
  deadline: Deadline
  readonly held: Queue<Call>
  /** The held calls that arrived in time, each with the end of its wait. */
  readonly punctual: Queue<{ readonly call: Call; readonly until: number }>
}

/** Holds back calls that may be late, and later calls of their callers, which keeps the order. */
export class DeadlineGate<Call extends TimedCall> {
  readonly #handlers: GateHandlers<Call>
  readonly #callers = new Map<Uuid, CallerRecord<Call>>()
  /** When handleTimeout() is due. */
  dueAt = NEVER

  constructor(handlers: GateHandlers<Call>) {
    this.#handlers = handlers
  }

  handleDeadline(uuid: Uuid, deadline: Deadline): void {
    const caller = this.#callers.get(uuid)
    if (caller !== undefined) caller.deadline = deadline
    else this.#callers.set(uuid, { deadline, held: new Queue(), punctual: new Queue() })
  }

  handleCall(call: Call, now: number): void {
    const caller = this.#callers.get(call.uuid)
    if (caller === undefined) {
      this.#handlers.pass(call)
      return
    }

    const { startBy, timeoutMs } = caller.deadline
    call.startBy = startBy
    call.expiresAt = now + timeoutMs
    const isInTime = this.#check(call, now)
    if (isInTime && caller.held.length === 0) {
      this.#handlers.pass(call)
      return
    }

    caller.held.push(call)
    if (!isInTime) return
    const until = now + Math.max((startBy - now) / 2, timeoutMs * WAIT_SHARE_MIN)
    caller.punctual.push({ call, until })
    this.dueAt = Math.min(this.dueAt, until)
  }

  /** Passes the calls on that no longer have to wait. */
  release(uuid: Uuid, now: number): void {
    const caller = this.#callers.get(uuid)
    while (caller?.held.first !== undefined) {
      const { held, punctual } = caller
      const call = held.first as Call
      if (!this.#check(call, now)) {
        if (now < (punctual.first?.until ?? NEVER)) return
        // Otherwise the next call would become late too, and so would each one after it.
        call.expiresAt = Number.NEGATIVE_INFINITY
      }

      held.shift()
      if (punctual.first?.call === call) punctual.shift()
      this.#handlers.pass(call)
    }
  }

  /** Gives up the calls that have held up a punctual one for too long (calls.md 7.7). */
  handleTimeout(now: number): void {
    if (now < this.dueAt) return
    this.dueAt = NEVER
    for (const [uuid, { punctual }] of this.#callers) {
      this.release(uuid, now)
      this.dueAt = Math.min(this.dueAt, punctual.first?.until ?? NEVER)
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
