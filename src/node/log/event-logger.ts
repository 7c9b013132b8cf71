// The log of a node, from its start to the exit of the process. Events of the node and texts of the
// application become records here, or in the loggers for peers, health and the exit. All records
// pass recorder.ts, and log-outputs.ts sends them.
// Spec: log.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { LOG_LEVELS, type LogFields, type LogLevel } from '../../../protocol/log/log.ts'
import { LOG_CHANNEL_HEADER } from '../../../protocol/log/log-batches.ts'
import type { LevelBufferLimits } from '../../../protocol/log/log-buffers.ts'
import type { Trace } from '../../../protocol/peers/effects.ts'
import { onAbort } from '../../base/abort-signals.ts'
import type { Host, ProcessEnd } from '../../host/host.ts'
import type { NodeAddresses } from '../node-addresses.ts'
import type { AddressChange, Delay, NodePart, PeerChange } from '../node-part.ts'
import type { DeliveryLimits, Sharing } from '../run/stop-tasks.ts'
import type { Membership } from '../security/membership.ts'
import type { Failure } from '../warnings/log-failure.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import { CollectorFinder } from './collector-finder.ts'
import { ExitLogger } from './exit-logger.ts'
import { FailureLogger } from './failure-logger.ts'
import { HealthLogger, type Status } from './health-logger.ts'
import { LogOutputs, type OutletsNode } from './log-outputs.ts'
import { LogSaver } from './log-saver.ts'
import { PeerLogger } from './peer-logger.ts'
import type { LogSenderDiagnostics } from './pub-socket-sender.ts'
import type { Hider } from './record-secrets.ts'
import { Recorder } from './recorder.ts'
import { StreamBackpressure } from './stream-backpressure.ts'

/** The node and the settings of its log. */
export interface EventLoggerOptions {
  readonly uuid: Uuid
  readonly name: string
  /** Undefined without the option `state`. */
  readonly stableId?: string | undefined
  /** See `State.epoch`. */
  readonly epoch?: number | undefined
  /**
   * This node's X-ZRELOG header, if it runs a collector that accepts records only at its own port.
   */
  readonly header: string | undefined
  readonly level: LogLevel | 'off'
  /** Whether collectors get the records. */
  readonly publish: boolean
  /** The fields that stay readable although they have the names of credentials. */
  readonly readable?: readonly string[]
  /** Records that are kept for collectors that come later. */
  readonly recordsMax: number
  /** The most bytes of the records that are kept for later collectors. */
  readonly bytesMax: number
  /** The limits while a collector awaits the records. */
  readonly awaited?: LevelBufferLimits
  readonly membership: Membership
}

/** The callbacks from the log to its node. */
export interface EventLoggerHandlers extends OutletsNode {
  warn(warning: WarningEvent): void
  /** The current peers, and counts since the last call. */
  status(): Status
  /** The addresses from which a peer is known to have connected. */
  addresses(uuid: Uuid): readonly string[]
}

/** The log of a node, and the collectors that get it. */
export interface LogDiagnostics extends LogSenderDiagnostics {
  readonly level: LogLevel | 'off'
  readonly publish: boolean
}

/**
 * How often to poll the collectors, because no event reports that the address of one has changed.
 */
const CHECK_MS = 2_000

const NOTHING: LogSenderDiagnostics = {
  records: 0,
  kept: 0,
  keptBytes: 0,
  collectors: [],
  counters: {},
}

/** The log of one node. */
export class EventLogger implements NodePart<{ readonly log: LogDiagnostics }> {
  readonly #host: Host
  readonly #options: EventLoggerOptions
  readonly #handlers: EventLoggerHandlers
  readonly #recorder: Recorder
  readonly #peers: PeerLogger
  readonly #health: HealthLogger
  readonly #collectors: CollectorFinder
  /** Created when the process first has an exception, or exits. */
  readonly #failures: FailureLogger
  #exit: ExitLogger | undefined
  /** What a program behind `lyre pipe` has printed before it died. */
  lastOutput = ''
  /** Created when the level is first above `off`. Undefined without `publish`. */
  #outlets: LogOutputs | undefined
  /** Slows down the lines that are piped into logStream(). Created with `#outlets`. */
  #backpressure: StreamBackpressure | undefined
  /** Created with `#outlets`. */
  #saver: LogSaver | undefined
  /** Undefined unless the node is started. */
  #endpoint: string | undefined
  #checkedAt = -NEVER
  #hasExited = false

