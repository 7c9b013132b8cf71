// Sends the log of a node to collectors that are not Lyre, through a PUB socket that connects to
// each of them. log-publisher.ts decides which records are kept and sent.
// Spec: log.md 5.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { LOG_HEADER, LOG_LEVELS, type LogLevel } from '../../../protocol/log/log.ts'
import type { LevelBufferLimits, OwnRun } from '../../../protocol/log/log-buffers.ts'
import { type LogEntry, LogPublisher } from '../../../protocol/log/log-publisher.ts'
import { NullMechanism, TOPIC_BYTES_MAX, ZMTP_LIMITS } from '../../../protocol/zmtp/zmtp.ts'
import type { Host } from '../../host/host.ts'
import type { Membership } from '../security/membership.ts'
import { type ServiceConnection, ServiceConnections } from '../transport/service-connections.ts'
import { LogClock } from './log-clock.ts'

/** The node and the limits of its log. */
export interface LogSenderOptions {
  readonly uuid: Uuid
  readonly name: string
  /** Distinguishes this run from others with the same uuid. Default: the current time. */
  readonly epoch?: number | undefined
  /** The least severe level that is sent. */
  readonly level: LogLevel | 'off'
  /** Records of each level that are kept for collectors that come later. */
  readonly recordsMax: number
  /** The most bytes of the records that are kept for later collectors. */
  readonly bytesMax: number
  /** See `RunLimits`. */
  readonly awaited?: LevelBufferLimits | undefined
  readonly membership: Membership
}

/** A collector that this node sends its log to. */
export interface LogTargetDiagnostics {
  readonly endpoint: string
  readonly state: 'waiting' | 'dialling' | 'connected'
  /** Why the last connection failed or was lost. */
  readonly lastError: string | null
  /** Records sent over the current connection. */
  readonly sent: number
  /** Records that were lost because the collector read too slowly. */
  readonly dropped: number
}

/** The log records of a node, and its collectors. */
export interface LogSenderDiagnostics {
  /** All records so far. */
  readonly records: number
  /** Records that are kept for collectors that come later. */
  readonly kept: number
  /** Bytes of the kept records. */
  readonly keptBytes: number
  readonly collectors: readonly LogTargetDiagnostics[]
  /** How often a connection was refused or closed, by reason. */
  readonly counters: Readonly<Record<string, number>>
}

const COLLECTORS_MAX = 4
/**
 * The high-water mark of a stream, in bytes. Further records wait in the publisher, which stores
 * them anyway.
 */
const BACKLOG_BYTES_MAX = 262_144
/** Bytes that are written at once. */
const CHUNK_BYTES = 65_536
/** A subscription has one frame: a byte, and the topic. */
const LIMITS = { ...ZMTP_LIMITS, messageBytesMax: 1 + TOPIC_BYTES_MAX, messageFramesMax: 2 }
/** How long collectors may read the last records after the level changed to `off`. */
const LINGER_MS = 1_000

/** Sends the log of one node. Records between stop() and start() are kept and sent later. */
export class PubSocketSender {
  readonly clock: LogClock
  readonly #host: Host
  readonly #publisher: LogPublisher
  readonly #connections: ServiceConnections
  readonly #handlers: { rearmTimer(): void }
  #draining = false
  #isStarted = false

