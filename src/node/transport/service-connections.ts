// Connections for gossip and logs, which are separate from those to peers. Each is a ZmtpConnection
// over a stream, accepted or dialled. Wanted endpoints are dialled again until they are dropped,
// and no connection can delay the others. The owner handles the messages.
// Spec: zmtp.md.

import { isAddress } from '../../../protocol/base/addresses.ts'
import type { WireError } from '../../../protocol/base/errors.ts'
import { FairSlots } from '../../../protocol/base/fair-slots.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  type Mechanism,
  type Seal,
  type SocketType,
  ZmtpConnection,
  type ZmtpEvent,
  type ZmtpLimits,
} from '../../../protocol/zmtp/zmtp.ts'
import type { Host, Stream, StreamHandlers, Timer } from '../../host/host.ts'
import type { Membership } from '../security/membership.ts'
import { HandshakeFailures } from './handshake-failures.ts'
import { LATE_MS } from './mesh.ts'
import { writeOutput } from './zmtp-mesh-connection.ts'

/** The kind of connections, and their limits. */
export interface ServiceConnectionOptions {
  readonly limits: ZmtpLimits
  /**
   * The most accepted connections. Beyond it, the address with the most connections loses its
   * oldest one.
   */
  readonly acceptedMax: number
  /** The name of the counter for connections that were closed because of `acceptedMax`. */
  readonly crowded: string
  /**
   * How many bytes may wait for a connection that does not read. With more, it is closed. If this
   * is undefined, the owner limits what it sends.
   */
  readonly backlogBytesMax?: number
  /** Encrypts the connections of a sealed network. */
  readonly membership: Membership
  /** Returns the socket type and the mechanism that an open network uses for a new connection. */
  begin(isDialled: boolean): { readonly socketType: SocketType; readonly mechanism: Mechanism }
  /** Begins to connect to an endpoint. */
  connect(endpoint: string, handlers: StreamHandlers): Stream
}

/** The callbacks to the owner of the connections. */
export interface ServiceConnectionHandlers {
  /** A message or another event arrived. The owner may close the connection in response. */
  event(
    connection: ServiceConnection,
    event: Exclude<ZmtpEvent, { type: 'closed' | 'passed' }>,
    now: number,
  ): void
  /** A connection has ended, for any reason. No more events follow. */
  closed(connection: ServiceConnection): void
  /**
   * Asks the owner for more data, because the stream has room again or the connection is about to
   * close.
   * @returns whether the owner has more data than the stream can take now. If so, this is called
   *   again when there is room.
   */
  drained(connection: ServiceConnection): boolean
  /** Called after each batch of events. pollTimeout() may have changed. */
  settle(now: number): void
}

/** An endpoint that is dialled until it is dropped. */
export interface Target {
  readonly endpoint: string
  readonly state: 'waiting' | 'dialling' | 'connected'
  /** The connection to it, if there is one. */
  readonly connection: ServiceConnection | undefined
  /** Why the last connection failed or was lost. */
  readonly lastError: string | null
}

/** One connection. */
export interface ServiceConnection {
  readonly id: number
  /** Undefined for accepted connections. */
  readonly target: Target | undefined
  readonly zmtp: ZmtpConnection
  readonly stream: Stream
  /** Whether it is active: not closed, refused or lost. */
  readonly isActive: boolean
}

const BACKOFF_MIN_MS = 100
const BACKOFF_MAX_MS = 5_000
/** A connection that lasts this long resets the redial backoff. */
const STABLE_MS = 10_000
/** How many messages of one connection are read in a row before others get their turn. */
const MESSAGES_AT_ONCE = 128
const CLOSED_BY_US = 'closed by us'

class KeptTarget implements Target {
  readonly endpoint: string
  connection: OwnConnection | undefined = undefined
  lastError: string | null = null
  dialAt = NEVER
  upAt = 0
  failureCount = 0

  constructor(endpoint: string) {
    this.endpoint = endpoint
  }

  get state(): Target['state'] {
    if (this.connection === undefined) return 'waiting'
    return this.connection.zmtp.ready ? 'connected' : 'dialling'
  }
}

interface OwnConnection extends ServiceConnection {
  readonly target: KeptTarget | undefined
  readonly seal: Seal | undefined
  stream: Stream
  isActive: boolean
  isOpen: boolean
  /** Whether the handshake has completed. */
  hasFinishedHandshake: boolean
  isThrottled: boolean
  /** Set after drop(): closes the connection if its data does not leave in time. */
  lingerTimer: Timer | undefined
}

