// A node that collects the logs of others, and emits them in time order. Its peers send them over
// their existing sessions. Other implementations connect to the endpoint in its header X-ZRELOG.
// Spec: log.md 5.7, 6 and 7.

import { EventEmitter } from 'eventemitter3'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { LOG_HEADER, LOG_LEVELS, type LogLevel } from '../../../protocol/log/log.ts'
import { LOG_CHANNEL_HEADER } from '../../../protocol/log/log-batches.ts'
import { checkInteger, checkSignal, checkType } from '../../base/argument-checks.ts'
import { SerialQueue } from '../../base/serial-queue.ts'
import { type OptionNames, refuseUnknownOptions } from '../../base/unknown-options.ts'
import { UsageError } from '../../errors.ts'
import type { Address, Host, Timer } from '../../host/host.ts'
import { membershipOf } from '../devices/device-gate.ts'
import {
  chooseInterfaces,
  isOffline,
  listInterfaces,
  withAdviceToWait,
} from '../discovery/interfaces.ts'
import { type LogLine, lineOf } from '../log/lines.ts'
import { LogChannel } from '../log/log-channel.ts'
import { LogReceiver, type LogReceiverDiagnostics } from '../log/log-receiver.ts'
import type { Lyre } from '../lyre.ts'
import type { LyreOptions } from '../options/options.ts'
import { bindOf, copyNodeOptions, resolveOptions } from '../options/settings.ts'
import { Problems } from '../warnings/problems.ts'

/** The options of a collector. All have defaults. */
export interface CollectorOptions {
  /** The least severe level to collect: `error`, `warning`, `info` or `debug`. Default: `info`. */
  readonly level?: LogLevel | undefined
  /**
   * Where publishers in the log format of the ZeroMQ guide connect, as `tcp://ADDRESS:PORT`: an
   * IPv4 address of this machine or `*` for all, and a port or `*` for any free one. Nodes that do
   * not run Lyre need an address. Default:
   * `tcp://*:*`, or a loopback address if the node uses only loopback.
   */
  readonly listen?: string | undefined
  /**
   * How long to hold each record, so that older ones that arrive later can be emitted first, in
   * milliseconds, 0 to 60,000. Default: 200.
   */
  readonly holdMs?: number | undefined
  /** How many nodes can be connected to `listen` at a time, 1 to 65,535. Default: 1,024. */
  readonly connectionsMax?: number | undefined
  /**
   * Whether the program saves the records. If not, nodes keep their crash logs for a collector that
   * does. Default: whether the event `keep` has a handler.
   */
  readonly keeps?: boolean | undefined
  /** Options of the collector's own node. With `log`, its records are collected too. */
  readonly node?: LyreOptions | undefined
}

/** The handler of each event, for `collector.on(type, handler)`. */
export type CollectorEvents = {
  [Type in LogLine['event']]: (line: Extract<LogLine, { event: Type }>) => void
} & {
  /**
   * The collector's own node is about to start. A handler that you add to it here also gets the
   * warnings of its start.
   */
  starting: (lyre: Lyre) => void
  /**
   * The collector is about to tell nodes that all lines so far are saved, so they will erase their
   * saved copies. Fsync your files before the handler returns, and set `keeps` to false if that
   * fails. A handler of any event that throws sets it to false too.
   * @param waitUntil takes the promise of a sync that goes on in the background. Nodes are told
   *   when it has resolved.
   */
  keep: (waitUntil: (synced: Promise<unknown>) => void) => void
}

/** The objects that exist between start() and stop(). */
interface Session {
  readonly lyre: Lyre
  readonly receiver: LogReceiver
  readonly timer: Timer
}

const LOOPBACK = '127.0.0.1'
const ANY = '0.0.0.0'
const OPTIONS: OptionNames<CollectorOptions> = {
  level: true,
  listen: true,
  holdMs: true,
  connectionsMax: true,
  keeps: true,
  node: true,
}
/** The default of `holdMs`. */
export const HOLD_MS = 200

/**
 * Collects the logs of other nodes. Create it with createCollector(). It emits each log record as
 * `record`. `gap` and `restart` say that records are missing.
 */
export class Collector extends EventEmitter<CollectorEvents> {
  readonly #host: Host
  readonly #createLyre: (options: LyreOptions) => Lyre
  readonly #node: LyreOptions
  readonly #listen: string | undefined
  readonly #holdMs: number
  readonly #connectionsMax: number
  /** Undefined until the program says it. */
  #keeps: boolean | undefined
  #level: LogLevel
  #session: Session | undefined
  /** Runs the calls of start() and stop() one after another. */
  readonly #jobs = new SerialQueue()
  /** How many calls of stop() are waiting. */
  #stopCount = 0

