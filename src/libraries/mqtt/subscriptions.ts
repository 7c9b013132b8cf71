// What a connection receives: its subscriptions, and the checks of each message.
// Spec: mqtt.md.

import { WireError } from '../../../protocol/base/errors.ts'
import { PAYLOAD_BYTES_MAX } from '../../../protocol/mqtt/payloads.ts'
import { matches } from '../../../protocol/mqtt/topics.ts'
import { UsageError } from '../kit.ts'
import type { BrokerLimits, Client, Packet } from './client.ts'
import type { Reports } from './reports.ts'
import type { Message, SubscribeOptions } from './session.ts'

/** No Local, and QoS 0, because brokers limit how many stored messages wait for a confirmation. */
const STATE = { qos: 0, nl: true, rap: false, rh: 0 }
/** Stored messages stay with the broker, and new ones keep their retain flag. */
const COMMANDS = { qos: 0, nl: true, rap: true, rh: 2 }
const ID_MAX = 268_435_455

type Handler = (message: Message) => void

interface Subscription extends SubscribeOptions {
  readonly id: number
  readonly filter: string
  readonly handlers: Set<Handler>
}

/** The incoming half of a connection. */
export class Subscriptions {
  /** How many stored messages have arrived. */
  storedCount = 0
  readonly #client: Client
  readonly #reports: Reports
  /** If filters overlap, a broker may send a copy for each. Identifiers tell the copies apart. */
  readonly #hasIds: boolean
  readonly #byId = new Map<number, Subscription>()
  #lastId = 0
  #isClosed = false

  constructor(client: Client, limits: BrokerLimits, reports: Reports) {
    this.#client = client
    this.#reports = reports
    this.#hasIds = limits.subscriptionIdentifiersAvailable !== false
    client.on('message', (topic, payload, packet) => this.#receive(topic, payload, packet))
  }

  /** See Connection.subscribe(). The first subscription to a filter decides its options. */
  add(filter: string, { retained }: SubscribeOptions, handler: Handler): () => void {
    if (this.#isClosed) return () => {}
    this.#lastId = (this.#lastId % ID_MAX) + 1
    const known = [...this.#byId.values()].find((other) => other.filter === filter)
    const subscription = known ?? { id: this.#lastId, filter, retained, handlers: new Set() }
    const { id, handlers } = subscription
    this.#byId.set(id, subscription)
    handlers.add(handler)
    const properties = this.#hasIds && { properties: { subscriptionIdentifier: id } }
    const options = { ...(subscription.retained ? STATE : COMMANDS), ...properties }
    this.#client.subscribe(filter, options, (error) => {
      if (!error || this.#isClosed || error.message === 'Connection closed') return
      const text = `the broker refuses a subscription to ${filter} (${error.message}): check its access rules`
      this.#reports.warn('mqtt-refused', text, filter)
    })
    return () => {
      if (!handlers.delete(handler) || handlers.size > 0 || this.#isClosed) return
      this.#byId.delete(id)
      this.#client.unsubscribe(filter, {}, () => {})
    }
  }

  /** No handler is called after this. */
  close(): void {
    this.#isClosed = true
    this.#byId.clear()
  }

  #receive(topic: string, payload: Uint8Array, { retain, properties }: Packet): void {
    const message = { topic, payload, properties, isStored: retain }
    if (retain) this.storedCount++
    const ids = properties?.subscriptionIdentifier
    if (typeof ids === 'number') this.#deliver(this.#byId.get(ids), message)
    else {
      for (const subscription of [...this.#byId.values()]) {
        const isMeant = ids?.includes(subscription.id) ?? matches(subscription.filter, topic)
        if (isMeant) this.#deliver(subscription, message)
      }
    }
  }

  #deliver(subscription: Subscription | undefined, message: Message): void {
    if (subscription === undefined) return
    const { topic, payload, isStored } = message
    if (isStored && !subscription.retained) {
      // An empty one is how a client deletes a retained command.
      if (payload.length > 0)
        this.#drop(topic, 'it is retained, so it may be old; publish it without the retain flag')
    } else if (payload.length > PAYLOAD_BYTES_MAX) {
      this.#drop(
        topic,
        `it is too large: it has ${payload.length} bytes, and a bridge takes ${PAYLOAD_BYTES_MAX}`,
        'size',
      )
    } else {
      try {
        for (const handler of subscription.handlers) handler(message)
        this.#reports.in.passed++
      } catch (error) {
        if (!(error instanceof WireError || error instanceof UsageError)) throw error
        this.#drop(topic, error.message, 'content')
      }
    }
  }

  #drop(topic: string, cause: string, kind = cause): void {
    this.#reports.in.dropped++
    const text = `a message from ${topic.slice(0, 300)} is dropped, because ${cause}`
    this.#reports.warn('mqtt-dropped', text, `${kind} ${topic}`)
  }
}
