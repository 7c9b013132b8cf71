// A mirror tracks the retained messages of a filter. To repair losses, it reads them again and
// passes on those that it had missed.
// Spec: mqtt.md.

import { NO_BYTES } from '../../../protocol/base/bytes.ts'
import { hashOfMessage } from '../../../protocol/mqtt/digest.ts'
import type { RetainedReader } from './retained-reader.ts'
import type { Following, Message, Repair } from './session.ts'
import type { Subscription, Subscriptions } from './subscriptions.ts'

/** The approximate memory overhead of a remembered topic, excluding its characters. */
const TOPIC_BYTES = 80

/** What the mirrors of one connection share. */
export interface MirrorContext {
  readonly subscriptions: Subscriptions
  readonly reader: RetainedReader
  /**
   * The remaining memory budget for tracking topics. Beyond it, messages are still delivered, but
   * their loss is not repaired.
   */
  freeBytes: number
  /** A read has ended while the broker dropped packets. */
  handleIncomplete(filter: string): void
  handleClose(mirror: Mirror): void
}

/** The retained messages of one filter. */
export class Mirror implements Following {
  readonly ready: Promise<unknown>
  isCompared = false
  isReady = false
  sum = 0
  readonly #context: MirrorContext
  readonly #filter: string
  readonly #handler: (message: Message) => void
  readonly #subscription: Subscription
  /** The hash of the last retained message that the handler got on each topic. */
  readonly #hashes = new Map<string, number>()
  /** During a reread: the known topics whose retained messages have not arrived again yet. */
  #unseen: Set<string> | undefined
  #reading: Promise<Repair> | undefined
  #hasChanged = false
  #isClosed = false

  constructor(context: MirrorContext, filter: string, handler: (message: Message) => void) {
    this.#context = context
    this.#filter = filter
    this.#handler = handler
    this.#subscription = context.subscriptions.open(
      filter,
      (message, isRetained) => this.#handle(message, isRetained),
      { isState: true },
    )
    this.ready = this.repair()
  }

  repair(): Promise<Repair> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined
      this.isReady = true
    })
    return this.#reading
  }

  close(): void {
    this.#isClosed = true
    this.#subscription.close()
    for (const topic of this.#hashes.keys()) this.#remember(topic, undefined)
    this.#context.handleClose(this)
  }

  #handle(message: Message, isRetained: boolean): void {
    const { topic, payload, isStored } = message
    if (isRetained) {
      this.#unseen?.delete(topic)
      const hash = payload.length === 0 ? undefined : hashOfMessage(topic, message)
      if (isStored && hash === this.#hashes.get(topic)) return
      this.#hasChanged ||= isStored
      this.#remember(topic, hash)
    }
    this.#handler({ ...message, isRetained })
  }

  #remember(topic: string, hash: number | undefined): void {
    const former = this.#hashes.get(topic)
    const addedCount = Number(hash !== undefined) - Number(former !== undefined)
    const bytes = addedCount * (TOPIC_BYTES + topic.length)
    if (bytes > this.#context.freeBytes) return
    this.#context.freeBytes -= bytes
    this.sum = (this.sum - (former ?? 0) + (hash ?? 0)) >>> 0
    if (hash === undefined) this.#hashes.delete(topic)
    else this.#hashes.set(topic, hash)
  }

  async #read(): Promise<Repair> {
    const { reader } = this.#context
    const unseen = new Set(this.#hashes.keys())
    this.#unseen = unseen
    this.#hasChanged = false
    const reading = await reader.read(this.#subscription)
    let isClean = reading === 'whole'
    if (isClean && !this.#isClosed) {
      const results = await Promise.all([...unseen].map((topic) => this.#readAlone(topic, unseen)))
      isClean = results.every(Boolean)
    }
    this.#unseen = undefined
    if (reading === 'dropped' && !this.#isClosed) this.#context.handleIncomplete(this.#filter)
    if (this.#hasChanged) return 'repaired'
    return isClean ? 'unchanged' : 'incomplete'
  }

  /**
   * A topic that is missing from a read was either deleted or dropped by the broker. Only reading
   * it alone shows which.
   */
  async #readAlone(topic: string, unseen: ReadonlySet<string>): Promise<boolean> {
    const { reader, subscriptions } = this.#context
    const handle = (message: Message) => {
      if (message.isStored && !this.#isClosed) this.#handle(message, true)
    }
    if (topic !== this.#filter) {
      const subscription = subscriptions.open(topic, handle)
      const reading = await reader.read(subscription, { isProof: true })
      subscription.close()
      if (reading !== 'whole') return !unseen.has(topic)
    }
    if (unseen.has(topic)) {
      subscriptions.deliver(handle, { topic, payload: NO_BYTES, isStored: true }, true)
    }
    return true
  }
}
