// One TCP connection of a mesh. MeshConnection holds the state that mesh.ts keeps for it, and a
// subclass carries the messages: ZmtpMeshConnection as bytes, and the simulator's
// SimulatedMeshConnection as objects. This uses inheritance instead of a second object per
// connection, because creating that object takes 7 % of the time when many nodes come and go.

import { isLoopback } from '../../../protocol/base/addresses.ts'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { WireError } from '../../../protocol/base/errors.ts'
import type { Claim } from '../../../protocol/devices/device.ts'
import type { Continuation } from '../../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import type {
  Mailbox,
  NetworkPath,
  ResendableMessages,
  Wire,
} from '../../../protocol/peers/peer/mailbox.ts'
import type { SessionOffer } from '../../../protocol/peers/peer/session-resumption.ts'
import type { Mark } from '../../../protocol/peers/peer/written-messages.ts'
import type {
  Agreement,
  KnownSession,
  SessionToken,
} from '../../../protocol/zmtp/session-mechanism.ts'
import type { PeerCommand, ZmtpLimits } from '../../../protocol/zmtp/zmtp.ts'
import { HELLO_BYTES_MAX, type ZreCommand, type ZreMessage } from '../../../protocol/zre/zre.ts'
import type { Stream, StreamHandlers } from '../../host/host.ts'
import type { Membership } from '../security/membership.ts'
import { type Counts, countMessage, type Tap, type Traffic } from './traffic-counters.ts'

/** The data about a node that its connections need. */
export interface ConnectionOptions {
  readonly uuid: Uuid
  /**
   * The limits for peers. Before its HELLO, a peer can send at most STRANGER_BYTES_MAX in a
   * message.
   */
  readonly zmtp: ZmtpLimits
  /** Encrypts the connections of a sealed network. */
  readonly membership: Membership
  readonly traffic: Traffic
  /** Called for each message, before the node acts on it. */
  readonly tap?: Tap | undefined
}

/**
 * Deadline for the handshake of a connection that we dial. It is longer than for accepted
 * connections, because a process with many nodes accepts only one connection per node and turn, and
 * dialling again would add to its work.
 */
export function dialTimeoutMs({ handshakeTimeoutMs }: ZmtpLimits): number {
  return 3 * handshakeTimeoutMs
}

/**
 * The largest HELLO, and the largest message before it, so that strangers cannot make us allocate
 * more.
 */
export const STRANGER_BYTES_MAX = HELLO_BYTES_MAX + 64

/** An event of a connection. Messages are separate. */
export type ConnectionEvent =
  /**
   * The handshake is done.
   * `agreement`: what the handshake settled about resuming the session, if both sides support that.
   */
  | {
      readonly type: 'ready'
      readonly uuid: Uuid | undefined
      readonly agreement: (Agreement & SessionOffer) | undefined
      readonly claim?: Claim | undefined
    }
  /** The answer to the PING with this number. */
  | { readonly type: 'pong'; readonly number: number | undefined }
  | PeerCommand
  /** Many frames or commands were read without a whole message. There may be more to read. */
  | { readonly type: 'passed' }
  /** The other side broke the protocol. Nothing follows. */
  | { readonly type: 'closed'; readonly error: WireError }

/** The functions of the mesh that its connections call. */
export interface ConnectionOwner {
  readonly sent: Counts
  readonly tap: Tap | undefined
  open(connection: MeshConnection): void
  /**
   * Reports that bytes have arrived.
   * @returns the timestamp for all messages in them.
   */
  hear(connection: MeshConnection): number
  /**
   * Asks the mesh to read the connection's messages, after the connection has buffered the new
   * bytes.
   */
  read(connection: MeshConnection, bytes: number, now: number): void
  drain(connection: MeshConnection): void
  /** Queues a PING behind the messages that the connection has queued so far. */
  ping(connection: MeshConnection): void
  close(connection: MeshConnection, reason: string, nobodyListens: boolean): void
}

/** Returns what an accepted connection has to prove in order to continue a session. */
export type SessionWith = (uuid: Uuid) => KnownSession | undefined

/** A connection that this node dials. */
export interface Dial {
  readonly endpoint: string
  /** The session that continues over the connection. */
  readonly continues: Continuation | undefined
}

/**
 * Creates the object for a TCP connection.
 * @param dial undefined if the connection was accepted.
 */
export type CreateConnection = (
  owner: ConnectionOwner,
  id: ConnectionId,
  dial?: Dial,
) => MeshConnection

