// The TCP connections of a node. Peers dial our inboxes, and we dial theirs to write our mailboxes.
// The peer machine (harmony.ts) decides which peers to dial, which connections to hold and which to
// close, and the mesh does it.
//
// Several rules here follow from one fact about TCP. When a process exits, its kernel goes on
// sending what the process has written. But if any data arrives for the closed socket, even a PONG,
// the kernel resets the connection and discards what it has not sent yet. So our answers can
// destroy the last messages of a peer that has exited, and its answers can destroy ours.
// Spec: harmony.md 2, zmtp.md.

import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { KeyMismatchError, TamperError, WireError } from '../../../protocol/base/errors.ts'
import { FairSlots } from '../../../protocol/base/fair-slots.ts'
import type { ConnectionChange, Continuation } from '../../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type { Mailbox } from '../../../protocol/peers/peer/mailbox.ts'
import type { OpenRow } from '../../../protocol/peers/sending/open-row.ts'
import type { PeerCommand } from '../../../protocol/zmtp/zmtp.ts'
import type { ZreMessage } from '../../../protocol/zre/zre.ts'
import { CLOSED_BY_PEER } from '../../host/close-reasons.ts'
import type { Host, Stream, StreamHandlers, StreamServer } from '../../host/host.ts'
import { isRefusalOfList } from '../security/gate.ts'
import { ConfirmationRequests } from './confirmation-requests.ts'
import { HandshakeFailures } from './handshake-failures.ts'
import { InboxPorts, type PortRange } from './inbox-ports.ts'
import type {
  ConnectionEvent,
  ConnectionOptions,
  ConnectionOwner,
  CreateConnection,
  MeshConnection,
  SessionWith,
} from './mesh-connection.ts'
import { PendingDials } from './pending-dials.ts'
import { ReadFairness } from './read-fairness.ts'
import { countMessage } from './traffic-counters.ts'
import { UnreadMemory, worstOf } from './unread-memory.ts'
import { zmtpConnections } from './zmtp-mesh-connection.ts'

/** The identity of the node, and the limits for what others can make it store. */
export interface MeshOptions extends ConnectionOptions {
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
  readonly resendBytesMax: number
  /**
   * The longest time for which we receive data without sending a progress report back. Capped at a
   * second (zmtp.md 8.7).
   */
  readonly progressMs: number
}

type Content = Extract<ZreMessage, { readonly type: 'whisper' | 'shout' }>

/**
 * The callbacks of the mesh. Commands such as dial(), write() and close() call only `mailbox`,
 * `checkTime`, `sessionWith`, `written` and `rearmTimer` before they return, so the peer machine
 * can give them safely. Events of streams and handleTimeout() call the others too.
 */
export interface MeshHandlers {
  changed(id: ConnectionId, change: ConnectionChange): void
  /**
   * Bytes arrived. The calls for the messages in them follow with the same `now`, and then
   * batchRead().
   * @param isUnfinished whether the bytes continue something longer than a PING.
   */
  activity(id: ConnectionId, now: number, isUnfinished: boolean): void
  message(id: ConnectionId, message: ZreMessage, now: number): void
  /** Whether the last message was a whisper or shout after which nextInRow() may be called. */
  expectsRow(): boolean
  /** Like message(), for one that differs from `first` only in its content and its sequence. */
  nextInRow(first: Content, frame: Uint8Array): void
  /** The row that the program is sending. mailbox() closes it. */
  readonly row: Pick<OpenRow, 'isOpen' | 'encodedBytes' | 'close'>
  peerCommand(id: ConnectionId, command: PeerCommand, now: number): void
  /** A batch of reading has ended. A held or throttled connection may have more messages. */
  batchRead(): void
  /** @returns the messages to write over a connection. */
  mailbox(id: ConnectionId): Mailbox | undefined
  /** @returns what a node has to prove to continue its session over a new connection. */
  readonly sessionWith: SessionWith
  /** The mesh is about to write. If the process has not run for long, this calls withhold(). */
  checkTime(): void
  /** The mesh has written as much as the connection accepts for now. */
  written(id: ConnectionId): void
  /** pollTimeout() is now earlier than before. */
  rearmTimer(): void
}

