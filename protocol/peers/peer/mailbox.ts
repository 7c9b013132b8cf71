// The way out to one peer, which outlives its connections. A message goes straight to the
// connection if that has room, and otherwise waits in the queue (message-queue.ts). It gets its
// sequence when it leaves (written-messages.ts). The messages of the "application", also called
// content, are the whispers and shouts of the program and of its libraries. Each is counted exactly
// once: as waiting, unconfirmed, confirmed, lost or dropped.
// Spec: harmony.md 4.1, 5.7 to 5.10, 7.6 to 7.8.

import { BytesInFlight, OVERHEAD_BYTES } from '../../links/bytes-in-flight.ts'
import { LinkEstimate, PING_BYTES_ASSUMED, PINGS_PER_WINDOW } from '../../links/link-estimate.ts'
import type { PieceWindow } from '../../links/piece-window.ts'
import { COPY_BYTES_MAX } from '../../zmtp/frame-writer.ts'
import type { SessionToken } from '../../zmtp/session-mechanism.ts'
import type { Frames, ZreCommand, ZreMessage } from '../../zre/zre.ts'
import { LatestShouts } from './latest-shouts.ts'
import { CONGESTED_BYTES_MAX, type MailboxLimits, MessageQueue } from './message-queue.ts'
import { isContent, type MessageCounts, type QueuedMessage, queuedAgain } from './queued-message.ts'
import type { Row } from './row.ts'
import { TrackedSends } from './tracked-sends.ts'
import { type Mark, WrittenMessages } from './written-messages.ts'

/** Encodes messages and writes them to a connection. */
export interface Wire {
  /** Encoded bytes that wait for the stream. */
  readonly outputBytes: number
  /** Encodes a message with this sequence. */
  send(command: ZreCommand, sequence: number): void
  /** Like send(), for all messages of a row. A wire without this method gets no rows. */
  sendRow?(row: Row, firstSequence: number): void
  /** Encodes a ZMTP PING after the last message. */
  ping?(): void
}

/**
 * Messages that were written to a peer and may have to be written again over another connection.
 * The transport fills this object. The mailbox only holds it, because it belongs to the session,
 * not to a connection.
 */
export interface ResendableMessages {
  /** Proves to the peer that another connection comes from this node. */
  readonly token: SessionToken
  /** How many messages of this session the peer is known to have. */
  readonly confirmed: number
}

/** What the transport knows about the network between two nodes. */
export interface NetworkPath {
  /** Whether it is known to be fast: within one machine, or simulated without a bandwidth. */
  readonly isUnlimited: boolean
  /**
   * Gives up the messages that were encoded and have not reached the socket. It returns none if the
   * connection will still write them.
   */
  takeUnwritten?(): readonly ZreMessage[]
}

/**
 * After this many new bytes (about one chunk of the frame writer), push() asks for another write in
 * the same event loop turn.
 */
const NEW_BYTES_MAX = 60_000
/**
 * Messages skip the queue and are encoded at once while the wire buffers less than this, and less
 * than 1/16 of `queueBytesMax`.
 */
const WIRE_BYTES_MAX = 1_048_576
const WIRE_SHARE = 16
/**
 * Only 1/32 of a large message's bytes count toward NEW_BYTES_MAX, because large contents are not
 * copied.
 */
const LARGE_SHARE = 32
/** A burst may use this share of `queueMessagesMax`. */
const BURST_SHARE = 63 / 64
/** How many of our replies (PING-OK, ELECT and LEADER) may be queued for one peer. */
const REPLIES_MAX = 64
/** Approximate memory of a message without its content. */
const MESSAGE_BYTES = 32

/**
 * The mailbox of one peer. An epoch is the run of messages from one HELLO to the next, and begin()
 * starts one.
 */
