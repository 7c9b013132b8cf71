// The client side of calls, as a state machine: decides which peer gets each call, and when it is
// retried or fails. Spec: calls.md 2.

import type { Uuid } from '../base/bytes.ts'
import { ChurnMap } from '../base/churn-map.ts'
import { LinkedQueue } from '../base/linked-queue.ts'
import type { QueuePosition } from '../base/queue-position.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { Frames } from '../zre/zre.ts'
import { withCopiedBytes } from './answer-copies.ts'
import {
  type CalleeMessage,
  type CallHead,
  type CatalogEntry,
  decodeCallMessage,
  encodeCallMessage,
  encodeCallValue,
  forbiddenOf,
  measureCallMessage,
  SERVICES_MAX,
  SMALL_CALL_BYTES,
  STOPPING,
} from './calls.ts'
import { CalleeClock } from './deadlines.ts'
import { REMEMBERED_MS } from './remembered-calls.ts'
import { type ServerRecord, Servers } from './servers.ts'

/**
 * After this time, an idempotent call is no longer resent to the same peer, because the peer may
 * have forgotten that it ran.
 */
const REPEATABLE_MS = REMEMBERED_MS - 10_000
/**
 * A call fails after this many of its peers have exited, because it may be the cause: too large for
 * them, or crashing them.
 */
const EXITS_MAX = 3

/** What to call, and how long to wait. */
export interface CallRequest {
  readonly service: string
  readonly method: string
  /** Only this peer. Default: any that serves it. */
  readonly uuid?: Uuid | undefined
  /** Only peers with this uuid, name or stable id. Default: any. */
  readonly name?: string | undefined
  readonly isIdempotent: boolean
  readonly timeoutMs: number
  /** Whether the method only has to start within `timeoutMs` (calls.md 7.5). Default: false. */
  readonly limitsOnlyStart?: boolean | undefined
  /** How long to look for a peer that serves it. */
  readonly findMs: number
}

/** Why a call failed. `uuid` is the peer that had it. */
export type CallFailure =
  /** No peer served it in time. */
  | { readonly type: 'unserved' }
  | { readonly type: 'timeout'; readonly uuid: Uuid | undefined }
  /** The peer exited. */
  | { readonly type: 'exit'; readonly uuid: Uuid }
  /** This node stopped. */
  | { readonly type: 'stop' }
  /** The peer did not run it (`refusal`), or running it failed there. */
  | (CalleeMessage & { readonly type: 'refusal' | 'error' } & { readonly uuid: Uuid })

/** The callbacks of one call. */
export interface CallReceiver {
  /** A result, the beginning of a stream, a value or the end of it. */
  handleAnswer(message: CalleeMessage, uuid: Uuid): void
  handleFailure(failure: CallFailure): void
  /**
   * The call has never reached the socket of a server that exits, and still has this time to start.
   * @returns true if the receiver has cancelled it, and looks for a server itself.
   */
  handleUnsent?(leftMs: number): boolean
}

/** The callbacks of a caller. */
export interface CallerHandlers {
  /**
   * @param call if given, aborting this call withdraws the queued message.
   * @returns whether the message was queued.
   */
  send(uuid: Uuid, content: Frames, call?: OutgoingCall): boolean
  /**
   * A peer has answered the call with this `position`, so it has read all earlier messages.
   * @internal
   */
  read?(position: QueuePosition): void
  /** @throws if no peer can get this content, because it exceeds a limit. */
  check(content: Frames): void
  /** Whether a call has to wait for the send queue of this peer. A small one rarely has to. */
  isCongested(uuid: Uuid, isSmall: boolean): boolean
  /** Whether a peer that was reported as evasive is still quiet. */
  isQuiet(uuid: Uuid): boolean
  /** Whether a peer has this uuid, name or stable id. */
  isNamed(uuid: Uuid, name: string): boolean
  /**
   * Whether more servers may be about to announce themselves. Call handleRoom() when this becomes
   * false.
   */
  awaitsServers?(call: OutgoingCall, now: number): boolean
  /** The last catalog of a peer. */
  catalogOf(uuid: Uuid): Catalog | undefined
}

