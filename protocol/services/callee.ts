// The server side of calls, as a state machine: decides which calls start and end, and what is
// answered. It runs no handlers itself. Spec: calls.md 3 and 4.

import type { Uuid } from '../base/bytes.ts'
import { ChurnMap } from '../base/churn-map.ts'
import { Queue } from '../base/queue.ts'
import type { Frames } from '../zre/zre.ts'
import { HeldResults, withCopiedBytes } from './answer-copies.ts'
import {
  bytesOf,
  type CalleeMessage,
  type CallerMessage,
  type CallHead,
  CREDIT_BYTES,
  CREDIT_VALUES,
  encodeCallMessage,
  encodeCallValue,
  forbiddenOf,
  OPEN_CALLS_MAX,
  SMALL_CALL_BYTES,
  STOPPING,
} from './calls.ts'
import { DeadlineGate, type TimedCall } from './deadlines.ts'
import { MethodLocks } from './method-locks.ts'
import { REMEMBERED_MS, RememberedCalls } from './remembered-calls.ts'

/**
 * The most unfinished calls per caller. A cancelled call counts until its handler returns, or for
 * ABANDONED_MS.
 */
const CALLS_MAX = 4 * OPEN_CALLS_MAX
/** The most unfinished calls of all callers together. */
const CALLS_TOTAL_MAX = 65_536
/** Each caller is guaranteed this much memory, even if others have used up the limit. */
const CALLER_BYTES_MIN = 262_144
/** A handler may never return. Its cancelled call is forgotten after this time. */
const ABANDONED_MS = 10_000

/** A call that another node made. */
export class IncomingCall implements TimedCall {
  readonly uuid: Uuid
  readonly id: number
  readonly service: string
  readonly method: string
  readonly args: readonly unknown[]
  readonly isIdempotent: boolean
  readonly memoryBytes: number
  startBy: number | undefined
  expiresAt = Number.POSITIVE_INFINITY
  isRunning = false
  /** Whether next() has returned the call, but its handler is still waiting for a validator. */
  isHeld = false
  /** Whether the caller no longer waits for the answer. */
  isAborted = false
  isStream = false
  /** How many values the caller is ready to take. */
  credit = CREDIT_VALUES
  /** Whether it holds the lock (the "turn") of a `oneAtATime` method. */
  hasTurn = false
  /** Whether the call released its method's lock before its answer was sent. */
  hasLeftTurn = false
  /** The answer that holdAnswer() has encoded. */
  heldAnswer: Frames | undefined
  /** Whether holdResult() has its result. */
  hasHeldResult = false
  /** Whether it has ended, or was forgotten. */
  isRemoved = false
  /** Of a stream: the sizes of the values that the caller has not taken, oldest first. */
  untaken: number[] | undefined
  untakenBytes = 0
  /** What the owner of the callee keeps while the handler runs. */
  run: object | undefined

  constructor(uuid: Uuid, message: CallerMessage & { readonly type: 'call' }, memoryBytes = 0) {
    this.uuid = uuid
    this.id = message.id
    this.service = message.service
    this.method = message.method
    this.args = message.value
    this.isIdempotent = message.isIdempotent
    this.memoryBytes = memoryBytes
  }

  /** Whether the next value of its stream may be sent. */
  get hasCredit(): boolean {
    return this.credit > 0 && this.untakenBytes < CREDIT_BYTES
  }
}

/** How a call ended. */
export type Outcome =
  | { readonly type: 'result'; readonly value: unknown }
  | {
      readonly type: 'error'
      readonly code: string
      readonly text: string
      readonly thrown?: string | undefined
    }
  | { readonly type: 'end' }

/** The callbacks of a callee. */
export interface CalleeHandlers {
  send(uuid: Uuid, content: Frames): void
  /** Called when a running call is no longer wanted. */
  abort(call: IncomingCall): void
  /** Called when the caller of a stream is ready for more values. */
  resume(call: IncomingCall): void
  /**
   * Called repeatedly while a call blocks later calls of its method, because its caller is gone or
   * does not read its stream.
   */
  blocked?(call: IncomingCall, isUnread: boolean): void
}

interface CallerRecord {
  readonly calls: ChurnMap<number, IncomingCall>
  memoryBytes: number
  remembered: RememberedCalls | undefined
}