export class Mailbox {
  /**
   * The messages of this epoch that may have to be written again. Undefined if the peer cannot
   * continue its session.
   */
  resendable: ResendableMessages | undefined = undefined
  /** The path of the last connection over which the mailbox was written in this epoch. */
  path: NetworkPath | undefined = undefined
  /** The bytes that are in flight. */
  readonly inFlight = new BytesInFlight()
  /** Undefined until the link has had something to carry in this epoch. */
  estimate: LinkEstimate | undefined = undefined
  /** The position in `inFlight` at which a new connection has last resumed the session. */
  resumedPosition = 0
  /** Undefined until a shout with the policy `keep-latest` has had to wait. */
  latest: LatestShouts<QueuedMessage> | undefined = undefined
  /** Undefined until such a shout has been large. */
  pieceWindow: PieceWindow | undefined = undefined

  readonly tracked = new TrackedSends()

  readonly #counts: MessageCounts
  readonly #queue: MessageQueue
  readonly #written: WrittenMessages
  /** The HELLO that begins an epoch, until it leaves. */
  #hello: ZreCommand | undefined
  /** Whether the peer has entered, so that messages of the application may leave. */
  #isOpen = false
  /** Takes new messages directly while no other message waits. */
  #wire: Wire | undefined
  #wireBytesMax = 0
  /** Bytes since push() last asked for a write. It starts full, so that the first message asks. */
  #newBytes = NEW_BYTES_MAX
  /** Whether the application has sent a message since the last confirming PING was queued. */
  #hasContentSincePing = false
  /** The number of the PING that queueConfirmingPing() has queued last. */
  #confirmingPingNumber = 0

  constructor(counts: MessageCounts, limits: MailboxLimits) {
    this.#counts = counts
    this.#queue = new MessageQueue(counts, limits, this.inFlight)
    this.#written = new WrittenMessages(counts, this.inFlight)
  }

  // Sessions.

  /**
   * Begins an epoch. This HELLO leaves next, with sequence 1. Waiting messages of the application
   * follow after open(). All other waiting messages are dropped, because the HELLO replaces them.
   */
  begin(hello: ZreCommand): void {
    this.endSession()
    this.#hello = hello
    this.#written.beginEpoch()
    this.#queue.keepOnlyContent()
  }

  /** The peer has entered, so messages of the application may leave. */
  open(): void {
    this.#isOpen = true
  }

  /**
   * Ends the session. Unconfirmed messages count as lost, and the application's waiting messages
   * stay until the next open(). So do those that have not reached their socket (harmony.md 5.9).
   * @returns how many of the application's messages were lost.
   */
  endSession(): number {
    const unwritten = this.path?.takeUnwritten?.().flatMap(queuedAgain) ?? []
    if (unwritten.length > 0) this.#requeue(unwritten)

    this.estimate = undefined
    this.pieceWindow = undefined
    this.latest?.endBegun('dropped')
    this.resendable = undefined
    this.path = undefined
    this.#isOpen = false
    this.#wire = undefined
    this.#newBytes = NEW_BYTES_MAX
    this.#hasContentSincePing = this.#queue.contentCount > 0
    this.#confirmingPingNumber = 0
    return this.#written.endSession(unwritten.length)
  }