/**
 * If a timer fires this late, the process was not running, and bytes that arrived in time may still
 * be unread.
 */
export const LATE_MS = 1_000
/** No PING of ZMTP is longer, even if it is sealed. */
const PING_BYTES_MAX = 64
/** A held connection is read until this many bytes are buffered, so that we notice if it closes. */
const HELD_BYTES_MAX = 16_384
/**
 * The overhead, in bytes, that each message adds to its connection's read cost for the current
 * turn.
 */
const MESSAGE_COST = 512
/**
 * A read checks the time after batches of messages, which double up to this cost. Reading the clock
 * for each message would slow down small ones.
 */
const BATCH_COST_MAX = 16 * MESSAGE_COST
/**
 * The default TCP receive buffer of Linux. Data beyond it stays in our kernel until the peer reads,
 * and is lost if a PONG arrives after our process has exited.
 */
const RECEIVE_BUFFER_BYTES = 131_072
/** TCP sends ten segments before it waits for the other side (RFC 6928). */
const FIRST_WINDOW_BYTES = 14_600
/** On one machine, Linux passes this much to a receiver that does not read. */
const LOCAL_WINDOW_BYTES = 65_000
/** All meshes with nothing to write share this list, which never changes. */
const NO_CONNECTIONS: MeshConnection[] = []

/** All connections of one node, by their `ConnectionId`. */
export class Mesh {
  readonly #host: Host
  readonly #options: MeshOptions
  readonly #handlers: MeshHandlers
  readonly #createConnection: CreateConnection
  readonly #connectionOwner: ConnectionOwner
  readonly #connections = new Map<ConnectionId, MeshConnection>()
  /**
   * Connections with a deadline: for the handshake, or for the next bytes that the peer promised.
   */
  readonly #timed = new Set<MeshConnection>()
  readonly #pendingDials: PendingDials<MeshConnection>
  readonly #counters = new Map<string, number>()
  #keyMismatchCount = 0
  readonly #handshakes: FairSlots<ConnectionId>
  readonly #failures = new HandshakeFailures()
  readonly #readFairness: ReadFairness<MeshConnection>
  readonly #unread: UnreadMemory
  /** Inboxes, by their address. */
  readonly #servers = new Map<string, StreamServer>()
  readonly #ports = new InboxPorts()
  readonly #confirmationRequests: ConfirmationRequests
  #acceptedCount = 0
  #wakeAt = Number.POSITIVE_INFINITY
  /** Connections that wait for the next write. */
  #dirty = NO_CONNECTIONS
  /** Ends the lingering of stop(). */
  #stopped: (() => void) | undefined
  /** Streams that have not reported their close, including those that we closed. */
  #streamCount = 0
  #allClosed: (() => void) | undefined

