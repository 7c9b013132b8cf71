// Runs a node. Harmony decides, and the driver carries that out: it dials and writes through the
// mesh, emits events to the application, and calls the parts beside the path of messages, such as
// discovery and the log (parts/node-parts.ts). A received message is decoded and emitted
// synchronously, without any `await` in between.

import { NEVER } from '../../protocol/base/time.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Effect, PeerEvent, Trace } from '../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import { handshakeMs } from '../../protocol/peers/peer/liveness.ts'
import type { SyncContacts } from '../../protocol/peers/sync/member-sync.ts'
import { ZMTP_LIMITS } from '../../protocol/zmtp/zmtp.ts'
import type { Headers } from '../../protocol/zre/zre.ts'
import { onAbort } from '../base/abort-signals.ts'
import type { NodeClock } from '../base/node-clock.ts'
import { SerialQueue } from '../base/serial-queue.ts'
import type { Waiters } from '../base/waiters.ts'
import { UsageError } from '../errors.ts'
import type { ProcessEnd } from '../host/host.ts'
import { type AddressState, AddressWatcher } from './discovery/address-watcher.ts'
import { endAtExit } from './ending/process-exit.ts'
import { Shutdown } from './ending/shutdown.ts'
import type { Linger } from './ending/stop-deadlines.ts'
import type { ConnectionNotice, PeerChange } from './lifecycle/node-part.ts'
import { NodeTimer } from './lifecycle/node-timer.ts'
import type { EventLogger } from './log/event-logger.ts'
import type { LogChannel } from './log/log-channel.ts'
import type { NodeContext } from './parts/context.ts'
import { NodeParts } from './parts/node-parts.ts'
import type { LyreEvent } from './reporting/events.ts'
import type { WarningEvent } from './reporting/warning-event.ts'
import type { Diagnostics } from './status/diagnostics.ts'
import type { Metrics } from './status/metrics.ts'
import type { Status, StatusHandlers } from './status/status.ts'
import type { MeshHandlers, MeshOptions } from './transport/mesh.ts'
import { Mesh } from './transport/mesh.ts'
import type { MeshApi, SimulationHooks } from './transport/simulation-hooks.ts'
import type { UsageWarnings } from './usage-warnings/usage-warnings.ts'

/** The objects that exist between start() and stop(). */
interface Running {
  readonly mesh: MeshApi
  readonly watcher: AddressWatcher
  readonly timer: NodeTimer
}

/** One call of start(). */
interface StartCall {
  readonly signal: AbortSignal | undefined
}

/** The callbacks from a driver to its node. */
export interface DriverHandlers {
  readonly hooks: SimulationHooks | undefined
  readonly waiters: Waiters
  /** Gives an event to the application, which may call the node. */
  readonly emit: (event: LyreEvent) => void
  /** Waits until the node has met the running nodes, or the signal is aborted. It never rejects. */
  readonly search: (signal: AbortSignal) => Promise<void>
  readonly started: () => void
  /** See ending/stop-announcement.ts. */
  readonly announceStop: () => () => void
  readonly hasKeptValue: () => boolean
  readonly clock: NodeClock
  readonly logExchange: LogChannel
  readonly problemsChanged: StatusHandlers['changed']
  /** The node has checked its timeouts. It does so at least once a second while it has peers. */
  readonly checked: () => void
  readonly usageWarnings: UsageWarnings
  /** Lets collectors get the records of the last run. It never rejects. */
  readonly deliverEarlierRun: (signal: AbortSignal) => Promise<void>
}

/** Bytes that may wait in the operating system for one peer: enough to keep a fast network busy. */
const BACKLOG_BYTES_MAX = 1_048_576

const STOPPED = 'the node stopped during this wait'