  /** @param handlers `rearmTimer`: pollTimeout() may be sooner than before. */
  constructor(host: Host, options: LogSenderOptions, handlers: { rearmTimer(): void }) {
    const { uuid: node, name, level, recordsMax, bytesMax, awaited, membership } = options
    this.#host = host
    this.#handlers = handlers
    this.clock = new LogClock(host.clock)

    const { timeMs, at: beganAt } = this.clock.read()
    const { epoch = timeMs } = options
    this.#publisher = new LogPublisher({
      node,
      name,
      level: numberOf(level),
      epoch,
      beganAt,
      recordsMax,
      bytesMax,
      awaited,
      collectorsMax: COLLECTORS_MAX,
    })

    this.#connections = new ServiceConnections(
      host,
      {
        limits: LIMITS,
        membership,
        acceptedMax: 0,
        crowded: 'it only dials',
        begin: () => {
          const others = new Map([[LOG_HEADER, this.#publisher.source(host.clock.wall())]])
          return { socketType: 'PUB', mechanism: new NullMechanism({ socketType: 'PUB', others }) }
        },
        connect: (endpoint, handlers) => {
          const to = parseEndpoint(endpoint) as { readonly host: string; readonly port: number }
          return host.streams.connect({ address: to.host, port: to.port }, handlers)
        },
      },
      {
        event: (line, event) => {
          const { id: connection } = line
          if (event.type === 'ready') this.#publisher.handleOpen(connection)
          // Ignore subscriptions at the level `off`, when a connection stays open only to deliver
          // earlier records (log.md 5.8).
          const isOff = this.#publisher.level === 0
          if (event.type === 'subscribe' && !isOff) {
            this.#publisher.handleSubscribe(connection, event.topic)
          }
          if (event.type === 'cancel') this.#publisher.handleCancel(connection, event.topic)
        },
        closed: ({ id: connection }) => this.#publisher.handleClose(connection),
        drained: (to) => this.#write(to),
        settle: () => this.#settle(),
      },
    )
  }

  /** @internal */
  get run(): OwnRun {
    return this.#publisher.run
  }

  get hasCollector(): boolean {
    return this.#connections.targets.some(({ state }) => state === 'connected')
  }

  /**
   * Maps the endpoint of each collector that receives no records to a text with the cause and the
   * remedy.
   */
  unreached(): Map<string, string> {
    const causes = new Map<string, string>()
    for (const { endpoint, state, lastError } of this.#connections.targets) {
      if (state === 'connected') continue
      causes.set(
        endpoint,
        `${lastError ?? 'it does not answer'}; let its firewall accept that port`,
      )
    }
    for (const endpoint of this.#publisher.unserved) {
      causes.set(
        endpoint,
        `a node serves at most ${COLLECTORS_MAX} collectors of this kind; stop one`,
      )
    }
    return causes
  }

  /** Changes the least severe level that is sent. */
  setLevel(level: LogLevel | 'off'): void {
    // Earlier records are sent first, because the level `off` would hold them back.
    this.#settle()
    this.#publisher.level = numberOf(level)
    this.#settle()
  }

  /** From now on, the node connects to announced collectors. */
  start(endpoint: string): void {
    this.#isStarted = true
    this.move(endpoint)
  }

  /** The endpoint of the node has changed. Records of version 1 identify the node by it. */
  move(endpoint: string): void {
    this.#publisher.handleEndpoint(endpoint)
  }

  /** Adds a record. All records of one turn of the event loop are written together. */
  log(entry: LogEntry): void {
    if (entry.level > this.#publisher.level) return
    const { timeMs, at } = this.clock.read()
    this.#publisher.log(entry, timeMs, at)
    if (this.#connections.targets.length > 0) this.#drainSoon()
  }

  /**
   * Adds the collector that a peer names in its header X-ZRELOG.
   * @param addresses the addresses from which the peer is known to have connected.
   * @returns false if the header names another address, which gets no records (log.md 5.7).
   */
  announce(uuid: Uuid, header: string, addresses: readonly string[]): boolean {
    const isServed = this.#publisher.announce(uuid, header, addresses)
    this.#settle()
    return isServed
  }

  /** Removes the collector of a peer that has exited. */
  forget(uuid: Uuid): void {
    this.#publisher.forget(uuid)
    this.#settle()
  }

  /**
   * After a sleep, dials all collectors at once. The time of the sleep does not count as their
   * silence (log.md 5.6).
   */
  handleWake(now: number): void {
    if (!this.#isStarted) return
    this.#connections.renew(now)
    this.#settle()
  }

  handleTimeout(now: number): void {
    const dueAt = this.pollTimeout()
    if (now < dueAt) return
    this.#connections.handleTimeout(now, dueAt)
    this.#settle()
  }

  pollTimeout(): number {
    return this.#isStarted ? this.#connections.pollTimeout() : NEVER
  }

  /**
   * Closes all connections once the logged records are sent, or after `lingerMs`, and forgets all
   * peers.
   */
  async stop(lingerMs = 0): Promise<void> {
    this.#drain()
    this.#isStarted = false
    this.#publisher.handleStop()
    await this.#connections.stop(lingerMs)
  }

  /** Ends the lingering of stop(). */
  abort(): void {
    this.#connections.abort()
  }

  /** The records so far, and the collectors. */
  diagnostics(): LogSenderDiagnostics {
    const { connections, records, kept, keptBytes } = this.#publisher.diagnostics()
    const collectors = this.#connections.targets.map(
      ({ endpoint, state, connection: line, lastError }) => {
        const counts = connections.find(({ connection }) => connection === line?.id)
        return {
          endpoint,
          state,
          lastError,
          sent: counts?.sent ?? 0,
          dropped: counts?.dropped ?? 0,
        }
      },
    )
    return { records, kept, keptBytes, collectors, counters: this.#connections.counters }
  }

  #drainSoon(): void {
    if (this.#draining || !this.#isStarted) return
    this.#draining = true
    this.#host.clock.defer(() => {
      this.#draining = false
      this.#settle()
    })
  }

  #settle(): void {
    if (!this.#isStarted) return
    this.#drain()
    this.#handlers.rearmTimer()
  }

  #drain(): void {
    for (let next = this.#publisher.pollEffect(); next; next = this.#publisher.pollEffect()) {
      switch (next.type) {
        case 'dial':
          this.#connections.keep(next.endpoint)
          break
        case 'hangup':
          this.#connections.drop(next.endpoint, this.#publisher.level === 0 ? LINGER_MS : 0)
          break
        case 'write': {
          const to = this.#connections.connection(next.connection)
          if (to !== undefined) this.#write(to)
          break
        }
        case 'close':
          this.#connections.refuse(next.connection, next.error)
          break
      }
    }
  }

  /**
   * Writes until the stream reaches its high-water mark.
   * @returns whether more records are waiting.
   */
  #write({ id: connection, zmtp, stream }: ServiceConnection): boolean {
    for (let backlogBytes = stream.backlogBytes; backlogBytes < BACKLOG_BYTES_MAX; ) {
      while (zmtp.outputBytes < CHUNK_BYTES) {
        const record = this.#publisher.poll(connection)
        if (record === undefined) {
          this.#connections.flush(connection)
          return false
        }
        zmtp.send([record])
      }
      backlogBytes = this.#connections.flush(connection)
    }
    return true
  }
}

function numberOf(level: LogLevel | 'off'): number {
  return level === 'off' ? 0 : LOG_LEVELS[level]
}