/** What a callee announces in addition to the names of its services. */
export interface Catalog {
  /**
   * The memory budget per caller: the callee accepts another call while that caller's open calls
   * take less.
   */
  readonly roomBytes: number
  readonly services: ReadonlyMap<string, CatalogEntry>
}

const NONE: readonly Uuid[] = []

/** A call that this node made. */
export class OutgoingCall {
  readonly id: number
  readonly request: CallRequest
  readonly receiver: CallReceiver
  content: Frames
  /** The memory that it takes at a callee. */
  readonly memoryBytes: number
  /**
   * Whether the call is held back: it keeps its place in the queue, but is not sent until
   * release().
   */
  isHeld = false
  /** An earlier call that it must not overtake, and the stopping peer that still has that. */
  behind: { readonly call: OutgoingCall; readonly uuid: Uuid } | undefined
  /** The key of the queue in which it waits for a server. */
  lineKey: string | undefined
  /** Whether the caller no longer waits for the answer. */
  aborted = false
  /** The peers that it was sent to and that have not answered. */
  places = NONE
  /**
   * The place of the call in the queue of the last of these peers. send() may set it.
   * @internal
   */
  position: QueuePosition | undefined
  isStream = false
  /** How many peers exited while they had it. */
  exitCount = 0
  /** These peers. They may have run it. */
  formerPlaces = NONE
  /** The method must not start after this time. */
  startBy: number
  timeoutAt: number
  findUntil: number
  firstSentAt = Number.POSITIVE_INFINITY
  /** The peers that refused the call. `refusal` is the last one's reason. */
  refusals = NONE
  refusal: CallFailure | undefined
  /** Whether it has been sent to a peer that lists its method. */
  hasFoundMethod = false

  constructor(
    { id, content, now }: { readonly id: number; readonly content: Frames; readonly now: number },
    request: CallRequest,
    receiver: CallReceiver,
  ) {
    this.id = id
    this.request = request
    this.receiver = receiver
    this.content = content
    this.memoryBytes = (measureCallMessage(content) as CallHead).memoryBytes
    this.startBy = now + request.timeoutMs
    this.timeoutAt = this.startBy
    this.findUntil = now + request.findMs
  }

  /** The arguments, decoded from the content. They can be replaced while the call is held. */
  get args(): readonly unknown[] {
    return (decodeCallMessage(this.content) as { readonly value: readonly unknown[] }).value
  }

  set args(value: readonly unknown[]) {
    const { service, method, isIdempotent } = this.request
    const { id } = this
    this.content = encodeCallMessage({ type: 'call', id, service, method, value, isIdempotent })
  }
}

interface CallerOptions {
  readonly uuid: Uuid
  /** It has to be above the ids of earlier nodes with the same uuid. */
  readonly firstId: number
  /** Whether the program never changes the bytes in its arguments. */
  readonly isZeroCopy?: boolean
}

/** The calls of one node to others. */
export class Caller {
  readonly servers: Servers
  readonly #handlers: CallerHandlers
  readonly #calls = new ChurnMap<number, OutgoingCall>()
  /** Queues of calls that wait for a server, one for each requested service and peer. */
  readonly #waiting = new Map<string, LinkedQueue<OutgoingCall>>()
  readonly #clocks = new Map<Uuid, CalleeClock>()
  /** The shortest timeout with which the application may call each service. */
  readonly #expected = new RecentMap<string, number>(SERVICES_MAX)
  #nextId: number
  readonly #isZeroCopy: boolean
  #dueAt = Number.POSITIVE_INFINITY

  constructor({ uuid, firstId, isZeroCopy = false }: CallerOptions, handlers: CallerHandlers) {
    this.servers = new Servers(uuid)
    this.#handlers = handlers
    this.#nextId = firstId
    this.#isZeroCopy = isZeroCopy
  }

  /** How many calls have not ended. */
  get openCount(): number {
    return this.#calls.size
  }

  /** The calls that have not ended. */
  get openCalls(): Iterable<OutgoingCall> {
    return this.#calls.values()
  }

