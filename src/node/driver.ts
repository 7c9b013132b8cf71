// Carries out what Harmony decides: it dials and writes through the mesh, emits events to the
// application, and calls the parts beside the path of messages, such as discovery and the log
// (wiring/node-parts.ts). It also has the node's one timer. A received message is decoded and
// emitted synchronously, without any `await` in between.

import { NEVER } from '../../protocol/base/time.ts'
import { channelOfGroup } from '../../protocol/channels/channels.ts'
import type { Effect, PeerEvent, Trace, UnsentCalls } from '../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import { handshakeMs } from '../../protocol/peers/peer/liveness.ts'
import { ZMTP_LIMITS } from '../../protocol/zmtp/zmtp.ts'
import type { Waiters } from '../base/waiters.ts'
import type { LyreEvent } from './events/events.ts'
import type { ConnectionNotice, PeerChange } from './node-part.ts'
import { NodeTimer } from './node-timer.ts'
import type { Network } from './run/run.ts'
import { type ElapsedTime, SleepWatch } from './sleep-watch.ts'
import type { MeshHandlers, MeshOptions } from './transport/mesh.ts'
import { Mesh } from './transport/mesh.ts'
import type { MeshApi } from './transport/simulation-hooks.ts'
import type { WarningEvent } from './warnings/warning-event.ts'
import type { NodeContext } from './wiring/node-context.ts'
import type { NodeParts } from './wiring/node-parts.ts'

/** The network of the current run, with the timer that serves it. */
interface Running extends Network {
  readonly timer: NodeTimer
}

/** The callbacks from a driver to its node. */
export interface DriverHandlers {
  /** Gives an event to the application, which may call the node. */
  readonly emit: (event: LyreEvent) => void
  /**
   * Follows the addresses of the machine, if it is time to.
   * @returns how long the machine slept.
   */
  readonly checkAddresses: (now: number) => number
  /** A reader of the program is stuck, or none is any more. */
  readonly stuck: (isStuck: boolean) => void
  /** The process has not run for so long that peers may have forgotten the node. */
  readonly stoodStill: () => void
  /** The wall clock has jumped. `sleptMs` is 0 unless the machine has slept. */
  readonly clockJumped: (sleptMs: number) => void
  readonly unsentCalls: (calls: UnsentCalls) => void
  /** The node has checked its timeouts. It does so at least once a second while it has peers. */
  readonly checked: () => void
}

/** Bytes that may wait in the operating system for one peer: enough to keep a fast network busy. */
const BACKLOG_BYTES_MAX = 1_048_576

/** Drives one node, over all its runs. Call run() after each command to Harmony. */
export class Driver implements ElapsedTime {
  sleptMs = 0
  /** Set when the process exits, so that no later turn can write a message. */
  writesAtOnce = false
  /**
   * True from a long block or sleep until the node has read what has happened to its connections.
   */
  mayHaveDeadConnections = false
  readonly parts: NodeParts
  readonly #node: NodeContext
  readonly #waiters: Waiters
  readonly #emit: (event: LyreEvent) => void
  readonly #handlers: DriverHandlers
  #running: Running | undefined
  /** After a longer block or sleep, peers replace their connections (harmony.md 5.17). */
  readonly #pauseMsMax: number
  readonly #sleepWatch: SleepWatch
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
  /** The commands since the last write. */
  #commandCount = 0

  constructor(node: NodeContext, parts: NodeParts, handlers: DriverHandlers) {
    this.#node = node
    this.parts = parts
    this.#waiters = node.waiters
    this.#emit = handlers.emit
    this.#handlers = handlers
    this.#pauseMsMax = node.settings.evasiveTimeoutMs * STANDSTILL_SHARE
    this.#sleepWatch = new SleepWatch(node.host.clock)
    this.#lastNow = Number.NEGATIVE_INFINITY
  }

  /** The current time. It is remembered, so that the time passed to Harmony never goes back. */
  now(): number {
    const now = this.#node.host.clock.now()
    const sleptMs = this.#sleepWatch.check(now)
    if (sleptMs !== undefined) this.#handleJump(sleptMs)
    return this.#since(now)
  }

  withSleep(): number {
    return this.now() + this.sleptMs
  }

  #handleJump(sleptMs: number): void {
    this.sleptMs += sleptMs
    if (sleptMs > this.#pauseMsMax) this.#handlePause(sleptMs)
    this.#handlers.clockJumped(sleptMs)
  }

  /**
   * A cached time for whispers and shouts, because reading the clock takes as long as sending a
   * small message. The first commands of a turn read it, because the program may block between
   * them.
   */
  commandTime(): number {
    const count = this.#commandCount++
    return count < FIRST_COMMANDS || count % COMMANDS_AT_ONCE === 0 ? this.now() : this.#lastNow
  }

  /** Sends the effects to this network from now on. Undefined when it is closed. */
  attach(network: Network | undefined): void {
    this.closeTimer()
    this.#running = network && {
      ...network,
      timer: new NodeTimer(this.#node.host.clock, (lateMs) => this.#handleTimeout(lateMs)),
    }
  }

