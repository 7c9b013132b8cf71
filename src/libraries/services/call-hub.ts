// Connects the calls of one node, in both directions, to its channel and its clock.
// Spec: calls.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER, shiftDeadline } from '../../../protocol/base/time.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { Callee, type IncomingCall } from '../../../protocol/services/callee.ts'
import { Caller, type CallRequest, type OutgoingCall } from '../../../protocol/services/caller.ts'
import {
  CALLS_CHANNEL,
  type CallerMessage,
  type CallHead,
  type CallMessage,
  type CatalogEntry,
  decodeCallMessage,
  encodeCallMessage,
  forbiddenOf,
  measureCallMessage,
} from '../../../protocol/services/calls.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import {
  addResultWait,
  type Channel,
  heldEventsOf,
  type Lyre,
  listenToOutages,
  listsOf,
  type MetricSource,
  perNode,
  type ResettableTimer,
  Scope,
  type SendQueues,
  type SlowPeers,
  settingsOf,
  timeOf,
} from '../kit.ts'
import { Announcements, type Server } from './announcements.ts'
import { AnswerPacer } from './answer-pacer.ts'
import { CallMeter, NAMELESS } from './call-metrics.ts'
import { CallRights } from './call-rights.ts'
import { FinishingCalls } from './finishing-calls.ts'
import { Runner } from './handler-runner.ts'
import { JsonGuard } from './json-guard.ts'
import { LastCalls } from './last-calls.ts'
import { ServiceDiscoveryWait } from './service-discovery-wait.ts'

/**
 * Call ids start at the wall clock times this factor, so that a restarted node does not reuse ids.
 */
const IDS_PER_MS = 2_048
/**
 * After starting calls for this long, a node yields to the event loop to read incoming messages.
 */
const TURN_MS = 10

/** The hub of a node. It is created at the first use of services. */
export const hubOf = perNode((lyre) => new Hub(lyre))

/**
 * Like hubOf(), for making calls. If the node serves nothing, it is marked idle, so that all() on
 * other nodes does not wait for it.
 */
export const callerHubOf = perNode((lyre) => {
  const hub = hubOf(lyre)
  if (hub.runner.services.size === 0) listsOf(lyre).setIdle(CALLS_CHANNEL, true)
  return hub
})

/** All calls of one node. */
export class Hub {
  readonly lyre: Lyre
  readonly runner: Runner
  readonly rights: CallRights
  readonly discoveryWait: ServiceDiscoveryWait
  readonly lastCalls: LastCalls
  readonly meter = new CallMeter()
  /** How many bytes of one stream may wait for the application. */
  readonly streamBytesMax: number
  readonly #guard: JsonGuard
  readonly #channel: Channel
  readonly #caller: Caller
  readonly #callee: Callee
  readonly #pacer: AnswerPacer
  readonly #announcements: Announcements
  readonly #queues: SendQueues
  readonly #heldEvents: ReturnType<typeof heldEventsOf>
  /** The peers whose send queues are congested. Calls to them are held back. */
  readonly #slowPeers: SlowPeers
  /** The callee's times include sleep, because its callers go on counting meanwhile. */
  readonly #time: ReturnType<typeof timeOf>
  readonly #timer: ResettableTimer
  readonly #finishing = new FinishingCalls()
  readonly #watchers = new Set<() => void>()
  /** The peer whose exit is being handled. */
  #exiting: Peer | undefined
  #isStarting = false
  #isSendDeferred = false