/** A PING that has not been answered yet. */
interface Ping {
  readonly number: number
  readonly at: number
  /** How many bytes of the connection were queued before it. */
  readonly position: number
  /** How many messages of the session were written before it. */
  readonly count: number
  /** The mailbox position at the time of the PING. */
  readonly mark: Mark | undefined
  /** How many bytes the connection had received by then. */
  readonly receivedBytes: number
}

/**
 * The most unanswered PINGs, because the other side answers no more than this at once
 * (zmtp.md 5.3).
 */
const PINGS_MAX = 16
/**
 * The longest time for which we receive data without sending a progress report back (zmtp.md 8.7).
 */
const PROGRESS_MS = 1_000
/** A read of at least this size may have been in transit for a long time. */
const LARGE_PIECE_BYTES = 32_768

/** The four states of a connection, which are independent of each other. */
interface States {
  /** `connecting`: TCP is not connected yet. An accepted connection begins with `handshaking`. */
  setup: 'connecting' | 'handshaking' | 'ready'
  /**
   * `held`: the peer machine takes no messages from it for now. `resuming`: it takes them again,
   * from the next turn of the event loop on.
   */
  input: 'reading' | 'held' | 'resuming'
  /**
   * `scheduled`: it is written at the end of this turn. `requested`: the same, and the peer machine
   * has asked for that write, because the mailbox has messages.
   */
  flush: 'idle' | 'scheduled' | 'requested'
  /**
   * `draining`: the mesh stops, so the stream ends as soon as the mailbox is empty. `ended`:
   * nothing can be written any more. `withheld`: nothing is written for now, because the peer may
   * have closed its end while this process did not run.
   */
  output: 'open' | 'withheld' | 'draining' | 'ended'
}

/**
 * One connection, accepted or dialled. If its session can be continued, it keeps unconfirmed
 * messages, even after it is lost.
 */