  /** No timeout matters once the node says goodbye. */
  closeTimer(): void {
    this.#running?.timer.close()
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

  /** Like #drain() for a message that has not passed the queue of effects. */
  #emitNext(event: PeerEvent & { readonly type: 'whisper' | 'shout' }): void {
    this.#isDraining = true
    try {
      this.#emit(this.#node.settings.copy ? copied(event) : event)
    } catch (error) {
      this.#node.host.surface(error)
    }
    this.#isDraining = false
    if (!this.#node.harmony.idle) this.#drain()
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
        if (this.writesAtOnce) mesh?.flush()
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
        mesh?.peerCommand(effect.connection, effect.command)
        break
      case 'stopping':
        mesh?.peerCommand(effect.connection, { type: 'stopping' })
        break
      case 'dial':
        this.#dial(mesh, effect)
        break
      case 'close':
        this.#dispatchConnection(effect.connection, { type: 'closed', reason: effect.reason })
        mesh?.close(effect.connection)
        break
      case 'check-waits':
        this.#waiters.settle()
        break
      case 'stuck':
        this.#handlers.stuck(effect.isStuck)
        break
      case 'unsent-calls':
        this.#handlers.unsentCalls(effect)
        break
      case 'seed':
        this.parts.discoveries.handleOutcome(effect)
        break
      case 'trace':
        this.trace(effect.trace)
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
      for (const part of this.parts.list) part.handlePeer?.(event, now)
      this.#partsAt = this.parts.pollTimeout()
    }
    this.#emit(event)
  }

  #dispatchConnection(connection: ConnectionId, change: ConnectionNotice): void {
    // Name the peer only while it is entered, because parts forget a peer when it exits.
    const uuid = this.#node.harmony.uuidAt(connection)
    const peer = uuid === undefined ? undefined : this.#node.harmony.peer(uuid)?.uuid
    for (const part of this.parts.list) part.handleConnection?.(connection, change, peer)
  }

  trace(trace: Trace): void {
    for (const part of this.parts.list) part.handleTrace?.(trace, this.#lastNow)
  }

  warn(warning: WarningEvent): void {
    for (const part of this.parts.list) part.handleWarning?.(warning)
    this.#emit(warning)
  }

  // Events of the mesh.

  createMesh(): MeshApi {
    const options = meshOptionsOf(this.#node, this.parts)
    const handlers = this.#createMeshHandlers()
    return (
      this.#node.hooks?.createMesh(options, handlers) ??
      new Mesh(this.#node.host, options, handlers)
    )
  }

  #createMeshHandlers(): MeshHandlers {
    const { harmony } = this.#node
    // Reports each message to a capture or to the option `wire`, if there is one.
    const { wire } = this.parts
    return {
      changed: (connection, change) => {
        // Parts come first, because Harmony may forget the connection.
        this.#dispatchConnection(connection, change)
        harmony.handleConnection(connection, change, this.now())
        // A node without peers has no timer, so its first connection follows a pause.
        if (change.type === 'up') this.mayHaveDeadConnections = false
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
      expectsRow: () => harmony.expectsNext && !this.#isDraining,
      nextInRow: (first, frame) => {
        const peer = harmony.handleNext()
        const content = [frame]
        this.#emitNext(
          first.type === 'whisper'
            ? { type: 'whisper', peer, content }
            : { type: 'shout', peer, group: first.group, content },
        )
      },
      row: harmony.row,
      peerCommand: (connection, command, readAt) => {
        const now = this.#since(readAt)
        if (command.type === 'stopping') harmony.handleStopping(connection, now)
        else harmony.handleHeartbeatList(connection, command, now)
        this.#drain()
      },
      batchRead: () => this.#arm(),
      mailbox: (connection) => harmony.mailbox(connection),
      sessionWith: (uuid) => harmony.sessionWith(uuid),
      checkTime: this.now.bind(this),
      written: (connection) => {
        this.#commandCount = 0
        harmony.handleWritten(connection, this.#lastNow)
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
    const lastNow = this.#lastNow
    if (readAt <= lastNow) return lastNow
    this.#lastNow = readAt
    if (readAt - lastNow > this.#pauseMsMax) this.#handlePause(readAt - lastNow)
    return readAt
  }

  #handlePause(ms: number): void {
    this.mayHaveDeadConnections = true
    if (ms > this.#node.settings.expiredTimeoutMs * STANDSTILL_SHARE) this.#handlers.stoodStill()
  }

  // Time.

  #arm(): void {
    const running = this.#running
    if (running === undefined) return
    const { mesh, watcher, timer } = running
    const machinesAt = Math.min(this.#node.harmony.pollTimeout(), mesh.pollTimeout())
    const at = Math.min(machinesAt, watcher.pollTimeout(), this.#partsAt)
    timer.set(at, this.#lastNow)
  }

  /** Sets the timer after a timeout of a part may have moved. */
  armParts(): void {
    this.#partsAt = this.parts.pollTimeout()
    this.#arm()
  }

  #handleTimeout(lateMs: number): void {
    const running = this.#running
    if (running === undefined) return
    const { harmony } = this.#node
    const { list } = this.parts
    const now = this.now()
    this.mayHaveDeadConnections = false
    const sleptMs = this.#handlers.checkAddresses(now)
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
    this.#partsAt = this.parts.pollTimeout()
    this.run()
    this.#node.tick.handleTick(now)
    this.#handlers.checked()
  }
}

/** How many commands share one reading of the clock. */
const COMMANDS_AT_ONCE = 32
const FIRST_COMMANDS = 4
/** After a block of this share of a timeout, peers may have reached that timeout. */
const STANDSTILL_SHARE = 0.9

/**
 * Whether a group belongs to the application and not to a channel. Logs and metrics leave out the
 * groups of channels.
 */
function isOfApplication(group: string): boolean {
  return channelOfGroup(group) === undefined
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