  constructor(lyre: Lyre) {
    const { clock, limits } = lyre
    const scope = Scope.overRestarts(lyre)
    this.lyre = lyre
    this.#time = timeOf(lyre)
    this.rights = new CallRights(scope, () => this.#reconsider())
    this.#timer = scope.timer(() => this.handleTimeout())
    this.streamBytesMax = Math.max(limits.unreadBytesMax, 2 * limits.messageBytesMax)
    this.#guard = new JsonGuard(limits.jsonBytesMax, lyre.name)
    this.#channel = scope.channel(CALLS_CHANNEL)
    this.#queues = this.#channel.takeTurns()
    this.#heldEvents = heldEventsOf(lyre)
    this.#slowPeers = scope.slowPeers(this.#channel, () => this.#sendWaiting())
    this.#pacer = new AnswerPacer(this.#channel, clock)

    this.discoveryWait = new ServiceDiscoveryWait(scope, this.#channel, {
      servicesOf: (uuid) => {
        const services = this.#announcements.servicesOf(uuid)
        return services.length > 0 || this.#caller.servers.get(uuid) ? services : undefined
      },
      serversOf: (service) => this.serversOf(service),
      spread: () => this.#sendWaiting(),
    })

    this.#caller = new Caller(
      {
        uuid: lyre.uuid,
        firstId: clock.wall() * IDS_PER_MS,
        isZeroCopy: settingsOf(lyre).zeroCopy,
      },
      {
        send: (uuid, content, call) =>
          (call !== undefined && this.#holdsBack(uuid, call)) || this.#send(uuid, content, call),
        read: (position) => this.#queues.handleRead(position),
        // A send to our own uuid reaches no peer, but checks the size.
        check: (content) => this.#sendChecked(lyre.uuid, content),
        catalogOf: (uuid) => this.#announcements.catalogOf(uuid),
        isCongested: (uuid, isSmall) =>
          isSmall ? this.#slowPeers.mustSmallWait(uuid) : this.#slowPeers.mustWait(uuid),
        awaitsServers: (call, now) => this.discoveryWait.awaitsServers(call, now),
        isQuiet: (uuid) => lyre.peer(uuid)?.state !== 'entered',
        isNamed: (uuid, name) => this.rights.isNamed(lyre.peer(uuid), name),
      },
    )

    this.#callee = new Callee(
      {
        send: (uuid, content) => {
          this.#sendChecked(uuid, content)
          this.#pacer.handleSent(uuid, content)
        },
        abort: (call) => {
          this.runner.abort(call)
          this.#finishing.handleChange()
        },
        resume: (call) => this.runner.resume(call),
        blocked: (call, isUnread) => this.runner.reportBlocked(call, isUnread),
      },
      limits.unreadBytesMax,
    )

