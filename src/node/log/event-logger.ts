// The log of a node: turns its events and the texts of the application into records, for collectors
// on the network and for channels of `node:diagnostics_channel`. Creates no record that nobody
// wants. log-outputs.ts sends them.
// Spec: log.md.

import { isUuid, type Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  LOG_EVENTS,
  LOG_HEADER,
  LOG_LEVELS,
  type LogEventName,
  type LogFields,
  type LogLevel,
} from '../../../protocol/log/log.ts'
import { LOG_CHANNEL_HEADER } from '../../../protocol/log/log-batches.ts'
import type { PeerEvent, Trace } from '../../../protocol/peers/effects.ts'
import { onAbort } from '../../base/abort-signals.ts'
import { isSignalCode } from '../../base/signalled-stop.ts'
import type { Host, ProcessEnd } from '../../host/host.ts'
import type { Whereabouts } from '../lifecycle/node-addresses.ts'
import type { AddressChange, Delay, NodePart, PeerChange } from '../lifecycle/node-part.ts'
import type { DeliveryLimits } from '../lifecycle/stop-participant.ts'
import type { WarningEvent } from '../reporting/warning-event.ts'
import type { Membership } from '../security/membership.ts'
import { messageOf } from './log-arguments.ts'
import { LogOutlets, type OutletsNode } from './log-outputs.ts'
import type { LogSenderDiagnostics } from './pub-socket-sender.ts'
import { withoutSecrets } from './record-secrets.ts'
import { StreamBackpressure } from './stream-backpressure.ts'
import { Traces } from './trace-rate-limit.ts'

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
  /** Records that are kept for collectors that come later. */
  readonly recordsMax: number
  /** The most bytes of the records that are kept for later collectors. */
  readonly bytesMax: number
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
 * A log record, as subscribers of the channels `lyre:EVENT` of `node:diagnostics_channel` get it.
 */
export interface Observation {
  /** The uuid of the node that logs. */
  readonly node: Uuid
  /** The name of this node. */
  readonly name: string
  readonly level: LogLevel
  readonly event: LogEventName
  /** The peer that the record is about. Its endpoint is empty if unknown. */
  readonly peer: { readonly uuid: Uuid; readonly endpoint: string } | undefined
  /** Empty if the record is about no group. */
  readonly group: string
  readonly text: string
  readonly fields: LogFields | undefined
}

/** The optional fields of a record. */
type Rest = Partial<Pick<Observation, 'peer' | 'group' | 'text' | 'fields'>>

/** Causes of an exit that mean that the peer broke the protocol. */
const REFUSALS: readonly string[] = ['refused', 'sequence']

/** The fields of the log event `status`: the current peers, and counts since the last one. */
export interface Status {
  /** Peers that are here now. */
  readonly peers: number
  /** How many of them are evasive or silent. */
  readonly evasive: number
  /** Measured round trips. Without any, the next three fields are missing. */
  readonly roundTrips: number
  readonly roundTripMinMs?: number
  /** The mean round-trip time. */
  readonly roundTripMs?: number
  readonly roundTripMaxMs?: number
  /** The longest delay of the node's timer. */
  readonly lagMaxMs: number
  /** Whispers and shouts sent, counted once for each recipient. */
  readonly sent: number
  /** Whispers and shouts received. */
  readonly received: number
  /**
   * Messages that were lost, or dropped by the option `overflow`, counted once for each recipient.
   */
  readonly dropped: number
}

/**
 * Traces with a level and event of their own. The others have the level `debug` and the event
 * `trace`.
 */
const TRACES: ReadonlyMap<string, readonly [LogLevel, LogEventName]> = new Map([
  ['refused', ['warning', 'refused']],
  ['arrival-closed', ['warning', 'refused']],
  ['lost', ['warning', 'dropped']],
  ['unreachable', ['warning', 'trace']],
  ['link-lost', ['info', 'epoch']],
  ['went-on', ['info', 'epoch']],
  ['returned', ['info', 'epoch']],
  ['interfaces', ['info', 'trace']],
  ['traces-left-out', ['warning', 'trace']],
])

/**
 * How often to poll the collectors, because no event reports that the address of one has changed.
 */
const CHECK_MS = 2_000
const STATUS_INTERVAL_MS = 30_000
/** After a longer delay, peers may have noticed the silence. */
const LATE_MIN_MS = 1_000

