// Receives the logs of nodes: over the sessions of a node with its peers, and at a SUB socket for
// other implementations. log-collector.ts orders the records.
// Spec: log.md 6 and 7.

import { NO_BYTES } from '../../../protocol/base/bytes.ts'
import { formatEndpoint } from '../../../protocol/base/endpoints.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  decodeSource,
  LOG_HEADER,
  LOG_LEVELS,
  LOG_RECORD_BYTES_MAX,
  type LogLevel,
} from '../../../protocol/log/log.ts'
import {
  type CollectedEvent,
  LogCollector,
  type LoggingNodeDiagnostics,
  type LogRefusal,
} from '../../../protocol/log/log-collector.ts'
import { NullMechanism, ZMTP_LIMITS } from '../../../protocol/zmtp/zmtp.ts'
import type { Address, Host, Stream, StreamServer } from '../../host/host.ts'
import type { Membership } from '../security/membership.ts'
import { ServiceConnections } from '../transport/service-connections.ts'
import type { LogChannel, Reading } from './log-channel.ts'
import { SaveAcknowledgements } from './save-acknowledgements.ts'

/** The settings of a receiver. */
export interface LogReceiverOptions {
  /** The least severe level to collect. */
  readonly level: LogLevel
  /** How long to hold each record, so that older ones that arrive later can come first. */
  readonly holdMs: number
  /** The most simultaneous connections. */
  readonly connectionsMax: number
  readonly membership: Membership
}

/** The callbacks of a receiver. */
export interface LogReceiverHandlers {
  /** A record, or a note that records are missing. */
  event(event: CollectedEvent): void
  /** Called just before the receiver tells nodes that all events so far are saved. */
  keep?(): Promise<unknown> | undefined
  /** Asks the owner to reset its timer, because pollTimeout() may have moved earlier. */
  rearmTimer(): void
}

/** The state of a collector. */
export interface LogReceiverDiagnostics {
  /** The endpoints at which it listens. */
  readonly endpoints: readonly string[]
  /** The nodes that send their logs now. */
  readonly connections: number
  readonly nodes: readonly LoggingNodeDiagnostics[]
  /** Records that it holds for `holdMs`. */
  readonly held: number
  /** Refused messages by reason. */
  readonly refused: Readonly<Record<LogRefusal, number>>
  /** How often a connection was refused or closed, by reason. */
  readonly counters: Readonly<Record<string, number>>
}

/** The most records that are held back for reordering. */
const HELD_MAX = 16_384
/** Nodes that are remembered, connected or not. */
const NODES_MAX = 4_096
const LIMITS = { ...ZMTP_LIMITS, messageBytesMax: LOG_RECORD_BYTES_MAX, messageFramesMax: 2 }
const PROPERTY = LOG_HEADER.toLowerCase()

/** Receives the logs of other nodes. */
export class LogReceiver {
  readonly #host: Host
  readonly #handlers: LogReceiverHandlers
  readonly #collector: LogCollector
  readonly #connections: ServiceConnections
  readonly #servers = new Map<string, StreamServer>()
  readonly #acknowledgements: SaveAcknowledgements
  #level: LogLevel
  #keeps = false
  #exchange: LogChannel | undefined
  #reading: Reading | undefined
  #unreadableCount = 0
  #isStopped = false