  /** @param createConnection decides how messages are carried; default: as ZMTP. */
  constructor(
    host: Host,
    options: MeshOptions,
    handlers: MeshHandlers,
    createConnection: CreateConnection = zmtpConnections(host, options, handlers.sessionWith),
  ) {
    this.#host = host
    this.#options = options
    this.#handlers = handlers
    this.#createConnection = createConnection
    this.#pendingDials = new PendingDials(options.zmtp.handshakeTimeoutMs)
    this.#handshakes = new FairSlots(options.handshakesMax)
    this.#unread = new UnreadMemory(options.unreadBytesMax)
    this.#confirmationRequests = new ConfirmationRequests(host, options.resendBytesMax)
    this.#readFairness = new ReadFairness(host.clock, (connections) => {
      for (const connection of connections) if (connection.live) this.#wake(connection)
    })
    this.#connectionOwner = this.#createConnectionOwner()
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
    for (const connection of [...this.#connections.values()]) {
      if (connection.stream.localAddress === address) connection.stream.destroy()
    }
  }

  /**
   * Dials a peer's inbox.
   * @param continues the session to continue over this connection.
   */
  dial(id: ConnectionId, endpoint: string, continues?: Continuation): void {
    const to = parseEndpoint(endpoint)
    if (to === undefined) {
      const reason = `${endpoint} is not an endpoint like tcp://192.168.1.7:49152`
      this.#host.clock.defer(() => this.#handlers.changed(id, { type: 'refused', reason }))
      return
    }
    const connection = this.#createConnection(this.#connectionOwner, id, { endpoint, continues })
    this.#streamCount++
    connection.stream = this.#host.streams.connect({ address: to.host, port: to.port }, connection)
    this.#pendingDials.add(connection, this.#host.clock.now())
    this.#add(connection)
  }

  /**
   * Writes the mailbox of a connection soon, together with everything that is queued until then.
   */
  write(id: ConnectionId): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    // A second request within one event loop turn means that the mailbox has many bytes, so flush
    // at once.
    if (connection.flush === 'requested') this.#flush(connection)
    else this.#schedule(connection, 'requested')
  }

  /** Writes all mailboxes now, because the process ends. */
  flush(): void {
    for (const connection of [...this.#connections.values()]) this.#flush(connection)
  }

  /**
   * Stops writing to the connections that have messages left from before a long block, because the
   * peers may have closed them (harmony.md 4.18). Call endWithholding() soon.
   */
  withhold(): void {
    for (const connection of this.#connections.values()) {
      const mailbox = connection.hasMailbox ? this.#mailboxOf(connection) : undefined
      if (mailbox === undefined) continue
      const isUnwritten = mailbox.unconfirmed > 0 && connection.outputBytes > 0
      if (!isUnwritten && mailbox.waiting.messages === 0) continue
      mailbox.detach()
      connection.withhold()
    }
  }

  /**
   * @param how `replace` closes these connections, so that the messages leave over the next ones.
   *   `write` is for a node that has no time for that.
   */
  endWithholding(how: 'replace' | 'write'): void {
    for (const connection of this.#connections.values()) {
      if (connection.output !== 'withheld') continue
      if (how === 'replace') connection.abandon()
      else {
        connection.endWithholding()
        this.#schedule(connection)
      }
    }
  }

  /**
   * Asks the other side with a ZMTP PING what it has read, if it supports PING. The PING is sent
   * with this turn's messages.
   */
  requestZmtpPing(id: ConnectionId): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    connection.needsPing = true
    this.#schedule(connection)
  }

  /**
   * A command about heartbeats is dropped if the other side does not read, because a later one
   * replaces it.
   */
  peerCommand(id: ConnectionId, command: PeerCommand): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    const backlogBytes = connection.stream.backlogBytes + connection.outputBytes
    if (command.type !== 'stopping' && backlogBytes > this.#options.backlogBytesMax) return
    connection.sendPeerCommand(command)
    this.#schedule(connection)
  }

  /** Writes the mailbox of a peer over the connection that the peer dialled. */
  share(id: ConnectionId): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    connection.writes = true
    this.#schedule(connection)
  }

  /**
   * Delivers no more messages of a connection until resume(), so that its peer soon has to wait.
   */
  hold(id: ConnectionId): void {
    this.#connections.get(id)?.hold()
  }

  /** Delivers messages again, but not before the caller has returned. */
  resume(id: ConnectionId): void {
    const connection = this.#connections.get(id)
    if (connection === undefined || connection.input === 'reading') return
    // A peer that continues an earlier session is known without a HELLO (harmony.md 5.7).
    connection.trust()
    connection.beginResuming()
    this.#host.clock.defer(() => {
      // It may have been closed or held again meanwhile.
      if (!connection.live || connection.input !== 'resuming') return
      connection.finishResuming()
      const now = this.#host.clock.now()
      connection.restartDeadline(now)
      this.#readOn(connection, now)
    })
  }

  /** Closes a connection at once, without a call to the handlers. */
  close(id: ConnectionId): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#remove(connection)
    connection.stream.destroy()
  }

  handleTimeout(now: number): void {
    if (now < this.#wakeAt) return
    const isLate = now - this.#wakeAt > LATE_MS
    if (isLate) this.#pendingDials.restartDeadlines(now)
    for (const connection of this.#pendingDials.late(now)) {
      this.#remove(connection)
      connection.stream.destroy()
      this.#handlers.changed(connection.id, { type: 'lost', reason: 'its machine does not answer' })
    }
    this.#wakeAt = this.#pendingDials.pollTimeout()
    for (const connection of [...this.#timed]) {
      if (isLate) connection.restartDeadline(now)
      connection.handleTimeout(now)
      this.#read(connection, now)
      if (this.#timed.has(connection))
        this.#wakeAt = Math.min(this.#wakeAt, connection.pollTimeout())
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
    for (const connection of this.#connections.values()) {
      if (!connection.writes) continue
      if (connection.setup !== 'ready') {
        this.close(connection.id)
        continue
      }
      // Messages that do not fit into the stream yet stay in the mailbox until there is room, so
      // that they use no extra memory.
      connection.beginDraining()
      this.#flush(connection)
    }
    await this.#mailboxesClosed(lingerMs)
    for (const connection of [...this.#connections.values()]) {
      this.#remove(connection)
      connection.stream.destroy()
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
      connections: this.#connections.size,
      keyMismatchCount: this.#keyMismatchCount,
      counters: Object.fromEntries(this.#counters),
    }
  }

  /** Bytes that were written to a connection and have not been sent. */
  backlogBytes(id: ConnectionId): number {
    const connection = this.#connections.get(id)
    return connection === undefined ? 0 : connection.outputBytes + connection.stream.backlogBytes
  }

  /**
   * Whether all that was written to a connection can still arrive if the process ends now.
   * @param unreadBytes the peer is known to have read all but these last bytes.
   */
  isFlushed(id: ConnectionId, unreadBytes = Number.POSITIVE_INFINITY): boolean {
    const connection = this.#connections.get(id)
    if (connection === undefined || this.backlogBytes(id) > 0) return false

    // The first window of data after an unanswered PING leaves together with it. Any more data may
    // still be in our kernel when the PONG arrives and resets the connection.
    const isLocal = connection.stream.remoteAddress === connection.stream.localAddress
    const windowBytes = isLocal ? LOCAL_WINDOW_BYTES : FIRST_WINDOW_BYTES
    const mayBeOvertaken = Math.min(connection.bytesSinceOldestPing, unreadBytes) > windowBytes
    return (
      !mayBeOvertaken && Math.min(connection.unconfirmedBytes, unreadBytes) <= RECEIVE_BUFFER_BYTES
    )
  }

  // Opening and closing connections.

  #createConnectionOwner(): ConnectionOwner {
    const { traffic, tap } = this.#options
    return {
      sent: traffic.sent,
      tap,
      open: (connection) => {
        if (!connection.live) return

        connection.handleConnected()
        this.#pendingDials.remove(connection)
        connection.restartDeadline(this.#host.clock.now())
        this.#flush(connection)
      },
      hear: (connection) => {
        const now = this.#host.clock.now()
        const isUnfinished =
          connection.unreadSince !== undefined && connection.unreadBytes > PING_BYTES_MAX
        this.#handlers.activity(connection.id, now, isUnfinished)
        return now
      },
      read: (connection, bytes, now) => {
        connection.handleBytes(bytes, now)
        this.#readFairness.spend(connection, bytes, 0)
        if (connection.input !== 'reading' && connection.unreadBytes > HELD_BYTES_MAX)
          this.#pause(connection)
        this.#read(connection, now)
        this.#account(connection, now)
        this.#handlers.batchRead()
      },
      drain: (connection) => {
        if (connection.live) this.#flush(connection)
      },
      ping: (connection) =>
        this.#confirmationRequests.send(connection, this.#mailboxOf(connection)),
      close: (connection, reason, nobodyListens) => this.#lose(connection, reason, nobodyListens),
    }
  }

  #accept(stream: Stream): StreamHandlers {
    const id = -++this.#acceptedCount
    const connection = this.#createConnection(this.#connectionOwner, id)
    this.#streamCount++
    connection.stream = stream
    const { remoteAddress } = stream
    const evicted = this.#handshakes.take(id, remoteAddress)
    if (evicted !== undefined) this.#count('handshakes-limit')
    if (evicted === id) {
      stream.destroy()
    } else if (this.#failures.isFlood(remoteAddress, this.#host.clock.now())) {
      this.#count('handshakes-flood')
      this.#handshakes.free(id)
      stream.destroy()
    } else {
      if (evicted !== undefined) this.close(evicted)
      this.#add(connection)
      this.#flush(connection)
    }
    return connection
  }

  #add(connection: MeshConnection): void {
    connection.live = true
    this.#connections.set(connection.id, connection)
    this.#time(connection)
  }

  #remove(connection: MeshConnection): void {
    connection.live = false
    this.#connections.delete(connection.id)
    this.#timed.delete(connection)
    this.#pendingDials.remove(connection)
    this.#handshakes.free(connection.id)
    const isFailedHandshake = connection.direction === 'accepted' && connection.setup !== 'ready'
    if (isFailedHandshake && this.#options.membership.isSealed) {
      this.#failures.add(connection.stream.remoteAddress, this.#host.clock.now())
    }
    this.#unread.remove(connection)
    connection.stopReading()
    if (this.#stopped !== undefined && !this.#hasMailboxes()) this.#stopped()
  }

  #lose(connection: MeshConnection, reason: string, nobodyListens: boolean): void {
    if (--this.#streamCount === 0) this.#allClosed?.()
    if (connection.live && connection.setup === 'ready' && connection.direction === 'dialled')
      this.#readLastMessages(connection)
    if (!connection.live) return

    this.#remove(connection)
    const isEarly = connection.setup === 'handshaking'
    if (isEarly) this.#count('handshake-lost')
    const loss = { type: 'lost', reason: isEarly ? explain(reason) : reason } as const
    const isClosed = reason === CLOSED_BY_PEER
    this.#handlers.changed(connection.id, { ...loss, nobodyListens, isClosed, isEarly })
  }

  /**
   * Our outbound connection to a peer is lost, so the peer machine may soon close the inbound one
   * too, with all its unread messages. This lifts the time limit for reading that connection, so
   * that the peer's last messages are delivered first.
   */
  #readLastMessages({ uuid }: MeshConnection): void {
    for (const other of this.#connections.values()) {
      const mayBeOfPeer = uuid === undefined ? !other.resumable : other.uuid === uuid
      if (mayBeOfPeer) this.#readFairness.liftTimeLimit(other, this.#host.clock.now())
    }
  }

  /**
   * Closes a connection whose other side broke the protocol. During the handshake, ZMTP also tells
   * it the reason. If somebody on the way changed encrypted data, only the connection is lost, and
   * the session can continue.
   */
  #refuse(connection: MeshConnection, error: WireError): void {
    const isKeyMismatch = error instanceof KeyMismatchError
    if (isKeyMismatch) this.#keyMismatchCount++
    this.#count(`refused: ${error.rule}`)
    this.#remove(connection)
    const { message: reason, rule, code: errorCode } = error
    const { remoteAddress: address } = connection.stream
    connection.writeOutput()
    connection.stream.end()
    this.#host.clock.defer(() => connection.stream.destroy())

    const earlyCode = connection.setup === 'ready' ? undefined : 'handshake-lost'
    const code = isRefusalOfList(reason) ? 'list-refused' : earlyCode
    const change =
      error instanceof TamperError
        ? ({ type: 'lost', reason } as const)
        : ({ type: 'refused', reason, rule, errorCode, code, isKeyMismatch, address } as const)
    this.#handlers.changed(connection.id, change)
  }

  #time(connection: MeshConnection): void {
    this.#timed.add(connection)
    const at = Math.min(connection.pollTimeout(), this.#pendingDials.pollTimeout())
    if (at >= this.#wakeAt) return
    this.#wakeAt = at
    this.#handlers.rearmTimer()
  }

  #hasMailboxes(): boolean {
    for (const { writes, setup } of this.#connections.values())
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
   * Delivers messages until there are no more, the connection is held or closed, or its share of
   * the turn is used up.
   * @param firstBatchCount by default two, because most reads have one message and need no check.
   */
  #read(connection: MeshConnection, now: number, firstBatchCount = 2): void {
    const { clock } = this.#host
    const { row } = this.#handlers
    const fairness = this.#readFairness
    let costMax = fairness.leftOf(connection, now)
    let cost = 0
    let batchEndCost = firstBatchCount * MESSAGE_COST
    let batchAt = now
    let last: Content | undefined

    while (connection.input === 'reading' && !connection.isThrottled && connection.live) {
      if (cost === batchEndCost) {
        const endedAt = clock.now()
        fairness.spend(connection, 0, endedAt - batchAt)
        costMax = fairness.leftOf(connection, endedAt)
        batchEndCost += Math.min(cost, BATCH_COST_MAX)
        batchAt = endedAt
      }

      if (cost >= costMax) {
        connection.stream.pause()
        fairness.throttle(connection)
        break
      }

      // Most reads have one message, so only a second one makes a row likely.
      if (last !== undefined && cost > MESSAGE_COST) {
        const countMax = (Math.min(batchEndCost, costMax) - cost) / MESSAGE_COST
        const count = this.#readRow(connection, last, countMax)
        cost += count * MESSAGE_COST
        if (count >= countMax) continue
        last = undefined
        if (count > 0) continue
      }

      // The answer to a PING must not overtake what the program has sent.
      if (row.isOpen) row.close()
      const event = connection.poll(now)
      if (event === undefined) break
      cost += MESSAGE_COST
      last = event.type === 'whisper' || event.type === 'shout' ? event : undefined
      switch (event.type) {
        case 'ready':
        case 'pong':
        case 'stopping':
        case 'heartbeat-list-request':
        case 'heartbeat-list':
        case 'passed':
        case 'closed':
          this.#handleEvent(connection, event, now)
          break
        default:
          this.#handleMessage(connection, event, now)
      }
    }

    if (cost > 0) fairness.spend(connection, cost, clock.now() - batchAt)
    if (!connection.live) return
    connection.handleRead(now, this.#options.progressMs)
    if (connection.outputBytes > 0 && !connection.isThrottled) this.#sendReplies(connection, now)
    // The handlers for this connection are slow, and it has more messages for the next turn. Write
    // the output of all connections now, so that no reply waits for that batch too.
    if (connection.isThrottled && connection.spentMs > 0) this.#flushAll()

    if (connection.input !== 'reading') return
    if (connection.pollTimeout() !== Number.POSITIVE_INFINITY) this.#time(connection)
    else this.#timed.delete(connection)
  }

  /**
   * Schedules our replies to what was read, such as PONGs. While slow message handlers ran here,
   * the peer's process may have exited with its last messages still in its kernel, and a reply
   * would destroy them (see the top of this file). In that case the replies wait for a turn of the
   * event loop in which no more bytes arrive.
   */
  #sendReplies(connection: MeshConnection, now: number): void {
    if (connection.spentMs === 0 || !this.#readFairness.isUntimed(connection, now)) {
      this.#schedule(connection)
      return
    }

    const { clock } = this.#host
    const { receivedBytes } = connection
    const answer = (): void => {
      if (connection.receivedBytes === receivedBytes) this.#schedule(connection)
    }
    clock.defer(() => clock.defer(answer))
  }

  /**
   * Gives a throttled connection its next turn. Its buffered data can last for many turns without a
   * read from the socket. So each turn counts as if data had just arrived: we keep sending progress
   * reports, and the peer does not time out.
   */
  #wake(connection: MeshConnection): void {
    const now = this.#host.clock.now()
    // Send the replies that were held back in its last turn, unless the peer seems to have exited
    // (see #sendReplies()).
    if (connection.outputBytes > 0 && !this.#readFairness.isUntimed(connection, now))
      this.#flush(connection)

    connection.handleBytes(0, now)
    if (connection.setup === 'ready') connection.restartDeadline(now)
    this.#readOn(connection, now)
  }

  /** Delivers what has already arrived, then reads from the stream again. */
  #readOn(connection: MeshConnection, now: number): void {
    this.#read(connection, now, 1)
    this.#account(connection, now)
    this.#handlers.batchRead()
    const isFull = connection.input !== 'reading' && connection.unreadBytes > HELD_BYTES_MAX
    if (!isFull && !connection.isThrottled && connection.live) connection.stream.resume()
  }

  /**
   * Stops reading from the stream. Until we read again, silence does not mean that the peer is
   * late.
   */
  #pause(connection: MeshConnection): void {
    connection.stream.pause()
    this.#timed.delete(connection)
  }

  #handleEvent(connection: MeshConnection, event: ConnectionEvent, now: number): void {
    const { id, stream } = connection
    switch (event.type) {
      case 'ready': {
        connection.handleReady()
        this.#handshakes.free(id)
        const { uuid, agreement: session, claim } = event
        connection.uuid = uuid
        if (session !== undefined) connection.agree(session)

        const { remoteAddress: address } = stream
        // Read the local address only for dialled connections, which need it. Node.js caches each
        // address that is read, which costs memory.
        const localAddress = connection.direction === 'dialled' ? stream.localAddress : ''
        const answers = connection.heartbeats
        const up = {
          type: 'up',
          uuid,
          address,
          answers,
          localAddress,
          session,
        } as const
        this.#handlers.changed(id, claim === undefined ? up : { claim, ...up })
        break
      }

      case 'pong': {
        connection.readingSince = undefined
        // A PONG that answers no PING of ours confirms nothing.
        const ping = connection.handlePong(event.number)
        if (ping === undefined) break
        // `now` is when the read began, and the PING may have been written after that.
        const roundTripMs = Math.max(0, now - ping.at)
        const { mark } = ping
        const incomingBytes = connection.receivedBytes - ping.receivedBytes
        this.#handlers.changed(id, { type: 'pong', roundTripMs, mark, incomingBytes })
        // The confirmed bytes make room for more.
        if (connection.live) this.#schedule(connection)
        break
      }

      case 'stopping':
      case 'heartbeat-list-request':
      case 'heartbeat-list':
        this.#handlers.peerCommand(id, event, now)
        break
      case 'passed':
        this.#count('frames-passed-over')
        break
      case 'closed':
        this.#refuse(connection, event.error)
        break
    }
  }

  /** @returns how many further messages of the row of `first` were delivered. */
  #readRow(connection: MeshConnection, first: Content, countMax: number): number {
    const { traffic, tap } = this.#options
    const handlers = this.#handlers
    const received = traffic.received[first.type]
    let count = 0
    for (; count < countMax && tap === undefined && handlers.expectsRow(); count++) {
      const frame = connection.pollRow()
      if (frame === undefined) break
      received.messages++
      received.bytes += connection.messageBytes
      handlers.nextInRow(first, frame)
    }
    return count
  }

  #handleMessage(connection: MeshConnection, message: ZreMessage, now: number): void {
    const { id, messageBytes: bytes } = connection
    // Bytes that are still unread belong to another message.
    connection.unreadSince = undefined
    const { type } = message
    if (type === 'hello') connection.trust()
    else if (type === 'ping' || type === 'ping-ok') connection.readingSince = undefined
    const { traffic, tap } = this.#options
    countMessage(traffic.received, message, bytes)
    tap?.({ direction: 'in', connection: id, message, bytes })
    this.#handlers.message(id, message, now)
  }

  /**
   * Counts the unread bytes of a connection. If all connections together have too many, closes the
   * worst one.
   */
  #account(connection: MeshConnection, now: number): void {
    if (!connection.live || !this.#unread.update(connection, now)) return
    const worst = worstOf(connection, this.#connections.values(), now)
    const text = `${worst.countedBytes} bytes of unfinished messages, more than we have room for`
    this.#refuse(worst, new WireError('harmony.md 7.9', text))
  }

  // Outgoing messages.

  /**
   * Schedules one flush for all that a connection queues in this turn. This batching is the largest
   * single speedup (docs/adr/0003).
   */
  #schedule(connection: MeshConnection, state: 'scheduled' | 'requested' = 'scheduled'): void {
    if (!connection.scheduleFlush(state)) return
    if (this.#dirty.length > 0) {
      this.#dirty.push(connection)
      return
    }
    // push() would allocate room for 17 connections, and most turns have one.
    this.#dirty = [connection]
    this.#host.clock.gather(this.#flushAll, this.#dirtyBytes)
  }

  readonly #flushAll = () => {
    const connections = this.#dirty
    this.#dirty = NO_CONNECTIONS
    for (const connection of connections) this.#flush(connection)
  }

  readonly #dirtyBytes = () => {
    const { row } = this.#handlers
    let bytes = row.isOpen ? row.encodedBytes : 0
    for (const { outputBytes } of this.#dirty) bytes += outputBytes
    return bytes
  }

  /** Writes the queue of the connection, and then its mailbox, as long as the stream has room. */
  #flush(connection: MeshConnection): void {
    connection.handleFlush()
    if (!connection.live) return
    this.#handlers.checkTime()
    if (connection.output === 'ended' || connection.output === 'withheld') return

    const { id } = connection
    const mailbox = this.#mailboxOf(connection)
    let more = true
    this.#write(connection, mailbox)
    let capacityBytes = this.#capacityOf(connection)
    while (more && capacityBytes > 0) {
      more = mailbox !== undefined && fill(connection, mailbox, capacityBytes)
      if (connection.outputBytes === 0) break
      this.#write(connection, mailbox)
      capacityBytes = this.#capacityOf(connection)
    }
    // While there is room, the mailbox gives its messages to the connection directly.
    if (capacityBytes <= 0) mailbox?.detach()
    else mailbox?.attach(connection)
    if (connection.output === 'draining' && !more) connection.end()
    this.#handlers.written(id)
  }

  /**
   * Passes the queue of a connection to its stream. After many bytes, it also asks the peer what it
   * has read, to free kept messages.
   */
  #write(connection: MeshConnection, mailbox: Mailbox | undefined): void {
    const requests = this.#confirmationRequests
    if (connection.needsPing || requests.isDue(connection, this.#connections.size))
      requests.send(connection, mailbox)
    connection.needsPing = false
    connection.writeOutput()
  }

  /** How many bytes may be written now. Fewer if the stream or the peer is slow. */
  #capacityOf({ stream, resendBytes }: MeshConnection): number {
    const { backlogBytesMax, resendBytesMax } = this.#options
    return Math.min(backlogBytesMax - stream.backlogBytes, resendBytesMax - resendBytes)
  }

  #mailboxOf(connection: MeshConnection): Mailbox | undefined {
    if (!connection.writes || !connection.ready) return undefined
    const mailbox = this.#handlers.mailbox(connection.id)
    if (mailbox !== undefined && !connection.hasMailbox) this.#begin(connection, mailbox)
    return mailbox
  }

  /**
   * Writes the mailbox of a peer over this connection from now on. Messages that the peer has not
   * confirmed are written again first.
   */
  #begin(connection: MeshConnection, mailbox: Mailbox): void {
    connection.handleMailbox()
    mailbox.path = connection
    if (!connection.resumable) return
    connection.startResendBuffer()
    const { resendable } = mailbox
    mailbox.resendable = connection
    if (resendable === undefined) {
      connection.confirmed = 0
      return
    }
    // A session keeps its token, no matter which side dialled the connection that continues it. But
    // if our HELLO has not arrived, the other side does not know that token, and gets the HELLO
    // over this connection.
    if (connection.confirmed > 0) connection.token = resendable.token
    mailbox.confirmCount(connection.confirmed, connection.resend(resendable, connection.confirmed))
  }
}

/**
 * Moves messages from a mailbox to its connection until the connection has queued `bytes`.
 * @returns whether the mailbox may have more.
 */
function fill(connection: MeshConnection, mailbox: Mailbox, bytes: number): boolean {
  do {
    const command = mailbox.poll()
    if (command === undefined) return false
    connection.send(command, mailbox.sequence)
    if (command.isTimed || mailbox.isPingDue) connection.ping()
  } while (connection.outputBytes < bytes)
  return true
}

/**
 * libzmq closes the connection without a reason when it does not accept our greeting (zmtp.md 2.4).
 */
function explain(reason: string): string {
  return `${reason} before the handshake was done: it may not be a ZRE node, or it may want another security mechanism`
}
