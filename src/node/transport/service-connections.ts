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
    line: ServiceConnection,
    event: Exclude<ZmtpEvent, { type: 'closed' | 'passed' }>,
    now: number,
  ): void
  /** A connection has ended, for any reason. No more events follow. */
  closed(line: ServiceConnection): void
  /**
   * Asks the owner for more data, because the stream has room again or the connection is about to
   * close.
   * @returns whether the owner has more data than the stream can take now. If so, this is called
   *   again when there is room.
   */
  drained(line: ServiceConnection): boolean
  /** Called after each batch of events. pollTimeout() may have changed. */
  settle(now: number): void
}

/** An endpoint that is dialled until it is dropped. */
export interface Target {
  readonly endpoint: string
  readonly state: 'waiting' | 'dialling' | 'connected'
  /** The connection to it, if there is one. */
  readonly line: ServiceConnection | undefined
  /** Why the last connection failed or was lost. */
  readonly lastError: string | null
}

/** One connection. */
export interface ServiceConnection {
  readonly connection: number
  /** Undefined for accepted connections. */
  readonly target: Target | undefined
  readonly zmtp: ZmtpConnection
  readonly stream: Stream
  /** Whether it is active: not closed, refused or lost. */
  readonly counts: boolean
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
  line: OwnConnection | undefined = undefined
  lastError: string | null = null
  dialAt = NEVER
  upAt = 0
  failureCount = 0

  constructor(endpoint: string) {
    this.endpoint = endpoint
  }

  get state(): Target['state'] {
    if (this.line === undefined) return 'waiting'
    return this.line.zmtp.ready ? 'connected' : 'dialling'
  }
}