  constructor(host: Host, options: LogReceiverOptions, handlers: LogReceiverHandlers) {
    const { level, holdMs, connectionsMax, membership } = options
    this.#host = host
    this.#handlers = handlers
    this.#level = level
    this.#acknowledgements = new SaveAcknowledgements(holdMs)
    const limits = { heldMax: HELD_MAX, nodesMax: NODES_MAX }
    this.#collector = new LogCollector({ level, holdMs, ...limits })

    this.#connections = new ServiceConnections(
      host,
      {
        limits: LIMITS,
        membership,
        acceptedMax: connectionsMax,
        crowded: 'too many connections',
        begin: () => ({
          socketType: 'SUB',
          mechanism: new NullMechanism({ socketType: 'SUB' }),
        }),
        connect: () => {
          throw new Error('a collector dials nobody')
        },
      },
      {
        event: ({ id: connection, stream }, event, now) => {
          const instant = { now, timeMs: host.clock.wall() }
          if (event.type === 'ready') {
            const source = decodeSource(event.metadata.get(PROPERTY))
            const answers = this.#connections.connection(connection)?.zmtp.heartbeats === true
            const about = { source, address: stream.remoteAddress, answers }
            this.#collector.handleOpen(connection, about, instant)
            this.#drain()
          } else if (event.type === 'message') {
            this.#collector.handleMessage(connection, event.frames, instant)
          } else if (event.type === 'pong') {
            this.#collector.handleAnswer(connection, now)
          }
        },
        closed: ({ id: connection }) => this.#collector.handleClose(connection),
        drained: () => false,
        settle: (now) => this.#settle(now),
      },
    )
  }

  /**
   * Listens at one more address. Port 0 means any port.
   * @returns the endpoint for the header X-ZRELOG.
   * @throws NetworkError if the address or port is not available.
   */
  async listen(at: Address): Promise<string> {
    const server = await this.#host.streams.listen(at, (stream: Stream) =>
      this.#connections.accept(stream),
    )
    const endpoint = formatEndpoint(at.address, server.port)
    this.#servers.set(endpoint, server)
    return endpoint
  }

  /**
   * Asks the peers of a node for their logs.
   * @param keeps whether the records are saved.
   * @internal
   */
  attach(exchange: LogChannel, { keeps }: { readonly keeps: boolean }): void {
    const { clock } = this.#host
    this.#exchange = exchange
    this.#keeps = keeps
    this.#reading = exchange.collect({
      subscription: () => ({ level: LOG_LEVELS[this.#level], keeps: this.#keeps }),
      take: (peer, batch) => {
        const now = clock.now()
        this.#collector.handleBatch(peer, batch, { now, timeMs: clock.wall() })
        if (this.#keeps) this.#acknowledgements.handleBatch(peer, batch, now)
        this.#settle(now)
      },
      refuse: () => this.#unreadableCount++,
    })
  }

  /**
   * Sets whether records are saved. When saving resumes, some may have been lost, so it asks for
   * all that nodes still have.
   */
  setKeeps(keeps: boolean): void {
    if (keeps === this.#keeps || this.#exchange === undefined) return
    this.#keeps = keeps
    this.#acknowledgements.poll(NEVER)
    if (!keeps) {
      this.#reading?.renew()
      return
    }
    this.#reading?.close()
    this.#collector.forgetRecords()
    this.attach(this.#exchange, { keeps })
  }

  /** Like setKeeps(), but it asks for no record again, because no save has failed. */
  followKeeps(keeps: boolean): void {
    if (keeps === this.#keeps) return
    this.#keeps = keeps
    this.#reading?.renew()
  }

  /**
   * Emits the held records and acknowledges them as saved, because the sessions with the nodes are
   * about to end.
   */
  finish(): void {
    if (!this.#keeps) return
    this.#report(NEVER)
    this.#keep(NEVER)
  }

  /** Changes the least severe level to collect. */
  setLevel(level: LogLevel): void {
    this.#level = level
    this.#reading?.renew()
    this.#collector.setLevel(level)
    this.#drain()
  }

  /** Handles due timeouts. If none is due yet, it only asks the owner to set the timer again. */
  handleTimeout(now: number): void {
    const dueAt = this.pollTimeout()
    if (now < dueAt) {
      this.#handlers.rearmTimer()
      return
    }
    this.#connections.handleTimeout(now, dueAt)
    this.#collector.handleTimeout(now)
    this.#drain()
    this.#report(now)
    this.#keep(now)
    this.#settle(now)
  }

  pollTimeout(): number {
    return Math.min(
      this.#connections.pollTimeout(),
      this.#collector.pollTimeout(),
      this.#acknowledgements.pollTimeout(),
    )
  }

  /** Closes everything, and reports the records that it still holds. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#reading?.close()
    for (const server of this.#servers.values()) server.close()
    this.#servers.clear()
    this.#report(Number.POSITIVE_INFINITY)
    await this.#connections.stop()
  }

  /** Endpoints, nodes and refused messages. */
  diagnostics(): LogReceiverDiagnostics {
    const { nodes, held, refused } = this.#collector.diagnostics(this.#host.clock.now())
    const endpoints = [...this.#servers.keys()]
    const { acceptedCount, counters } = this.#connections
    const connections = acceptedCount + (this.#exchange?.senderCount ?? 0)
    const malformed = refused.malformed + this.#unreadableCount
    return { endpoints, connections, nodes, held, refused: { ...refused, malformed }, counters }
  }

  #drain(): void {
    for (let next = this.#collector.pollEffect(); next; next = this.#collector.pollEffect()) {
      const { connection } = next
      const zmtp = this.#connections.connection(connection)?.zmtp
      switch (next.type) {
        case 'subscribe':
        case 'cancel':
          zmtp?.[next.type](next.topic)
          this.#connections.flush(connection)
          break
        case 'ping':
          zmtp?.ping(NO_BYTES)
          this.#connections.flush(connection)
          break
        case 'close':
          this.#connections.close(connection, 'does not answer')
          break
      }
    }
  }

  #keep(now: number): void {
    const acknowledgements = this.#acknowledgements.poll(now)
    if (acknowledgements.length === 0 || this.#isStopped) return
    const reading = this.#reading
    const acknowledge = (): void => {
      if (!this.#keeps || this.#isStopped || reading !== this.#reading) return
      for (const { peer, number } of acknowledgements) reading?.keep(peer, number)
    }
    const saving = this.#handlers.keep?.()
    if (saving instanceof Promise) void saving.then(acknowledge)
    else acknowledge()
  }

  #settle(now: number): void {
    if (this.#isStopped) return
    this.#report(now)
    this.#handlers.rearmTimer()
  }

  #report(now: number): void {
    for (let next = this.#collector.pollEvent(now); next; next = this.#collector.pollEvent(now)) {
      this.#handlers.event(next)
    }
  }
}
