// The queue of messages for one peer, which outlives its connections. It numbers messages when they
// leave, and counts each message of the application exactly once.
// Spec: harmony.md 4.1, 5.7 to 5.10, 7.6 to 7.8.

import type { QueuePosition } from '../../base/queue-position.ts'
import { channelOfGroup, isOfLog, MEMBERS_GROUP } from '../../channels/channels.ts'
import { LinkEstimate, PING_BYTES_ASSUMED, PINGS_PER_WINDOW } from '../../links/link-estimate.ts'
import { LinkLoad } from '../../links/link-load.ts'
import { COPY_BYTES_MAX } from '../../zmtp/frame-writer.ts'
import type { ContactToken } from '../../zmtp/session-mechanism.ts'
import type { ZreCommand, ZreMessage } from '../../zre/zre.ts'
import { LatestShouts } from './latest-shouts.ts'

/**
 * A waiting message, shared by the mailboxes of all members of a group. It extends the command
 * instead of wrapping it, to save an allocation per message (docs/adr/0007).
 */
export type QueuedMessage = ZreCommand & {
  /** Bytes of its content; 0 for messages that are not the application's. */
  readonly bytes: number
  /** Reference count: the number of mailboxes in which it waits. */
  holders: number
  /** Only for messages that can be withdrawn. */
  signal?: Withdrawal
  /** Takes turns with the other senders on a busy link. Missing for the program. */
  sender?: string
  /**
   * Marks a shout with the policy `keep-latest` once it leaves.
   * @internal
   */
  work?: object
}

/** Cancels a message while it is still queued. A subset of AbortSignal. */
export interface Withdrawal {
  readonly aborted: boolean
}

/**
 * The whispers and shouts of an application by outcome, counted once for each recipient.
 * `sent = waiting + unconfirmed + confirmed + lost + dropped`.
 */
export interface MessageCounts {
  sent: number
  /** In a queue. */
  waiting: number
  /** Written to the network, but not yet confirmed. */
  unconfirmed: number
  /** The peer has read it. */
  confirmed: number
  /**
   * The peer exited, or a connection broke, before it was confirmed. The peer may have read it or
   * not.
   */
  lost: number
  /** Left out because a queue was too long and the group has the option `overflow`. */
  dropped: number
  /** Bytes of content in all queues. A shout counts once. */
  waitingBytes: number
}

/** The limits of one mailbox. */
export interface MailboxLimits {
  /** Bytes of content. */
  readonly queueBytesMax: number
  readonly queueMessagesMax: number
}

/** Encodes messages and writes them to a connection. */
export interface Wire {
  /** Encoded bytes that wait for the stream. */
  readonly outputBytes: number
  /** Encodes a message with this sequence. */
  send(command: ZreCommand, sequence: number): void
  /** Encodes a ZMTP PING behind the last message. */
  measure?(): void
}

/**
 * Messages that were written to a peer and may have to be written again over another connection.
 * The transport fills this object. The mailbox only holds it, because it belongs to the session,
 * not to a connection.
 */
export interface KeptMessages {
  /** Proves to the peer that another connection comes from this node. */
  readonly token: ContactToken
  /** How many messages of this session the peer is known to have. */
  readonly confirmed: number
}

/**
 * A position in everything that was written: how many messages, and how many of them came from the
 * application.
 */
export interface Mark {
  readonly messages: number
  readonly contents: number
  /** The bytes of the application's messages, as links.md 1.1 counts them. */
  readonly bytes?: number
  /** How many of these bytes were not confirmed yet. */
  readonly aheadBytes?: number
}

/** A message that a stop has to deliver. */
interface MarkedWork {
  readonly work: object | undefined
  /** The count of the application's messages up to this one. */
  readonly contents: number
}

/** A written ZRE PING: its number in the epoch, and the position just after it. */
interface WrittenPing {
  readonly number: number
  readonly mark: Mark
}

/**
 * Sent messages are removed from the array in batches, because each removal moves all other
 * elements.
 */
const GAPS_MAX = 1_024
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
/** How many of our replies (PING-OK, ELECT and LEADER) may be queued for one peer. */
const ANSWERS_MAX = 64
/** A member list can be large, so it counts as this many answers toward ANSWERS_MAX. */
const LIST_ANSWERS = 4
/** Approximate memory of a message without its content. */
const MESSAGE_BYTES = 32
/**
 * A mailbox is congested at a quarter of its limits, or at CONGESTED_BYTES_MAX or
 * CONGESTED_MESSAGES_MAX if those are smaller.
 */