/** Runs one node, over all its starts and stops. Call run() after each command to Harmony. */
export class Driver {
  readonly shutdown: Shutdown
  /** How often start() was called. */
  startCount = 0
  readonly #node: NodeContext
  readonly #deliverEarlierRun: (signal: AbortSignal) => Promise<void>
  readonly #hooks: SimulationHooks | undefined
  readonly #waiters: Waiters
  readonly #emit: (event: LyreEvent) => void
  readonly #search: (signal: AbortSignal) => Promise<void>
  readonly #started: () => void
  readonly #checked: () => void
  readonly #parts: NodeParts
  /** A field keeps this handler alive, because the host holds it only weakly. */
  readonly #endHandler: (end: ProcessEnd) => void
  /** Whether the process exits, so that no later turn can write a message. */
  #isExiting = false
  #running: Running | undefined
  #phase: Diagnostics['state'] = 'stopped'
  /** The last call of start(). Undefined if it has failed, or if stop() was called after it. */
  #lastStart: StartCall | undefined
  /** The unfinished calls of stop() that followed a start(). */
  readonly #endings = new Set<Linger>()
  /** Calls of start() and stop(), and moves to other addresses. */
  readonly #jobs = new SerialQueue()
  /** How many calls of stop() wait in `#jobs`. */
  #stopCount = 0
  /**
   * The wait inside start() that stop() can cancel: the delivery of the previous run's log, or the
   * search for an interface or for peers.
   */
  #opening: Pick<AddressWatcher, 'abandon'> | undefined
  #isDraining = false
  /**
   * The earliest timeout of all parts. It is cached, so that they are not polled for each message.
   */
  #partsAt = NEVER
  /**
   * The last time passed to Harmony. It has no initializer, because V8 would then allocate a heap
   * number for each message.
   */
  #lastNow: number
  /** How many more commands may reuse `#lastNow` before the clock is read again. */
  #commandCount = 0

