// What a connection receives: its subscriptions, and the checks of each message.
// Spec: mqtt.md.

import { NO_BYTES } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { PAYLOAD_BYTES_MAX } from '../../../protocol/mqtt/payloads.ts'
import { matches, ROOT } from '../../../protocol/mqtt/topics.ts'
import { UsageError } from '../kit.ts'
import type { BrokerLimits, Client, Packet } from './client.ts'
import type { BridgeReports } from './problem-reports.ts'
import type { Message } from './session.ts'
import { describeExcess } from './size-limit.ts'

/**
 * The SUBSCRIBE options of each mode. Both set No Local (`nl`) and QoS 0: a broker drops QoS 1
 * messages too, and then waits for acknowledgements that never come.
 */
const MODES = {
  /** Stored messages come first. */
  stored: { qos: 0, nl: true, rh: 0 },
  /** The broker sends no stored messages. */
  live: { qos: 0, nl: true, rh: 2 },
}
const READ_TOPICS_MAX = 65_536
const ID_MAX = 134_217_727

/** @param isRetained whether the broker retains the message. */
export type Handler = (message: Message, isRetained: boolean) => void

/** One use of a filter. */
export interface Subscription {
  readonly filter: string
  close(): void
}

interface Filter {
  readonly id: number
  readonly text: string
  readonly handlers: Set<Handler>
  /**
   * Whether its messages are retained state, so that an oversized one counts as a deletion of the
   * previous one.
   */
  readonly isState: boolean
  /** Undefined until request() has subscribed to the filter. */
  mode?: keyof typeof MODES
  /** During a read of topics outside `lyre/`: the topics that have arrived. */
  read?: Set<string> | undefined
}

/**
 * Lyre retains all its state. Other clients may publish with and without the retain flag, even on
 * one topic, so their filters use Retain As Published. During a read, only the first message with
 * that flag on each topic counts as stored.
 */
export function isAllRetained(filter: string): boolean {
  return filter.startsWith(`${ROOT}/`)
}

/** The incoming half of a connection. */
export class Subscriptions {
  /** How many stored messages have arrived. */
  storedCount = 0
  /** The bytes of their topics and payloads. */
  storedBytes = 0
  /** The bytes of the topics and payloads of all received messages, stored or live. */
  bytes = 0
  /**
   * If filters overlap, a broker may send a copy for each. A subscription identifier shows the
   * filter and the mode of a copy.
   */
  readonly #hasIds: boolean
  readonly #client: Client
  readonly #reports: BridgeReports
  readonly #byId = new Map<number, Filter>()
  readonly #byText = new Map<string, Filter>()
  #lastId = 0
  #isClosed = false