  /** The application may call a service at any time, so the clocks of its servers stay current. */
  expect(service: string, timeoutMs: number, now: number): void {
    if (timeoutMs >= (this.#expected.get(service) ?? Number.POSITIVE_INFINITY)) return
    this.#expected.set(service, timeoutMs)
    this.#refreshClocks(now)
  }

  /**
   * Makes a call. If it `isHeld`, it and later calls of its service wait for release().
   * @throws TypeError if an argument cannot be encoded, and what check() throws.
   */
  call(
    request: CallRequest,
    {
      args,
      receiver,
      isHeld = false,
    }: {
      readonly args: readonly unknown[]
      readonly receiver: CallReceiver
      readonly isHeld?: boolean
    },
    now: number,
  ): OutgoingCall {
    const { service, method, isIdempotent } = request
    // A toJSON() of the application may make another call, which takes the next id.
    const encoded = encodeCallValue(args)
    const id = this.#nextId
    const frames = encodeCallMessage(
      { type: 'call', id, service, method, value: args, isIdempotent },
      encoded,
    )
    // A call may wait for a server or be sent again, while the program reuses its buffers.
    const content = this.#isZeroCopy ? frames : withCopiedBytes(frames)

    // Check the size now: if the call has to wait for a server, a later error would not reach the
    // caller.
    this.#handlers.check(content)

    this.#nextId++
    const call = new OutgoingCall({ id, content, now }, request, receiver)
    call.isHeld = isHeld
    this.#calls.set(id, call)

    if (call.timeoutAt < this.#dueAt) this.#dueAt = call.timeoutAt
    if (this.#waiting.has(keyOf(request)) || !this.#advance(call, now)) this.#wait(call)
    return call
  }

  /** A call that was held may be sent. */
  release(call: OutgoingCall, now: number): void {
    call.isHeld = false
    this.handleRoom(now)
  }

  /**
   * The application no longer wants the answer. That may free capacity for waiting calls, so call
   * handleRoom() soon.
   */
  cancel(call: OutgoingCall): void {
    if (!this.#calls.has(call.id)) return
    this.#end(call)
    for (const uuid of call.places) this.#cancelAt(call, uuid)
  }

  /** The application has taken values of a stream. */
  take(call: OutgoingCall, count: number): void {
    const [uuid] = call.places
    if (uuid === undefined || !this.#calls.has(call.id)) return
    this.#handlers.send(uuid, encodeCallMessage({ type: 'more', id: call.id, count }))
  }

  handleMessage(uuid: Uuid, message: CalleeMessage, now: number): void {
    const server = this.servers.get(uuid)
    if (server !== undefined) server.isQuiet = false
    const call = this.#calls.get(message.id)
    if (message.type === 'stopping') this.#handleStopping(uuid, new Set(message.value), now)
    else if (call?.places.includes(uuid)) this.#handleAnswer(call, message, { uuid, now })
    else if (message.type === 'probe') this.handleClock(uuid, message.sentAt, now)
    else if (message.type === 'echo')
      this.#handlers.send(uuid, encodeCallMessage({ type: 'receipt', id: 0 }))
    if ('running' in message && server !== undefined) this.servers.report(server, message.running)
    if (this.#waiting.size > 0) this.handleRoom(now)
  }

  /** A callee that takes deadlines has sent its time. */
  handleClock(uuid: Uuid, sentAt: number, now: number): void {
    this.#clocks.set(uuid, new CalleeClock(sentAt, now))
  }

  /** A peer announces what it serves. */
  handleServices(
    uuid: Uuid,
    { services, running }: { readonly services: Iterable<string>; readonly running: number },
    now: number,
  ): void {
    this.servers.announce(uuid, services, running)
    for (const call of this.#calls.values()) {
      if (call.refusals.length === 0) continue
      call.refusals = call.refusals.filter((other) => other !== uuid)
    }
    this.handleRoom(now)
    this.#leaveQuietPeers(now)
    this.#recheck(now)
    this.#refreshClocks(now)
  }

  /** A peer is evasive: it has been quiet for a while. */
  handleEvasive(uuid: Uuid, now: number): void {
    const server = this.servers.get(uuid)
    if (server === undefined) return
    server.isQuiet = true
    this.#leaveQuietPeers(now)
  }

  /**
   * These calls have never reached the socket of a peer, so they wait for a server again
   * (calls.md 2.10). Call handleExit() next.
   */
  handleUnsent(uuid: Uuid, ids: readonly number[], now: number): void {
    for (const id of ids) {
      const call = this.#calls.get(id)
      if (!call?.places.includes(uuid)) continue
      call.places = call.places.filter((place) => place !== uuid)
      if (call.places.length > 0) continue
      call.timeoutAt = call.startBy
      const isTakenBack = now < call.startBy && call.receiver.handleUnsent?.(call.startBy - now)
      if (!isTakenBack) this.#wait(call)
    }
  }

  /** The machine has slept, and `now` has stood still. No call may start late because of that. */
  handleSleep(ms: number): void {
    for (const call of this.#calls.values()) {
      call.startBy -= ms
      if (call.places.length > 0) continue
      call.timeoutAt = call.startBy
      this.#dueAt = Math.min(this.#dueAt, call.timeoutAt)
    }
  }

  /** A peer has exited. */
  handleExit(uuid: Uuid, now: number): void {
    this.#removeServer(uuid, now)
    for (const call of [...this.#calls.values()]) {
      if (!call.places.includes(uuid)) continue
      call.places = call.places.filter((place) => place !== uuid)
      call.exitCount++
      call.formerPlaces = [...call.formerPlaces, uuid]
      if (call.places.length > 0) continue
      const isRepeatable = call.request.isIdempotent && !call.isStream
      if (isRepeatable && call.exitCount < EXITS_MAX) this.#moveOn(call, now)
      else this.#fail(call, { type: 'exit', uuid })
    }
    this.#restoreOrder()
  }

  /** A callee stops: only its started calls stay there, except for streams (calls.md 8.2). */
  #handleStopping(uuid: Uuid, startedIds: ReadonlySet<number>, now: number): void {
    this.#removeServer(uuid, now)
    const repeatable = new Map<string, OutgoingCall['behind']>()

    for (const call of [...this.#calls.values()]) {
      if (!call.places.includes(uuid)) continue
      const { id, request } = call
      const method = `${request.service}.${request.method}`
      const refusal = { type: 'refusal', id, running: 0, ...STOPPING } as const

      if (call.isStream) this.#fail(call, { type: 'exit', uuid })
      else if (startedIds.has(id)) {
        if (request.isIdempotent) repeatable.set(method, { call, uuid })
      } else if (request.uuid === undefined || request.isIdempotent) {
        call.behind = repeatable.get(method)
        this.#handleAnswer(call, refusal, { uuid, now })
      } else this.#fail(call, { ...refusal, uuid })
    }
    this.#restoreOrder()
  }

  /** Puts the calls that have come back from a server ahead of later ones that were never sent. */
  #restoreOrder(): void {
    const waiting = [...this.#calls.values()].filter(({ lineKey }) => lineKey !== undefined)
    for (const call of waiting) this.#leaveQueue(call)
    for (const call of waiting) this.#wait(call)
  }

  /** The calls that wait for this server get their whole `findMs` to find another one. */
  #removeServer(uuid: Uuid, now: number): void {
    const services = this.servers.get(uuid)?.services
    this.servers.remove(uuid)
    this.#clocks.delete(uuid)
    this.#recheck(now)
    for (const call of this.#calls.values()) {
      const { service, findMs } = call.request
      if (call.places.length === 0 && services?.has(service)) call.findUntil = now + findMs
    }
  }

  /**
   * The rights have changed, and `servers` has the services that peers may serve now. Calls leave
   * the peers that have lost that right.
   * @param refusalOf returns the text of the error for such a peer.
   */
  reconsider(refusalOf: (uuid: Uuid, service: string) => string | undefined, now: number): void {
    for (const call of [...this.#calls.values()]) {
      for (const uuid of call.places) {
        const text = call.aborted ? undefined : refusalOf(uuid, call.request.service)
        if (text === undefined) continue
        this.#cancelAt(call, uuid)
        call.places = call.places.filter((place) => place !== uuid)
        if (call.places.length > 0) continue
        if (call.request.isIdempotent && !call.isStream) this.#moveOn(call, now)
        else this.#fail(call, { ...forbiddenOf(call.id, 0, text), uuid })
      }
    }
    this.handleRoom(now)
    this.#recheck(now)
  }

  /** This node has stopped. */
  handleStop(): void {
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const call of [...this.#calls.values()]) this.#fail(call, { type: 'stop' })
  }

  /** Sends waiting calls, because a server may have capacity now. */
  handleRoom(now: number): void {
    for (const queue of this.#waiting.values()) {
      for (
        let call = queue.first;
        call !== undefined && this.#advance(call, now);
        call = queue.first
      ) {
        this.#leaveQueue(call)
      }
    }
  }

  /** Whether any call is queued, waiting for a server with capacity. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0
  }

  /** When handleTimeout() is due. */
  pollTimeout(): number {
    return this.#dueAt
  }

  /** Ends calls whose time is over. */
  handleTimeout(now: number): void {
    if (now < this.#dueAt) return
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const call of [...this.#calls.values()]) {
      const [uuid] = call.places
      const isUnserved = uuid === undefined && this.#isUnserved(call)
      const dueAt = isUnserved ? Math.min(call.findUntil, call.timeoutAt) : call.timeoutAt
      if (dueAt > now) this.#dueAt = Math.min(this.#dueAt, dueAt)
      else if (isUnserved) this.#fail(call, call.refusal ?? { type: 'unserved' })
      else this.#timeOut(call, uuid)
    }
    this.handleRoom(now)
    this.#refreshClocks(now)
  }

  /** Asks the servers whose time is due, and plans the next question (calls.md 7.6). */
  #refreshClocks(now: number): void {
    for (const [service, timeoutMs] of this.#expected) {
      for (const { uuid } of this.servers.of(service)) {
        const clock = this.#clocks.get(uuid)
        if (clock === undefined) continue
        if (clock.refreshAt(timeoutMs) <= now) {
          clock.handleAsked(now)
          this.#handlers.send(uuid, encodeCallMessage({ type: 'clock', id: 0 }))
        }
        this.#dueAt = Math.min(this.#dueAt, clock.refreshAt(timeoutMs))
      }
    }
  }

  #timeOut(call: OutgoingCall, uuid: Uuid | undefined): void {
    this.cancel(call)
    call.receiver.handleFailure({ type: 'timeout', uuid })
  }

  #handleAnswer(
    call: OutgoingCall,
    message: CalleeMessage,
    { uuid, now }: { readonly uuid: Uuid; readonly now: number },
  ): void {
    if (call.position?.uuid === uuid) this.#handlers.read?.(call.position)

    switch (message.type) {
      case 'probe': {
        const clock = new CalleeClock(message.sentAt, now)
        this.#clocks.set(uuid, clock)
        if (now >= call.startBy) {
          if (call.request.limitsOnlyStart) this.#timeOut(call, uuid)
          break
        }
        if (call.request.limitsOnlyStart) call.timeoutAt = Number.POSITIVE_INFINITY
        const startBy = clock.convert(call.startBy)
        this.#handlers.send(uuid, encodeCallMessage({ type: 'confirm', id: call.id, startBy }))
        break
      }

      case 'stream':
        call.isStream = true
        call.timeoutAt = Number.POSITIVE_INFINITY
        this.#keepOnly(call, uuid)
        call.receiver.handleAnswer(message, uuid)
        break

      case 'value':
        call.receiver.handleAnswer(message, uuid)
        break

      case 'refusal':
        this.#free(call, uuid)
        call.places = call.places.filter((place) => place !== uuid)
        call.refusals = [...call.refusals, uuid]
        call.refusal = { ...message, uuid }
        if (call.places.length === 0) this.#moveOn(call, now)
        break

      default:
        this.#keepOnly(call, uuid)
        this.#end(call)
        this.#free(call, uuid)
        if (message.type === 'error') call.receiver.handleFailure({ ...message, uuid })
        else call.receiver.handleAnswer(message, uuid)
    }
  }

  /** Cancels the call at all other peers, because this one answers. */
  #keepOnly(call: OutgoingCall, uuid: Uuid): void {
    if (call.places.length === 1) return
    for (const other of call.places) if (other !== uuid) this.#cancelAt(call, other)
    call.places = [uuid]
  }

  /** No peer has the call any more: it goes to another one, or waits for one. */
  #moveOn(call: OutgoingCall, now: number): void {
    call.timeoutAt = call.startBy
    this.#dueAt = Math.min(this.#dueAt, call.timeoutAt)
    call.findUntil = now + call.request.findMs
    if (!this.#advance(call, now)) this.#wait(call)
  }

  /**
   * Hedging: an idempotent call whose peers are all evasive is also sent to another one. The first
   * answer wins.
   */
  #leaveQuietPeers(now: number): void {
    const isQuiet = (uuid: Uuid) => this.servers.get(uuid)?.isQuiet === true
    for (const call of this.#calls.values()) {
      const { isIdempotent, uuid } = call.request
      if (!isIdempotent || call.isStream || uuid !== undefined) continue
      if (call.places.length > 0 && call.places.every(isQuiet)) this.#place(call, now)
    }
  }

  /**
   * Sends a call that no peer has.
   * @returns false if it has to wait.
   */
  #advance(call: OutgoingCall, now: number): boolean {
    if (call.isHeld || (call.behind !== undefined && isBehind(call))) return false
    return this.#place(call, now)
  }

  /**
   * Sends a call to the best server.
   * @returns false if none has capacity.
   */
  #place(call: OutgoingCall, now: number): boolean {
    if (now > call.timeoutAt) return false
    const { service, method, uuid } = call.request
    const server = this.servers.choose({
      service,
      uuid,
      isExcluded: (other) => this.#isExcluded(call, other, now),
    })
    if (server === undefined) return false

    this.#sendDeadline(call, server.uuid)
    if (!this.#handlers.send(server.uuid, call.content, call)) {
      // The send failed, so the peer is about to exit.
      this.servers.remove(server.uuid)
      return this.#place(call, now)
    }

    call.places = call.places.length === 0 ? [server.uuid] : [...call.places, server.uuid]
    call.hasFoundMethod ||= this.#methodsOf(server.uuid, service)?.includes(method) === true
    server.open++
    server.openBytes += call.memoryBytes
    call.firstSentAt = Math.min(call.firstSentAt, now)
    return true
  }

  #sendDeadline({ timeoutAt, request }: OutgoingCall, uuid: Uuid): void {
    const clock = this.#clocks.get(uuid)
    const deadline = request.limitsOnlyStart
      ? clock?.forceProbe(request.timeoutMs)
      : clock?.renew(timeoutAt, request.timeoutMs)
    if (deadline === undefined) return
    this.#handlers.send(
      uuid,
      encodeCallMessage({ type: 'deadline', id: 0, sendsReceipts: true, ...deadline }),
    )
  }

  #isExcluded(call: OutgoingCall, uuid: Uuid, now: number): boolean {
    if (call.places.includes(uuid) || !this.#fits(call, uuid)) return true
    if (now - call.firstSentAt > REPEATABLE_MS && call.formerPlaces.includes(uuid)) return true
    const server = this.servers.get(uuid) as ServerRecord
    const isForAny = call.request.uuid === undefined && call.request.name === undefined
    // A peer that lists no method at all takes them by any name.
    const listsMethods = Boolean(this.#methodsOf(uuid, call.request.service)?.length)
    const mayFindBetter = server.open > 0 || (listsMethods && this.#lacksMethod(call, uuid))
    if (mayFindBetter && isForAny && this.#handlers.awaitsServers?.(call, now)) return true
    const isSmall = call.memoryBytes <= SMALL_CALL_BYTES
    if (!isSmall) {
      const roomBytes = this.#handlers.catalogOf(uuid)?.roomBytes ?? Number.POSITIVE_INFINITY
      if (server.openBytes > roomBytes) return true
    }
    if (server.isQuiet) {
      server.isQuiet = this.#handlers.isQuiet(uuid)
      // Do not hedge a call to a peer that is quiet too.
      if (server.isQuiet && call.places.length > 0) return true
    }
    return this.#handlers.isCongested(uuid, isSmall)
  }

  /** Whether no peer serves what a call needs, except those that refused it. */
  #isUnserved(call: OutgoingCall): boolean {
    return !this.servers.of(call.request.service).some(({ uuid }) => this.#fits(call, uuid))
  }

  /**
   * Whether a call may go to this peer. One that lacks the method gets it only if no other has the
   * method, because it then answers with the error, or has a handler that it cannot list.
   */
  #fits(call: OutgoingCall, uuid: Uuid): boolean {
    if (!this.#isWanted(call, uuid)) return false
    if (!this.#lacksMethod(call, uuid)) return true
    const hasMethod = (other: ServerRecord): boolean =>
      this.#isWanted(call, other.uuid) && !this.#lacksMethod(call, other.uuid)
    return !call.hasFoundMethod && !this.servers.of(call.request.service).some(hasMethod)
  }

  #lacksMethod({ request }: OutgoingCall, uuid: Uuid): boolean {
    return this.#methodsOf(uuid, request.service)?.includes(request.method) === false
  }

  /** Undefined if the peer does not list them. */
  #methodsOf(uuid: Uuid, service: string): readonly string[] | undefined {
    return this.#handlers.catalogOf(uuid)?.services.get(service)?.methods ?? undefined
  }

  /** Whether the caller wants this peer, and the peer has not refused the call. */
  #isWanted({ request, refusals }: OutgoingCall, uuid: Uuid): boolean {
    const { uuid: only = uuid, name } = request
    if (only !== uuid || refusals.includes(uuid)) return false
    return name === undefined || this.#handlers.isNamed(uuid, name)
  }

  #wait(call: OutgoingCall): void {
    // A call that may have run, or that a present server has refused, gets its own queue. It may
    // fit no server, and must not block others.
    const isFree =
      call.exitCount === 0 &&
      !isBehind(call) &&
      !call.refusals.some((uuid) => this.servers.get(uuid))
    const key = isFree ? keyOf(call.request) : `${call.id}`
    const queue = this.#waiting.get(key) ?? new LinkedQueue()
    this.#waiting.set(key, queue)
    queue.push(call)
    call.lineKey = key
    this.#dueAt = Math.min(this.#dueAt, call.findUntil)
  }

  #leaveQueue(call: OutgoingCall): void {
    const key = call.lineKey
    if (key === undefined) return
    call.lineKey = undefined
    const queue = this.#waiting.get(key) as LinkedQueue<OutgoingCall>
    queue.delete(call)
    if (queue.first === undefined) this.#waiting.delete(key)
  }

  /** Schedules a timeout check now, because waiting calls may have lost their last server. */
  #recheck(now: number): void {
    if (this.#waiting.size > 0) this.#dueAt = Math.min(this.#dueAt, now)
  }

  #cancelAt(call: OutgoingCall, uuid: Uuid): void {
    this.#free(call, uuid)
    this.#handlers.send(uuid, encodeCallMessage({ type: 'cancel', id: call.id }))
  }

  #free(call: OutgoingCall, uuid: Uuid): void {
    const server = this.servers.get(uuid)
    if (server === undefined) return
    server.open--
    server.openBytes -= call.memoryBytes
  }

  #fail(call: OutgoingCall, failure: CallFailure): void {
    this.#end(call)
    call.receiver.handleFailure(failure)
  }

  #end(call: OutgoingCall): void {
    this.#calls.delete(call.id)
    call.aborted = true
    this.#leaveQueue(call)
  }
}

function isBehind({ behind }: OutgoingCall): boolean {
  return behind !== undefined && !behind.call.aborted && behind.call.places.includes(behind.uuid)
}

function keyOf({ service, uuid = '', name = '' }: CallRequest): string {
  return `${uuid}\n${name}\n${service}`
}
