// The socket types that send a message to all peers that want it: PUB and XPUB.
// Spec: sockets.md 6, after 29/PUBSUB.

import { Queue } from '../base/queue.ts'
import { encodeSubscription, type Subscription } from '../zmtp/subscriptions.ts'
import { Pattern, type SendResult } from './pattern.ts'
import type { Frames, HighWaterMarks, Pipe } from './pipe.ts'
import { TopicTree } from './topics.ts'

/** The most memory for the topics of one peer (sockets.md 6.8). */
export const PEER_TOPICS_BYTES_MAX = 33_554_432
/** The memory overhead of a topic, in addition to its bytes. */
export const TOPIC_COST_BYTES = 256
/**
 * The minimum receive high-water mark of an XPUB. High, so that subscriptions take effect even if
 * the program never reads them.
 */
export const UNREAD_REPORTS_MAX = PEER_TOPICS_BYTES_MAX / TOPIC_COST_BYTES

interface Subscriber {
  readonly pipe: Pipe
  readonly topics: Set<Topic>
  bytes: number
  /** The number of the last message that matched one of the subscriber's topics. */
  matched: number
}

interface Topic {
  readonly bytes: Uint8Array
  readonly subscribers: Set<Subscriber>
}

export class PublisherPattern extends Pattern {
  readonly #subscribers = new Map<Pipe, Subscriber>()
  readonly #topics = new TopicTree<Topic>()
  #messageCount = 0
  #matches: Pipe[] = []

  override get isWritable(): boolean {
    return !this.options.noDrop || Array.from(this.#subscribers.keys()).every(canWrite)
  }

  override greet(pipe: Pipe): void {
    const { welcomeMessage } = this.options
    if (welcomeMessage !== null) pipe.carrier?.offer([welcomeMessage], true)
  }

  override mayMiss(): boolean {
    return true
  }

  override handleMessage(_pipe: Pipe, _frames: Frames): void {}

  override handleSubscription(pipe: Pipe, { type, topic: bytes }: Subscription): boolean {
    const subscriber = this.#subscribers.get(pipe) as Subscriber
    const known = this.#topics.get(bytes)
    if (type === 'cancel') {
      if (known?.subscribers.has(subscriber)) this.#cancel(subscriber, known)
      return true
    }
    const topic = known ?? { bytes: bytes.slice(), subscribers: new Set() }
    if (!subscriber.topics.has(topic)) {
      if (subscriber.bytes + costOf(topic) > PEER_TOPICS_BYTES_MAX) {
        // A dialled pipe keeps topics across connections, so cancel them all, or the next
        // connection would exceed the limit too.
        this.#cancelAll(subscriber)
        return false
      }
      subscriber.bytes += costOf(topic)
      subscriber.topics.add(topic)
      topic.subscribers.add(subscriber)
    }
    if (known === undefined) this.#topics.set(topic.bytes, topic)
    if (known === undefined || this.options.verbosity !== null) {
      this.report(pipe, { type, topic: topic.bytes })
    }
    return true
  }

  override send(frames: Frames): SendResult {
    const pipes = this.#receiversOf(frames[0] as Uint8Array)
    if (this.options.noDrop && !pipes.every(canWrite)) return 'EAGAIN'
    for (const pipe of pipes) if (pipe.canWrite) pipe.write(frames)
    return 'sent'
  }

  protected override add(pipe: Pipe): boolean {
    this.#subscribers.set(pipe, { pipe, topics: new Set(), bytes: 0, matched: 0 })
    return true
  }

  protected override remove(pipe: Pipe): void {
    this.#cancelAll(this.#subscribers.get(pipe) as Subscriber)
    this.#subscribers.delete(pipe)
  }

  protected report(_pipe: Pipe, _subscription: Subscription): void {}

  #receiversOf(frame: Uint8Array): Pipe[] {
    const count = ++this.#messageCount
    this.#matches = []
    this.#topics.some(frame, this.#match)
    if (!this.options.invertMatching) return this.#matches
    return Array.from(this.#subscribers.values())
      .filter(({ matched }) => matched !== count)
      .map(({ pipe }) => pipe)
  }

  readonly #match = ({ subscribers }: Topic): boolean => {
    for (const subscriber of subscribers) {
      if (subscriber.matched !== this.#messageCount) this.#matches.push(subscriber.pipe)
      subscriber.matched = this.#messageCount
    }
    return false
  }

  #cancelAll(subscriber: Subscriber): void {
    for (const topic of subscriber.topics) this.#cancel(subscriber, topic)
  }

  #cancel(subscriber: Subscriber, topic: Topic): void {
    subscriber.topics.delete(topic)
    subscriber.bytes -= costOf(topic)
    topic.subscribers.delete(subscriber)
    const isLast = topic.subscribers.size === 0
    if (isLast) this.#topics.delete(topic.bytes)
    if (isLast || this.options.verbosity === 'allSubsUnsubs') {
      this.report(subscriber.pipe, { type: 'cancel', topic: topic.bytes })
    }
  }
}

export class XPublisherPattern extends PublisherPattern {
  /**
   * The pipe of each unread message, in arrival order. In any other order, a cancel could overtake
   * another peer's subscription.
   */
  readonly #order = new Queue<Pipe>()

  override get isReadable(): boolean {
    return this.#order.length > 0
  }

  protected override get marks(): HighWaterMarks {
    const { options } = this
    return {
      get sendHighWaterMark(): number {
        return options.sendHighWaterMark
      },
      get receiveHighWaterMark(): number {
        const highWaterMark = options.receiveHighWaterMark
        return highWaterMark && Math.max(highWaterMark, UNREAD_REPORTS_MAX)
      },
    }
  }

  /**
   * Discards nothing, because the program needs every subscription report to keep its counts right.
   */
  override discard(): void {}

  override handleMessage(pipe: Pipe, frames: Frames): void {
    pipe.put(frames)
    this.#order.push(pipe)
    this.handlers.change()
  }

  override receive(): Frames | undefined {
    const pipe = this.#order.shift()
    const frames = pipe?.take()
    pipe?.wake()
    return frames
  }

  protected override report(pipe: Pipe, subscription: Subscription): void {
    this.handleMessage(pipe, [encodeSubscription(subscription, { asMessage: true })])
  }
}

function canWrite(pipe: Pipe): boolean {
  return pipe.canWrite
}

function costOf({ bytes }: Topic): number {
  return bytes.length + TOPIC_COST_BYTES
}