  constructor(client: Client, limits: BrokerLimits, reports: BridgeReports) {
    this.#client = client
    this.#reports = reports
    this.#hasIds = limits.subscriptionIdentifiersAvailable !== false
    client.on('message', (topic, payload, packet) => this.#receive(topic, payload, packet))
  }

  /** The bytes of the messages that were not stored. */
  get liveBytes(): number {
    return this.bytes - this.storedBytes
  }

  /**
   * Adds a handler for a filter. It receives messages only once request() has subscribed to that
   * filter.
   */
  open(text: string, handler: Handler, { isState = false } = {}): Subscription {
    this.#lastId = (this.#lastId % ID_MAX) + 1
    const filter = this.#byText.get(text) ?? {
      id: this.#lastId,
      text,
      isState,
      handlers: new Set(),
    }
    const { id, handlers } = filter
    this.#byId.set(id, filter)
    this.#byText.set(text, filter)
    handlers.add(handler)
    return {
      filter: text,
      close: () => {
        if (!handlers.delete(handler) || handlers.size > 0 || this.#isClosed) return
        this.#byId.delete(id)
        this.#byText.delete(text)
        if (filter.mode !== undefined) this.#client.unsubscribe(text, {}, () => {})
      },
    }
  }

  /**
   * Calls a handler. If it throws a WireError or a UsageError, the message is counted as dropped,
   * with a warning.
   */
  deliver(handler: Handler, message: Message, isRetained: boolean): void {
    if (this.#isClosed) return
    try {
      handler(message, isRetained)
      this.#reports.in.passed++
    } catch (error) {
      if (!(error instanceof WireError || error instanceof UsageError)) throw error
      this.#drop(message.topic, error.message, 'content')
    }
  }

  /** No handler is called after this. */
  close(): void {
    this.#isClosed = true
    this.#byId.clear()
    this.#byText.clear()
  }

  /**
   * Subscribes for all handlers of a filter, or changes its mode. Calls back on the SUBACK, or at
   * once if the filter has no handlers.
   */
  request(text: string, mode: keyof typeof MODES, done?: () => void): void {
    const filter = this.#byText.get(text)
    if (filter === undefined || this.#isClosed) {
      done?.()
      return
    }
    const subscriptionIdentifier = 2 * filter.id + Number(mode === 'live')
    const properties = this.#hasIds && { properties: { subscriptionIdentifier } }
    // Retain As Published. mosquitto keeps this option from the first SUBSCRIBE of a filter.
    const rap = mode === 'live' || !isAllRetained(text)
    filter.mode = mode
    if (mode === 'stored' && !isAllRetained(text)) filter.read = new Set()
    this.#client.subscribe(text, { ...MODES[mode], rap, ...properties }, (error) => {
      if (this.#isClosed || error?.message === 'Connection closed') return
      if (filter.mode === 'live' && mode === 'live') filter.read = undefined
      done?.()
      if (!error) return
      const warning = `the broker refuses a subscription to ${text} (${error.message}): check its access rules`
      this.#reports.warn('mqtt-refused', warning, text)
    })
  }

  #receive(topic: string, payload: Uint8Array, packet: Packet): void {
    const given = packet.properties?.subscriptionIdentifier
    const ids = typeof given === 'number' ? [given] : (given ?? this.#idsOf(topic))
    // A stored message that answers one filter's read also counts as stored for all other filters
    // that it matches.
    const isStored =
      packet.retain &&
      ids.some((id) => !isLive(id) && isFirst(topic, this.#byId.get(id >> 1)?.read))
    this.bytes += topic.length + payload.length
    if (isStored) {
      this.storedCount++
      this.storedBytes += topic.length + payload.length
    }
    const message = { topic, payload, properties: packet.properties, isStored }
    for (const id of ids) this.#handle(id, message, packet.retain)
  }

  #idsOf(topic: string): number[] {
    return [...this.#byId.values()]
      .filter(({ text, mode }) => mode !== undefined && matches(text, topic))
      .map(({ id, mode }) => 2 * id + Number(mode === 'live'))
  }

  #handle(id: number, whole: Message, hasRetainFlag: boolean): void {
    const { topic, payload } = whole
    const filter = this.#byId.get(id >> 1)
    if (filter === undefined) return
    const isTooLarge = payload.length > PAYLOAD_BYTES_MAX
    if (isTooLarge) {
      const cause = `it is too large: ${describeExcess(payload.length, PAYLOAD_BYTES_MAX)}`
      this.#drop(topic, cause, 'size')
      if (!filter.isState) return
    }
    const message = isTooLarge ? { ...whole, payload: NO_BYTES } : whole
    const isRetained = hasRetainFlag || (!isLive(id) && isAllRetained(filter.text))
    for (const handler of filter.handlers) this.deliver(handler, message, isRetained)
  }

  #drop(topic: string, cause: string, kind: string): void {
    this.#reports.in.dropped++
    const text = `a message from ${topic.slice(0, 300)} is dropped, because ${cause}`
    this.#reports.warn('mqtt-dropped', text, `${kind} ${topic}`)
  }
}

function isLive(id: number): boolean {
  return id % 2 === 1
}

function isFirst(topic: string, read: Set<string> | undefined): boolean {
  if (read?.has(topic)) return false
  if (read !== undefined && read.size < READ_TOPICS_MAX) read.add(topic)
  return true
}
