// The send queue. It stays bounded if the broker is slow: retained state is coalesced per topic,
// and other messages are dropped.
// Spec: mqtt.md.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { RetainedHashes } from '../../../protocol/mqtt/digest.ts'
import { type Body, EMPTY, VALUE_GONE } from '../../../protocol/mqtt/payloads.ts'
import { parseTopic } from '../../../protocol/mqtt/topics.ts'
import { onAbort } from '../kit.ts'
import { asBuffer, propertiesOf } from './client.ts'
import type { BridgeReports } from './problem-reports.ts'
import { type Outcome, PubackTracker, type Wire } from './puback-tracker.ts'
import { BATCHED_BYTES_MAX, Batch } from './publish-batch.ts'
import { Retries } from './retries.ts'
import { describeExcess, type SizeLimit } from './size-limit.ts'

/**
 * A short burst may queue up, but not a lasting backlog: on a slow uplink, the keepalive behind it
 * would come too late.
 */
const BACKLOG = { bytesMin: 65_536, bytesMax: 8_388_608, msMax: 3_000 }
/** The approximate memory overhead of a held message. */
const HELD_OVERHEAD_BYTES = 256
const TRIED_TOPICS_MAX = 4_096
/** How many messages of deliver() wait at most. */
const DELIVERIES_MAX = 1_024
/** How many times in a row a retained message is sent if the broker does not confirm it. */
const ATTEMPTS_MAX = 3

/** The retained messages of one topic that wait for an in-flight slot. */
interface Waiting {
  readonly topic: string
  /** The bodies that are not written yet. */
  readonly bodies: Body[]
  readonly all: readonly Body[]
  readonly attempt?: number
}

/** A message of deliver(). */
interface Delivery {
  readonly topic: string
  readonly body: Body
  done(outcome: Outcome): void
}

/** The messages of publish() during a size probe. They all wait, so that they keep their order. */
interface Held {
  readonly messages: [topic: string, body: Body][]
  bytes: number
}

/** The outgoing half of a connection. */
export class BrokerOutbox {
  /** The state of the site as it was written. */
  readonly retainedHashes = new RetainedHashes()
  readonly #wire: Wire
  readonly #reports: BridgeReports
  readonly #size: SizeLimit
  readonly #pubacks: PubackTracker
  readonly #retries: Retries
  /** The queue of retained messages by topic, interleaved with the callbacks of afterState(). */
  readonly #waiting = new Map<string | object, Waiting | (() => void)>()
  /**
   * Like `#waiting`, for retained messages that wait for a size probe. Messages in `#waiting`
   * overtake them.
   */
  readonly #unmeasured = new Map<string | object, Waiting | (() => void)>()
  readonly #deliveries = new Set<Delivery>()
  /** The latest state of each topic, until it is confirmed. */
  readonly #unconfirmed = new Map<string, Body>()
  /** The topics that publish() has already tested with QoS 1, each with its UTF-8 encoding. */
  readonly #triedTopics = new RecentMap<string, Uint8Array>(TRIED_TOPICS_MAX)
  /** Undefined if the client has no socket. */
  readonly #batch: Batch | undefined
  #held: Held | undefined
  /** Set during a size probe for state or for a delivery. */
  #measuring: Promise<void> | undefined
  #backlogAt: number | undefined
  #isClosed = false

  constructor(wire: Wire, size: SizeLimit, reports: BridgeReports) {
    const { stream } = wire.client
    this.#batch =
      stream?.write &&
      new Batch(wire.scope.lyre.clock, (bytes) => this.#isClosed || stream.write?.(bytes))
    this.#wire = wire
    this.#reports = reports
    this.#size = size
    this.#pubacks = new PubackTracker(wire)
    this.#retries = new Retries(wire.scope, (topic, bodies) => {
      if (!this.#isOnItsWay(topic)) this.retain(topic, bodies)
    })
  }

  get unconfirmedBytes(): number {
    return this.#pubacks.bytes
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

    const { payload, properties } = body
    const held = this.#held ?? this.#holdFor(topic, body)
    if (held !== undefined) {
      // Copy the payload, because a view would keep the whole receive buffer in memory.
      held.messages.push([topic, { payload: new Uint8Array(payload), properties }])
      held.bytes += payload.length + HELD_OVERHEAD_BYTES
      return true
    }

    const tried = this.#triedTopics.get(topic)
    if (tried === undefined && this.#pubacks.hasCapacity) {
      // Test a new topic with QoS 1, because only a PUBACK reports a refusal. A clean session never
      // sends duplicates.
      this.#triedTopics.set(topic, utf8(topic))
      this.#sendConfirmed(topic, body, false, (outcome) => this.#warnOfRefusal(topic, outcome))
    } else if (
      this.#batch &&
      tried &&
      !properties &&
      tried.length + payload.length <= BATCHED_BYTES_MAX
    ) {
      this.#batch.add(tried, payload)
      this.#reports.out.passed++
    } else this.#sendUnconfirmed(topic, body, false)
    return true
  }