const UNSENT = 'the node has ended, and records in its log have reached no collector'
const KEEP = 'set the option state (--state), which keeps them for the next start'
/** From this many earlier runs in the state folder, the next start is no remedy any more. */
const WAITING_RUNS_MAX = 2

const NOTHING: LogSenderDiagnostics = {
  records: 0,
  kept: 0,
  keptBytes: 0,
  collectors: [],
  counters: {},
}

/** A peer that collects logs at a port of its own. */
interface Collecting {
  readonly header: string
  /**
   * Whether the endpoint in the header was refused. Remembered so that the refusal is counted only
   * once.
   */
  isRefused: boolean
}

/** The log of one node. */
export class EventLogger implements NodePart<{ readonly log: LogDiagnostics }> {
  readonly #host: Host
  readonly #options: EventLoggerOptions
  readonly #handlers: EventLoggerHandlers
  #level: LogLevel | 'off'
  /** Created when the level is first above `off`. Undefined without `publish`. */
  #outlets: LogOutlets | undefined
  /**
   * Applies backpressure to the lines that are piped into logStream(). Created together with
   * `#outlets`.
   */
  #backpressure: StreamBackpressure | undefined
  /** Undefined unless the node is started. */
  #endpoint: string | undefined
  /** Peers that collect logs, and this node if it does. */
  readonly #collectors = new Map<Uuid, Collecting>()
  readonly #traces = new Traces((trace) => this.#recordTrace(trace))
  /** The last trace, if it says why a peer is about to exit. */
  #drop: Trace | undefined
  #refusedCount = 0
  /**
   * When the next `status` record is due. Infinity while neither the log nor a subscriber wants it.
   */
  #statusAt = NEVER
  #checkedAt = -NEVER
  /** The addresses of this node. */
  #addresses: readonly string[] = []
  /**
   * The uptime minus the monotonic clock, as measured after the last sleep. A later jump in it
   * shows a real sleep.
   */
  #asleepMs: number | undefined
  #hasCrashed = false
  #hasEnded = false
  /** Whether an error, or any record of the application, was logged since the last stop. */
  #hasImportant = false
  /** Whether records have reached no collector, and whether the node knows that none runs. */
  #unsent: { readonly lacksCollector: boolean } | undefined
  /** Since the last start. A handler may log the warning, which leaves a further unsent record. */
  #hasWarned = false

  constructor(host: Host, options: EventLoggerOptions, handlers: EventLoggerHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#level = options.level
    this.#createOutlets()
  }