const CONGESTED_SHARE = 4
export const CONGESTED_BYTES_MAX = 1_048_576
const CONGESTED_MESSAGES_MAX = 4_096
/** All empty mailboxes share this list, which never changes. */
const NO_MESSAGES: (QueuedMessage | undefined)[] = []
const START: Mark = { messages: 0, contents: 0 }

/** Counts that are all zero. */
export function createMessageCounts(): MessageCounts {
  return {
    sent: 0,
    waiting: 0,
    unconfirmed: 0,
    confirmed: 0,
    lost: 0,
    dropped: 0,
    waitingBytes: 0,
  }
}

/**
 * The mailbox of one peer. An epoch is the run of messages from one HELLO to the next, and begin()
 * starts one.
 */
export class Mailbox {
  readonly #counts: MessageCounts
  readonly #limits: MailboxLimits
  /** The waiting messages. A message that left or was dropped becomes undefined. */
  #messages = NO_MESSAGES
  /** The index of the first waiting message. */
  #first = 0
  /** The HELLO that begins an epoch, until it leaves. */
  #hello: ZreCommand | undefined
  #open = false
  #sequence = 0
  /** How many messages wait. */
  #waitingCount = 0
  /** How many waiting messages came from the application. */
  #contents = 0
  /** The content bytes of all waiting messages. */
  #bytes = 0
  /** The size of the largest message since the mailbox was last empty. */
  #largestBytes = 0
  #congested = false
  /**
   * Bytes queued since push() last asked for a write. Starts at the limit, so that push() asks
   * after the first message.
   */
  #newBytes = NEW_BYTES_MAX
  /** How many messages were written. */
  #writtenMessages = 0
  /** How many written messages came from the application. */
  #writtenContents = 0
  /** The position up to which messages are known to be confirmed or lost. */
  #known = START
  /** How many ZRE PINGs wait. */
  #waitingPingCount = 0
  /** How many PINGs were written in this epoch. */
  #pingCount = 0
  /** How many PINGs of this epoch were answered. */
  #answerCount = 0
  /** The oldest tracked PING. Its answer confirms the messages before it. */
  #pinged: WrittenPing | undefined
  /** The last PING that was written. */
  #lastPinged: WrittenPing | undefined
  /** Whether content was queued since ask(). */
  #isUnasked = false
  /** After this many answers, the peer has read all content that was queued before ask(). */
  #askedPingCount = 0
  /** How many of our replies are queued; limited by ANSWERS_MAX. */
  #waitingAnswerCount = 0
  /**
   * If set, new messages skip the queue and go straight to this wire while no other message waits.
   */
  #wire: Wire | undefined
  #wireBytesMax = 0
  /** How many elements of #messages are undefined. */
  #gaps = 0
  /**
   * The messages of this epoch that may have to be written again. Undefined if the peer cannot
   * continue its session.
   */
  kept: KeptMessages | undefined = undefined
  /** What the caller has said about the last message that a stop has to deliver. */
  #work: object | undefined = undefined
  /** The count of the application's messages up to that one. */
  #workContents = 0
  /** The other work that markWork() has replaced last. */
  #formerWork: MarkedWork | undefined = undefined
  /** The end of the last message that the peer has answered. */
  #answered: QueuePosition | undefined = undefined
  /** How many messages were written before this epoch. */
  #epochStart = 0
  /** By group, the index at which the search for its oldest message continues. */
  #oldest: Map<string, number> | undefined
  /** @internal */
  readonly load = new LinkLoad()
  /**
   * Undefined until the link has had something to carry in this epoch.
   * @internal
   */
  estimate: LinkEstimate | undefined = undefined
  /**
   * Undefined until a shout with the policy `keep-latest` has had to wait.
   * @internal
   */
  latest: LatestShouts<QueuedMessage> | undefined = undefined
  /** The position in `load` of the last PING. */
  #pingedPosition = 0

  constructor(counts: MessageCounts, limits: MailboxLimits) {
    this.#counts = counts
    this.#limits = limits
  }

  /** The sequence of the last message that left in this epoch; 0 before its HELLO. */
  get sequence(): number {
    return this.#sequence
  }