  /** See Connection.deliver(). */
  deliver(topic: string, body: Body, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw errorOf(topic, 'closed')
      if (this.#deliveries.size >= DELIVERIES_MAX) throw new Error('the broker reads too slowly')
      signal?.throwIfAborted()
      const done = (outcome: Outcome) => {
        unlisten()
        if (outcome === 'confirmed') resolve()
        else reject(errorOf(topic, outcome))
      }
      const delivery = { topic, body, done }
      const unlisten = onAbort(signal, () => {
        this.#deliveries.delete(delivery)
        reject(signal?.reason)
      })
      this.#deliveries.add(delivery)
      this.#sendWaiting()
    })
  }

  /** See Connection.retain(). */
  retain(topic: string, bodies: readonly Body[]): boolean {
    if (this.#isClosed) return true
    const isFitting = bodies.every((body) => this.#fits(topic, body))
    const sent = isFitting ? [...bodies] : substituteFor(topic)
    if (sent.length > 0) this.#unmeasured.delete(topic)
    if (sent.length > 0) this.#waiting.set(topic, { topic, bodies: sent, all: [...sent] })
    this.#sendWaiting()
    return isFitting
  }

  /** Publishes a small retained message ahead of all queued state. */
  retainNow(topic: string, body: Body): void {
    if (this.#isClosed) return
    this.#waiting.delete(topic)
    this.#unconfirmed.delete(topic)
    if (!this.#pubacks.hasCapacity) this.#sendUnconfirmed(topic, body, true)
    else {
      this.#sendConfirmed(topic, body, true, (outcome) => {
        this.#warnOfRefusal(topic, outcome)
        if (outcome instanceof Error) this.#retries.handleFailure(topic, [])
        else if (outcome === 'confirmed') this.#retries.handleSuccess(topic)
      })
    }
  }

  /** Calls back when the state that is queued now has been written. */
  afterState(callback: () => void): void {
    this.#waiting.set(callback, callback)
    this.#sendWaiting()
  }

  /** Discards all queued messages. */
  close(): void {
    this.#isClosed = true
    for (const { done } of this.#deliveries) done('closed')
    for (const waiting of [this.#deliveries, this.#waiting, this.#unmeasured]) waiting.clear()
  }

  /**
   * If this message may exceed the broker's size limit, holds back all of publish() until a probe
   * has settled that.
   */
  #holdFor(topic: string, body: Body): Held | undefined {
    if (this.#size.isKnown(topic, body)) return undefined
    const held: Held = { messages: [], bytes: 0 }
    this.#held = held
    void this.#size.measure(topic, body).then(() => {
      this.#held = undefined
      for (const [topic, body] of held.messages) this.publish(topic, body)
    })
    return held
  }

  #waitsForSize(topic: string, body: Body): boolean {
    if (this.#size.isKnown(topic, body)) return false
    this.#measuring ??= this.#size.measure(topic, body).then(() => {
      const later = [...this.#unmeasured, ...this.#waiting]
      this.#measuring = undefined
      this.#unmeasured.clear()
      this.#waiting.clear()
      for (const [key, waiting] of later) this.#waiting.set(key, waiting)
      this.#sendWaiting()
    })
    return true
  }

  #isBehind(): boolean {
    if (this.#held !== undefined) return this.#held.bytes > BACKLOG.bytesMax
    const unsentBytes = this.#wire.client.stream?.writableLength ?? 0
    if (unsentBytes <= BACKLOG.bytesMin) {
      this.#backlogAt = undefined
      return false
    }
    const now = this.#wire.scope.lyre.clock.now()
    this.#backlogAt ??= now
    return unsentBytes > BACKLOG.bytesMax || now - this.#backlogAt > BACKLOG.msMax
  }

  #sendWaiting(): void {
    if (!this.#sendDeliveries()) return
    for (const [key, waiting] of this.#waiting) {
      const isState = typeof waiting === 'object'
      if (isState && !this.#sendAll(waiting)) return
      this.#waiting.delete(key)
      if (isState ? waiting.bodies.length > 0 : this.#unmeasured.size > 0) {
        this.#unmeasured.set(key, waiting)
      } else if (!isState) {
        this.#batch?.flush()
        waiting()
      }
    }
  }

  /**
   * Writes the messages of deliver(). Each waits, still cancellable, until no state is in flight.
   * @returns false if state must pause.
   */
  #sendDeliveries(): boolean {
    for (const delivery of this.#deliveries) {
      const { topic, body, done } = delivery
      if (this.#waitsForSize(topic, body)) return true
      if (this.#unconfirmed.size > 0 || !this.#pubacks.hasCapacity) return false
      this.#deliveries.delete(delivery)
      if (this.#fits(topic, body)) this.#sendConfirmed(topic, body, false, done)
      else done(new Error('it is too large'))
    }
    return true
  }

  /**
   * Sends the bodies in order, and stops at one that needs a size probe.
   * @returns false if no in-flight slot is free.
   */
  #sendAll(waiting: Waiting): boolean {
    const { topic, bodies } = waiting
    for (let body = bodies[0]; body !== undefined; body = bodies[0]) {
      if (this.#waitsForSize(topic, body)) return true
      if (!this.#pubacks.hasCapacity) return false
      bodies.shift()
      // A topic can be so long that even the substitute does not fit.
      const isSubstitute = body === VALUE_GONE || body === EMPTY
      if (this.#fits(topic, body)) this.#sendState(waiting, body)
      else bodies.splice(0, Infinity, ...(isSubstitute ? [] : substituteFor(topic)))
    }
    return true
  }

  #sendState({ topic, all, attempt = 1 }: Waiting, body: Body): void {
    this.retainedHashes.handleRetained(topic, body)
    this.#unconfirmed.set(topic, body)
    this.#sendConfirmed(topic, body, true, (outcome) => {
      this.#warnOfRefusal(topic, outcome)
      if (this.#unconfirmed.get(topic) !== body) return
      this.#unconfirmed.delete(topic)
      if (outcome instanceof Error) this.retainedHashes.handleRetained(topic, EMPTY)
      if (outcome === 'closed' || this.#isOnItsWay(topic)) return
      if (outcome === 'confirmed') this.#retries.handleSuccess(topic)
      else if (outcome instanceof Error) this.#retries.handleFailure(topic, all)
      else if (attempt < ATTEMPTS_MAX) {
        this.#waiting.set(topic, { topic, bodies: [body], all, attempt: attempt + 1 })
      } else {
        const text = `the broker has not confirmed a message to ${topic}: check its load and its limits`
        this.#reports.warn('mqtt-dropped', text, 'unconfirmed')
        this.#retries.handleFailure(topic, all)
      }
    })
  }

  #isOnItsWay(topic: string): boolean {
    return this.#waiting.has(topic) || this.#unmeasured.has(topic) || this.#unconfirmed.has(topic)
  }

  #sendConfirmed(topic: string, body: Body, retain: boolean, done: (outcome: Outcome) => void) {
    this.#batch?.flush()
    this.#pubacks.send(topic, body, retain, (outcome) => {
      this.#reports.out[outcome === 'closed' || outcome instanceof Error ? 'dropped' : 'passed']++
      done(outcome)
      if (!this.#isClosed) this.#sendWaiting()
    })
  }

  #sendUnconfirmed(topic: string, body: Body, retain: boolean): void {
    this.#batch?.flush()
    const options = { qos: 0, retain, ...propertiesOf(body) }
    this.#wire.client.publish(topic, asBuffer(body.payload), options)
    this.#reports.out.passed++
  }

  #warnOfRefusal(topic: string, outcome: Outcome): void {
    if (!(outcome instanceof Error) || this.#isClosed) return
    const text = `the broker refuses messages to ${topic} (${outcome.message}): check its access rules and limits`
    this.#reports.warn('mqtt-refused', text, topic)
  }

  #fits(topic: string, body: Body): boolean {
    const { length } = body.payload
    const limit = this.#size.payloadBytesMax(topic, body)
    if (length <= limit) return true
    this.#reports.out.dropped++
    const text = `a message to ${topic} is too large: ${describeExcess(length, limit)}`
    this.#reports.warn('mqtt-dropped', text, topic)
    return false
  }
}

/**
 * What to publish in place of state that is too large. A value is deleted, because the old one
 * would look current.
 */
function substituteFor(topic: string): Body[] {
  return parseTopic(topic)?.kind === 'value' ? [VALUE_GONE, EMPTY] : []
}

function errorOf(topic: string, outcome: Exclude<Outcome, 'confirmed'>): Error {
  if (outcome instanceof Error) {
    return new Error(`the broker refuses the message to ${topic} (${outcome.message})`)
  }
  const cause = outcome === 'closed' ? 'the connection has ended' : 'it is overloaded'
  return new Error(`the broker has not confirmed the message to ${topic}, because ${cause}`)
}
