// The connections of a node. Peers dial our inboxes, and we dial theirs to write our mailboxes.
// harmony.ts decides which peers to dial, which connections to hold and which to close; the mesh
// does it. Its links carry the messages as bytes or, in the simulator, as objects.
// Spec: harmony.md 2, zmtp.md.

import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { KeyMismatchError, TamperError, WireError } from '../../../protocol/base/errors.ts'
import { FairSlots } from '../../../protocol/base/fair-slots.ts'
import type { Continuation, LinkChange } from '../../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/link-state.ts'
import type { Mailbox } from '../../../protocol/peers/peer/mailbox.ts'
import type { Roll, RollCall } from '../../../protocol/zmtp/indirect-heartbeat-commands.ts'
import type { ZreMessage } from '../../../protocol/zre/zre.ts'
import type { Host, Stream, StreamHandlers, StreamServer } from '../../host/host.ts'
import { isRefusalOfList } from '../security/gate.ts'
import { ConfirmationRequests } from './confirmation-requests.ts'
import { HandshakeFailures } from './handshake-failures.ts'
import { InboxPorts, type PortRange } from './inbox-ports.ts'
import type { ContactWith, CreateLink, Link, LinkEvent, LinkOptions, LinkOwner } from './link.ts'
import { PendingDials } from './pending-dials.ts'
import { ReadFairness } from './read-fairness.ts'
import { countMessage } from './traffic-counters.ts'
import { UnreadMemory, worstOf } from './unread-memory.ts'
import { zmtpLinks } from './zmtp-link.ts'

/** The identity of the node, and the limits for what others can make it store. */
export interface MeshOptions extends LinkOptions {
  /** The most accepted connections whose handshake is not done. */
  readonly handshakesMax: number
  /**
   * The most unsent bytes of a stream. Above it, messages stay in their mailbox, which has limits
   * of its own.
   */
  readonly backlogBytesMax: number
  /** The most bytes of unfinished and unread messages, over all connections. */
  readonly unreadBytesMax: number
  /** The most unconfirmed bytes of a connection. Above it, messages stay in their mailbox. */
  readonly keptBytesMax: number
  /**
   * The longest time for which we receive data without sending a progress report back. Capped at a
   * second (zmtp.md 8.7).
   */
  readonly progressMs: number
}

/**
 * The functions that the mesh calls. While one of its own methods runs, it calls only `mailbox`,
 * `contactWith`, `written` and `sooner`.
 */
export interface MeshHandlers {
  link(connection: ConnectionId, change: LinkChange): void
  /**
   * Bytes arrived. The calls for the messages in them follow with the same `now`, and then heard().
   */
  activity(connection: ConnectionId, now: number): void
  message(connection: ConnectionId, message: ZreMessage, now: number): void
  roll(connection: ConnectionId, command: RollCall | Roll, now: number): void
  /** All messages that arrived have been reported. */
  heard(): void
  /** @returns the messages to write over a connection. */
  mailbox(connection: ConnectionId): Mailbox | undefined
  /** @returns what a node has to prove to continue its contact over a new connection. */
  readonly contactWith: ContactWith
  /** The mesh has written as much as the connection accepts for now. */
  written(connection: ConnectionId): void
  /** pollTimeout() is now earlier than before. */
  sooner(): void
}

/**
 * If a timer fires this late, the process was not running, and bytes that arrived in time may still
 * be unread.
 */
export const LATE_MS = 1_000
/** A held connection is read until this many bytes are buffered, so that we notice if it closes. */
const HELD_BYTES_MAX = 16_384
/** The overhead, in bytes, that each message adds to its link's read cost for the current turn. */
const MESSAGE_COST = 512
/**
 * A read checks the time after batches of messages, which double up to this cost. Reading the clock
 * for each message would slow down small ones.
 */
const BATCH_COST_MAX = 16 * MESSAGE_COST
/**
 * A receiver's kernel takes this much at once, by the default of Linux. The rest waits in the
 * sender's kernel, which drops it if a PONG arrives after the process has ended.
 */
const RECEIVE_BUFFER_BYTES = 131_072
/** TCP sends ten segments before it waits for the other side (RFC 6928). */
const FIRST_WINDOW_BYTES = 14_600
/** On one machine, Linux passes this much to a receiver that does not read. */
const LOCAL_WINDOW_BYTES = 65_000
/** All meshes with nothing to write share this list, which never changes. */
const NO_LINKS: Link[] = []