  #requeue(messages: readonly QueuedMessage[]): void {
    const isTracked = this.tracked.message > this.#written.settled.contents
    this.#queue.unshift(messages)
    if (isTracked) this.tracked.message = this.contentCount
  }

  // Sending.

  /**
   * @param isOfProgram whether a stop has to wait for the message.
   * @returns whether the caller has to start a write.
   */
  push(message: QueuedMessage, isOfProgram = false): boolean {
    const written = this.#written
    if (isOfProgram) this.#track(1)

    // Only messages of the application have bytes, so isContent() is needed only for empty ones.
    const isCounted = message.bytes > 0 || isContent(message)
    if (isCounted) this.#hasContentSincePing = true

    const wire = this.#wire
    if (this.#isNext && wire !== undefined && wire.outputBytes < this.#wireBytesMax) {
      if (isCounted) {
        this.#counts.sent++
        if (message.sender === undefined)
          this.inFlight.programBytes += message.bytes + OVERHEAD_BYTES
      }
      written.add(message, isCounted)
      wire.send(message, written.sequence)
      if (message.isTimed || this.isPingDue) wire.ping?.()
    } else {
      this.#queue.push(message)
    }

    this.#newBytes += weightOf(message)
    if (this.#newBytes < NEW_BYTES_MAX) return false
    this.#newBytes = 0
    return true
  }

  /**
   * The most bytes in flight that push() would give straight to the wire, without a PING or a
   * request to write. If it is above 0, a write is pending.
   */
  get rowBytesMax(): number {
    const wire = this.#wire
    if (!this.#isNext || wire?.sendRow === undefined) return 0
    const wireBytes = this.#wireBytesMax - wire.outputBytes
    return Math.min(wireBytes, NEW_BYTES_MAX - this.#newBytes, this.#bytesUntilPing)
  }

  /** Like push() for each message of a row that is shorter than `rowBytesMax`. */
  pushRow(row: Row, isOfProgram: boolean): void {
    const { count, bytes } = row
    if (isOfProgram) this.#track(count)
    this.#hasContentSincePing = true
    this.#counts.sent += count
    this.inFlight.programBytes += bytes + count * OVERHEAD_BYTES
    this.#wire?.sendRow?.(row, this.sequence + 1)
    this.#written.addRow(row)
    this.#newBytes += bytes + count * MESSAGE_BYTES
  }

  /** Whether a new message of the application would be the next one to leave. */
  get #isNext(): boolean {
    return this.#queue.count === 0 && this.#isOpen && this.#hello === undefined
  }

  /** A stop has to wait for the next `count` messages. */
  #track(count: number): void {
    const { tracked } = this
    const isUnconfirmed = tracked.message > this.#written.settled.contents
    tracked.messageCount = isUnconfirmed ? tracked.messageCount + count : count
    tracked.message = this.#written.contentCount + this.#queue.contentCount + count
  }

  /**
   * Returns the next message to write, and updates `sequence`. Undefined if there is none, or if
   * none may leave yet.
   */
  poll(): (ZreCommand & Pick<QueuedMessage, 'isTimed'>) | undefined {
    const hello = this.#hello
    if (hello !== undefined) {
      this.#hello = undefined
      this.#written.addHello(hello)
      return hello
    }

    const message = this.#queue.shift(this.#isOpen)
    if (message === undefined) this.#newBytes = NEW_BYTES_MAX
    else this.#written.add(message, isContent(message))
    return message
  }

  /**
   * From now on, messages skip the queue and go straight to this wire, as long as no other message
   * waits.
   */
  attach(wire: Wire): void {
    this.#wire = wire
    this.#wireBytesMax = Math.min(WIRE_BYTES_MAX, this.#queue.limits.queueBytesMax / WIRE_SHARE)
  }

  /** From now on messages wait for poll(). */
  detach(): void {
    this.#wire = undefined
  }

  /** The sequence of the last message that left in this epoch; 0 before its HELLO. */
  get sequence(): number {
    return this.#written.sequence
  }

  /** How many messages were written in this epoch. */
  get writtenCount(): number {
    return this.#written.count - this.#written.epochStart
  }

  /** How many messages were written or wait, over all epochs. A Mark counts in the same way. */
  get messageCount(): number {
    return this.#written.count + this.#queue.count
  }

  /** How many messages of the application were written or wait. */
  get contentCount(): number {
    return this.#written.contentCount + this.#queue.contentCount
  }

  // The queue and its limits.

  /** The application's messages that wait, and their bytes. */
  get waiting(): { readonly messages: number; readonly bytes: number } {
    const { count = 0, bytes = 0 } = this.latest ?? {}
    return { messages: this.#queue.contentCount + count, bytes: this.#queue.bytes + bytes }
  }

  /**
   * How many waiting messages the program has sent with whisper() or shout(). Those of channels do
   * not count, because channels recover from losses themselves.
   */
  get plainCount(): number {
    return this.#queue.plainCount
  }

  /**
   * Backpressure: true from when the mailbox exceeds a quarter of its limits (at most 1 MiB) until
   * it is empty.
   */
  get congested(): boolean {
    return this.#queue.isCongested
  }

  /** Whether the mailbox takes no message of the program until it is empty (harmony.md 7.17). */
  get isRefusing(): boolean {
    return this.#queue.isRefusing
  }

  beginRefusing(): void {
    this.#queue.beginRefusing()
  }

  /**
   * Bytes that count toward the limit. The largest message does not count, so that each legal
   * message can be sent.
   */
  get excessBytes(): number {
    const { latest } = this
    const { bytes, largestBytes } = this.#queue
    if (latest === undefined) return bytes - largestBytes
    return bytes + latest.bytes - Math.max(largestBytes, latest.largestBytes)
  }

  /** Whether a message of this size would leave no room for the small ones that Lyre needs. */
  wouldFill(bytes: number): boolean {
    const { count, largestBytes, limits } = this.#queue
    const excessBytes = this.excessBytes + Math.min(bytes, largestBytes)
    return excessBytes > limits.queueBytesMax || count >= limits.queueMessagesMax * BURST_SHARE
  }

  /** Whether the mailbox has reached this share of its limits. */
  full(share = 1): boolean {
    const { queueBytesMax, queueMessagesMax } = this.#queue.limits
    const count = this.#queue.count + (this.latest?.count ?? 0)
    return this.excessBytes > queueBytesMax * share || count >= queueMessagesMax * share
  }

  /**
   * Whether the most replies of ours, such as PING-OK, are queued, because the peer does not read
   * them (harmony.md 4.8).
   */
  get isAnswerQueueFull(): boolean {
    return this.#queue.replyCount >= REPLIES_MAX
  }

  /**
   * Whether a member list can be queued. Such lists may use only half of the room for replies. The
   * rest is for PING-OK, which a peer waits for in synced() (members.md 1.4).
   */
  get hasRoomForList(): boolean {
    return this.#queue.replyCount < REPLIES_MAX / 2
  }

  /** Holds a `keep-latest` shout outside the queue, where it replaces that of its group. */
  keepLatest(group: string, message: QueuedMessage): void {
    this.latest ??= new LatestShouts(this.#counts)
    this.latest.add(group, message)
  }

  /**
   * Drops the oldest waiting SHOUT to a group.
   * @returns false if there is none.
   */
  dropOldest(group: string): boolean {
    return this.#queue.dropOldest(group)
  }

  /** Counts a message that was dropped because the queue is full. */
  refuse(): void {
    this.#counts.sent++
    this.#counts.dropped++
    this.inFlight.programBytes += OVERHEAD_BYTES
  }

  /** See `MessageQueue.takeCalls()`. */
  takeCalls(): Frames[] {
    return this.#queue.takeCalls()
  }

  /**
   * Drops all waiting messages.
   * @returns how many of them came from the application.
   */
  clear(): number {
    return this.#queue.clear()
  }

  // Confirmations.

  /** The current position. Pass it to confirm() when the peer has read everything up to here. */
  mark(): Mark {
    return this.#written.mark()
  }

  /** The peer goes on confirming messages, but its program no longer gets them. */
  handleStopAnnounced(): void {
    this.#written.giveUp(this.tracked.message)
  }

  /** See `WrittenMessages.unhandledCount`. */
  get unhandledCount(): number {
    return this.#written.unhandledCount
  }

  setUnhandledCount(count: number): void {
    this.#written.setUnhandledCount(count)
  }

  /** The peer has read everything up to a position. */
  confirm(mark: Mark): void {
    this.#written.confirm(mark)
  }

  /**
   * Confirms the first `count` messages of this epoch.
   * @param contents how many application messages were written after them.
   */
  confirmCount(count: number, contents: number): void {
    const written = this.#written
    const messages = written.epochStart + count
    this.resumedPosition = this.inFlight.position
    written.confirm({ messages, contents: written.contentCount - contents })
  }

  /** The peer leaves, and has read the first `count` messages of this epoch. */
  confirmFinalCount(count: number): void {
    this.#written.confirmFinalCount(count)
  }

  /** How many messages of this epoch the peer is known to have received. */
  get confirmedCount(): number {
    return this.#written.settled.messages - this.#written.epochStart
  }

  /**
   * The sequence of the last message that the peer is known to have read. Valid only while the
   * epoch is open.
   */
  get readSequence(): number {
    const { sequence, count, settled } = this.#written
    return (sequence - count + settled.messages) & 0xffff
  }

  /**
   * The application's messages that were written in this epoch and are not known to have been read.
   */
  get unconfirmed(): number {
    return this.#written.contentCount - this.#written.settled.contents
  }

  /** Whether the peer has confirmed everything that was written. */
  get settled(): boolean {
    return this.#hello === undefined && this.#written.count === this.#written.settled.messages
  }

  // PINGs.

  /**
   * Queues a ZRE PING after all messages of the application, unless one is there already. Its
   * answer confirms them.
   * @returns whether the caller has to start a write.
   */
  queueConfirmingPing(): boolean {
    if (!this.#hasContentSincePing) return false
    this.#hasContentSincePing = false
    const mustWrite = this.push({ type: 'ping', bytes: 0, referenceCount: 0 })
    this.#confirmingPingNumber = this.pingCount
    return mustWrite
  }

  /** Whether the PING of queueConfirmingPing() is still unanswered. */
  get awaitsConfirmingPing(): boolean {
    return this.#written.answerCount < this.#confirmingPingNumber
  }

  /** The peer answered the oldest open ZRE PING, so it has read everything before that PING. */
  confirmPing(): void {
    this.#written.confirmPing()
  }

  /** Whether the oldest unanswered ZRE PING comes after this position in the stream. */
  isPingBehind(mark: Mark): boolean {
    const ping = this.#written.oldestPingMark
    return ping === undefined ? this.#queue.pingCount > 0 : ping.messages > mark.messages
  }

  /** How many ZRE PINGs were queued in this epoch. */
  get pingCount(): number {
    return this.#written.pingCount + this.#queue.pingCount
  }

  /** How many of our ZRE PINGs the peer has answered in this epoch. */
  get answerCount(): number {
    return this.#written.answerCount
  }

  /**
   * Whether to insert a PING after this message (links.md 1.3). A short burst gets none, because
   * the program may exit right after sending it. If the PONG then reaches the closed socket, our
   * kernel resets the connection and discards the data that it has not sent yet.
   */
  get isPingDue(): boolean {
    const { position, unconfirmedBytes } = this.inFlight
    const bytesSincePing = position - this.#written.markedBytes
    if (bytesSincePing < unconfirmedBytes / PINGS_PER_WINDOW) return false
    if (unconfirmedBytes <= CONGESTED_BYTES_MAX && !this.estimate?.isQueued) return false
    return bytesSincePing >= (this.estimate?.pingBytes ?? PING_BYTES_ASSUMED)
  }

  /** `isPingDue` stays false for fewer further bytes than this. */
  get #bytesUntilPing(): number {
    const { position, unconfirmedBytes } = this.inFlight
    const pingBytes = this.estimate?.pingBytes ?? PING_BYTES_ASSUMED
    const gapBytes = Math.max(pingBytes, unconfirmedBytes / PINGS_PER_WINDOW)
    const burstBytes = this.estimate?.isQueued ? 0 : CONGESTED_BYTES_MAX - unconfirmedBytes
    return Math.max(burstBytes, gapBytes - (position - this.#written.markedBytes))
  }

  /**
   * Returns the estimate, which the first call creates.
   * @param idleRoundTripMs the last round trip without a queue.
   */
  estimateLink(idleRoundTripMs: number | undefined, now: number): LinkEstimate {
    this.estimate ??= new LinkEstimate(idleRoundTripMs, now)
    return this.estimate
  }

  // What a stop or an exit has to deliver.

  /** How many messages of the application were written. */
  get writtenContentCount(): number {
    return this.#written.contentCount
  }

  /** The position of the last message of the application that the peer has confirmed. */
  get confirmedContentCount(): number {
    return this.#written.confirmedContentCount
  }

  /** How many messages of the application are confirmed or lost. */
  get settledContentCount(): number {
    return this.#written.settled.contents
  }
}

/** How many bytes a message adds to #newBytes. */
function weightOf({ bytes }: QueuedMessage): number {
  return MESSAGE_BYTES + (bytes > COPY_BYTES_MAX ? Math.ceil(bytes / LARGE_SHARE) : bytes)
}
