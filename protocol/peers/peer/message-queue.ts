// The messages that wait for one peer, with their totals and limits.
// Spec: harmony.md 4.8, 7.6 to 7.8.

import { channelOfGroup, isOfCalls, MEMBERS_GROUP } from '../../channels/channels.ts'
import type { BytesInFlight } from '../../links/bytes-in-flight.ts'
import type { Frames, ZreCommand } from '../../zre/zre.ts'
import { isContent, type MessageCounts, type QueuedMessage } from './queued-message.ts'

/** The limits of one mailbox. */
export interface MailboxLimits {
  /** Bytes of content. */
  readonly queueBytesMax: number
  readonly queueMessagesMax: number
}

/**
 * Sent messages are removed from the array in batches, because each removal moves all other
 * elements.
 */
const GAPS_MAX = 1_024
/** A member list can be large, so it counts as this many answers. */
const LIST_ANSWERS = 4
/**
 * A queue is congested at a quarter of its limits, or at CONGESTED_BYTES_MAX or
 * CONGESTED_MESSAGES_MAX if those are smaller.
 */
const CONGESTED_SHARE = 4
export const CONGESTED_BYTES_MAX = 1_048_576
const CONGESTED_MESSAGES_MAX = 4_096
/** All empty queues share this list, which never changes. */
const NO_MESSAGES: (QueuedMessage | undefined)[] = []

/** Only the queue changes its totals. They are fields, because each message reads them. */
export class MessageQueue {
  /** How many messages wait. */
  count = 0
  /** How many of them came from the application. */
  contentCount = 0
  /** How many of them are ZRE PINGs. */
  pingCount = 0
  /** How many of them are replies to the peer: PING-OK, ELECT, LEADER and member lists. */
  replyCount = 0
  /** The bytes of their content. */
  bytes = 0
  /** The size of the largest message since the queue was last empty. */
  largestBytes = 0
  /** True from when the queue exceeds its share of the limits until it has been emptied. */
  isCongested = false
  /** True from when the queue refuses a message of the program until it has been emptied. */
  isRefusing = false
  readonly limits: MailboxLimits
  readonly #counts: MessageCounts
  readonly #inFlight: BytesInFlight
  /** A message that has left or was dropped leaves a gap, which is undefined. */
  #messages = NO_MESSAGES
  /** The index of the first waiting message. */
  #first = 0
  #gapCount = 0
  /** By group, the index at which the search for its oldest message continues. */
  #oldest: Map<string, number> | undefined

  constructor(counts: MessageCounts, limits: MailboxLimits, inFlight: BytesInFlight) {
    this.#counts = counts
    this.limits = limits
    this.#inFlight = inFlight
  }

  /** How many messages came from the application itself. Channels repair their own losses. */
  get plainCount(): number {
    return this.#messages.filter((message) => message !== undefined && isPlain(message)).length
  }

  push(message: QueuedMessage): void {
    if (this.#messages === NO_MESSAGES) this.#messages = [message]
    else this.#messages.push(message)
    this.count++
    this.replyCount += answersIn(message)
    if (message.type === 'ping') this.pingCount++
    if (!isContent(message)) return

    this.contentCount++
    this.#inFlight.add(message)
    this.bytes += message.bytes
    this.largestBytes = Math.max(this.largestBytes, message.bytes)
    this.#counts.sent++
    this.#counts.waiting++
    if (message.referenceCount++ === 0) this.#counts.waitingBytes += message.bytes

    const { queueBytesMax, queueMessagesMax } = this.limits
    const bytesMax = Math.min(CONGESTED_BYTES_MAX, queueBytesMax / CONGESTED_SHARE)
    const countMax = Math.min(CONGESTED_MESSAGES_MAX, queueMessagesMax / CONGESTED_SHARE)
    if (this.bytes > bytesMax || this.count > countMax) this.isCongested = true
  }

  /**
   * Takes the oldest message that has not been withdrawn.
   * @param mayTakeContent if false, a message of the application stays, and blocks all later ones.
   */
  shift(mayTakeContent: boolean): QueuedMessage | undefined {
    while (this.#first < this.#messages.length) {
      const message = this.#messages[this.#first]
      if (message !== undefined && !mayTakeContent && isContent(message)) return undefined
      this.#messages[this.#first++] = undefined
      if (message === undefined) continue

      this.#addGap()
      this.#release(message)
      if (!message.signal?.aborted) return message
      if (isContent(message)) this.#counts.sent--
    }

    this.#handleEmpty()
    return undefined
  }

  /**
   * Drops the oldest SHOUT to a group.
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
    this.#addGap()
    return true
  }

  /** Puts messages in front of the waiting ones. */
  unshift(messages: readonly QueuedMessage[]): void {
    this.#compact()
    const later = this.#messages
    this.#messages = NO_MESSAGES
    for (const message of messages) this.push(message)
    this.#messages = [...this.#messages, ...later]
  }

  /**
   * Removes the messages of the channel of calls, as if they had never been sent.
   * @returns their contents, without the mark.
   */
  takeCalls(): Frames[] {
    const contents: Frames[] = []
    for (const [index, message] of this.#messages.entries()) {
      if (message?.type !== 'whisper' || !isOfCalls(message.content[0])) continue
      this.#messages[index] = undefined
      this.#release(message)
      this.#counts.sent--
      contents.push(message.content.slice(1))
    }

    if (this.count === 0) this.#handleEmpty()
    return contents
  }

  /** Drops all messages except those of the application. */
  keepOnlyContent(): void {
    this.#messages = this.#messages.filter((message) => message && isContent(message))
    this.count = this.contentCount
    this.replyCount = 0
    this.pingCount = 0
    this.#compact()
  }

  /**
   * Drops all messages.
   * @returns how many of them came from the application.
   */
  clear(): number {
    const { contentCount } = this
    for (const message of this.#messages) if (message !== undefined) this.#release(message)
    this.#counts.lost += contentCount
    this.#handleEmpty()
    return contentCount
  }

  beginRefusing(): void {
    this.isRefusing = true
  }

  #handleEmpty(): void {
    this.#compact()
    this.largestBytes = 0
    this.isCongested = false
    this.isRefusing = false
  }

  #addGap(): void {
    if (++this.#gapCount >= GAPS_MAX && 2 * this.#gapCount >= this.#messages.length) this.#compact()
  }

  #compact(): void {
    const isEmpty = this.count === 0
    this.#messages = isEmpty
      ? NO_MESSAGES
      : this.#messages.filter((message) => message !== undefined)
    this.#first = 0
    this.#gapCount = 0
    this.#oldest = undefined
  }

  /** Subtracts a message from the totals. */
  #release(message: QueuedMessage): void {
    this.count--
    this.replyCount -= answersIn(message)
    if (message.type === 'ping') this.pingCount--
    if (!isContent(message)) return

    this.contentCount--
    this.#inFlight.remove(message)
    this.bytes -= message.bytes
    this.#counts.waiting--
    if (--message.referenceCount === 0) this.#counts.waitingBytes -= message.bytes
  }
}

function answersIn(command: ZreCommand): number {
  const { type } = command
  if (type === 'shout') return command.group === MEMBERS_GROUP ? LIST_ANSWERS : 0
  return type === 'ping-ok' || type === 'elect' || type === 'leader' ? 1 : 0
}

function isPlain(message: QueuedMessage): boolean {
  if (message.type === 'shout') return channelOfGroup(message.group) === undefined
  return message.type === 'whisper' && message.signal === undefined
}