  /**
   * @param createLyre creates the collector's node, whose header names the endpoint.
   * @param withKey adds the key of the machine, which the node and `listen` have to share.
   * @throws UsageError if an option is wrong.
   */
  constructor(
    options: CollectorOptions,
    host: Host,
    createLyre: (options: LyreOptions) => Lyre,
    withKey = (node: LyreOptions): LyreOptions => node,
  ) {
    super()
    const { level = 'info', listen, holdMs = HOLD_MS, connectionsMax = 1_024, node = {} } = options
    refuseUnknownOptions('a collector', options, OPTIONS)
    this.#host = host
    this.#createLyre = createLyre
    this.#level = checkLevel(level)
    this.#holdMs = checkInteger('holdMs', holdMs, { min: 0, max: 60_000 })
    this.#connectionsMax = checkInteger('connectionsMax', connectionsMax, { min: 1, max: 65_535 })
    this.#keeps = checkType('keeps', options.keeps, 'boolean')
    this.#listen = listen
    if (listen !== undefined) addressOf(listen)
    const own = Object.keys(node.headers ?? {}).find((key) => key.toUpperCase() === LOG_HEADER)
    if (own !== undefined)
      throw new UsageError(`remove ${own} from node.headers: the collector sets it`)
    resolveOptions(node)
    this.#node = copyNodeOptions(withKey(node))
  }

  /** The collector's own node, a new one after each start(). Undefined unless started. */
  get lyre(): Lyre | undefined {
    return this.#session?.lyre
  }

  /** The least severe level to collect. You can change it at any time. */
  get level(): LogLevel {
    return this.#level
  }
  set level(level: LogLevel) {
    this.#level = checkLevel(level)
    this.#session?.receiver.setLevel(level)
  }

  /**
   * Whether your program saves the records. Set it to false while it cannot. Back at true, nodes
   * resend all that they still have.
   */
  get keeps(): boolean {
    return this.#keeps ?? this.listenerCount('keep') > 0
  }
  set keeps(keeps: boolean) {
    this.#keeps = checkType('keeps', keeps, 'boolean')
    this.#session?.receiver.setKeeps(this.keeps)
  }