  constructor(node: NodeContext, handlers: DriverHandlers) {
    const { hooks, waiters, emit, started, checked } = handlers
    this.#node = node
    this.#deliverEarlierRun = handlers.deliverEarlierRun
    this.#hooks = hooks
    this.#waiters = waiters
    this.#emit = emit
    this.#search = handlers.search
    this.#started = started
    this.#checked = checked
    this.#lastNow = Number.NEGATIVE_INFINITY

    this.#parts = new NodeParts(node, {
      now: () => this.now(),
      run: () => this.run(),
      rearmTimer: () => this.#armParts(),
      heardElsewhere: () => {
        this.#running?.watcher.checkSoon()
        this.#arm()
      },
      diagnostics: () => this.diagnostics(),
      warn: (warning) => this.#warn(warning),
      clock: handlers.clock,
      changed: handlers.problemsChanged,
      exchange: handlers.logExchange,
      settle: () => waiters.settle(),
      write: () => this.#running?.mesh.flush(),
    })

    this.shutdown = new Shutdown(this.#parts.list, {
      harmony: node.harmony,
      waiters,
      usageWarnings: handlers.usageWarnings,
      clock: node.host.clock,
      hasProgram: !node.settings.isInternal,
      hasKeptValue: handlers.hasKeptValue,
      announceStop: () => {
        waiters.reject(STOPPED, { onlyForPeers: true })
        return handlers.announceStop()
      },
      now: () => this.now(),
      run: () => this.run(),
      finishLog: () => this.#parts.log.finish(),
      warn: (text) => this.#warn({ type: 'warning', code: 'stop-hook-failed', text, causes: [] }),
    })

    this.#endHandler = (end) => this.#handleEnd(end, handlers.usageWarnings)
    node.host.watchEnd?.(this.#endHandler)
  }

  /**
   * The actual state on the network. Unlike `state`, it is `started` during the search of start(),
   * and stays so until the goodbye.
   */
  get phase(): Diagnostics['state'] {
    return this.#phase
  }

  /**
   * The public state: the target of the last start() or stop(), and whether the node has reached
   * it.
   */
  get state(): Diagnostics['state'] {
    const isEnding = this.#endings.size > 0
    if (this.#lastStart === undefined) return isEnding ? 'stopping' : 'stopped'
    const hasSearched = this.#phase === 'started' && this.#opening === undefined
    return !isEnding && hasSearched ? 'started' : 'starting'
  }

  get status(): Status {
    return this.#parts.status
  }

  get log(): EventLogger {
    return this.#parts.log
  }

  /** The headers in our HELLO: those of the application, and those of parts. */
  get headers(): Headers {
    let { headers } = this.#node.settings
    for (const part of this.#parts.list) {
      if (part.headers !== undefined) headers = { ...headers, ...part.headers }
    }
    return headers
  }

  /** The endpoint of our inbox. Undefined unless started. */
  get endpoint(): string | undefined {
    return this.#running?.watcher.addressState.endpoint
  }

  /** The endpoints of all inboxes. Undefined unless started. */
  get ownEndpoints(): AddressState['ownEndpoints'] | undefined {
    return this.phase === 'started' ? this.#running?.watcher.addressState.ownEndpoints : undefined
  }

  /** Whether the hubs and seeds of the options have answered. */
  contactStatus(): SyncContacts {
    return this.#phase === 'started' ? this.#parts.discoveries.contacts() : 'pending'
  }

  /** The current time. It is remembered, so that the time passed to Harmony never goes back. */
  now(): number {
    this.#lastNow = this.#node.host.clock.now()
    return this.#lastNow
  }

  /**
   * A cached time for whispers and shouts, because reading the clock takes as long as sending a
   * small message. The time only matters if a mailbox is too full.
   */
  commandTime(): number {
    if (this.#commandCount-- > 0) return this.#lastNow
    this.#commandCount = COMMANDS_AT_ONCE - 1
    return this.now()
  }

  /** All that this node knows now. */
  diagnostics(): Diagnostics {
    const { uuid, name, harmony, host } = this.#node
    const { mesh, watcher } = this.#running ?? {}
    const { peers, messages, dials, arrivals, counters } = harmony.diagnostics(this.now())
    const {
      connections = 0,
      keyMismatchCount = 0,
      counters: meshCounters,
    } = mesh?.diagnostics() ?? {}

    return {
      uuid,
      name,
      ...(host.platform !== undefined && { platform: host.platform }),
      state: this.#phase,
      endpoint: watcher?.addressState.endpoint ?? null,
      groups: harmony.ownGroups(),
      interface: watcher?.diagnostics() ?? null,
      ...this.#parts.diagnostics(),
      peers: peers.map((peer) => {
        return Object.assign(peer, {
          backlogBytes: mesh?.backlogBytes(peer.connections.outbound) ?? 0,
        })
      }),
      messages,
      connections,
      dials,
      arrivals,
      counters: { ...counters, ...meshCounters },
      keyMismatchCount,
    }
  }

  /** All metrics of this node now. */
  metrics(): Metrics {
    return this.#parts.meter.metrics(this.diagnostics())
  }

  // Starting and stopping.

  /**
   * Joins the network, after earlier calls are done.
   * @throws UsageError or NetworkError if an address or port is unavailable.
   */
  start(signal?: AbortSignal): Promise<void> {
    const call = { signal }
    this.startCount++
    this.#lastStart = call
    return this.#jobs.take(() => this.#open(call))
  }

  /**
   * Says goodbye and closes everything, after earlier calls are done. An aborted `signal` ends
   * `lingerMs` at once.
   */
  stop(linger: Linger, readers: Promise<unknown> | undefined): Promise<void> {
    if (this.#lastStart !== undefined) this.#endings.add(linger)
    this.#lastStart = undefined
    this.#stopCount++
    this.#opening?.abandon(stopped())
    return this.#jobs.take(async () => {
      this.#stopCount--
      try {
        if (this.#running !== undefined) await this.#close(this.#running, linger, readers)
        else if (this.#endings.has(linger)) await this.#closeUnstarted(linger)
      } finally {
        this.#endings.delete(linger)
        if (this.#stopCount === 0) this.shutdown.forgetSignal()
      }
    })
  }

  async #open(call: StartCall): Promise<void> {
    if (this.#running !== undefined) return

    this.#phase = 'starting'
    const { host, harmony, settings } = this.#node
    const { list } = this.#parts
    let mesh: MeshApi | undefined

    try {
      // The previous run ended before its log records had reached a collector. They are delivered
      // before the start, because this run may end just as quickly.
      if (this.#parts.log.takeEarlyEnd()) {
        await this.#waitInStart(call, this.#deliverEarlierRun)
        call.signal?.throwIfAborted()
      }
      for (const part of list) await part.prepare?.()
      mesh = this.#createMesh()
      const watcher = new AddressWatcher(host, settings, mesh)
      this.#opening = watcher
      if (this.#stopCount > 0) watcher.abandon(stopped())
      const addressState = await watcher.open(call.signal, (warning) => this.#warn(warning))
      this.#opening = undefined

      const timer = new NodeTimer(host.clock, (lateMs) => this.#handleTimeout(lateMs))
      this.#startHarmony(addressState)
      this.#running = { mesh, watcher, timer }
      for (const part of list) await part.start?.(addressState)

      this.#phase = 'started'
      this.#hooks?.handleAction({ type: 'start' })
      this.#partsAt = this.#parts.pollTimeout()
      this.run()
    } catch (error) {
      this.#running?.timer.close()
      this.#running = undefined
      harmony.stop()
      this.run()
      this.#phase = 'stopped'
      if (this.#lastStart === call) this.#lastStart = undefined

      await Promise.all([mesh?.stop(0), ...list.map((part) => part.leave?.())])
      harmony.finish()
      await this.shutdown.stopAll(0)
      for (const part of list) part.handleFailure?.(error)
      throw error
    }

    if (settings.searchMs > 0 && this.#stopCount === 0) await this.#waitInStart(call, this.#search)
    this.#started()
  }

  /** Runs a wait that stop(), or the signal of start(), cancels. */
  async #waitInStart(
    { signal }: StartCall,
    wait: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const waiting = new AbortController()
    const abandon = (): void => waiting.abort()
    this.#opening = { abandon }
    const unlisten = onAbort(signal, abandon)
    if (signal?.aborted) abandon()
    await wait(waiting.signal)
    unlisten()
    this.#opening = undefined
  }

  /** Harmony starts only once the node has an address to announce to peers. */
  #startHarmony({ endpoint, ownEndpoints }: AddressState): void {
    if (ownEndpoints.length > 0) this.#node.harmony.start(endpoint, ownEndpoints, this.headers)
  }

  #close(
    { mesh, timer }: Running,
    linger: Linger,
    readers: Promise<unknown> | undefined,
  ): Promise<void> {
    return this.shutdown.run(linger, readers, {
      mesh,
      leave: () => {
        this.#phase = 'stopping'
        this.#hooks?.handleAction({ type: 'stop' })
      },
      closeTimer: () => timer.close(),
      end: () => {
        this.#running = undefined
        this.#phase = 'stopped'
        this.#emitStop(linger)
      },
    })
  }

  /**
   * Stops a node whose start has not succeeded, because loops, streams and libraries may be waiting
   * for it.
   */
  async #closeUnstarted(linger: Linger): Promise<void> {
    await this.shutdown.flushUnstarted(linger)
    this.#emitStop(linger)
  }

  #emitStop(linger: Linger): void {
    this.#endings.delete(linger)
    this.#waiters.reject(STOPPED)
    this.#emit({ type: 'stop' })
  }

  /** The log also hears of the end of a node that does not run, so that it can save its records. */
  #handleEnd(end: ProcessEnd, usageWarnings: UsageWarnings): void {
    this.#parts.log.handleEnd(end)
    if (this.state === 'stopped' || end.type !== 'exit') return

    this.#isExiting = true
    const { harmony } = this.#node
    const mesh = this.#running?.mesh
    endAtExit({ harmony, shutdown: this.shutdown, usageWarnings, mesh, stops: this.#endings }, end)
  }

  // Carrying out what Harmony decides.

  /** Carries out what Harmony has decided, and sets the timer. */
  run(): void {
    if (this.#isDraining) return
    this.#drain()
    this.#arm()
  }

  /**
   * Executes all effects of Harmony. Effects that a handler causes meanwhile are picked up by the
   * running loop. An effect that throws must not hold up the others, or the node would fall silent.
   */
  #drain(): void {
    if (this.#isDraining) return
    this.#isDraining = true
    for (;;) {
      const effect = this.#node.harmony.pollEffect()
      if (effect === undefined) break
      try {
        this.#execute(effect)
      } catch (error) {
        this.#node.host.surface(error)
      }
    }
    this.#isDraining = false
  }

  /** Keep this short. Each message passes here, and V8 inlines only small functions. */
  #execute(effect: Effect): void {
    const mesh = this.#running?.mesh
    switch (effect.type) {
      case 'whisper':
      case 'shout':
        this.#emit(this.#node.settings.copy ? copied(effect) : effect)
        break
      case 'write':
        if (this.#isExiting) mesh?.flush()
        else mesh?.write(effect.connection)
        break
      case 'zmtp-ping':
        mesh?.requestZmtpPing(effect.connection)
        break
      case 'hold':
      case 'resume':
      case 'share':
        mesh?.[effect.type](effect.connection)
        break
      // A heartbeat list, or a request for one.
      case 'heartbeat-list':
        mesh?.heartbeatCommand(effect.connection, effect.command)
        break
      case 'dial':
        this.#dial(mesh, effect)
        break
      case 'close':
        this.#dispatchConnection(effect.connection, { type: 'closed', reason: effect.reason })
        mesh?.close(effect.connection)
        break
      case 'caught-up':
        this.#waiters.settle()
        break
      case 'seed':
        this.#parts.discoveries.handleOutcome(effect)
        break
      case 'trace':
        this.#trace(effect.trace)
        break
      default:
        this.#dispatchPeer(effect)
    }
  }

  #dial(mesh: MeshApi | undefined, effect: Extract<Effect, { readonly type: 'dial' }>): void {
    const { connection, endpoint, continues } = effect
    this.#dispatchConnection(connection, { type: 'dial', endpoint })
    mesh?.dial(connection, endpoint, continues)
  }

  /**
   * Passes a peer event to the parts and then to the application, so that the log shows it before
   * the application's reaction.
   */
  #dispatchPeer(event: PeerChange): void {
    const now = this.now()
    if (!('group' in event) || isOfApplication(event.group)) {
      for (const part of this.#parts.list) part.handlePeer?.(event, now)
      this.#partsAt = this.#parts.pollTimeout()
    }
    this.#emit(event)
  }

  #dispatchConnection(connection: ConnectionId, change: ConnectionNotice): void {
    // Name the peer only while it is entered, because parts forget a peer when it exits.
    const uuid = this.#node.harmony.uuidAt(connection)
    const peer = uuid === undefined ? undefined : this.#node.harmony.peer(uuid)?.uuid
    for (const part of this.#parts.list) part.handleConnection?.(connection, change, peer)
  }

  #trace(trace: Trace): void {
    for (const part of this.#parts.list) part.handleTrace?.(trace, this.#lastNow)
  }

  #warn(warning: WarningEvent): void {
    for (const part of this.#parts.list) part.handleWarning?.(warning)
    this.#emit(warning)
  }

  // Events of the mesh.

  #createMesh(): MeshApi {
    const options = meshOptionsOf(this.#node, this.#parts)
    const handlers = this.#createMeshHandlers()
    return (
      this.#hooks?.createMesh(options, handlers) ?? new Mesh(this.#node.host, options, handlers)
    )
  }

  #createMeshHandlers(): MeshHandlers {
    const { harmony } = this.#node
    // Reports each message to a capture or to the option `wire`, if there is one.
    const { wire } = this.#parts
    return {
      changed: (connection, change) => {
        // Parts come first, because Harmony may forget the connection.
        this.#dispatchConnection(connection, change)
        harmony.handleConnection(connection, change, this.now())
        if (change.type === 'pong') wire?.handleAnswer(connection)
        this.run()
        this.#waiters.settle()
      },
      activity: (connection, readAt, isUnfinished) =>
        harmony.handleActivity(connection, this.#since(readAt), isUnfinished),
      message: (connection, message, readAt) => {
        harmony.handleMessage(connection, message, this.#since(readAt))
        if (message.type === 'ping-ok') {
          wire?.handleAnswer(connection)
          this.#waiters.settle()
        }
        this.#drain()
      },
      heartbeatCommand: (connection, command, readAt) => {
        harmony.handleHeartbeatList(connection, command, this.#since(readAt))
        this.#drain()
      },
      batchRead: () => this.#arm(),
      mailbox: (connection) => harmony.mailbox(connection),
      sessionWith: (uuid) => harmony.sessionWith(uuid),
      written: (connection) => {
        this.#commandCount = 0
        harmony.handleWritten(connection, this.now())
        this.#waiters.settle()
        this.#arm()
      },
      rearmTimer: () => this.#arm(),
    }
  }

  /**
   * The time to pass to Harmony for a read: `readAt`, clamped so that Harmony's time never goes
   * back.
   */
  #since(readAt: number): number {
    if (readAt > this.#lastNow) this.#lastNow = readAt
    return this.#lastNow
  }

  // Time.

  #arm(): void {
    const running = this.#running
    if (running === undefined || this.#phase === 'stopping') return
    const { mesh, watcher, timer } = running
    const machinesAt = Math.min(this.#node.harmony.pollTimeout(), mesh.pollTimeout())
    const at = Math.min(machinesAt, watcher.pollTimeout(), this.#partsAt)
    timer.set(at, this.#lastNow)
  }

  #armParts(): void {
    this.#partsAt = this.#parts.pollTimeout()
    this.#arm()
  }

  #handleTimeout(lateMs: number): void {
    const running = this.#running
    if (running === undefined) return
    const { harmony } = this.#node
    const { list } = this.#parts
    const now = this.now()
    const sleptMs = this.#checkAddresses(running, now)
    for (const part of list) part.handleDelay?.({ lateMs, sleptMs })
    for (const part of list) part.handleTimeout?.(now)
    running.mesh.handleTimeout(now)
    harmony.handleTick(now)
    harmony.handleTimeout(now)
    if (sleptMs > 0) {
      for (const part of list) part.handleWake?.(now)
      harmony.handleWake(now)
    }
    this.#drain()
    for (const part of list) part.report?.(now)
    this.#partsAt = this.#parts.pollTimeout()
    this.run()
    this.#node.tick.handleTick(now)
    this.#checked()
  }

  // Changes of the machine.

  /**
   * Checks the addresses of the machine, if it is time to.
   * @returns how long the machine slept.
   */
  #checkAddresses(running: Running, now: number): number {
    const { discoveries, list } = this.#parts
    const checkResult = running.watcher.check(now, discoveries.heardAddresses())
    if (checkResult === undefined) return 0
    const { sleptMs, mustFollow } = checkResult
    if (sleptMs > 0) this.#trace({ type: 'woke', reason: `slept ${Math.round(sleptMs)} ms` })
    if (sleptMs === 0 && !mustFollow && !list.some((part) => part.isPartial)) return 0
    this.#jobs
      .take(() => this.#follow(running, sleptMs))
      .catch((error: unknown) => {
        this.#node.host.surface(error)
      })
    this.#hooks?.handleWake()
    return sleptMs
  }

  /** Moves the node to the current addresses of the machine. */
  async #follow(running: Running, sleptMs: number): Promise<void> {
    if (this.#running !== running || this.#phase !== 'started') return
    const { watcher } = running
    const wasOffline = watcher.addressState.ownEndpoints.length === 0
    const { isElsewhere, isBack, failure } = await watcher.follow()
    const { addressState } = watcher
    const { endpoint, ownEndpoints } = addressState
    if (wasOffline) this.#startHarmony(addressState)
    else if (isElsewhere) this.#node.harmony.move(endpoint, ownEndpoints, this.now())
    const change = { isElsewhere, isBack: isBack || sleptMs > 0 }
    const followed = this.#parts.list.map((part) => part.follow?.(addressState, change))
    if (isElsewhere) {
      const reason = 'the addresses of this machine changed'
      this.#trace({ type: 'interfaces', endpoint, reason })
    }
    if (failure !== '') this.#trace({ type: 'interfaces', reason: failure })
    await Promise.all(followed)
    this.#partsAt = this.#parts.pollTimeout()
    this.run()
  }
}

/** How many commands share one reading of the clock. */
const COMMANDS_AT_ONCE = 32

/**
 * Whether a group belongs to the application and not to a channel. Logs and metrics leave out the
 * groups of channels.
 */
function isOfApplication(group: string): boolean {
  return channelOfGroup(group) === undefined
}

function stopped(): UsageError {
  return new UsageError('the node was stopped while it waited for an interface')
}

/** A copy of the message that shares no memory with the receive buffer. */
function copied(event: PeerEvent & { readonly type: 'whisper' | 'shout' }): LyreEvent {
  return { ...event, content: event.content.map((frame) => frame.slice()) }
}

/** The options of the mesh. `parts` count and report its messages. */
function meshOptionsOf({ uuid, settings, membership }: NodeContext, parts: NodeParts): MeshOptions {
  const { limits } = settings
  const { messageBytesMax, messageFramesMax, arrivalsMax, queueBytesMax, unreadBytesMax } = limits
  const handshakeTimeoutMs = handshakeMs(settings)
  return {
    uuid,
    membership,
    zmtp: { ...ZMTP_LIMITS, messageBytesMax, messageFramesMax, handshakeTimeoutMs },
    handshakesMax: arrivalsMax,
    backlogBytesMax: Math.min(BACKLOG_BYTES_MAX, queueBytesMax / 4),
    unreadBytesMax,
    resendBytesMax: queueBytesMax / 4,
    progressMs: settings.evasiveTimeoutMs / 5,
    traffic: parts.meter.traffic,
    tap: parts.wire?.tap,
  }
}