/** All connections of one node, by their `ConnectionId`. */
export class Mesh {
  readonly #host: Host
  readonly #options: MeshOptions
  readonly #handlers: MeshHandlers
  readonly #createLink: CreateLink
  readonly #linkOwner: LinkOwner
  readonly #links = new Map<ConnectionId, Link>()
  /** Links with a deadline: for the handshake, or for the next bytes that the peer promised. */
  readonly #timed = new Set<Link>()
  readonly #pendingDials: PendingDials<Link>
  readonly #counters = new Map<string, number>()
  #keyMismatchCount = 0
  readonly #handshakes: FairSlots<ConnectionId>
  readonly #failures = new HandshakeFailures()
  readonly #readFairness: ReadFairness<Link>
  readonly #unread: UnreadMemory
  /** Inboxes, by their address. */
  readonly #servers = new Map<string, StreamServer>()
  readonly #ports = new InboxPorts()
  readonly #confirmationRequests: ConfirmationRequests
  #acceptedCount = 0
  #wakeAt = Number.POSITIVE_INFINITY
  /** Links that wait for the next write. */
  #dirty = NO_LINKS
  /** Ends the lingering of stop(). */
  #stopped: (() => void) | undefined
  /** Streams that have not reported their close, including those that we closed. */
  #streamCount = 0
  #allClosed: (() => void) | undefined