/** The calls of others to one node. */
export class Callee {
  readonly #handlers: CalleeHandlers
  /** The services, each with its methods that take one call at a time. */
  readonly #services = new Map<string, ReadonlySet<string>>()
  readonly #callers = new Map<Uuid, CallerRecord>()
  readonly #arrived = new Queue<IncomingCall>()
  readonly #gate = new DeadlineGate<IncomingCall>({
    probe: (call, now) => this.#probe(call, now),
    pass: (call) => this.#arrived.push(call),
  })
  readonly #methodLocks = new MethodLocks<IncomingCall>()
  /**
   * Running calls that no caller waits for, with the time to forget each. An undefined time is set
   * by the next handleTimeout().
   */
  readonly #orphans = new Map<IncomingCall, number | undefined>()
  #orphansDueAt = Number.POSITIVE_INFINITY
  readonly #memoryBytesMax: number
  #memoryBytes = 0
  #running = 0
  #dueAt = Number.POSITIVE_INFINITY
  readonly #heldResults: HeldResults<IncomingCall>
  #isStopping = false

  /**
   * @param memoryBytesMax for all calls that have not ended. One caller gets at most half of it.
   */
  constructor(handlers: CalleeHandlers, memoryBytesMax = Number.POSITIVE_INFINITY) {
    this.#handlers = handlers
    this.#memoryBytesMax = memoryBytesMax
    this.#heldResults = new HeldResults(memoryBytesMax / 8)
  }

  /** About how much memory the calls take that have not ended. */
  get memoryBytes(): number {
    return this.#memoryBytes
  }

  /**
   * The memory budget per caller, as announced in the catalog. An eighth of the total, so eight
   * callers can use theirs fully.
   */
  get roomBytes(): number {
    return Math.floor(Math.min(this.#memoryBytesMax / 8, Number.MAX_SAFE_INTEGER))
  }

  /** How many calls have arrived and not ended. */
  get running(): number {
    return this.#running
  }

  /** True from beginStop() to handleStop(). */
  get isStopping(): boolean {
    return this.#isStopping
  }

  /** Whether calls wait for next(). */
  get isReady(): boolean {
    return this.#arrived.length > 0 || this.#heldResults.isReady
  }

  /** @param single the methods that take one call at a time. */
  serve(service: string, single: ReadonlySet<string>): void {
    this.#services.set(service, single)
  }

  /** Refuses calls of a service from now on. Those that run may end. */
  withdraw(service: string): void {
    this.#services.delete(service)
  }

  /**
   * Whether there is enough memory to parse a call. If not, answers the call with the error `busy`.
   */
  admit(uuid: Uuid, { id, memoryBytes }: CallHead): boolean {
    const caller = this.#callers.get(uuid)
    const max = this.#memoryBytesMax
    const takenBytes = caller?.memoryBytes ?? 0
    const hasMemory = this.#memoryBytes < max && takenBytes < max / 2
    const isSmall = memoryBytes <= SMALL_CALL_BYTES || takenBytes + memoryBytes <= CALLER_BYTES_MIN
    const isKnown = caller?.calls.has(id) || caller?.remembered?.find(id) !== undefined
    if (hasMemory || isSmall || isKnown) return true
    // This is an error and not a refusal, because the caller would resend a refused call after
    // later ones, out of order.
    const running = this.#running
    const text = 'the peer has no memory for more calls, so this one has not run'
    this.#handlers.send(uuid, encodeCallMessage({ type: 'error', id, running, code: 'busy', text }))
    return false
  }

  /** @param memoryBytes of a call, as measureCallMessage() finds it. */
  handleMessage(
    uuid: Uuid,
    message: Exclude<CallerMessage, { type: 'receipt' }>,
    memoryBytes = 0,
    now = 0,
  ): void {
    if (message.type === 'deadline') {
      this.#gate.handleDeadline(uuid, message)
      return
    }
    if (message.type === 'call') {
      this.#handleCall(new IncomingCall(uuid, message, memoryBytes), now)
      return
    }
    if (message.type === 'clock') {
      this.#handlers.send(uuid, probeOf(0, now))
      return
    }

    const call = this.#callers.get(uuid)?.calls.get(message.id)
    if (call === undefined || call.isAborted) return
    if (message.type === 'cancel') this.#abort(call)
    else if (message.type === 'confirm') call.startBy = message.startBy
    else {
      call.credit = Math.min(call.credit + message.count, CREDIT_VALUES)
      for (let left = Math.min(message.count, CREDIT_VALUES); left > 0; left--) {
        call.untakenBytes -= call.untaken?.shift() ?? 0
      }
      this.#handlers.resume(call)
    }
    this.#gate.release(uuid, now)
  }

  /**
   * A peer has exited. Its running idempotent calls continue, because the peer may return and ask
   * for their answers.
   */
  handleExit(uuid: Uuid): void {
    for (const call of this.#callers.get(uuid)?.calls.values() ?? []) {
      const isLasting = call.isIdempotent && call.isRunning && !call.isHeld && !call.isStream
      if (call.isAborted) continue
      if (isLasting) this.#orphan(call)
      else this.#abort(call)
    }
    this.#gate.handleExit(uuid)
  }

  /**
   * Ends the calls that are no longer allowed, with the error `forbidden`.
   * @param refusalOf returns its text for such a call.
   */
  forbid(refusalOf: (call: IncomingCall) => string | undefined, now = 0): void {
    for (const [uuid, { calls }] of this.#callers) {
      for (const call of calls.values()) {
        const text = call.isAborted ? undefined : refusalOf(call)
        if (text === undefined) continue
        this.#send(call, encodeCallMessage(forbiddenOf(call.id, this.#running - 1, text)))
        this.#abort(call)
      }
      this.#gate.release(uuid, now)
    }
  }

  /**
   * The node begins to stop: refuses all calls that have not started, and cancels streams.
   * @param peers all that may have sent a call.
   * @returns the calls that may still answer.
   */
  beginStop(peers: readonly Uuid[]): IncomingCall[] {
    this.#isStopping = true
    const finishing: IncomingCall[] = []

    for (const uuid of peers) {
      const calls = [...(this.#callers.get(uuid)?.calls.values() ?? [])]
      const value = calls.filter(hasStarted).map(({ id }) => id)
      if (calls.length === 0 && this.#services.size === 0) continue
      this.#handlers.send(uuid, encodeCallMessage({ type: 'stopping', id: 0, value }))

      for (const call of calls) {
        if (call.isAborted) continue
        if (hasStarted(call) && !call.isStream) finishing.push(call)
        else this.drop(call)
      }
    }
    return finishing
  }

  /** Ends a call of a stopping node without an answer. */
  drop(call: IncomingCall): void {
    this.#leaveCaller(call)
    this.#abort(call)
  }

  /**
   * The node has stopped, and all callers have exited. After the next start, a call that is sent
   * again runs again.
   */
  handleStop(): void {
    this.#isStopping = false
    for (const { calls } of this.#callers.values()) {
      for (const call of calls.values()) {
        if (call.isAborted) continue
        this.drop(call)
      }
    }
  }

  /**
   * The next call to start. Ask for it only after everything that has arrived was handled, because
   * a cancellation may be behind its call.
   */
  next(now = 0): IncomingCall | undefined {
    for (let call = this.#nextInLine(); call !== undefined; call = this.#nextInLine()) {
      const single = this.#services.get(call.service)
      if (call.isAborted || now > call.expiresAt) {
        // A caller that limits only the start still waits, and gives up on a late probe.
        this.#probe(call, now)
        this.#remove(call)
      } else if (single === undefined)
        this.#refuse(call, 'unserved', `does not serve ${call.service}`)
      else if (!single.has(call.method) || call.hasTurn || this.#methodLocks.take(call)) {
        call.isRunning = true
        return call
      }
    }
    return undefined
  }

  #nextInLine(): IncomingCall | undefined {
    const resumed = this.#heldResults.resume()
    if (resumed !== undefined) return resumed
    for (;;) {
      const call = this.#arrived.shift()
      if (call === undefined || call.isAborted || !this.#heldResults.delay(call)) return call
    }
  }

  /** Answers that a call returns a stream. */
  openStream(call: IncomingCall): void {
    call.isStream = true
    call.untaken = []
    this.#send(call, encodeCallMessage({ type: 'stream', id: call.id }))
    if (this.#isStopping && !call.isAborted) this.drop(call)
  }

  /**
   * Sends a value of a stream. Only while `call.hasCredit`.
   * @throws TypeError if it cannot be encoded, and what send() throws.
   */
  sendValue(call: IncomingCall, value: unknown): void {
    const content = encodeCallMessage({ type: 'value', id: call.id, value })
    this.#send(call, withCopiedBytes(content))
    call.credit--
    if (call.untaken === undefined) return
    const bytes = bytesOf(content)
    call.untaken.push(bytes)
    call.untakenBytes += bytes
  }

  /** The stream of a call that holds a method lock starts or stops waiting for its caller. */
  setUnread(call: IncomingCall, isUnread: boolean): void {
    this.#methodLocks.setUnread(call, isUnread)
  }

  /**
   * The handler of a call that holds a method lock has ended, but finish() has to wait for a slow
   * caller. Calls of other callers may start. The answer is encoded now, because their handlers may
   * change the result.
   * @throws TypeError if the result cannot be encoded; the call keeps the lock then.
   */
  holdAnswer(call: IncomingCall, outcome: Outcome): void {
    call.heldAnswer = this.#answerOf(call, outcome)
    call.hasLeftTurn = true
    this.#queue(this.#methodLocks.passOverCaller(call))
  }

  /**
   * Like holdAnswer(), for a call without a method lock. It is idempotent.
   * @returns the outcome to pass to finish().
   * @throws TypeError if the result cannot be encoded.
   */
  holdResult(call: IncomingCall, outcome: Outcome): Outcome {
    const isHeld = call.hasHeldResult || call.heldAnswer !== undefined
    if (outcome.type !== 'result' || isHeld || call.isRemoved) return outcome
    this.#heldResults.hold(call, encodeCallValue(outcome.value))
    call.hasHeldResult = true
    return { type: 'result', value: undefined }
  }

  /** Whether a held answer is small enough to overtake others (calls.md 9.3). */
  isSmall(call: IncomingCall): boolean {
    const bytes = call.heldAnswer ? bytesOf(call.heldAnswer) : this.#heldResults.bytesOf(call)
    return bytes <= SMALL_CALL_BYTES
  }

  #answerOf(call: IncomingCall, outcome: Outcome): Frames {
    const message = messageOf(outcome, call, this.#running - 1)
    if (outcome.type !== 'result' || !call.hasHeldResult)
      return withCopiedBytes(encodeCallMessage(message))
    return encodeCallMessage(message, this.#heldResults.get(call))
  }

  /**
   * Ends a call. Call next() afterwards.
   * @throws TypeError if the result cannot be encoded, and what send() throws; the call has not
   *   ended then.
   */
  finish(call: IncomingCall, outcome: Outcome, now: number): void {
    const { uuid, id } = call
    if (call.isRemoved) return
    const answer = call.heldAnswer ?? this.#answerOf(call, outcome)
    call.heldAnswer = undefined
    const isKnown = this.#callers.get(uuid)?.calls.get(id) === call
    this.#send(call, answer)
    // Remember aborted streams too: a caller that exited may resend the call, and it must not run
    // again.
    if (isKnown && call.isIdempotent && (!call.isAborted || call.isStream)) {
      this.#remember(uuid, id, { answer: call.isStream ? lostAnswer(id) : answer, now })
    }
    this.#remove(call)
  }

  /** When handleTimeout() is due. */
  pollTimeout(): number {
    const dueAt = Math.min(this.#dueAt, this.#gate.dueAt, this.#methodLocks.pollTimeout())
    return this.#orphans.size === 0 ? dueAt : Math.min(dueAt, this.#orphansDueAt)
  }

  /**
   * Forgets calls that ended long ago, and calls without a caller whose handlers do not return.
   * Reports blocked methods. Call next() afterwards.
   */
  handleTimeout(now: number): void {
    this.#gate.handleTimeout(now)
    if (now >= this.#orphansDueAt) this.#forgetOrphans(now)
    for (const { holder, blockedMs, isUnread } of this.#methodLocks.handleTimeout(now)) {
      if (!isUnread && !holder.isAborted && blockedMs >= REMEMBERED_MS) this.#abort(holder)
      else this.#handlers.blocked?.(holder, isUnread)
    }
    if (now < this.#dueAt) return
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const [uuid, caller] of this.#callers) {
      const { calls, remembered } = caller
      if (remembered === undefined) continue
      remembered.handleTimeout(now)
      this.#dueAt = Math.min(this.#dueAt, remembered.expiresAt)
      if (remembered.expiresAt !== Number.POSITIVE_INFINITY) continue
      caller.remembered = undefined
      if (calls.size === 0) this.#callers.delete(uuid)
    }
  }

  #forgetOrphans(now: number): void {
    this.#orphansDueAt = now + ABANDONED_MS
    for (const [call, known] of this.#orphans) {
      const forgetAt = known ?? now + (call.isAborted ? ABANDONED_MS : REMEMBERED_MS)
      if (forgetAt <= now) this.#remove(call)
      else this.#orphans.set(call, forgetAt)
    }
  }

  /**
   * A method lock is released only when its handler ends, so a call that holds one is never
   * forgotten.
   */
  #orphan(call: IncomingCall): void {
    if (call.hasTurn) {
      this.#methodLocks.abandon(call)
      return
    }
    // Request a timeout only for the first orphan. Later ones share it, because a scan for each new
    // orphan would be too slow.
    if (this.#orphans.size === 0) this.#orphansDueAt = Number.NEGATIVE_INFINITY
    this.#orphans.set(call, undefined)
  }

  #handleCall(call: IncomingCall, now: number): void {
    const { uuid, id } = call
    let caller = this.#callers.get(uuid)
    if (caller === undefined) {
      caller = { calls: new ChurnMap(), memoryBytes: 0, remembered: undefined }
      this.#callers.set(uuid, caller)
    }

    const known = caller.calls.get(id)
    if (known !== undefined) {
      // The call is a duplicate. A running call will answer later; an aborted stream cannot, so
      // report its result as lost.
      if (known.isAborted) this.#handlers.send(uuid, lostAnswer(id))
      else if (known.hasTurn) this.#methodLocks.reclaim(known)
      else this.#orphans.delete(known)
      return
    }

    const ended = caller.remembered?.find(id)
    if (ended !== undefined) {
      this.#handlers.send(uuid, ended === 'lost' ? lostAnswer(id) : ended)
      return
    }

    caller.calls.set(id, call)
    caller.memoryBytes += call.memoryBytes
    this.#memoryBytes += call.memoryBytes
    this.#running++

    if (this.#isStopping) this.#refuse(call, STOPPING.code, STOPPING.text)
    else if (caller.calls.size > CALLS_MAX)
      this.#refuse(call, 'busy', 'has too many calls of this node')
    else if (this.#running > CALLS_TOTAL_MAX) this.#refuse(call, 'busy', 'has too many calls')
    else this.#gate.handleCall(call, now)
  }

  #remember(
    uuid: Uuid,
    id: number,
    { answer, now }: { readonly answer: Frames; readonly now: number },
  ): void {
    const caller = this.#callers.get(uuid) as CallerRecord
    caller.remembered ??= new RememberedCalls()
    caller.remembered.add(id, answer, now)
    this.#dueAt = Math.min(this.#dueAt, caller.remembered.expiresAt)
  }

  #abort(call: IncomingCall): void {
    call.isAborted = true
    if (call.isRunning) {
      this.#orphan(call)
      this.#handlers.abort(call)
    } else if (this.#methodLocks.leave(call)) this.#remove(call)
    // The call is still queued, and next() will remove it. Forget its id now: it has not run, so
    // the caller may resend it.
    else this.#leaveCaller(call)
  }

  #probe(call: IncomingCall, now: number): void {
    this.#send(call, probeOf(call.id, now))
  }

  #refuse(call: IncomingCall, code: string, text: string): void {
    const { id } = call
    this.#remove(call)
    const running = this.#running
    this.#send(call, encodeCallMessage({ type: 'refusal', id, running, code, text }))
  }

  #send(call: IncomingCall, content: Frames): void {
    if (!call.isAborted) this.#handlers.send(call.uuid, content)
  }

  #leaveCaller(call: IncomingCall): void {
    const caller = this.#callers.get(call.uuid)
    if (caller?.calls.get(call.id) !== call) return
    caller.calls.delete(call.id)
    caller.memoryBytes -= call.memoryBytes
    if (caller.calls.size === 0 && caller.remembered === undefined) this.#callers.delete(call.uuid)
  }

  #remove(call: IncomingCall): void {
    this.#leaveCaller(call)
    this.#orphans.delete(call)
    this.#memoryBytes -= call.memoryBytes
    this.#running--
    call.isRemoved = true
    if (call.hasHeldResult) this.#heldResults.delete(call)
    if (call.hasTurn) this.#queue(this.#methodLocks.pass(call))
    else if (call.hasLeftTurn) this.#queue(this.#methodLocks.resumeCaller(call))
  }

  #queue(next: IncomingCall | undefined): void {
    if (next !== undefined) this.#arrived.push(next)
  }
}

function hasStarted({ isRunning, isHeld }: IncomingCall): boolean {
  return isRunning && !isHeld
}

function probeOf(id: number, now: number): Frames {
  return encodeCallMessage({ type: 'probe', id, sentAt: Math.floor(now) })
}

/**
 * The answer message for an outcome. Copies the fields by hand, because an object spread would
 * dominate the cost.
 */
function messageOf(outcome: Outcome, { id }: IncomingCall, running: number): CalleeMessage {
  switch (outcome.type) {
    case 'result':
      return { type: 'result', id, running, value: outcome.value }
    case 'end':
      return { type: 'end', id, running }
    case 'error':
      return {
        type: 'error',
        id,
        running,
        code: outcome.code,
        text: outcome.text,
        thrown: outcome.thrown,
      }
  }
}

/** The answer if a call has run, but its result cannot be sent again. */
function lostAnswer(id: number): Frames {
  const text = 'the call has run, but its answer was lost'
  return encodeCallMessage({ type: 'error', id, running: 0, code: 'lost', text })
}