  /** The application's messages that wait, and their bytes. */
  get waiting(): { readonly messages: number; readonly bytes: number } {
    const { count = 0, bytes = 0 } = this.latest ?? {}
    return { messages: this.#contents + count, bytes: this.#bytes + bytes }
  }

  /**
   * The sequence of the last message that the peer is known to have read. Valid only while the
   * epoch is open.
   */
  get readSequence(): number {
    return (this.#sequence - this.#writtenMessages + this.#known.messages) & 0xffff
  }

  /**
   * The application's messages that were written in this epoch and are not known to have been read.
   */
  get unconfirmed(): number {
    return this.#writtenContents - this.#known.contents
  }

  /** @returns a function that says whether the application's messages so far are read or lost. */
  watchDelivery(): () => boolean {
    const goal = this.contentCount
    return () => this.#known.contents >= Math.min(goal, this.contentCount)
  }

  /** The last message is one that a stop has to deliver. */
  markWork(work: object): void {
    if (work !== this.#work) this.#formerWork = this.#lastWork()
    this.#work = work
    this.#workContents = this.#writtenContents + this.#contents
  }

  /**
   * @param ignored a work of markWork() that does not count.
   * @returns a function that gives the last work so far, until the peer has confirmed it.
   */
  watchWork(ignored?: object): () => object | undefined {
    const { work, contents } = this.#lastWork(ignored)
    return () => (this.#known.contents < Math.min(contents, this.contentCount) ? work : undefined)
  }

  /** The last work, if it still waits here. */
  waitingWork(ignored?: object): object | undefined {
    const { work, contents } = this.#lastWork(ignored)
    return this.#writtenContents < Math.min(contents, this.contentCount) ? work : undefined
  }

  /**
   * The peer has answered the message that ends here.
   * @internal
   */
  handleRead(position: QueuePosition): void {
    // A position is too far if messages before it were dropped since.
    const isWritten = position.contents <= this.#writtenContents
    if (isWritten && position.contents > (this.#answered?.contents ?? 0)) this.#answered = position
  }

  /**
   * The bytes behind the last answered message. Infinity if a confirmation says more.
   * @internal
   */
  get unreadBytes(): number {
    const { contents = -1, bytes = 0 } = this.#answered ?? {}
    return contents >= this.#known.contents ? this.load.position - bytes : Number.POSITIVE_INFINITY
  }

  /**
   * The last work, unless the peer has confirmed it, or has answered a later message.
   * @internal
   */
  unreadWork(ignored?: object): object | undefined {
    const isRead = this.#lastWork(ignored).contents <= (this.#answered?.contents ?? 0)
    return isRead ? undefined : this.watchWork(ignored)()
  }

  #lastWork(ignored?: object): MarkedWork {
    if (this.#work === ignored && this.#formerWork !== undefined) return this.#formerWork
    return { work: this.#work, contents: this.#workContents }
  }

  /** @returns a function that says whether the last message of the application still waits. */
  watchQueue(): () => boolean {
    const goal = this.contentCount
    return () => this.#contents > 0 && this.#writtenContents < goal
  }

  /** Whether the peer has confirmed everything that was written. */
  get settled(): boolean {
    return this.#hello === undefined && this.#writtenMessages === this.#known.messages
  }

  /**
   * Whether the limit for queued answers is reached, because the peer does not read them
   * (harmony.md 4.8).
   */
  get isAnswerQueueFull(): boolean {
    return this.#waitingAnswerCount >= ANSWERS_MAX
  }

  /** @deprecated Use `isAnswerQueueFull`. */
  get answered(): boolean {
    return this.isAnswerQueueFull
  }

  /**
   * Whether a member list can be queued. Half of the capacity is reserved for PING-OK, which
   * barriers rely on (members.md 1.4).
   */
  get hasRoomForList(): boolean {
    return this.#waitingAnswerCount < ANSWERS_MAX / 2
  }

  /** Whether the PING that ask() queued is still unanswered. */
  get asked(): boolean {
    return this.#answerCount < this.#askedPingCount
  }

  /** How many ZRE PINGs were queued in this epoch. */
  get pingCount(): number {
    return this.#pingCount + this.#waitingPingCount
  }

  /** How many ZRE PINGs of this epoch were answered. */
  get answerCount(): number {
    return this.#answerCount
  }

  /** How many messages of the application were written or wait. */
  get contentCount(): number {
    return this.#writtenContents + this.#contents
  }

  /**
   * Backpressure: true from when the mailbox exceeds a quarter of its limits (at most 1 MiB) until
   * it is empty.
   */
  get congested(): boolean {
    return this.#congested
  }

  /**
   * Bytes that count toward the limit. The largest message does not count, so that each legal
   * message can be sent.
   */
  get excessBytes(): number {
    const { latest } = this
    if (latest === undefined) return this.#bytes - this.#largestBytes
    return this.#bytes + latest.bytes - Math.max(this.#largestBytes, latest.largestBytes)
  }

  /** Whether the mailbox has reached this share of its limits. */
  full(share = 1): boolean {
    const { queueBytesMax, queueMessagesMax } = this.#limits
    const count = this.#waitingCount + (this.latest?.count ?? 0)
    return this.excessBytes > queueBytesMax * share || count >= queueMessagesMax * share
  }

  /**
   * Whether a PING has to go between this message and the next (links.md 1.3). A short burst gets
   * none, because an answer that arrives after the process has ended destroys the rest.
   * @internal
   */
  get isPingDue(): boolean {
    const { position, unconfirmedBytes } = this.load
    if (unconfirmedBytes <= CONGESTED_BYTES_MAX && !this.estimate?.isQueued) return false
    const pingBytes = this.estimate?.pingBytes ?? PING_BYTES_ASSUMED
    const bytesMax = Math.max(pingBytes, unconfirmedBytes / PINGS_PER_WINDOW)
    return position - this.#pingedPosition >= bytesMax
  }

  /**
   * Returns the estimate, which the first call creates.
   * @param lightMs the last round trip before that.
   * @internal
   */
  estimateLink(lightMs: number | undefined, now: number): LinkEstimate {
    this.estimate ??= new LinkEstimate(lightMs, now)
    return this.estimate
  }

  /**
   * Lets a shout wait beside the queue. No other shout of its group may wait there.
   * @internal
   */
  keepLatest(group: string, message: QueuedMessage): void {
    this.latest ??= new LatestShouts(this.#counts)
    this.latest.add(group, message)
  }

  /**
   * Begins an epoch. This HELLO leaves next, with sequence 1. Waiting messages of the application
   * follow after open(). All other waiting messages are dropped, because the HELLO replaces them.
   */
  begin(hello: ZreCommand): void {
    this.endSession()
    this.#hello = hello
    this.#epochStart = this.#writtenMessages
    const messages = this.#messages.filter((message) => message && isContent(message))
    this.#messages = messages.length > 0 ? messages : NO_MESSAGES
    this.#first = 0
    this.#gaps = 0
    this.#oldest = undefined
    this.#waitingCount = messages.length
    this.#waitingAnswerCount = 0
    this.#waitingPingCount = 0
  }

  /** The peer has entered, so messages of the application may leave. */
  open(): void {
    this.#open = true
  }

  /**
   * From now on, messages skip the queue and go straight to this wire, as long as no other message
   * waits.
   */
  attach(wire: Wire): void {
    this.#wire = wire
    this.#wireBytesMax = Math.min(WIRE_BYTES_MAX, this.#limits.queueBytesMax / WIRE_SHARE)
  }

  /** From now on messages wait for poll(). */
  detach(): void {
    this.#wire = undefined
  }

  /**
   * @param work marks the message as markWork() does, without the cost of a call.
   * @returns whether the caller has to start a write.
   */
  push(message: QueuedMessage, work?: object): boolean {
    if (work !== undefined) {
      this.#work = work
      this.#workContents = this.#writtenContents + this.#contents + 1
    }

    const wire = this.#wire
    const isNext = this.#waitingCount === 0 && this.#open && this.#hello === undefined
    if (isNext && wire !== undefined && wire.outputBytes < this.#wireBytesMax) {
      // Only application messages have `bytes` above 0, so most messages skip the check of their
      // content.
      const isCounted = message.bytes > 0 || isContent(message)
      if (isCounted) {
        this.#counts.sent++
        this.#isUnasked = true
        if (message.sender === undefined) this.load.programCount++
      }
      this.#number(message, isCounted)
      wire.send(message, this.#sequence)
      if (this.isPingDue) wire.measure?.()
    } else {
      this.#keep(message)
    }
    this.#newBytes += weightOf(message)
    if (this.#newBytes < NEW_BYTES_MAX) return false
    this.#newBytes = 0
    return true
  }

  /**
   * Queues a PING behind all content, unless one is there already.
   * @returns whether the caller has to start a write.
   */
  ask(): boolean {
    if (!this.#isUnasked) return false
    this.#isUnasked = false
    const mustWrite = this.push({ type: 'ping', bytes: 0, holders: 0 })
    this.#askedPingCount = this.#pingCount + this.#waitingPingCount
    return mustWrite
  }

  #keep(message: QueuedMessage): void {
    const { queueBytesMax, queueMessagesMax } = this.#limits
    if (this.#messages === NO_MESSAGES) this.#messages = [message]
    else this.#messages.push(message)
    this.#waitingCount++
    this.#waitingAnswerCount += answersIn(message)
    if (message.type === 'ping') this.#waitingPingCount++
    if (isContent(message)) {
      this.#contents++
      this.#isUnasked = true
      this.load.add(message)
      this.#bytes += message.bytes
      this.#largestBytes = Math.max(this.#largestBytes, message.bytes)
      this.#counts.sent++
      this.#counts.waiting++
      if (message.holders++ === 0) this.#counts.waitingBytes += message.bytes
      const bytesMax = Math.min(CONGESTED_BYTES_MAX, queueBytesMax / CONGESTED_SHARE)
      const messagesMax = Math.min(CONGESTED_MESSAGES_MAX, queueMessagesMax / CONGESTED_SHARE)
      if (this.#bytes > bytesMax || this.#waitingCount > messagesMax) {
        this.#congested = true
      }
    }
  }

  /**
   * Returns the next message to write, and updates `sequence`. Undefined if there is none, or if
   * none may leave yet.
   */
  poll(): ZreCommand | undefined {
    const command = this.#hello ?? this.#shift()
    if (command === undefined) {
      this.#newBytes = NEW_BYTES_MAX
      if (this.#contents === 0) this.#congested = false
      return undefined
    }
    if (command === this.#hello) {
      this.#hello = undefined
      this.#sequence = 0
    }
    this.#number(command, isContent(command))
    return command
  }

  /**
   * Gives the next sequence to a message that leaves now, and counts it.
   * @param isCounted whether it came from the application.
   */
  #number(command: ZreCommand, isCounted: boolean): void {
    this.#sequence = (this.#sequence + 1) & 0xffff
    this.#writtenMessages++
    if (isCounted) {
      this.#writtenContents++
      this.#counts.unconfirmed++
      this.load.write(command as QueuedMessage)
    } else if (command.type === 'ping') {
      this.#lastPinged = { number: ++this.#pingCount, mark: this.mark() }
      this.#pinged ??= this.#lastPinged
    }
  }

  /** The current position. Pass it to confirm() when the peer has read everything up to here. */
  mark(): Mark {
    const { position: bytes, unconfirmedBytes: aheadBytes } = this.load
    this.#pingedPosition = bytes
    return { messages: this.#writtenMessages, contents: this.#writtenContents, bytes, aheadBytes }
  }

  /** How many messages were written in this epoch. */
  get writtenCount(): number {
    return this.#writtenMessages - this.#epochStart
  }

  /** How many messages of this epoch the peer is known to have received. */
  get confirmedCount(): number {
    return this.#known.messages - this.#epochStart
  }

  /**
   * How many waiting messages came from the application itself. Channels repair their own losses.
   */
  get plainCount(): number {
    return this.#messages.filter((message) => message !== undefined && isPlain(message)).length
  }

  /**
   * Confirms the first `count` messages of this epoch.
   * @param contents how many application messages were written after them.
   */
  confirmCount(count: number, contents: number): void {
    const messages = this.#epochStart + count
    this.confirm({ messages, contents: this.#writtenContents - contents })
  }

  /** The peer has read everything up to a position. */
  confirm(mark: Mark): void {
    if (mark.messages <= this.#known.messages) return
    const contents = mark.contents - this.#known.contents
    this.#counts.unconfirmed -= contents
    this.#counts.confirmed += contents
    this.#known = mark
    this.load.confirm(this.unconfirmed === 0 ? this.load.position : (mark.bytes ?? 0))
  }

  /** The peer answered the oldest open ZRE PING, so it has read everything before that PING. */
  confirmPing(): void {
    this.#answerCount++
    if (this.#pinged === undefined || this.#answerCount < this.#pinged.number) return
    this.confirm(this.#pinged.mark)
    this.#pinged = this.#answerCount < this.#pingCount ? this.#lastPinged : undefined
  }

  /** @deprecated Use `endSession()`. */
  forsake(): number {
    return this.endSession()
  }

  /**
   * Ends the session. Unconfirmed messages count as lost, and the application's waiting messages
   * stay until the next open().
   * @returns how many of the application's messages were lost.
   */
  endSession(): number {
    const count = this.unconfirmed
    this.#counts.unconfirmed -= count
    this.#counts.lost += count
    this.#known = this.mark()
    this.load.confirm(this.load.position)
    this.estimate = undefined
    this.#open = false
    this.#wire = undefined
    this.kept = undefined
    this.#pingCount = 0
    this.#answerCount = 0
    this.#askedPingCount = 0
    this.#pinged = undefined
    this.#isUnasked = this.#contents > 0
    this.#newBytes = NEW_BYTES_MAX
    return count
  }

  /**
   * Drops all waiting messages.
   * @returns how many of them came from the application.
   */
  clear(): number {
    const count = this.#contents
    for (const message of this.#messages) if (message !== undefined) this.#release(message)
    this.#counts.lost += count
    this.#messages = NO_MESSAGES
    this.#first = 0
    this.#gaps = 0
    this.#waitingCount = 0
    this.#largestBytes = 0
    this.#congested = false
    this.#oldest = undefined
    return count
  }

  /**
   * Drops the oldest waiting SHOUT to a group.
   * @returns false if there is none.
   */
  dropOldest(group: string): boolean {
    this.#oldest ??= new Map()
    let index = Math.max(this.#oldest.get(group) ?? 0, this.#first)
    for (; index < this.#messages.length; index++) {
      const message = this.#messages[index]
      if (message?.type === 'shout' && message.group === group) break
    }
    this.#oldest.set(group, index)
    const message = this.#messages[index]
    if (message === undefined) return false
    this.#messages[index] = undefined
    this.#release(message)
    this.#counts.dropped++
    this.#gap()
    return true
  }

  /** Counts a message that was dropped because the queue is full. */
  refuse(): void {
    this.#counts.sent++
    this.#counts.dropped++
    this.load.programCount++
  }

  #shift(): ZreCommand | undefined {
    while (this.#first < this.#messages.length) {
      const message = this.#messages[this.#first]
      if (message !== undefined && !this.#open && isContent(message)) return undefined
      this.#messages[this.#first++] = undefined
      if (message === undefined) continue
      this.#gap()
      this.#release(message)
      if (message.signal?.aborted) {
        if (isContent(message)) this.#counts.sent--
        continue
      }
      return message
    }
    this.#compact()
    this.#largestBytes = 0
    return undefined
  }

  #gap(): void {
    if (++this.#gaps >= GAPS_MAX && 2 * this.#gaps >= this.#messages.length) this.#compact()
  }

  #compact(): void {
    const isEmpty = this.#waitingCount === 0
    this.#messages = isEmpty
      ? NO_MESSAGES
      : this.#messages.filter((message) => message !== undefined)
    this.#first = 0
    this.#gaps = 0
    this.#oldest = undefined
  }

  /** Subtracts a message from the totals of waiting messages. */
  #release(message: QueuedMessage): void {
    this.#waitingCount--
    this.#waitingAnswerCount -= answersIn(message)
    if (message.type === 'ping') this.#waitingPingCount--
    if (!isContent(message)) return
    this.#contents--
    this.load.remove(message)
    this.#bytes -= message.bytes
    this.#counts.waiting--
    if (--message.holders === 0) this.#counts.waitingBytes -= message.bytes
  }
}

/** How many bytes a message adds to #newBytes. */
function weightOf({ bytes }: QueuedMessage): number {
  return MESSAGE_BYTES + (bytes > COPY_BYTES_MAX ? Math.ceil(bytes / LARGE_SHARE) : bytes)
}

function answersIn(command: ZreCommand): number {
  const { type } = command
  if (type === 'shout') return command.group === MEMBERS_GROUP ? LIST_ANSWERS : 0
  return type === 'ping-ok' || type === 'elect' || type === 'leader' ? 1 : 0
}

/** Whether a message came from the application, and so counts in MessageCounts. */
export function isContent(command: ZreCommand | ZreMessage): boolean {
  if (command.type === 'whisper') return !isOfLog(command.content[0])
  return command.type === 'shout' && command.group !== MEMBERS_GROUP
}

function isPlain(message: QueuedMessage): boolean {
  if (message.type === 'shout') return channelOfGroup(message.group) === undefined
  return message.type === 'whisper' && message.signal === undefined
}
