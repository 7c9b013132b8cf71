// The socket types that ask their peers for topics: SUB and XSUB.
// Spec: sockets.md 6, after 29/PUBSUB.

import type { Subscription } from '../zmtp/subscriptions.ts'
import { SocketError } from './errors.ts'
import { Pattern, type SendResult } from './pattern.ts'
import type { Frames, Pipe } from './pipe.ts'
import { SOCKET_TOPIC_BYTES_MAX, TopicTree } from './topics.ts'

interface Topic {
  readonly bytes: Uint8Array
  /** How often the program has subscribed. */
  count: number
}

/** The part that SUB and XSUB share. */
export class SubscribingPattern extends Pattern {
  protected readonly pipes: Set<Pipe> = new Set()
  protected readonly tree: TopicTree<Topic> = new TopicTree()
  readonly #topics = new Set<Topic>()

  /** @throws SocketError if the topic is too long. */
  subscribe(subscription: Subscription): void {
    const { type, topic: bytes } = subscription
    if (bytes.length > SOCKET_TOPIC_BYTES_MAX) {
      throw new SocketError('EINVAL', `A topic can have at most ${SOCKET_TOPIC_BYTES_MAX} bytes`)
    }
    // The topic may be a Buffer, whose slice() does not copy.
    const topic = this.tree.get(bytes) ?? { bytes: new Uint8Array(bytes), count: 0 }
    if (type === 'subscribe') {
      topic.count++
      this.tree.set(topic.bytes, topic)
      this.#topics.add(topic)
    } else {
      if (--topic.count !== 0) return
      this.tree.delete(bytes)
      this.#topics.delete(topic)
    }
    for (const pipe of this.pipes) pipe.carrier?.subscribe({ type, topic: topic.bytes })
  }

  override greet(pipe: Pipe): void {
    for (const { bytes } of this.#topics)
      pipe.carrier?.subscribe({ type: 'subscribe', topic: bytes })
  }

  protected override add(pipe: Pipe): boolean {
    this.pipes.add(pipe)
    return true
  }

  protected override remove(pipe: Pipe): void {
    this.pipes.delete(pipe)
  }
}

export class SubscriberPattern extends SubscribingPattern {
  /**
   * Whether queued messages may no longer match the subscriptions, and have to be filtered again.
   */
  #hasChanged = false

  override get isReadable(): boolean {
    this.#skipUnwanted()
    return super.isReadable
  }

  override subscribe(subscription: Subscription): void {
    super.subscribe(subscription)
    this.#hasChanged = true
  }

  override handleMessage(pipe: Pipe, frames: Frames): void {
    if (this.#wants(frames)) super.handleMessage(pipe, frames)
  }

  override receive(): Frames | undefined {
    this.#skipUnwanted()
    return super.receive()
  }

  #skipUnwanted(): void {
    while (this.#hasChanged) {
      const frames = this.incoming.next?.first
      if (frames === undefined) this.#hasChanged = false
      else if (this.#wants(frames)) return
      else this.incoming.take()
    }
  }

  #wants(frames: Frames): boolean {
    return this.tree.some(frames[0] as Uint8Array, isAny) !== this.options.invertMatching
  }
}

export class XSubscriberPattern extends SubscribingPattern {
  override get isWritable(): boolean {
    return true
  }

  override send(frames: Frames): SendResult {
    const first = frames[0] as Uint8Array
    const sign = frames.length === 1 ? first[0] : undefined
    if (sign === 0 || sign === 1) {
      if (first.length - 1 > SOCKET_TOPIC_BYTES_MAX) return 'EINVAL'
      this.subscribe({ type: sign === 1 ? 'subscribe' : 'cancel', topic: first.subarray(1) })
    } else {
      for (const pipe of this.pipes) if (pipe.canWrite) pipe.write(frames)
    }
    return 'sent'
  }
}

function isAny(): boolean {
  return true
}