export abstract class MeshConnection
  implements StreamHandlers, Wire, ResendableMessages, NetworkPath
{
  readonly id: ConnectionId
  readonly direction: 'dialled' | 'accepted'
  /** Set before the connection gets any event. */
  stream!: Stream
  /** Whether the connection belongs to the mesh: false after it was closed, refused or lost. */
  live = false
  /**
   * The node that the handshake has named. A foreign peer (any ZRE node that is not Lyre) may name
   * none if we dial it.
   */
  uuid: Uuid | undefined = undefined
  /** Whether its peer is known, by its HELLO or because it continues an earlier session. */
  known = false

  // Only the methods of this class change the states. They are read-only fields and not getters,
  // because the mesh reads them for each message.
  readonly setup: States['setup']
  readonly input: States['input'] = 'reading'
  readonly flush: States['flush'] = 'idle'
  readonly output: States['output'] = 'open'

  /** Whether a PING has to follow the messages of the next flush. */
  needsPing = false

  /**
   * Whether this node sends messages over it. It does so over dialled connections, and over
   * accepted ones after Mesh.share().
   */
  writes: boolean
  /** Whether both sides can continue their session over another connection. */
  resumable = false
  token: SessionToken = ''
  /** Whether a mailbox was written over this connection. */
  hasMailbox = false
  /** Whether both ends are on one machine. Set with `hasMailbox`. */
  #isLocal = false
  /** How many messages of the session the other side is known to have. */
  confirmed = 0
  /** PINGs without an answer, in order. */
  #pings: Ping[] | undefined = undefined
  /** The position at which the last PING was queued. */
  #pingedTo = 0
  /** The position of the last PING that was answered. */
  #confirmedTo = 0

  receivedBytes = 0
  /** Since when data has been arriving without any reply from us. */
  readingSince: number | undefined = undefined
  #reportedAt = Number.NEGATIVE_INFINITY

  /** Bytes of the message that poll() returned last, without the ZMTP framing. */
  messageBytes = 0

  // For read-fairness.ts.
  turn = 0
  cost = 0
  spentMs = 0
  isThrottled = false
  untimedUntil: number | undefined = undefined

  // For unread-memory.ts.
  countedBytes = 0
  unreadSince: number | undefined = undefined

  protected readonly owner: ConnectionOwner

  constructor(owner: ConnectionOwner, id: ConnectionId, dial: Dial | undefined) {
    this.owner = owner
    this.id = id
    this.direction = dial === undefined ? 'accepted' : 'dialled'
    this.setup = dial === undefined ? 'handshaking' : 'connecting'
    this.writes = dial !== undefined
  }

  // Changes of state.

  /** TCP is connected. */
  handleConnected(this: States): void {
    if (this.setup === 'connecting') this.setup = 'handshaking'
  }

  /** The handshake is done. */
  handleReady(this: States): void {
    this.setup = 'ready'
  }

  hold(this: States): void {
    this.input = 'held'
  }

  beginResuming(this: States): void {
    this.input = 'resuming'
  }

  finishResuming(this: States): void {
    this.input = 'reading'
  }

  /** @returns whether the mesh has to add the connection to its next flush. */
  scheduleFlush(this: States, state: 'scheduled' | 'requested'): boolean {
    const wasIdle = this.flush === 'idle'
    if (this.flush !== 'requested') this.flush = state
    return wasIdle
  }

  handleFlush(this: States): void {
    this.flush = 'idle'
  }

  withhold(this: States): void {
    if (this.output === 'open') this.output = 'withheld'
  }

  endWithholding(this: States): void {
    if (this.output === 'withheld') this.output = 'open'
  }

  /** Closes the stream without writing what is queued. */
  abandon(this: States & Pick<MeshConnection, 'stream'>): void {
    this.output = 'ended'
    this.stream.destroy()
  }

  takeUnwritten(): readonly ZreMessage[] {
    if (this.live && this.output === 'withheld') this.abandon()
    return this.live && this.output !== 'ended' ? [] : this.dequeue()
  }

  beginDraining(this: States): void {
    if (this.output === 'open') this.output = 'draining'
  }

  /** Ends the stream, after all that was written to it. */
  end(this: States & Pick<MeshConnection, 'stream'>): void {
    this.output = 'ended'
    this.stream.end()
  }

  // What a subclass implements.

  /** Whether messages can be written. */
  abstract get ready(): boolean
  /** Whether the other side answers ZMTP PINGs. */
  abstract get heartbeats(): boolean
  /** Bytes that are queued and not passed to the stream yet. */
  abstract get outputBytes(): number
  /** Memory of everything that arrived and was not returned by poll(). */
  abstract get unreadBytes(): number

  /** @returns the next message or event, or undefined if more bytes are needed. */
  abstract poll(now: number): ZreMessage | ConnectionEvent | undefined
  /**
   * Queues a message.
   * @returns its bytes, counted like `messageBytes`.
   */
  protected abstract queue(command: ZreCommand, sequence: number): number
  /** Removes the messages that writeOutput() has not passed to the stream. */
  protected abstract dequeue(): readonly ZreMessage[]
  /** Queues a PING behind all messages that were queued before it. */
  protected abstract encodePing(number: number): void
  /** Queues a PONG that answers no PING. */
  protected abstract reportProgress(): void
  /**
   * Queues an indirect-heartbeat command: a request for the other side's heartbeat list, or our own
   * heartbeat list.
   */
  abstract sendPeerCommand(command: PeerCommand): void
  /** How many bytes were queued since startResendBuffer(). */
  protected abstract get position(): number
  /** Memory of everything that is kept until the other side confirms it. */
  abstract get resendBytes(): number
  /** Keeps everything that is written from now on until free(). */
  abstract startResendBuffer(): void
  /** Frees the memory up to a position, because the other side has everything before it. */
  protected abstract free(position: number): void
  /**
   * Queues the messages that another connection of the same session has kept, except the first
   * `read` messages of the session.
   * @returns how many of these messages came from the application.
   */
  abstract resend(other: ResendableMessages, read: number): number
  /** Passes everything that is queued to the stream. */
  abstract writeOutput(): void

  /** When handleTimeout() has something to do; Infinity if never. */
  abstract pollTimeout(): number
  /** Closes the connection if the other side is late: poll() then returns `closed`. */
  abstract handleTimeout(now: number): void
  /** Restarts the deadline, because the silence came from this node not reading. */
  abstract restartDeadline(now: number): void

  // Confirmations.

  /**
   * Sends a ZMTP PING, whose answer confirms everything that was written so far. It does nothing if
   * too many PINGs are unanswered.
   * @param number identifies the PING, and must be impossible to guess (ping-nonces.ts).
   */
  queuePing(number: number, now: number, mailbox: Mailbox | undefined): void {
    const pings = this.#pings ?? []
    if (!this.heartbeats || pings.length >= (this.#takesManyPings ? PINGS_MAX : 1)) return
    this.#pings = pings
    const { position, receivedBytes } = this
    const count = mailbox?.writtenCount ?? 0
    pings.push({ number, at: now, position, count, mark: mailbox?.mark(), receivedBytes })
    this.#pingedTo = position
    this.encodePing(number)
  }

  /** Puts a ZMTP PING between two messages, to measure how long the queue before it takes. */
  ping(): void {
    if (this.#takesManyPings && (this.#pings?.length ?? 0) < PINGS_MAX) this.owner.ping(this)
  }

  /**
   * Whether several PINGs may be unanswered at once. That holds for each Lyre peer. For other peers
   * it holds only if the link may be slow, where their answers show the progress.
   */
  get #takesManyPings(): boolean {
    return this.resumable || !this.isUnlimited
  }

  get isUnlimited(): boolean {
    return this.#isLocal || this.stream.isUnlimited === true
  }

  /** A mailbox is written over this connection from now on. */
  handleMailbox(): void {
    const { localAddress, remoteAddress } = this.stream
    this.hasMailbox = true
    this.#isLocal = remoteAddress === localAddress || isLoopback(remoteAddress)
  }

  /** Bytes that were written since the last PING. */
  get bytesSinceLastPing(): number {
    return this.position - this.#pingedTo
  }

  /** Bytes that were written to a Lyre node, and that it has not confirmed. */
  get unconfirmedBytes(): number {
    return this.resumable ? this.position - this.#confirmedTo : 0
  }

  /** Bytes that were written after the oldest PING that has no answer yet. */
  get bytesSinceOldestPing(): number {
    return this.position - (this.#pings?.[0]?.position ?? this.position)
  }

  /**
   * A PONG arrived.
   * @returns the PING that it answers, if there is one.
   */
  handlePong(number: number | undefined): Ping | undefined {
    const index = this.#pings?.findIndex((ping) => ping.number === number) ?? -1
    const ping = this.#pings?.[index]
    if (ping === undefined) return undefined
    this.#pings?.splice(0, index + 1)
    if (this.#pings?.length === 0) this.#pings = undefined
    if (this.resumable) {
      this.confirmed = Math.max(this.confirmed, ping.count)
      this.#confirmedTo = ping.position
      this.free(ping.position)
    }
    return ping
  }

  /** Bytes have arrived. */
  handleBytes(bytes: number, now: number): void {
    this.receivedBytes += bytes
    if (this.setup === 'ready')
      this.readingSince ??= bytes < LARGE_PIECE_BYTES ? now : this.#reportedAt
  }

  /**
   * A batch of reading has ended. If the other side has been sending for a while without getting
   * anything back, this tells it that its data arrives.
   */
  handleRead(now: number, progressMs: number): void {
    const since = this.readingSince
    if (since === undefined || !this.resumable) return
    if (this.outputBytes > 0) {
      this.readingSince = undefined
    } else if (now - since >= Math.min(PROGRESS_MS, progressMs)) {
      this.readingSince = now
      this.#reportedAt = now
      this.reportProgress()
    }
  }

  /** Applies what the handshake settled about resuming the session. */
  agree({ continues, token, read }: Agreement): void {
    this.resumable = true
    this.token = token
    this.confirmed = read
    if (continues) this.trust()
  }

  /** Marks the peer as known, which lifts the message size limit for strangers. */
  trust(): void {
    this.known = true
  }

  /** Frees the memory of an unfinished message, because the connection has left the mesh. */
  stopReading(): void {}

  /**
   * A shortcut right after a whisper or shout, for the next message of the same row.
   * @returns its only content frame. Undefined if poll() has to read what comes next.
   */
  pollRow(): Uint8Array | undefined {
    return undefined
  }

  /** Queues a message and counts it. All sent messages pass through here, except those of rows. */
  send(command: ZreCommand, sequence: number): void {
    const bytes = this.queue(command, sequence)
    const { sent, tap } = this.owner
    countMessage(sent, command, bytes)
    const { id } = this
    tap?.({ direction: 'out', connection: id, message: { ...command, sequence }, bytes })
  }

  abstract receive(bytes: Uint8Array): void

  open(): void {
    this.owner.open(this)
  }

  drain(): void {
    this.owner.drain(this)
  }

  close(reason: string, nobodyListens = false): void {
    this.owner.close(this, reason, nobodyListens)
  }
}