  constructor(host: Host, options: EventLoggerOptions, handlers: EventLoggerHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers

    this.#recorder = new Recorder(host, options, options.level)
    this.#failures = new FailureLogger(this.#recorder)
    this.#peers = new PeerLogger(this.#recorder)
    this.#health = new HealthLogger(host, this.#recorder, () => handlers.status())
    this.#collectors = new CollectorFinder({
      uuid: options.uuid,
      header: options.header,
      addresses: (uuid) => handlers.addresses(uuid),
      sender: () => (this.#endpoint === undefined ? undefined : this.#outlets?.sender),
    })
    this.#createOutlets()
  }

  /** The least severe level that is recorded. It can be changed at any time. */
  get level(): LogLevel | 'off' {
    return this.#recorder.level
  }
  set level(level: LogLevel | 'off') {
    this.#recorder.level = level
    if (this.#outlets !== undefined) this.#outlets.setLevel(level)
    else this.#createOutlets()
  }

  // Starting and stopping.

  start(at: NodeAddresses): void {
    const { endpoint } = at
    this.#collectors.handleOwnAddresses(at)
    this.#endpoint = endpoint
    this.#saver?.start()
    this.#connect()
    const { name, stableId } = this.#options
    if (!this.#recorder.isWanted('info', 'start')) return
    const fields = { name, endpoint, ...(stableId !== undefined && { stableId }) }
    this.#recorder.record('info', 'start', { text: endpoint, fields })
  }

  /** Whether this start first has to deliver the records of the last run (log.md 8.5). */
  takeEarlyEnd(): boolean {
    return this.#outlets?.takeEarlyEnd() === true
  }

  /** Lets the lines of streams leave at the pace of the collectors. */
  deliver({ signal, timeoutMs }: DeliveryLimits): Promise<void> | undefined {
    const backpressure = this.#backpressure
    if (!backpressure?.isWaiting) return undefined
    return new Promise((resolve) => {
      const end = (): void => {
        timer.set(NEVER)
        unlisten()
        resolve()
      }
      const timer = this.#host.clock.timer(end)
      const unlisten = onAbort(signal, end)
      timer.set(this.#host.clock.now() + timeoutMs)
      backpressure.afterWait(end)
    })
  }

  share(): Sharing[] {
    return this.#outlets?.share() ?? []
  }

  /** Logs why the start failed. The record is kept, and sent after the next start. */
  handleFailure(error: unknown): void {
    if (!this.#recorder.isWanted('error', 'start')) return
    this.#recorder.record('error', 'start', { text: `cannot start: ${String(error)}` })
    this.#outlets?.save()
  }

  follow(at: NodeAddresses, { isElsewhere }: Pick<AddressChange, 'isElsewhere'>): void {
    if (!isElsewhere) return
    this.#endpoint = at.endpoint
    this.#outlets?.sender.move(at.endpoint)
    this.#collectors.handleOwnAddresses(at)
  }

  /**
   * The node is about to leave.
   * @returns a test of whether its collectors have all records, or undefined if there is no need to
   *   wait.
   */
  finish(): (() => boolean) | undefined {
    this.#backpressure?.flush()
    this.#failures.flush()
    if (this.#recorder.isWanted('info', 'stop')) this.#recorder.record('info', 'stop', {})
    const outlets = this.#outlets
    outlets?.finish()
    return outlets === undefined || outlets.isFlushed ? undefined : () => outlets.isFlushed
  }

  leave(): void {
    this.#saver?.noteUnsent({ isFlushed: false })
    this.#outlets?.flush()
  }

  /** Closes the connections when collectors have read the last records, or after `lingerMs`. */
  async stop(lingerMs: number): Promise<void> {
    this.#collectors.clear()
    if (this.#endpoint === undefined) return
    this.#endpoint = undefined
    this.#health.stop()
    const stopped = this.#outlets?.stop(lingerMs)
    this.#saver?.save()
    await stopped
  }

  /** Ends the wait of stop(). */
  abort(): void {
    this.#outlets?.sender.abort()
  }

  /** The process has an uncaught exception, or exits. */
  handleEnd(end: ProcessEnd): void {
    if (this.#outlets === undefined || end.type === 'signal') return
    this.#exit ??= new ExitLogger(this.#host, this.#recorder)
    if (end.type === 'exception') {
      this.#backpressure?.flush()
      this.#exit.handleException(end.error)
      return
    }

    this.#backpressure?.close()
    this.#failures.flush()
    if (this.#endpoint !== undefined) this.#exit.handleExit(end.code, this.lastOutput)

    this.#hasExited = true
    this.#outlets.flush()
    // The records leave before they are saved, because a disk can be slow.
    this.#handlers.write()
    this.#saver?.saveAtExit()
  }

  // Events.

  /** Hides the secrets in a text or in fields, as each record does. */
  get hide(): Hider {
    return this.#recorder.hide
  }

  /** Records a text of the application. */
  logText(level: LogLevel, text: string, fields: LogFields | undefined): void {
    this.#recorder.record(level, 'text', { text, fields })
    if (!this.#hasExited) return
    // The caller is an `exit` handler that runs after ours, so no later turn can send the record.
    this.#outlets?.rush()
    if (LOG_LEVELS[level] <= LOG_LEVELS.warning) this.#saver?.saveAtExit()
  }

  handleGroup(type: 'join' | 'leave', group: string): void {
    if (this.#recorder.isWanted('info', type)) this.#recorder.record('info', type, { group })
  }

  handlePeer(event: PeerChange): void {
    const { uuid } = event.peer
    if (event.type === 'enter') this.#collectors.handleEnter(event.peer)
    if (Object.hasOwn(event.peer.headers, LOG_CHANNEL_HEADER)) this.#outlets?.handleCollector(event)
    this.#peers.handlePeer(event)

    // Forget a collector last, so that it still gets the records about its own exit. If this node
    // stops, the collector stays connected for the last records.
    const hasLeft = event.type === 'exit' && event.cause !== 'stop'
    if (hasLeft && this.#collectors.forget(uuid)) this.#outlets?.sender.forget(uuid)
  }

  handleTrace(trace: Trace, now: number): void {
    this.#peers.handleTrace(trace, now)
  }

  handleThrown(failure: Failure): void {
    this.#failures.handleFailure(failure, this.#host.clock.now())
  }

  handleWarning({ code, text, causes }: WarningEvent): void {
    // These have a record with their error already.
    if (code === 'handler-failed' || code === 'round-failed') return
    if (!this.#recorder.isWanted('warning', 'warning')) return
    const fields = { code, causes: causes.map((cause) => cause.code) }
    this.#recorder.record('warning', 'warning', { text, fields })
  }

  // Time.

  handleWake(now: number): void {
    this.#outlets?.sender.handleWake(now)
  }

  handleDelay(delay: Delay): void {
    this.#health.handleDelay(delay)
  }

  handleTimeout(now: number): void {
    this.#outlets?.handleTimeout(now)
    if (this.#endpoint !== undefined && now - this.#checkedAt >= CHECK_MS) {
      this.#checkedAt = now
      this.#failures.handleTimeout(now)
      this.#collectors.announceAll()
      this.#outlets?.check()
    }
    if (this.#endpoint !== undefined) this.#health.handleTimeout(now)
  }

  pollTimeout(): number {
    return Math.min(this.#health.statusAt, this.#outlets?.pollTimeout() ?? NEVER)
  }

  // The outlets.

  diagnostics(): { readonly log: LogDiagnostics } {
    const { publish } = this.#options
    const { counters, ...rest } = this.#outlets?.diagnostics() ?? NOTHING
    const { refusedCount } = this.#collectors
    const refused = refusedCount > 0 ? { 'header-refused': refusedCount } : {}
    const log = { level: this.level, publish, ...rest, counters: { ...counters, ...refused } }
    return { log }
  }

  #createOutlets(): void {
    const { uuid, name, epoch, publish, recordsMax, bytesMax, awaited, membership } = this.#options
    const { level } = this.#recorder
    if (level === 'off' || !publish) return
    const options = { uuid, name, epoch, level, recordsMax, bytesMax, awaited, membership }
    const outlets = new LogOutputs(this.#host, options, this.#handlers)
    this.#outlets = outlets
    this.#recorder.outlets = outlets
    this.#saver = new LogSaver(outlets, this.#recorder, (warning) => this.#handlers.warn(warning))
    this.#backpressure = new StreamBackpressure(this.#handlers.exchange, {
      clock: this.#host.clock,
      diagnostics: () => outlets.diagnostics(),
      isDelivered: () => outlets.isSent,
    })
    this.#connect()
  }

  /** Starts the outlets if the node runs, and connects them to all known collectors. */
  #connect(): void {
    if (this.#endpoint === undefined || this.#outlets === undefined) return
    this.#outlets.start(this.#endpoint)
    this.#collectors.announceAll()
  }
}