  /** @param createLink decides how messages are carried; default: as ZMTP. */
  constructor(
    host: Host,
    options: MeshOptions,
    handlers: MeshHandlers,
    createLink: CreateLink = zmtpLinks(host, options, handlers.contactWith),
  ) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#createLink = createLink
    this.#pendingDials = new PendingDials(options.zmtp.handshakeTimeoutMs)
    this.#handshakes = new FairSlots(options.handshakesMax)
    this.#unread = new UnreadMemory(options.unreadBytesMax)
    this.#confirmationRequests = new ConfirmationRequests(host, options.keptBytesMax)
    this.#readFairness = new ReadFairness(host.clock, (links) => {
      for (const link of links) if (link.live) this.#wake(link)
    })
    this.#linkOwner = this.#createLinkOwner()
  }

  /**
   * Opens an inbox at one of our addresses, unless it has one.
   * @returns its port.
   * @throws NetworkError when no port of the range is available.
   */
  async listen(address: string, ports: PortRange): Promise<number> {
    const there = this.#servers.get(address)
    if (there !== undefined) return there.port
    const server = await this.#ports.listen(address, ports, (port) =>
      this.#host.streams.listen({ address, port }, (stream) => this.#accept(stream)),
    )
    this.#servers.set(address, server)
    return server.port
  }

  /** Closes an inbox. Its connections stay. */
  unlisten(address: string): void {
    this.#servers.get(address)?.close()
    this.#servers.delete(address)
  }

  /**
   * Closes the inbox and all connections at one of our addresses, because this machine has lost it.
   */
  leave(address: string): void {
    this.unlisten(address)
    for (const link of [...this.#links.values()]) {
      if (link.stream.localAddress === address) link.stream.destroy()
    }
  }

  /**
   * Dials a peer's inbox.
   * @param continues the contact to continue over this connection.
   */
  dial(connection: ConnectionId, endpoint: string, continues?: Continuation): void {
    const to = parseEndpoint(endpoint)
    if (to === undefined) {
      const reason = `${endpoint} is not an endpoint like tcp://192.168.1.7:49152`
      this.#host.clock.defer(() => this.#handlers.link(connection, { type: 'refused', reason }))
      return
    }
    const link = this.#createLink(this.#linkOwner, connection, { endpoint, continues })
    this.#streamCount++
    link.stream = this.#host.streams.connect({ address: to.host, port: to.port }, link)
    this.#pendingDials.add(link, this.#host.clock.now())
    this.#add(link)
  }

  /**
   * Writes the mailbox of a connection soon, together with everything that is queued until then.
   */
  write(connection: ConnectionId): void {
    const link = this.#links.get(connection)
    if (link === undefined) return
    // A second request within one event loop turn means that the mailbox has many bytes, so flush
    // at once.
    if (link.flush === 'requested') this.#flush(link)
    else this.#schedule(link, 'requested')
  }

  /** Writes all mailboxes now, because the process ends. */
  flush(): void {
    for (const link of [...this.#links.values()]) this.#flush(link)
  }

  /**
   * Asks the other side with a ZMTP PING what it has read, if it supports PING. The PING is sent
   * with this turn's messages.
   */
  measure(connection: ConnectionId): void {
    const link = this.#links.get(connection)
    if (link === undefined) return
    link.asks = true
    this.#schedule(link)
  }

  /**
   * Sends an indirect-heartbeat command. It is dropped if the other side does not read, because a
   * later one replaces it.
   */
  roll(connection: ConnectionId, command: RollCall | Roll): void {
    const link = this.#links.get(connection)
    if (
      link === undefined ||
      link.stream.backlogBytes + link.outputBytes > this.#options.backlogBytesMax
    )
      return
    link.sendRoll(command)
    this.#schedule(link)
  }

  /** Writes the mailbox of a peer over the connection that the peer dialled. */
  share(connection: ConnectionId): void {
    const link = this.#links.get(connection)
    if (link === undefined) return
    link.writes = true
    this.#schedule(link)
  }

  /**
   * Delivers no more messages of a connection until resume(), so that its peer soon has to wait.
   */
  hold(connection: ConnectionId): void {
    this.#links.get(connection)?.hold()
  }

  /** Delivers messages again, but not before the caller has returned. */
  resume(connection: ConnectionId): void {
    const link = this.#links.get(connection)
    if (link === undefined || link.input === 'reading') return
    // A peer that continues an earlier contact is known without a HELLO (harmony.md 5.7).
    link.trust()
    link.beginResuming()
    this.#host.clock.defer(() => {
      // It may have been closed or held again meanwhile.
      if (!link.live || link.input !== 'resuming') return
      link.finishResuming()
      const now = this.#host.clock.now()
      link.restartDeadline(now)
      this.#readOn(link, now)
    })
  }

  /** Closes a connection at once, without a call to the handlers. */
  close(connection: ConnectionId): void {
    const link = this.#links.get(connection)
    if (link === undefined) return
    this.#remove(link)
    link.stream.destroy()
  }

  handleTimeout(now: number): void {
    if (now < this.#wakeAt) return
    const isLate = now - this.#wakeAt > LATE_MS
    if (isLate) this.#pendingDials.restartDeadlines(now)
    for (const link of this.#pendingDials.late(now)) {
      this.#remove(link)
      link.stream.destroy()
      this.#handlers.link(link.connection, { type: 'lost', reason: 'its machine does not answer' })
    }
    this.#wakeAt = this.#pendingDials.pollTimeout()
    for (const link of [...this.#timed]) {
      if (isLate) link.restartDeadline(now)
      link.handleTimeout(now)
      this.#read(link, now)
      if (this.#timed.has(link)) this.#wakeAt = Math.min(this.#wakeAt, link.pollTimeout())
    }
  }

  pollTimeout(): number {
    return this.#wakeAt
  }

  /**
   * Accepts no more connections, writes the mailboxes, and closes everything after `lingerMs` at
   * the latest.
   */
  async stop(lingerMs: number): Promise<void> {
    for (const server of this.#servers.values()) server.close()
    this.#servers.clear()
    for (const link of this.#links.values()) {
      if (!link.writes) continue
      if (link.setup !== 'ready') {
        this.close(link.connection)
        continue
      }
      // Messages that do not fit into the stream yet stay in the mailbox until there is room, so
      // that they use no extra memory.
      link.beginDraining()
      this.#flush(link)
    }
    await this.#mailboxesClosed(lingerMs)
    for (const link of [...this.#links.values()]) {
      this.#remove(link)
      link.stream.destroy()
    }
    if (this.#streamCount > 0) await new Promise<void>((resolve) => (this.#allClosed = resolve))
  }

  /** Ends the lingering of stop(). */
  abort(): void {
    this.#stopped?.()
  }

  /** The number of connections, and the counts of refused connections by reason. */
  diagnostics(): {
    readonly connections: number
    readonly counters: Readonly<Record<string, number>>
    readonly keyMismatchCount: number
  } {
    return {
      connections: this.#links.size,
      keyMismatchCount: this.#keyMismatchCount,
      counters: Object.fromEntries(this.#counters),
    }
  }

  /** Bytes that were written to a connection and have not been sent. */
  backlogBytes(connection: ConnectionId): number {
    const link = this.#links.get(connection)
    return link === undefined ? 0 : link.outputBytes + link.stream.backlogBytes
  }

  /**
   * Whether all that was written to a connection can still arrive if the process ends now.
   * @param unreadBytes the peer is known to have read all but these last bytes.
   */
  isFlushed(connection: ConnectionId, unreadBytes = Number.POSITIVE_INFINITY): boolean {
    const link = this.#links.get(connection)
    if (link === undefined || this.backlogBytes(connection) > 0) return false

    const isLocal = link.stream.remoteAddress === link.stream.localAddress
    const windowBytes = isLocal ? LOCAL_WINDOW_BYTES : FIRST_WINDOW_BYTES
    const mayBeOvertaken = Math.min(link.bytesAfterPing, unreadBytes) > windowBytes
    return !mayBeOvertaken && Math.min(link.unconfirmedBytes, unreadBytes) <= RECEIVE_BUFFER_BYTES
  }

  // Opening and closing connections.

  #createLinkOwner(): LinkOwner {
    const { traffic, tap } = this.#options
    return {
      sent: traffic.sent,
      tap,
      open: (link) => {
        if (!link.live) return

        link.handleConnected()
        this.#pendingDials.remove(link)
        link.restartDeadline(this.#host.clock.now())
        this.#flush(link)
      },
      hear: (link) => {
        const now = this.#host.clock.now()
        this.#handlers.activity(link.connection, now)
        return now
      },
      read: (link, bytes, now) => {
        link.handleBytes(bytes, now)
        this.#readFairness.spend(link, bytes, 0)
        if (link.input !== 'reading' && link.unreadBytes > HELD_BYTES_MAX) this.#pause(link)
        this.#read(link, now)
        this.#account(link, now)
        this.#handlers.heard()
      },
      drain: (link) => {
        if (link.live) this.#flush(link)
      },
      measure: (link) => this.#confirmationRequests.send(link, this.#mailboxOf(link)),
      close: (link, reason, nobodyListens) => this.#lose(link, reason, nobodyListens),
    }
  }

  #accept(stream: Stream): StreamHandlers {
    const connection = -++this.#acceptedCount
    const link = this.#createLink(this.#linkOwner, connection)
    this.#streamCount++
    link.stream = stream
    const { remoteAddress } = stream
    const evicted = this.#handshakes.take(connection, remoteAddress)
    if (evicted !== undefined) this.#count('handshakes-limit')
    if (evicted === connection) {
      stream.destroy()
    } else if (this.#failures.isFlood(remoteAddress, this.#host.clock.now())) {
      this.#count('handshakes-flood')
      this.#handshakes.free(connection)
      stream.destroy()
    } else {
      if (evicted !== undefined) this.close(evicted)
      this.#add(link)
      this.#flush(link)
    }
    return link
  }

  #add(link: Link): void {
    link.live = true
    this.#links.set(link.connection, link)
    this.#time(link)
  }

  #remove(link: Link): void {
    link.live = false
    this.#links.delete(link.connection)
    this.#timed.delete(link)
    this.#pendingDials.remove(link)
    this.#handshakes.free(link.connection)
    const isFailedHandshake = link.direction === 'accepted' && link.setup !== 'ready'
    if (isFailedHandshake && this.#options.membership.isSealed) {
      this.#failures.add(link.stream.remoteAddress, this.#host.clock.now())
    }
    this.#unread.remove(link)
    link.stopReading()
    if (this.#stopped !== undefined && !this.#hasMailboxes()) this.#stopped()
  }

  #lose(link: Link, reason: string, nobodyListens: boolean): void {
    if (--this.#streamCount === 0) this.#allClosed?.()
    if (link.live && link.setup === 'ready' && link.direction === 'dialled')
      this.#readLastMessages(link)
    if (!link.live) return

    this.#remove(link)
    const isEarly = link.setup === 'handshaking'
    if (isEarly) this.#count('handshake-lost')
    const loss = { type: 'lost', reason: isEarly ? explain(reason) : reason } as const
    this.#handlers.link(link.connection, { ...loss, nobodyListens, isEarly })
  }

  /**
   * Our connection to a peer is lost, so harmony.ts may soon close the peer's connection with all
   * its unread messages. They cannot wait for later turns.
   */
  #readLastMessages({ uuid }: Link): void {
    for (const other of this.#links.values()) {
      const mayBeOfPeer = uuid === undefined ? !other.resumable : other.uuid === uuid
      if (mayBeOfPeer) this.#readFairness.liftTimeLimit(other, this.#host.clock.now())
    }
  }

  /**
   * Closes a link whose other side broke the protocol. During the handshake, ZMTP also tells it the
   * reason. If somebody on the way changed encrypted data, only the link is lost, and the contact
   * can continue.
   */
  #refuse(link: Link, error: WireError): void {
    const isKeyMismatch = error instanceof KeyMismatchError
    if (isKeyMismatch) this.#keyMismatchCount++
    this.#count(`refused: ${error.rule}`)
    this.#remove(link)
    const { message: reason, rule, code: errorCode } = error
    const { remoteAddress: address } = link.stream
    link.writeOutput()
    link.stream.end()
    this.#host.clock.defer(() => link.stream.destroy())

    const earlyCode = link.setup === 'ready' ? undefined : 'handshake-lost'
    const code = isRefusalOfList(reason) ? 'list-refused' : earlyCode
    const change =
      error instanceof TamperError
        ? ({ type: 'lost', reason } as const)
        : ({ type: 'refused', reason, rule, errorCode, code, isKeyMismatch, address } as const)
    this.#handlers.link(link.connection, change)
  }

  #time(link: Link): void {
    this.#timed.add(link)
    const at = Math.min(link.pollTimeout(), this.#pendingDials.pollTimeout())
    if (at >= this.#wakeAt) return
    this.#wakeAt = at
    this.#handlers.sooner()
  }

  #hasMailboxes(): boolean {
    for (const { writes, setup } of this.#links.values())
      if (writes && setup === 'ready') return true
    return false
  }

  #mailboxesClosed(lingerMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#host.clock.timer(() => this.#stopped?.())
      this.#stopped = () => {
        this.#stopped = undefined
        timer.set(Number.POSITIVE_INFINITY)
        resolve()
      }
      timer.set(this.#host.clock.now() + lingerMs)
      if (!this.#hasMailboxes()) this.#stopped()
    })
  }

  #count(reason: string): void {
    this.#counters.set(reason, (this.#counters.get(reason) ?? 0) + 1)
  }

  // Incoming messages.

  /**
   * Delivers messages until there are no more, the link is held or closed, or its share of the turn
   * is used up.
   * @param firstBatchCount by default two, because most reads have one message and need no check.
   */
  #read(link: Link, now: number, firstBatchCount = 2): void {
    const { clock } = this.#host
    const fairness = this.#readFairness
    let costMax = fairness.leftOf(link, now)
    let cost = 0
    let batchEndCost = firstBatchCount * MESSAGE_COST
    let batchAt = now

    while (link.input === 'reading' && !link.resting && link.live) {
      if (cost === batchEndCost) {
        const endedAt = clock.now()
        fairness.spend(link, 0, endedAt - batchAt)
        costMax = fairness.leftOf(link, endedAt)
        batchEndCost += Math.min(cost, BATCH_COST_MAX)
        batchAt = endedAt
      }

      if (cost >= costMax) {
        link.stream.pause()
        fairness.rest(link)
        break
      }

      const event = link.poll(now)
      if (event === undefined) break
      cost += MESSAGE_COST
      switch (event.type) {
        case 'ready':
        case 'pong':
        case 'roll-call':
        case 'roll':
        case 'passed':
        case 'closed':
          this.#handleEvent(link, event, now)
          break
        default:
          this.#handleMessage(link, event, now)
      }
    }

    if (cost > 0) fairness.spend(link, cost, clock.now() - batchAt)
    if (!link.live) return
    link.handleRead(now, this.#options.progressMs)
    if (link.outputBytes > 0 && !link.resting) this.#answer(link, now)
    // Its next messages take time too, and the answers must not wait for them.
    if (link.resting && link.spentMs > 0) this.#flushAll()

    if (link.input !== 'reading') return
    if (link.pollTimeout() !== Number.POSITIVE_INFINITY) this.#time(link)
    else this.#timed.delete(link)
  }

  /**
   * Writes the answers to what was read. If the peer may have exited during slow handlers, they
   * wait for a turn without new bytes, because an answer makes its kernel discard unsent data.
   */
  #answer(link: Link, now: number): void {
    if (link.spentMs === 0 || !this.#readFairness.isUntimed(link, now)) {
      this.#schedule(link)
      return
    }

    const { clock } = this.#host
    const { receivedBytes } = link
    const answer = (): void => {
      if (link.receivedBytes === receivedBytes) this.#schedule(link)
    }
    clock.defer(() => clock.defer(answer))
  }

  /**
   * Gives a resting link its next turn. Its bytes may take many turns without a new read, so each
   * turn counts as an arrival, for progress reports and for the deadline of the peer.
   */
  #wake(link: Link): void {
    const now = this.#host.clock.now()
    // The answers of its last turn have waited until now, when we know whether the peer has left.
    if (link.outputBytes > 0 && !this.#readFairness.isUntimed(link, now)) this.#flush(link)

    link.handleBytes(0, now)
    if (link.setup === 'ready') link.restartDeadline(now)
    this.#readOn(link, now)
  }

  /** Delivers what has already arrived, then reads from the stream again. */
  #readOn(link: Link, now: number): void {
    this.#read(link, now, 1)
    this.#account(link, now)
    this.#handlers.heard()
    const isFull = link.input !== 'reading' && link.unreadBytes > HELD_BYTES_MAX
    if (!isFull && !link.resting && link.live) link.stream.resume()
  }

  /**
   * Stops reading from the stream. Until we read again, silence does not mean that the peer is
   * late.
   */
  #pause(link: Link): void {
    link.stream.pause()
    this.#timed.delete(link)
  }

  #handleEvent(link: Link, event: LinkEvent, now: number): void {
    const { connection, stream } = link
    switch (event.type) {
      case 'ready': {
        link.handleReady()
        this.#handshakes.free(connection)
        const { uuid, sequence, agreement: contact, claim } = event
        link.uuid = uuid
        if (contact !== undefined) link.agree(contact)

        const { remoteAddress: address } = stream
        // Read the local address only for dialled connections, which need it. Node.js caches each
        // address that is read, which costs memory.
        const localAddress = link.direction === 'dialled' ? stream.localAddress : ''
        const answers = link.heartbeats
        const up = { type: 'up', uuid, address, answers, sequence, localAddress, contact } as const
        this.#handlers.link(connection, claim === undefined ? up : { claim, ...up })
        break
      }

      case 'pong': {
        link.readingSince = undefined
        // A PONG that answers no PING of ours confirms nothing.
        const ping = link.handlePong(event.number)
        if (ping === undefined) break
        // `now` is when the read began, and the PING may have been written after that.
        const roundTripMs = Math.max(0, now - ping.at)
        const { mark } = ping
        const incomingBytes = link.receivedBytes - ping.receivedBytes
        this.#handlers.link(connection, { type: 'measured', roundTripMs, mark, incomingBytes })
        // The confirmed bytes make room for more.
        if (link.live) this.#schedule(link)
        break
      }

      case 'roll-call':
      case 'roll':
        this.#handlers.roll(connection, event, now)
        break
      case 'passed':
        this.#count('frames-passed-over')
        break
      case 'closed':
        this.#refuse(link, event.error)
        break
    }
  }

  #handleMessage(link: Link, message: ZreMessage, now: number): void {
    const { connection, messageBytes: bytes } = link
    // Bytes that are still unread belong to another message.
    link.unreadSince = undefined
    const { type } = message
    if (type === 'hello') link.trust()
    else if (type === 'ping' || type === 'ping-ok') link.readingSince = undefined
    const { traffic, tap } = this.#options
    countMessage(traffic.received, type, bytes)
    tap?.({ direction: 'in', connection, message, bytes })
    this.#handlers.message(connection, message, now)
  }

  /**
   * Counts the unread bytes of a link. If all links together have too many, closes the worst one.
   */
  #account(link: Link, now: number): void {
    if (!link.live || !this.#unread.update(link, now)) return
    const worst = worstOf(link, this.#links.values(), now)
    const text = `${worst.countedBytes} bytes of unfinished messages, more than we have room for`
    this.#refuse(worst, new WireError('harmony.md 7.9', text))
  }

  // Outgoing messages.

  /**
   * Schedules one flush for all that a link queues in this turn. This batching is the largest
   * single speedup (docs/adr/0003).
   */
  #schedule(link: Link, state: 'scheduled' | 'requested' = 'scheduled'): void {
    if (!link.scheduleFlush(state)) return
    if (this.#dirty.length > 0) {
      this.#dirty.push(link)
      return
    }
    // push() would allocate room for 17 links, and most turns have one.
    this.#dirty = [link]
    this.#host.clock.gather(this.#flushAll, this.#dirtyBytes)
  }

  readonly #flushAll = () => {
    const links = this.#dirty
    this.#dirty = NO_LINKS
    for (const link of links) this.#flush(link)
  }

  readonly #dirtyBytes = () => {
    let bytes = 0
    for (const { outputBytes } of this.#dirty) bytes += outputBytes
    return bytes
  }

  /** Writes the queue of the link, and then its mailbox, as long as the stream has room. */
  #flush(link: Link): void {
    link.handleFlush()
    if (!link.live || link.output === 'ended') return
    const { connection } = link
    const mailbox = this.#mailboxOf(link)
    let more = true
    this.#write(link, mailbox)
    let capacityBytes = this.#capacityOf(link)
    while (more && capacityBytes > 0) {
      more = mailbox !== undefined && fill(link, mailbox, capacityBytes)
      if (link.outputBytes === 0) break
      this.#write(link, mailbox)
      capacityBytes = this.#capacityOf(link)
    }
    // While there is room, the mailbox gives its messages to the link directly.
    if (capacityBytes <= 0) mailbox?.detach()
    else mailbox?.attach(link)
    if (link.output === 'draining' && !more) link.end()
    this.#handlers.written(connection)
  }

  /**
   * Passes the queue of a link to its stream. After many bytes, it also asks the peer what it has
   * read, to free kept messages.
   */
  #write(link: Link, mailbox: Mailbox | undefined): void {
    const requests = this.#confirmationRequests
    if (link.asks || requests.isDue(link, this.#links.size)) requests.send(link, mailbox)
    link.asks = false
    link.writeOutput()
  }

  /** How many bytes may be written now. Fewer if the stream or the peer is slow. */
  #capacityOf({ stream, keptBytes }: Link): number {
    const { backlogBytesMax, keptBytesMax } = this.#options
    return Math.min(backlogBytesMax - stream.backlogBytes, keptBytesMax - keptBytes)
  }

  #mailboxOf(link: Link): Mailbox | undefined {
    if (!link.writes || !link.ready) return undefined
    const mailbox = this.#handlers.mailbox(link.connection)
    if (mailbox !== undefined && !link.hasMailbox) this.#begin(link, mailbox)
    return mailbox
  }

  /**
   * Writes the mailbox of a peer over this link from now on. Messages that the peer has not
   * confirmed are written again first.
   */
  #begin(link: Link, mailbox: Mailbox): void {
    link.handleMailbox()
    mailbox.path = link
    if (!link.resumable) return
    link.keep()
    const { kept } = mailbox
    mailbox.kept = link
    if (kept === undefined) {
      link.confirmed = 0
      return
    }
    // A contact keeps its token, no matter which side dialled the connection that continues it. But
    // if our HELLO has not arrived, the other side does not know that token, and gets the HELLO
    // over this connection.
    if (link.confirmed > 0) link.token = kept.token
    mailbox.confirmCount(link.confirmed, link.repeat(kept, link.confirmed))
  }
}

/**
 * Moves messages from a mailbox to its link until the link has queued `bytes`.
 * @returns whether the mailbox may have more.
 */
function fill(link: Link, mailbox: Mailbox, bytes: number): boolean {
  do {
    const command = mailbox.poll()
    if (command === undefined) return false
    link.send(command, mailbox.sequence)
    if (mailbox.isPingDue) link.measure()
  } while (link.outputBytes < bytes)
  return true
}

/**
 * libzmq closes the connection without a reason when it does not accept our greeting (zmtp.md 2.4).
 */
function explain(reason: string): string {
  return `${reason} before the handshake was done: it may not be a ZRE node, or it may want another security mechanism`
}