  /**
   * Joins the network and begins to collect. A started collector stays as it is.
   * @param options if `signal` is aborted, the collector stops again and start() rejects with the
   *   signal's reason.
   * @throws UsageError if no interface fits the option `interface`, NetworkError if a port is in
   *   use.
   */
  async start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    refuseUnknownOptions('start()', options, { signal: true })
    const { signal } = options
    checkSignal(signal)?.throwIfAborted()
    await this.#jobs.take(() => this.#open(signal))
    if (!signal?.aborted) return
    await this.stop()
    signal.throwIfAborted()
  }

  /**
   * Leaves the network and emits the records that it still holds. You can start the collector
   * again.
   */
  async stop(): Promise<void> {
    this.#stopCount++
    this.#stopNode()
    await this.#jobs.take(async () => {
      this.#stopCount--
      const session = this.#session
      if (session === undefined) return
      await session.lyre.stop()
      await close(session)
      this.#session = undefined
    })
  }

  /** The same as stop(). */
  close(): Promise<void> {
    return this.stop()
  }

  /** Calls stop() at the end of the block: `await using collector = createCollector()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  /** Endpoints, nodes and refused messages. Null unless started. */
  diagnostics(): LogReceiverDiagnostics | null {
    return this.#session?.receiver.diagnostics() ?? null
  }

  /**
   * Stops the collector's node at once, because stop() would otherwise block while the node waits
   * for its interface.
   */
  #stopNode(): void {
    this.#session?.lyre.stop().catch(() => {})
  }

  async #open(signal: AbortSignal | undefined): Promise<void> {
    if (this.#session !== undefined) return

    const { clock } = this.#host
    const membership = membershipOf(this.#host, this.#node)
    await membership.prepare()

    const options = {
      holdMs: this.#holdMs,
      connectionsMax: this.#connectionsMax,
      membership,
    }
    const timer = clock.timer(() => receiver.handleTimeout(clock.now()))
    const receiver: LogReceiver = new LogReceiver(
      this.#host,
      { level: this.#level, ...options },
      {
        event: (collected) => this.#emit(lineOf(collected)),
        keep: () => this.#emitKeep(),
        rearmTimer: () => timer.set(receiver.pollTimeout()),
      },
    )

    const at = this.#listen === undefined ? this.#defaultAddress() : addressOf(this.#listen)
    const bound = parseEndpoint(await receiver.listen(at))
    const endpoint = `tcp://${at.address === ANY ? '*' : at.address}:${bound?.port}`
    // The headers of a node cannot change, so the node is created only now that the port is known.
    const headers = { ...this.#node.headers, [LOG_HEADER]: endpoint, [LOG_CHANNEL_HEADER]: '1' }

    try {
      const networkKey = membership.lendKey() ?? false
      const lyre = this.#createLyre({ ...this.#node, headers, networkKey, isInternal: true })
      this.#session = { lyre, receiver, timer }
      receiver.attach(LogChannel.of(lyre) as LogChannel, { keeps: this.keeps })
      lyre.beforeStop(() => receiver.finish())
      this.emit('starting', lyre)
      const started = lyre.start({ signal })
      if (this.#stopCount > 0) this.#stopNode()
      await started
    } catch (error) {
      this.#session = undefined
      await close({ receiver, timer })
      throw error
    }
  }

  /**
   * All addresses, or a loopback address if the node uses only loopback, so that other machines
   * cannot connect.
   */
  #defaultAddress(): Address {
    const { interfaces, awaitInterface } = resolveOptions(this.#node)
    const listed = listInterfaces(this.#host, interfaces)
    try {
      const { chosen } = chooseInterfaces(listed, interfaces)
      const [best] = chosen
      const isLocal = best !== undefined && chosen.every(({ loopback }) => loopback)
      return { address: isLocal ? best.address : ANY, port: 0 }
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      if (!awaitInterface && !isOffline(listed, interfaces)) throw withAdviceToWait(error)
      // The interface is not up yet, so its address is unknown: listen on all addresses, unless
      // only loopback is wanted.
      const isLocal = interfaces.length > 0 && interfaces.every((name) => name === LOOPBACK)
      return { address: isLocal ? LOOPBACK : ANY, port: 0 }
    }
  }

  #noteLoss({ node, level, count }: Extract<LogLine, { event: 'gap' }>): void {
    const subject = node.name || (node.uuid?.slice(0, 6) ?? '')
    const isError = level === 'error'
    const textOf = (sum: number) =>
      `${sum} ${isError ? 'errors' : 'records'} in the log of ${subject} were lost before this collector got them: keep it running, let the node log less, or raise its limit logRecordsMax`
    Problems.of(this.lyre ?? this)?.lose('log-gap', count, textOf, {
      subject,
      topic: `${isError} ${subject}`,
      severity: isError ? 'problem' : 'warning',
    })
  }

  /** @returns a promise that never rejects, if a handler syncs in the background. */
  #emitKeep(): Promise<unknown> | undefined {
    const syncs: Promise<unknown>[] = []
    const fail = (error: unknown): void => {
      this.keeps = false
      this.#host.surface(error)
    }
    try {
      this.emit('keep', (synced) => void syncs.push(synced))
    } catch (error) {
      fail(error)
    }
    return syncs.length > 0 ? Promise.all(syncs).catch(fail) : undefined
  }

  #emit(line: LogLine): void {
    // A program may add its handler of `keep` after the start.
    if (this.#keeps === undefined) this.#session?.receiver.followKeeps(this.keeps)
    if (line.event === 'gap' && this.#keeps !== false) this.#noteLoss(line)
    try {
      // TypeScript cannot tell that the event name and the line are the same member of the union.
      this.emit(line.event, line as never)
    } catch (error) {
      // The handler may have failed to save the line, so stop acknowledging records as saved.
      this.keeps = false
      this.#host.surface(error)
    }
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Collector'
  }
}

async function close({ receiver, timer }: Pick<Session, 'receiver' | 'timer'>): Promise<void> {
  await receiver.stop()
  timer.set(NEVER)
}

/** @throws UsageError unless it is a level. */
export function checkLevel(level: LogLevel): LogLevel {
  if (Object.hasOwn(LOG_LEVELS, level)) return level
  throw new UsageError(`level has to be one of ${Object.keys(LOG_LEVELS).join(', ')}, not ${level}`)
}

function addressOf(listen: string): Address {
  const at = bindOf(listen)
  if (at !== undefined) return at
  throw new UsageError(`listen has to be tcp://ADDRESS:PORT, an IPv4 address or *, not ${listen}`)
}
