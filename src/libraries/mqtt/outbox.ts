// What a connection sends. A slow broker makes nothing grow: state waits once for each topic, and other messages are dropped.
// Spec: mqtt.md.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { type Body, PAYLOAD_BYTES_MAX } from '../../../protocol/mqtt/payloads.ts'
import type { NodeClock, Progress } from '../kit.ts'
import { BATCHED_BYTES_MAX, Batch } from './batch.ts'
import { asBuffer, type BrokerLimits, type Client } from './client.ts'
import type { Reports } from './reports.ts'

/** A burst may wait. A lasting backlog may not: on a slow uplink, the keepalive behind it would come too late. */
const BACKLOG = { bytesMin: 65_536, bytesMax: 8_388_608, msMax: 3_000 }
const UNCONFIRMED_MAX = 64
const TRIED_TOPICS_MAX = 4_096

/** The outgoing half of a connection. */
export class Outbox {
  readonly #client: Client
  readonly #reports: Reports
  readonly #clock: NodeClock
  readonly #publications: Progress
  readonly #packetBytesMax: number
  /** State by topic, and between it the callbacks of afterState(). */
  readonly #waiting = new Map<string | (() => void), Body[]>()
  /** With their UTF-8. */
  readonly #triedTopics = new RecentMap<string, Uint8Array>(TRIED_TOPICS_MAX)
  /** Undefined if the client has no socket. */
  readonly #batch: Batch | undefined
  /** How many more messages of QoS 1 the broker takes now. mqtt.js does not keep to that limit. */
  #room: number
  #backlogAt: number | undefined
  #isClosed = false

  constructor(client: Client, limits: BrokerLimits, reports: Reports, clock: NodeClock) {
    const { stream } = client
    this.#batch =
      stream?.write && new Batch(clock, (bytes) => this.#isClosed || stream.write?.(bytes))
    this.#client = client
    this.#reports = reports
    this.#publications = reports.publications()
    this.#clock = clock
    this.#packetBytesMax = limits.maximumPacketSize ?? Number.POSITIVE_INFINITY
    this.#room = Math.min(limits.receiveMaximum ?? UNCONFIRMED_MAX, UNCONFIRMED_MAX)
  }

  /** See Connection.publish(). */
  publish(topic: string, body: Body): boolean {
    if (this.#isClosed) {
      this.#reports.out.dropped++
      return false
    }
    if (!this.#fits(topic, body)) return false
    if (this.#isBehind()) {
      this.#reports.out.dropped++
      this.#reports.warn(
        'mqtt-dropped',
        'the broker reads too slowly, so shouts and calls are dropped',
      )
      return false
    }
    const tried = this.#triedTopics.get(topic)
    const { payload, properties } = body
    if (tried === undefined && this.#room > 0) {
      // Only QoS 1 tells of a refusal. A clean session never repeats a message.
      this.#triedTopics.set(topic, utf8(topic))
      this.#sendConfirmed(topic, body, false)
      return true
    }
    if (this.#batch && tried && !properties && tried.length + payload.length <= BATCHED_BYTES_MAX) {
      this.#batch.add(tried, payload)
    } else {
      this.#batch?.flush()
      this.#client.publish(topic, asBuffer(payload), { qos: 0, ...propertiesOf(body) })
    }
    this.#reports.out.passed++
    return true
  }

  /** See Connection.retain(). */
  retain(topic: string, bodies: readonly Body[]): boolean {
    if (this.#isClosed) return true
    if (!bodies.every((body) => this.#fits(topic, body))) return false
    this.#waiting.set(topic, [...bodies])
    this.#sendWaiting()
    return true
  }

  /** See Connection.payloadBytesMax(). */
  payloadBytesMax(topic: string, { properties }: Body): number {
    // The header is only estimated. A packet above the broker's limit would end the connection.
    const headerBytes = 16 + 3 * topic.length + (properties ? JSON.stringify(properties).length : 0)
    return Math.min(PAYLOAD_BYTES_MAX, this.#packetBytesMax - headerBytes)
  }

  /** Calls back when the state that waits now is written. */
  afterState(callback: () => void): void {
    this.#waiting.set(callback, [])
    this.#sendWaiting()
  }

  /** Forgets what waits. */
  close(): void {
    this.#isClosed = true
    this.#waiting.clear()
    this.#publications.close()
  }

  #isBehind(): boolean {
    const unsentBytes = this.#client.stream?.writableLength ?? 0
    if (unsentBytes <= BACKLOG.bytesMin) {
      this.#backlogAt = undefined
      return false
    }
    const now = this.#clock.now()
    this.#backlogAt ??= now
    return unsentBytes > BACKLOG.bytesMax || now - this.#backlogAt > BACKLOG.msMax
  }

  #sendWaiting(): void {
    for (const [key, bodies] of this.#waiting) {
      if (typeof key === 'string') {
        while (bodies.length > 0 && this.#room > 0)
          this.#sendConfirmed(key, bodies.shift() as Body, true)
        if (bodies.length > 0) return
      }
      this.#waiting.delete(key)
      if (typeof key === 'string') continue
      this.#batch?.flush()
      key()
    }
  }

  #sendConfirmed(topic: string, body: Body, retain: boolean): void {
    this.#batch?.flush()
    this.#room--
    this.#publications.begin()
    const options = { qos: 1, retain, ...propertiesOf(body) }
    this.#client.publish(topic, asBuffer(body.payload), options, (error) => {
      this.#reports.out[error ? 'dropped' : 'passed']++
      if (this.#isClosed) return
      this.#publications.end()
      if (error && error.message !== 'Connection closed') {
        const text = `the broker refuses messages to ${topic} (${error.message}): check its access rules and limits`
        this.#reports.warn('mqtt-refused', text, topic)
      }
      this.#room++
      this.#sendWaiting()
    })
  }

  #fits(topic: string, body: Body): boolean {
    const { length } = body.payload
    const limit = this.payloadBytesMax(topic, body)
    if (length <= limit) return true
    const whose = limit < PAYLOAD_BYTES_MAX ? 'the broker' : 'a bridge'
    this.#reports.out.dropped++
    const text = `a message to ${topic} is too large: it has ${length} bytes, and ${whose} takes ${Math.max(0, limit)}`
    this.#reports.warn('mqtt-dropped', text, topic)
    return false
  }
}

function propertiesOf({ properties }: Body): { readonly properties?: object } {
  if (properties === undefined) return {}
  const { correlationData } = properties
  return {
    properties: correlationData
      ? { ...properties, correlationData: asBuffer(correlationData) }
      : properties,
  }
}