/** The connections of one service. It can be used again after stop(). */
export class ServiceConnections {
  readonly #host: Host
  readonly #options: ServiceConnectionOptions
  readonly #handlers: ServiceConnectionHandlers
  readonly #connections = new Map<number, OwnConnection>()
  readonly #targets = new Map<string, KeptTarget>()
  /** Connections that are closed once their remaining data is sent. */
  readonly #leaving = new Set<OwnConnection>()
  readonly #accepted: FairSlots<number>
  readonly #failures = new HandshakeFailures()
  readonly #counters = new Map<string, number>()
  /**
   * The earliest time at which a connection or target has something to do. Checking each of them at
   * every read would take quadratic time.
   */
  #wakeAt = NEVER
  /** The number of the last connection. */
  #connectionCount = 0
  /** Streams that have not reported their end. */
  #streamCount = 0
  #allClosed: (() => void) | undefined
  /** Set while the list of devices is watched. */
  #unwatch: (() => void) | undefined

  constructor(host: Host, options: ServiceConnectionOptions, handlers: ServiceConnectionHandlers) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#accepted = new FairSlots(options.acceptedMax)
  }

  /** The endpoints that are dialled. */
  get targets(): readonly Target[] {
    return [...this.#targets.values()]
  }

  /** The number of accepted connections. */
  get acceptedCount(): number {
    return this.#accepted.count
  }

  /** How often a connection was refused or closed, by reason. */
  get counters(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counters)
  }

  /** The active connection with this number. */
  connection(id: number): ServiceConnection | undefined {
    return this.#connections.get(id)
  }

  /** Dials an endpoint now, and again whenever the connection to it is lost. */
  keep(endpoint: string): void {
    if (this.#targets.has(endpoint)) return
    const target = new KeptTarget(endpoint)
    this.#targets.set(endpoint, target)
    this.#dial(target)
  }

  /**
   * Stops dialling an endpoint. Its connection is closed when its data has left, or after
   * `lingerMs`.
   */
  drop(endpoint: string, lingerMs = 0): void {
    const target = this.#targets.get(endpoint)
    if (target === undefined) return
    this.#targets.delete(endpoint)
    const { connection } = target
    if (connection === undefined) return
    this.#leave(connection, lingerMs)
    if (!this.#leaving.has(connection)) return
    const { clock } = this.#host
    connection.lingerTimer = clock.timer(() => this.#close(connection, CLOSED_BY_US))
    connection.lingerTimer.set(clock.now() + lingerMs)
  }

  /** Takes an accepted stream. */
  accept(stream: Stream): StreamHandlers {
    const connection = this.#create(undefined)
    const { id } = connection
    const { remoteAddress } = stream
    const now = this.#host.clock.now()
    connection.stream = stream
    connection.isOpen = true
    if (this.#failures.isFlood(remoteAddress, now)) {
      this.close(id, 'handshakes-flood')
    } else {
      const evicted = this.#accepted.take(id, remoteAddress)
      if (evicted !== undefined) this.close(evicted, this.#options.crowded)
    }
    if (connection.isActive) this.#write(connection)
    this.#handlers.settle(now)
    return this.#handlersOf(connection)
  }

  /** Closes a connection because of a mistake of the other side, and counts it. */
  close(id: number, reason: string): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#count(reason)
    this.#close(connection, reason)
  }

  /**
   * Closes a connection that the owner does not need now, and dials its endpoint again after
   * `restMs`.
   */
  rest(id: number, reason: string, restMs: number): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#close(connection, reason)
    if (connection.target !== undefined) connection.target.dialAt = this.#host.clock.now() + restMs
  }

  /**
   * Closes a connection whose other side broke the protocol. ZMTP tells it the reason if possible.
   */
  refuse(id: number, error: WireError): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#count(`refused: ${error.rule}`)
    this.#remove(connection, error.message)
    writeOutput(connection)
    connection.stream.end()
    this.#host.clock.defer(() => connection.stream.destroy())
  }

  /**
   * Writes the queued data of a connection to its stream.
   * @returns how many bytes have not left.
   */
  flush(id: number): number {
    const connection = this.#connections.get(id)
    if (connection === undefined) return 0
    this.#write(connection)
    return connection.stream.backlogBytes
  }

  /** Writes the queued data of all connections. */
  flushAll(): void {
    for (const connection of this.#connections.values())
      if (connection.zmtp.outputBytes > 0) this.#write(connection)
  }

  /**
   * The machine slept, or the network was interrupted. Dials all targets without a connection now,
   * and extends all deadlines.
   */
  renew(now: number): void {
    this.#restartDeadlines(now)
    for (const target of this.#targets.values()) {
      const { connection } = target
      target.failureCount = 0
      if (connection?.zmtp.ready) continue
      if (connection !== undefined) this.#close(connection, 'this node slept while it was dialling')
      this.#dial(target)
    }
  }

  /**
   * The machine has only these addresses now. Redials the connections whose local address is not
   * among them.
   */
  leaveOthers(addresses: readonly string[]): void {
    for (const target of this.#targets.values()) {
      const { connection } = target
      const address = connection?.stream.localAddress ?? ''
      if (connection === undefined || !isAddress(address) || addresses.includes(address)) continue
      this.#close(connection, 'this machine has lost its address')
      this.#dial(target)
    }
  }

  /**
   * @param dueAt when the owner wanted to call this. If that was long ago, the process did not run,
   *   so no connection counts as late.
   */
  handleTimeout(now: number, dueAt: number): void {
    if (now - dueAt > LATE_MS) this.#restartDeadlines(now)
    if (now < this.#wakeAt) return
    for (const connection of [...this.#connections.values()]) {
      if (now < connection.zmtp.pollTimeout()) continue
      connection.zmtp.handleTimeout(now)
      this.#read(connection, now)
    }
    for (const target of this.#targets.values()) if (now >= target.dialAt) this.#dial(target)
    this.#wakeAt = NEVER
    for (const { zmtp } of this.#connections.values()) this.#wakeBy(zmtp.pollTimeout())
    for (const { dialAt } of this.#targets.values()) this.#wakeBy(dialAt)
  }

  /** When to call handleTimeout(). May be too early. */
  pollTimeout(): number {
    return this.#wakeAt
  }

  /**
   * Closes all connections when their data has left, or after `lingerMs`, and waits until they have
   * ended.
   */
  async stop(lingerMs = 0): Promise<void> {
    this.#targets.clear()
    this.#unwatch?.()
    this.#unwatch = undefined
    for (const connection of [...this.#connections.values()]) {
      if (!this.#leaving.has(connection)) this.#leave(connection, lingerMs)
    }
    if (this.#streamCount === 0) return
    const { clock } = this.#host
    const timer = clock.timer(() => this.abort())
    if (lingerMs > 0) timer.set(clock.now() + lingerMs)
    else this.abort()
    await new Promise<void>((resolve) => (this.#allClosed = resolve))
    timer.set(NEVER)
  }

  /** Ends the waiting of drop() and stop(). */
  abort(): void {
    for (const connection of [...this.#leaving]) this.#close(connection, CLOSED_BY_US)
  }

  #restartDeadlines(now: number): void {
    for (const { zmtp } of this.#connections.values()) zmtp.restartDeadline(now)
  }

  #leave(connection: OwnConnection, lingerMs: number): void {
    if (lingerMs === 0 || !connection.zmtp.ready) {
      this.#close(connection, CLOSED_BY_US)
      return
    }
    this.#leaving.add(connection)
    this.#finish(connection)
  }

  /** Ends the stream after the last data of the owner. */
  #finish(connection: OwnConnection): void {
    if (this.#handlers.drained(connection) || !connection.isActive) return
    this.#remove(connection, CLOSED_BY_US)
    connection.stream.end()
  }

  #dial(target: KeptTarget): void {
    target.dialAt = NEVER
    const connection = this.#create(target)
    target.connection = connection
    connection.stream = this.#options.connect(target.endpoint, this.#handlersOf(connection))
  }

  /** Creates a connection without a stream. The caller must set `stream` before anything else. */
  #create(target: KeptTarget | undefined): OwnConnection {
    const { limits, membership } = this.#options
    const { socketType, mechanism: inner } = this.#options.begin(target !== undefined)
    const mechanism =
      target === undefined ? membership.accept(inner) : membership.dial(inner, target.endpoint)
    const options = { socketType, mechanism, limits }
    const zmtp = new ZmtpConnection(options, this.#host.clock.now())
    const id = ++this.#connectionCount
    const stream = undefined as unknown as Stream
    const state = { isActive: true, isOpen: false, hasFinishedHandshake: false, isThrottled: false }
    const parts = { id, target, zmtp, seal: mechanism.seal, stream }
    const connection: OwnConnection = { ...parts, ...state, lingerTimer: undefined }
    this.#unwatch ??= membership.gate?.watch(() => this.#closeLapsed())
    this.#connections.set(id, connection)
    this.#wakeBy(zmtp.pollTimeout())
    this.#streamCount++
    return connection
  }

  #closeLapsed(): void {
    const lapsed = [...this.#connections.values()].filter(({ seal }) => seal?.hasLapsed)
    for (const { id } of lapsed) this.close(id, 'its device is refused')
    if (lapsed.length > 0) this.#handlers.settle(this.#host.clock.now())
  }

  #handlersOf(connection: OwnConnection): StreamHandlers {
    const { clock } = this.#host
    return {
      open: () => {
        connection.isOpen = true
        if (connection.isActive) this.#write(connection)
      },
      receive: (bytes) => {
        if (!connection.isActive) return

        const now = clock.now()
        connection.zmtp.handleBytes(bytes, now)
        if (!connection.isThrottled) this.#read(connection, now)
        this.#handlers.settle(now)
      },
      drain: () => {
        connection.zmtp.drained()
        if (!connection.isActive) return
        if (this.#leaving.has(connection)) this.#finish(connection)
        else this.#handlers.drained(connection)
        this.#handlers.settle(clock.now())
      },
      close: (reason) => {
        connection.lingerTimer?.set(NEVER)
        this.#leaving.delete(connection)
        if (--this.#streamCount === 0) this.#allClosed?.()

        if (!connection.isActive) return
        this.#remove(
          connection,
          connection.zmtp.ready ? reason : `${reason} before the handshake was done`,
        )
        this.#handlers.settle(clock.now())
      },
    }
  }

  #read(connection: OwnConnection, now: number): void {
    for (let count = 0; connection.isActive; count++) {
      if (count === MESSAGES_AT_ONCE) {
        this.#rest(connection)
        return
      }
      const event = connection.zmtp.pollEvent(now)
      if (event === undefined) break
      if (event.type === 'closed') this.refuse(connection.id, event.error)
      else if (event.type !== 'passed') {
        if (event.type === 'ready') {
          connection.hasFinishedHandshake = true
          if (connection.target !== undefined) connection.target.upAt = now
        }
        this.#handlers.event(connection, event, now)
      }
    }
    if (!connection.isActive) return
    this.#wakeBy(connection.zmtp.pollTimeout())
    this.#write(connection)
  }

  /** Pauses a connection until others have had their turn. */
  #rest(connection: OwnConnection): void {
    connection.isThrottled = true
    connection.stream.pause()
    this.#write(connection)
    this.#host.clock.defer(() => {
      connection.isThrottled = false
      if (!connection.isActive) return
      connection.stream.resume()
      const now = this.#host.clock.now()
      this.#read(connection, now)
      this.#handlers.settle(now)
    })
  }

  #write(connection: OwnConnection): void {
    if (!connection.isOpen) return
    writeOutput(connection)
    if (connection.stream.backlogBytes <= (this.#options.backlogBytesMax ?? NEVER)) return
    this.#count('it does not read')
    this.#close(connection, 'it does not read what we send')
  }

  #close(connection: OwnConnection, reason: string): void {
    if (connection.isActive) this.#remove(connection, reason)
    connection.stream.destroy()
  }

  #remove(connection: OwnConnection, reason: string): void {
    const { id, target } = connection
    connection.isActive = false
    this.#connections.delete(id)
    this.#accepted.free(id)
    if (
      target === undefined &&
      !connection.hasFinishedHandshake &&
      this.#options.membership.isSealed
    ) {
      this.#failures.add(connection.stream.remoteAddress, this.#host.clock.now())
    }
    this.#handlers.closed(connection)
    if (target === undefined) return
    target.connection = undefined
    target.lastError = reason
    if (this.#targets.get(target.endpoint) !== target) return
    const now = this.#host.clock.now()
    if (connection.zmtp.ready && now - target.upAt >= STABLE_MS) target.failureCount = 0
    // Add jitter, because many nodes lose the same endpoint at once.
    const share = 0.5 + (this.#host.random(1)[0] ?? 0) / 0x1ff
    const waitMs = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** target.failureCount++)
    target.dialAt = now + waitMs * share
    this.#wakeBy(target.dialAt)
  }

  #wakeBy(at: number): void {
    this.#wakeAt = Math.min(this.#wakeAt, at)
  }

  #count(reason: string): void {
    this.#counters.set(reason, (this.#counters.get(reason) ?? 0) + 1)
  }
}