    this.runner = new Runner(
      scope,
      {
        callee: this.#callee,
        meter: this.meter,
        pacer: this.#pacer,
        queues: this.#queues,
      },
      () => this.#handleCalleeChange(),
    )
    this.#announcements = new Announcements(scope, this.#channel, this.#callee, this.rights)
    scope.addMetrics(() => this.#samples())

    this.#channel.on('message', ({ peer, content }) => this.#receive(peer, content))
    this.#channel.on('enter', ({ peer }) => this.#announcements.handleEnter(peer.uuid))
    this.#channel.on('exit', ({ peer }) => this.#handleExit(peer))
    scope.on(lyre, 'evasive', ({ peer }) => {
      this.#caller.handleEvasive(peer.uuid, this.#time.now())
      this.#arm()
    })

    this.lastCalls = new LastCalls(lyre, this.#caller)
    this.#joinStop(scope)
    this.#followOutages()
  }

  #followOutages(): void {
    listenToOutages(this.lyre, {
      slept: (ms) => {
        this.#caller.handleSleep(ms)
        this.#arm()
      },
      unsent: ({ uuid, contents }) => {
        const heads = contents.map(measureCallMessage).filter((head) => head?.type === 'call')
        this.#caller.handleUnsent(
          uuid,
          heads.map((head) => (head as CallHead).id),
          this.#time.now(),
        )
      },
    })
  }

  /** Lets running calls finish, and last calls leave, when the node stops. */
  #joinStop(scope: Scope): void {
    scope.onStop('call', () => void this.#finishing.handleStopCall(this.runner.currentCall()))
    scope.onStop('requests', (hurry) => {
      hurry.addEventListener('abort', () => {
        for (const call of this.#finishing.running()) this.runner.hurry(call)
      })
      const peers = this.#channel.peers().map(({ uuid }) => uuid)
      const ended = this.#finishing.wait(this.#callee.beginStop(peers))
      return ended && { name: 'a running call', ended }
    })
    scope.onStop('deliver', (limits, report) => {
      for (const uuid of this.#finishing.takeCallers()) this.#queues.trackResult(uuid)
      return this.lastCalls.deliver(limits, report)
    })
    const isWaiting = (): boolean => [...this.#caller.openCalls].some(({ isStream }) => !isStream)
    scope.own(addResultWait(this.lyre, isWaiting))
    scope.onStop('exit', (exit) => this.lastCalls.exit(exit))
    scope.on(this.lyre, 'stop', () => {
      this.#caller.handleStop()
      this.#callee.handleStop()
      this.#timer.clear()
    })
  }

  /**
   * Serves a service from now on.
   * @param single its methods that take one call at a time.
   */
  serve(entry: CatalogEntry, single: ReadonlySet<string>): void {
    this.#announcements.add(entry)
    listsOf(this.lyre).setIdle(CALLS_CHANNEL, false)
    this.#callee.serve(entry.name, single)
  }

  /** Stops serving a service. */
  withdraw(service: string): void {
    this.#callee.withdraw(service)
    this.#announcements.delete(service)
  }

  /** The application may call a service from now on. */
  expect(service: string, timeoutMs: number): void {
    this.#caller.expect(service, timeoutMs, this.lyre.clock.now())
    this.#arm()
  }

  /** @throws TypeError if an argument cannot be encoded, UsageError if they are too large. */
  call(request: CallRequest, given: Parameters<Caller['call']>[1]): OutgoingCall {
    const call = this.#caller.call(request, given, this.#time.now())
    this.#arm()
    return call
  }

  /**
   * Releases a call that was held for asynchronous validation, now that its arguments have proved
   * valid.
   */
  release(call: OutgoingCall): void {
    this.#caller.release(call, this.#time.now())
    this.#arm()
  }

  cancel(call: OutgoingCall): void {
    if (call.aborted) return
    this.#caller.cancel(call)
    if (!this.#caller.isWaiting || this.#isSendDeferred) return
    // Deferred, because the same signal may be about to cancel the waiting calls too.
    this.#isSendDeferred = true
    this.lyre.clock.defer(() => {
      this.#isSendDeferred = false
      this.#sendWaiting()
    })
  }

  /** The application has taken values of a stream. */
  take(call: OutgoingCall, count: number): void {
    this.#caller.take(call, count)
  }

  /** The peers that serve a service. */
  serversOf(service: string): Uuid[] {
    return this.#caller.servers.of(service).map(({ uuid }) => uuid)
  }

  /** All peers that serve something. */
  servers(): Server[] {
    return this.#announcements.servers()
  }

  /** Looks up a peer, including the one whose exit is being handled. */
  peer(uuid: Uuid): Peer | undefined {
    return this.lyre.peer(uuid) ?? (this.#exiting?.uuid === uuid ? this.#exiting : undefined)
  }

  /** A peer with this uuid, name or stable id. */
  peerNamed(name: string): Peer | undefined {
    return this.lyre.peers().find((peer) => this.rights.isNamed(peer, name))
  }

  /**
   * Calls back whenever the servers have changed.
   * @returns a function that ends this.
   */
  watch(callback: () => void): () => void {
    this.#watchers.add(callback)
    return () => this.#watchers.delete(callback)
  }

  get isWatched(): boolean {
    return this.#watchers.size > 0
  }

  #notifyWatchers(): void {
    for (const callback of this.#watchers) callback()
  }

  /**
   * Handles an incoming message. It is measured first, and parsed only if it is within the limits.
   */
  #receive(peer: Peer, content: Frames): void {
    const { uuid } = peer
    const head = measureCallMessage(content)
    if (head === undefined) return
    const { type, id } = head
    if (type === 'value') {
      this.#handle(peer, { type, id, value: this.#guard.keep(content, head) }, head)
      return
    }
    const text = this.#guard.problemOf(head)
    if (text !== undefined) {
      const error = { type: 'error', id, running: 0, text } as const
      if (type === 'result') this.#handle(peer, { ...error, code: 'result' }, head)
      if (type !== 'call') return
      this.meter.count('in', NAMELESS, 'failed')
      this.#send(uuid, encodeCallMessage({ ...error, code: 'arguments' }))
    } else if (type === 'call' && !this.#callee.admit(uuid, head)) {
      this.meter.count('in', NAMELESS, 'busy')
    } else {
      const message = decodeCallMessage(content)
      if (message !== undefined) this.#handle(peer, message, head)
    }
  }

  #handle(peer: Peer, message: CallMessage, { memoryBytes }: CallHead): void {
    const { uuid } = peer
    switch (message.type) {
      case 'call':
        if (this.#refuses(peer, message)) return
        // The program has to see the `enter` of a caller before its handler runs.
        this.#heldEvents.releasePeer(uuid)
        this.#callee.handleMessage(uuid, message, memoryBytes, this.#time.withSleep())
        this.#startSoon()
        return

      case 'catalog':
        this.#announcements.handleCatalog(uuid, message)
        if (message.sentAt) this.#caller.handleClock(uuid, message.sentAt, this.lyre.clock.now())
        return

      case 'services': {
        const hasChanged = this.#announcements.handleServices(peer, message.value)
        const update = { services: this.#announcements.servicesOf(uuid), running: message.running }
        this.#caller.handleServices(uuid, update, this.#time.now())
        if (hasChanged) this.#notifyWatchers()
        break
      }

      case 'receipt':
        this.#pacer.handleReceipt(uuid)
        return

      case 'cancel':
      case 'more':
      case 'deadline':
      case 'confirm':
      case 'clock':
        if ('sendsReceipts' in message) this.#pacer.add(uuid)
        this.#callee.handleMessage(uuid, message, 0, this.#time.withSleep())
        if (this.#callee.isReady) this.#startSoon()
        break

      default:
        this.#caller.handleMessage(uuid, message, this.#time.now())
    }

    this.#arm()
  }

  /**
   * Refuses an incoming call if the caller or this node lacks a right (calls.md 6).
   * @returns whether the call was refused.
   */
  #refuses(peer: Peer, call: CallerMessage & { readonly type: 'call' }): boolean {
    const { rights } = this
    if (!rights.hasDevices) return false
    const ofCaller = rights.refusalToCall(peer, call)
    const isServed = this.runner.services.has(call.service)
    const text = ofCaller ?? (isServed ? rights.refusalToServe(this.lyre, call.service) : undefined)
    if (text === undefined) return false
    const error = forbiddenOf(call.id, this.#callee.running, text)
    const refusal = { ...error, type: 'refusal', text: `refuses the call: ${text}` } as const
    this.meter.count('in', NAMELESS, 'failed')
    this.#send(peer.uuid, encodeCallMessage(ofCaller === undefined ? refusal : error))
    return true
  }

  /**
   * Warns of missing rights for an outgoing call. Fails it locally only if the callee has no device
   * key to check them (calls.md 6).
   */
  #holdsBack(uuid: Uuid, { id, request }: OutgoingCall): boolean {
    const { rights, lyre } = this
    const peer = rights.hasDevices ? lyre.peer(uuid) : undefined
    if (peer === undefined) return false
    rights.refusalToServe(peer, request.service)
    rights.refusalOfServers(request)
    const text = rights.refusalToCall(lyre, request)
    if (text === undefined || peer.device !== undefined) return false
    lyre.clock.defer(() => {
      this.#caller.handleMessage(uuid, forbiddenOf(id, 0, text), lyre.clock.now())
      this.#arm()
    })
    return true
  }

  /** The list of devices has changed (calls.md 6.1 and 6.2). */
  #reconsider(): void {
    const { rights, lyre } = this
    this.#announcements.checkOwn()
    const changed = this.#channel.peers().filter((peer) => this.#announcements.reconsider(peer))
    const { servers } = this.#caller
    for (const { uuid } of changed) {
      const { others = 0, open = 0 } = servers.get(uuid) ?? {}
      servers.announce(uuid, this.#announcements.servicesOf(uuid), others + open)
    }
    this.#caller.reconsider((uuid, service) => {
      const peer = lyre.peer(uuid)
      return peer && rights.refusalToServe(peer, service)
    }, lyre.clock.now())
    this.#callee.forbid((call) => this.#refusalOf(call), this.#time.withSleep())
    if (changed.length > 0) this.#notifyWatchers()
    this.#handleCalleeChange()
  }

  #refusalOf(call: IncomingCall): string | undefined {
    const caller = this.runner.callerOf(call)
    const ofCaller = caller && this.rights.refusalToCall(caller, call)
    return ofCaller ?? this.rights.refusalToServe(this.lyre, call.service)
  }

  #handleExit(peer: Peer): void {
    this.#exiting = peer
    const hasServed = this.#announcements.handleExit(peer)
    this.#callee.handleExit(peer.uuid)
    this.#pacer.handleExit(peer.uuid)
    this.#caller.handleExit(peer.uuid, this.#time.now())
    this.#exiting = undefined
    if (this.#callee.isReady) this.#startSoon()
    if (hasServed) this.#notifyWatchers()
    this.#arm()
  }

  #handleCalleeChange(): void {
    this.#finishing.handleChange()
    this.#announcements.handleLoad(this.#callee.running)
    // A waiting call may now be ready, because it has acquired the lock of a `oneAtATime` method.
    if (this.#callee.isReady) this.#startSoon()
    this.#arm()
  }

  /**
   * Starts calls only after all pending input has been read, because a call's cancellation may
   * already be queued behind it.
   */
  #startSoon(): void {
    if (this.#isStarting) return
    this.#isStarting = true
    this.lyre.clock.defer(() => {
      this.#isStarting = false
      this.#start()
    })
  }

  #start(): void {
    let now = this.#time.withSleep()
    const endAt = now + TURN_MS
    for (let call = this.#callee.next(now); call !== undefined; call = this.#callee.next(now)) {
      this.runner.run(call)
      now = this.#time.withSleep()
      if (now < endAt) continue
      this.#startSoon()
      break
    }
    this.#announcements.handleLoad(this.#callee.running)
    // Rearm the timer, because a call may now be blocked behind a cancelled one.
    this.#arm()
  }

  #send(uuid: Uuid, content: Frames, call?: OutgoingCall): boolean {
    const isQueued = this.#channel.send(uuid, content, { signal: call }) === 1
    if (call !== undefined) call.position = this.#queues.positionOf(uuid)
    return isQueued
  }

  /** @throws UsageError if the message exceeds a limit. */
  #sendChecked(uuid: Uuid, content: Frames): void {
    this.#guard.check(content)
    this.#send(uuid, content)
  }

  #samples(): ReturnType<MetricSource> {
    return {
      lyre_calls_total: this.meter.countSamples(),
      lyre_call_seconds: this.meter.timeSamples(),
      lyre_calls_open: [
        { labels: { direction: 'in' }, value: this.#callee.running },
        { labels: { direction: 'out' }, value: this.#caller.openCount },
      ],
      lyre_call_memory_bytes: [{ labels: {}, value: this.#callee.memoryBytes }],
    }
  }

  #sendWaiting(): void {
    this.#caller.handleRoom(this.#time.now())
    this.#arm()
  }

  /** Ends the calls whose time is up. It may be called at any time. */
  handleTimeout(): void {
    const now = this.#time.now()
    this.#caller.handleTimeout(now)
    this.#callee.handleTimeout(now + this.#time.sleptMs)
    this.#handleCalleeChange()
  }

  #arm(): void {
    // A stopped node sets no timer for expiring remembered calls, because it would keep the process
    // alive.
    const forgetAt =
      this.lyre.state === 'stopped'
        ? NEVER
        : shiftDeadline(this.#callee.pollTimeout(), -this.#time.sleptMs)
    this.#timer.by(Math.min(this.#caller.pollTimeout(), forgetAt))
  }
}