interface OwnConnection extends ServiceConnection {
  readonly target: KeptTarget | undefined
  readonly seal: Seal | undefined
  stream: Stream
  counts: boolean
  isOpen: boolean
  /** Whether the handshake has completed. */
  isProven: boolean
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
  line(connection: number): ServiceConnection | undefined {
    return this.#connections.get(connection)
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
    const { line } = target
    if (line === undefined) return
    this.#leave(line, lingerMs)
    if (!this.#leaving.has(line)) return
    const { clock } = this.#host
    line.lingerTimer = clock.timer(() => this.#close(line, CLOSED_BY_US))
    line.lingerTimer.set(clock.now() + lingerMs)
  }

  /** Takes an accepted stream. */
  accept(stream: Stream): StreamHandlers {
    const line = this.#create(undefined)
    const { connection } = line
    const { remoteAddress } = stream
    const now = this.#host.clock.now()
    line.stream = stream
    line.isOpen = true
    if (this.#failures.isFlood(remoteAddress, now)) {
      this.close(connection, 'handshakes-flood')
    } else {
      const evicted = this.#accepted.take(connection, remoteAddress)
      if (evicted !== undefined) this.close(evicted, this.#options.crowded)
    }
    if (line.counts) this.#write(line)
    this.#handlers.settle(now)
    return this.#handlersOf(line)
  }

  /** Closes a connection because of a mistake of the other side, and counts it. */
  close(connection: number, reason: string): void {
    const line = this.#connections.get(connection)
    if (line === undefined) return
    this.#count(reason)
    this.#close(line, reason)
  }

  /**
   * Closes a connection that the owner does not need now, and dials its endpoint again after
   * `restMs`.
   */
  rest(connection: number, reason: string, restMs: number): void {
    const line = this.#connections.get(connection)
    if (line === undefined) return
    this.#close(line, reason)
    if (line.target !== undefined) line.target.dialAt = this.#host.clock.now() + restMs
  }

  /**
   * Closes a connection whose other side broke the protocol. ZMTP tells it the reason if possible.
   */
  refuse(connection: number, error: WireError): void {
    const line = this.#connections.get(connection)
    if (line === undefined) return
    this.#count(`refused: ${error.rule}`)
    this.#remove(line, error.message)
    writeOutput(line)
    line.stream.end()
    this.#host.clock.defer(() => line.stream.destroy())
  }

  /**
   * Writes the queued data of a connection to its stream.
   * @returns how many bytes have not left.
   */
  flush(connection: number): number {
    const line = this.#connections.get(connection)
    if (line === undefined) return 0
    this.#write(line)
    return line.stream.backlogBytes
  }

  /** Writes the queued data of all connections. */
  flushAll(): void {
    for (const line of this.#connections.values()) if (line.zmtp.outputBytes > 0) this.#write(line)
  }

  /**
   * The machine slept, or the network was interrupted. Dials all targets without a connection now,
   * and extends all deadlines.
   */
  renew(now: number): void {
    this.#restartDeadlines(now)
    for (const target of this.#targets.values()) {
      const { line } = target
      target.failureCount = 0
      if (line?.zmtp.ready) continue
      if (line !== undefined) this.#close(line, 'this node slept while it was dialling')
      this.#dial(target)
    }
  }

  /**
   * The machine has only these addresses now. Redials the connections whose local address is not
   * among them.
   */
  leaveOthers(addresses: readonly string[]): void {
    for (const target of this.#targets.values()) {
      const { line } = target
      const address = line?.stream.localAddress ?? ''
      if (line === undefined || !isAddress(address) || addresses.includes(address)) continue
      this.#close(line, 'this machine has lost its address')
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
    for (const line of [...this.#connections.values()]) {
      if (now < line.zmtp.pollTimeout()) continue
      line.zmtp.handleTimeout(now)
      this.#read(line, now)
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
    for (const line of [...this.#connections.values()]) {
      if (!this.#leaving.has(line)) this.#leave(line, lingerMs)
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
    for (const line of [...this.#leaving]) this.#close(line, CLOSED_BY_US)
  }

  #restartDeadlines(now: number): void {
    for (const { zmtp } of this.#connections.values()) zmtp.restartDeadline(now)
  }

  #leave(line: OwnConnection, lingerMs: number): void {
    if (lingerMs === 0 || !line.zmtp.ready) {
      this.#close(line, CLOSED_BY_US)
      return
    }
    this.#leaving.add(line)
    this.#finish(line)
  }

  /** Ends the stream after the last data of the owner. */
  #finish(line: OwnConnection): void {
    if (this.#handlers.drained(line) || !line.counts) return
    this.#remove(line, CLOSED_BY_US)
    line.stream.end()
  }

  #dial(target: KeptTarget): void {
    target.dialAt = NEVER
    const line = this.#create(target)
    target.line = line
    line.stream = this.#options.connect(target.endpoint, this.#handlersOf(line))
  }

  /** Creates a connection without a stream. The caller must set `stream` before anything else. */
  #create(target: KeptTarget | undefined): OwnConnection {
    const { limits, membership } = this.#options
    const { socketType, mechanism: inner } = this.#options.begin(target !== undefined)
    const mechanism =
      target === undefined ? membership.accept(inner) : membership.dial(inner, target.endpoint)
    const options = { socketType, mechanism, limits }
    const zmtp = new ZmtpConnection(options, this.#host.clock.now())
    const connection = ++this.#connectionCount
    const stream = undefined as unknown as Stream
    const state = { counts: true, isOpen: false, isProven: false, isThrottled: false }
    const parts = { connection, target, zmtp, seal: mechanism.seal, stream }
    const line: OwnConnection = { ...parts, ...state, lingerTimer: undefined }
    this.#unwatch ??= membership.gate?.watch(() => this.#closeLapsed())
    this.#connections.set(connection, line)
    this.#wakeBy(zmtp.pollTimeout())
    this.#streamCount++
    return line
  }

  #closeLapsed(): void {
    const lapsed = [...this.#connections.values()].filter(({ seal }) => seal?.hasLapsed)
    for (const { connection } of lapsed) this.close(connection, 'its device is refused')
    if (lapsed.length > 0) this.#handlers.settle(this.#host.clock.now())
  }

  #handlersOf(line: OwnConnection): StreamHandlers {
    const { clock } = this.#host
    return {
      open: () => {
        line.isOpen = true
        if (line.counts) this.#write(line)
      },
      receive: (bytes) => {
        if (!line.counts) return

        const now = clock.now()
        line.zmtp.handleBytes(bytes, now)
        if (!line.isThrottled) this.#read(line, now)
        this.#handlers.settle(now)
      },
      drain: () => {
        line.zmtp.drained()
        if (!line.counts) return
        if (this.#leaving.has(line)) this.#finish(line)
        else this.#handlers.drained(line)
        this.#handlers.settle(clock.now())
      },
      close: (reason) => {
        line.lingerTimer?.set(NEVER)
        this.#leaving.delete(line)
        if (--this.#streamCount === 0) this.#allClosed?.()

        if (!line.counts) return
        this.#remove(line, line.zmtp.ready ? reason : `${reason} before the handshake was done`)
        this.#handlers.settle(clock.now())
      },
    }
  }

  #read(line: OwnConnection, now: number): void {
    for (let count = 0; line.counts; count++) {
      if (count === MESSAGES_AT_ONCE) {
        this.#rest(line)
        return
      }
      const event = line.zmtp.pollEvent(now)
      if (event === undefined) break
      if (event.type === 'closed') this.refuse(line.connection, event.error)
      else if (event.type !== 'passed') {
        if (event.type === 'ready') {
          line.isProven = true
          if (line.target !== undefined) line.target.upAt = now
        }
        this.#handlers.event(line, event, now)
      }
    }
    if (!line.counts) return
    this.#wakeBy(line.zmtp.pollTimeout())
    this.#write(line)
  }

  /** Pauses a connection until others have had their turn. */
  #rest(line: OwnConnection): void {
    line.isThrottled = true
    line.stream.pause()
    this.#write(line)
    this.#host.clock.defer(() => {
      line.isThrottled = false
      if (!line.counts) return
      line.stream.resume()
      const now = this.#host.clock.now()
      this.#read(line, now)
      this.#handlers.settle(now)
    })
  }

  #write(line: OwnConnection): void {
    if (!line.isOpen) return
    writeOutput(line)
    if (line.stream.backlogBytes <= (this.#options.backlogBytesMax ?? NEVER)) return
    this.#count('it does not read')
    this.#close(line, 'it does not read what we send')
  }

  #close(line: OwnConnection, reason: string): void {
    if (line.counts) this.#remove(line, reason)
    line.stream.destroy()
  }

  #remove(line: OwnConnection, reason: string): void {
    const { connection, target } = line
    line.counts = false
    this.#connections.delete(connection)
    this.#accepted.free(connection)
    if (target === undefined && !line.isProven && this.#options.membership.isSealed) {
      this.#failures.add(line.stream.remoteAddress, this.#host.clock.now())
    }
    this.#handlers.closed(line)
    if (target === undefined) return
    target.line = undefined
    target.lastError = reason
    if (this.#targets.get(target.endpoint) !== target) return
    const now = this.#host.clock.now()
    if (line.zmtp.ready && now - target.upAt >= STABLE_MS) target.failureCount = 0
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