  /** The least severe level that is recorded. It can be changed at any time. */
  get level(): LogLevel | 'off' {
    return this.#level
  }
  set level(level: LogLevel | 'off') {
    this.#level = level
    if (this.#outlets !== undefined) this.#outlets.setLevel(level)
    else this.#createOutlets()
  }

  start(at: Whereabouts): void {
    const { endpoint } = at
    this.#handleOwn(at)
    this.#endpoint = endpoint
    this.#hasWarned = false
    this.#connect()
    const { name, stableId } = this.#options
    if (!this.#isWanted('info', 'start')) return
    const fields = { name, endpoint, ...(stableId !== undefined && { stableId }) }
    this.#record('info', 'start', { text: endpoint, fields })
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

  /** Logs why the start failed. The record is kept, and sent after the next start. */
  handleFailure(error: unknown): void {
    if (!this.#isWanted('error', 'start')) return
    this.#record('error', 'start', { text: `cannot start: ${String(error)}` })
    this.#outlets?.save()
  }

  follow(at: Whereabouts, { isElsewhere }: Pick<AddressChange, 'isElsewhere'>): void {
    if (!isElsewhere) return
    this.#endpoint = at.endpoint
    this.#outlets?.sender.move(at.endpoint)
    this.#handleOwn(at)
  }

  /**
   * The node is about to leave.
   * @returns a test of whether its collectors have all records, or undefined if there is no need to
   *   wait.
   */
  finish(): (() => boolean) | undefined {
    this.#backpressure?.flush()
    if (this.#isWanted('info', 'stop')) this.#record('info', 'stop', {})
    const outlets = this.#outlets
    outlets?.finish()
    return outlets === undefined || outlets.isFlushed ? undefined : () => outlets.isFlushed
  }

  leave(): void {
    this.#noteUnsent({ isFlushed: false })
    this.#outlets?.flush()
  }

  /** Closes the connections when collectors have read the last records, or after `lingerMs`. */
  async stop(lingerMs: number): Promise<void> {
    this.#collectors.clear()
    if (this.#endpoint === undefined) return
    this.#endpoint = undefined
    this.#statusAt = NEVER
    const stopped = this.#outlets?.stop(lingerMs)
    this.#save()
    await stopped
  }

  /** Ends the wait of stop(). */
  abort(): void {
    this.#outlets?.sender.abort()
  }

  /** Records a text of the application. */
  logText(level: LogLevel, text: string, fields: LogFields | undefined): void {
    this.#record(level, 'text', { text, fields })
    if (!this.#hasEnded) return
    // The caller is an `exit` handler that runs after ours, so no later turn can send the record.
    this.#outlets?.rush()
    if (LOG_LEVELS[level] <= LOG_LEVELS.warning) this.#saveAtEnd()
  }

  handleGroup(type: 'join' | 'leave', group: string): void {
    if (this.#isWanted('info', type)) this.#record('info', type, { group })
  }

  handlePeer(event: PeerChange): void {
    const { type, peer } = event
    switch (type) {
      case 'enter': {
        const header = peer.headers[LOG_HEADER]
        if (header !== undefined && !Object.hasOwn(peer.headers, LOG_CHANNEL_HEADER)) {
          this.#handleCollector(peer.uuid, header)
        }
        if (!this.#isWanted('info', type)) return
        const { name, endpoint } = peer
        this.#record('info', type, { peer, text: name, fields: { name, endpoint } })
        break
      }

      case 'exit':
        this.#handleExit(event)
        break
      case 'join':
      case 'leave':
        if (this.#isWanted('info', type)) this.#record('info', type, { peer, group: event.group })
        break

      case 'evasive':
      case 'silent': {
        const level = type === 'silent' ? 'warning' : 'info'
        if (!this.#isWanted(level, type)) return
        this.#record(level, type, { peer, text: peer.name, fields: { name: peer.name } })
        break
      }
    }
  }

  handleWarning({ code, text, causes }: WarningEvent): void {
    if (!this.#isWanted('warning', 'warning')) return
    const fields = { code, causes: causes.map((cause) => cause.code) }
    this.#record('warning', 'warning', { text, fields })
  }

  handleWake(now: number): void {
    this.#outlets?.sender.handleWake(now)
  }

  /** A sleep of the machine also delays the timer, so one record covers both. */
  handleDelay({ lateMs, sleptMs }: Delay): void {
    const ms = Math.round(Math.max(lateMs, Math.min(sleptMs, this.#uptimeJumpMs(sleptMs))))
    if (ms <= LATE_MIN_MS || !this.#isWanted('warning', 'late')) return
    const text = `${sleptMs > 0 ? 'slept' : 'stood still'} for ${ms} ms`
    this.#record('warning', 'late', { text, fields: { lateMs: ms } })
  }

  handleTrace(trace: Trace, now: number): void {
    this.#drop = trace.type === 'drop' ? trace : undefined
    // handleDelay() records this.
    if (trace.type === 'woke') return
    const [level, event] = TRACES.get(trace.type) ?? DETAIL
    if (this.#isWanted(level, event)) this.#traces.handleTrace(trace, now)
  }

  /**
   * Also polls whether the `status` record is wanted, because diagnostics channels do not report
   * new subscribers.
   */
  handleTimeout(now: number): void {
    this.#outlets?.handleTimeout(now)
    if (this.#endpoint !== undefined && now - this.#checkedAt >= CHECK_MS) {
      this.#checkedAt = now
      for (const [uuid, collecting] of this.#collectors) this.#announce(uuid, collecting)
      this.#outlets?.check()
    }
    if (this.#endpoint === undefined || !this.#isWanted('info', 'status')) {
      this.#statusAt = NEVER
    } else if (this.#statusAt === NEVER) {
      // Discard counts from before the first report.
      this.#handlers.status()
      this.#statusAt = now + STATUS_INTERVAL_MS
    } else if (now >= this.#statusAt) {
      this.#statusAt = now + STATUS_INTERVAL_MS
      const fields = { ...this.#handlers.status() }
      this.#record('info', 'status', { text: `peers: ${fields.peers}`, fields })
    }
  }

  pollTimeout(): number {
    return Math.min(this.#statusAt, this.#outlets?.pollTimeout() ?? NEVER)
  }

  diagnostics(): { readonly log: LogDiagnostics } {
    const { publish } = this.#options
    const { counters, ...rest } = this.#outlets?.diagnostics() ?? NOTHING
    const refused = this.#refusedCount > 0 ? { 'header-refused': this.#refusedCount } : {}
    const log = { level: this.#level, publish, ...rest, counters: { ...counters, ...refused } }
    return { log }
  }

  #createOutlets(): void {
    const { uuid, name, epoch, publish, recordsMax, bytesMax, membership } = this.#options
    const level = this.#level
    if (level === 'off' || !publish) return
    const options = { uuid, name, epoch, level, recordsMax, bytesMax, membership }
    const outlets = new LogOutlets(this.#host, options, this.#handlers)
    this.#outlets = outlets
    this.#backpressure = new StreamBackpressure(this.#handlers.exchange, {
      clock: this.#host.clock,
      diagnostics: () => outlets.diagnostics(),
      isDelivered: () => outlets.isSent,
    })
    this.#connect()
  }

  /**
   * Connects to all known collectors, including those that entered while the node was starting or
   * its level was `off`.
   */
  #connect(): void {
    if (this.#endpoint === undefined) return
    this.#outlets?.start(this.#endpoint)
    for (const [peer, collecting] of this.#collectors) this.#announce(peer, collecting)
  }

  /** If this node collects logs itself, it also sends its own to itself (log.md 5.9). */
  #handleOwn({ places }: Whereabouts): void {
    const { uuid, header } = this.#options
    if (header === undefined) return
    this.#addresses = places.map(({ chosen }) => chosen.address)
    this.#handleCollector(uuid, header)
  }

  #handleCollector(uuid: Uuid, header: string): void {
    if (!this.#options.publish) return
    const before = this.#collectors.get(uuid)
    const isRefused = before?.header === header && before.isRefused
    const collecting = { header, isRefused }
    this.#collectors.set(uuid, collecting)
    if (this.#endpoint !== undefined) this.#announce(uuid, collecting)
  }

  #announce(uuid: Uuid, collecting: Collecting): void {
    const { header, isRefused } = collecting
    const addresses = uuid === this.#options.uuid ? this.#addresses : this.#handlers.addresses(uuid)
    if (this.#outlets?.sender.announce(uuid, header, addresses) !== false || isRefused) return
    collecting.isRefused = true
    this.#refusedCount++
  }

  #handleExit({ peer, cause, lost }: PeerEvent & { readonly type: 'exit' }): void {
    const { uuid, name } = peer
    const reason = this.#drop?.uuid === uuid ? this.#drop.reason : undefined
    this.#drop = undefined

    // The node itself stops, so nothing is wrong with the peer. Its collector stays connected for
    // the last records.
    if (cause === 'stop') {
      if (this.#isWanted('debug', 'exit')) this.#record('debug', 'exit', { peer, text: cause })
      return
    }

    const why = reason === undefined ? cause : `${cause}: ${reason}`
    if (this.#isWanted('info', 'exit')) {
      const fields = { name, cause, lost, ...(reason !== undefined && { reason }) }
      this.#record('info', 'exit', { peer, text: why, fields })
    }

    if (cause === 'restart' && this.#isWanted('info', 'epoch')) {
      this.#record('info', 'epoch', { peer, text: 'restarted', fields: { type: cause } })
    }
    if (REFUSALS.includes(cause) && this.#isWanted('warning', 'refused')) {
      this.#record('warning', 'refused', { peer, text: why, fields: { name, cause } })
    }
    if (lost > 0 && this.#isWanted('warning', 'dropped')) {
      const text = `${lost} messages to it may not have been read`
      this.#record('warning', 'dropped', { peer, text, fields: { name, cause, lost } })
    }

    // Forget a collector last, so that it still gets the records about its own exit.
    if (this.#collectors.delete(uuid)) this.#outlets?.sender.forget(uuid)
  }

  /**
   * A wall clock that was set forward looks like a sleep, but only a real sleep makes the uptime
   * jump.
   */
  #uptimeJumpMs(sleptMs: number): number {
    const { clock } = this.#host
    if (sleptMs === 0 && this.#asleepMs !== undefined) return 0
    const before = this.#asleepMs
    this.#asleepMs = clock.uptime === undefined ? Number.NaN : clock.uptime() - clock.now()
    const jumpMs = this.#asleepMs - (before ?? Number.NaN)
    return Number.isNaN(jumpMs) ? NEVER : jumpMs
  }

  /**
   * Logs an uncaught exception or the exit of the process, so that the log shows why the program
   * died.
   */
  handleEnd(end: ProcessEnd): void {
    if (this.#outlets === undefined || end.type === 'signal') return
    if (end.type === 'exception') {
      this.#backpressure?.flush()
      this.#hasCrashed = true
      // The program may have an `uncaughtException` handler and keep running.
      this.#host.clock.defer(() => {
        this.#hasCrashed = false
      })
      const { error } = end
      this.#record('error', 'crash', {
        text: `uncaught exception: ${messageOf(error)}`,
        fields: { error },
      })
      return
    }

    this.#backpressure?.close()
    const { code } = end
    if (this.#endpoint !== undefined && !(this.#hasCrashed && code !== 0)) {
      const text = `the process has ended with exit code ${code}, without stop()`
      const isWanted = code === 0 || isSignalCode(code)
      this.#record(isWanted ? 'info' : 'error', isWanted ? 'stop' : 'crash', {
        text,
        fields: { code },
      })
    }

    this.#hasEnded = true
    this.#outlets.flush()
    // The records leave before they are saved, because a disk can be slow.
    this.#handlers.write()
    this.#saveAtEnd()
  }

  #saveAtEnd(): void {
    this.#noteUnsent({ isFlushed: true })
    this.#save()
  }

  #noteUnsent(how: { readonly isFlushed: boolean }): void {
    const outlets = this.#outlets
    this.#unsent = outlets?.hasUnsent(how) ? { lacksCollector: outlets.lacksCollector } : undefined
  }

  /** Saves undelivered records in the state folder, or warns the program that they are lost. */
  #save(): void {
    const isSaved = this.#outlets?.save() === true
    const runCount = this.#outlets?.waitingRunCount ?? 0
    const isMissed = this.#unsent !== undefined && this.#hasImportant
    this.#hasImportant = false
    if (!isMissed || this.#hasWarned || (isSaved && runCount < WAITING_RUNS_MAX)) return

    this.#hasWarned = true
    const text = isSaved
      ? `${UNSENT}, nor have those of ${runCount} earlier runs in its state folder: check that lyre log --save runs, and that the program awaits start()`
      : this.#unsent?.lacksCollector
        ? `${UNSENT}: run lyre log --save, or ${KEEP}`
        : `${UNSENT} in time: ${KEEP}, or await stop() with a longer lingerMs`
    this.#handlers.warn({ type: 'warning', code: 'log-unsent', text, causes: [] })
    // The warning is a record too, which must not leave a timer behind.
    this.#outlets?.save()
  }

  #recordTrace(trace: Trace): void {
    const { type, uuid, endpoint, reason } = trace
    const [level, event] = TRACES.get(type) ?? DETAIL
    // The `uuid` of a seed is its endpoint until the node there is known.
    const peer = isUuid(uuid) ? { uuid, endpoint: endpoint ?? '' } : undefined
    const text = reason === undefined ? type : `${type}: ${reason}`
    const fields = { type, ...(endpoint !== undefined && { endpoint }) }
    this.#record(level, event, { peer, text, fields })
  }

  #isWanted(level: LogLevel, event: LogEventName): boolean {
    return this.#isRecorded(level) || this.#host.channels.hasSubscribers(CHANNELS[event])
  }

  #isRecorded(level: LogLevel): boolean {
    if (this.#outlets === undefined || this.#level === 'off') return false
    return LOG_LEVELS[level] <= LOG_LEVELS[this.#level]
  }

  /** Call #isWanted() first if creating the text or the fields takes time. */
  #record(level: LogLevel, event: LogEventName, rest: Rest): void {
    const channel = CHANNELS[event]
    const isRecorded = this.#isRecorded(level)
    const isObserved = this.#host.channels.hasSubscribers(channel)
    if (!isRecorded && !isObserved) return

    const { peer, group = '', text = '', fields } = withoutSecrets(rest)
    if (isRecorded) {
      const number = LOG_LEVELS[level]
      const what = LOG_EVENTS[event]
      this.#hasImportant ||= level === 'error' || event === 'text'
      this.#outlets?.log({ level: number, event: what, peer, group, text, fields })
    }

    if (!isObserved) return
    const { uuid: node, name } = this.#options
    const whom = peer && { uuid: peer.uuid, endpoint: peer.endpoint }
    const observation: Observation = { node, name, level, event, peer: whom, group, text, fields }
    this.#host.channels.publish(channel, observation)
  }
}

const DETAIL: readonly [LogLevel, LogEventName] = ['debug', 'trace']

const CHANNELS = Object.fromEntries(
  Object.keys(LOG_EVENTS).map((event) => [event, `lyre:${event}`]),
) as Readonly<Record<LogEventName, string>>
