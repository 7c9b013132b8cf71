// Tracks in-flight QoS 1 messages until their PUBACK. If the broker drops a PUBACK, the message
// must not hold its slot forever.

import type { Body } from '../../../protocol/mqtt/payloads.ts'
import { pause, type ResettableTimer, type Scope, type StallDetector } from '../kit.ts'
import { asBuffer, type BrokerLimits, type Client, propertiesOf } from './client.ts'
import type { RoundTrips } from './round-trips.ts'

const UNCONFIRMED_MAX = 64
/**
 * The in-flight byte limit. Small, because written messages cannot be replaced or overtaken, and a
 * slow link needs seconds for this.
 */
const UNCONFIRMED_BYTES_MAX = 32_768
/**
 * A confirmation counts as dropped if it is still missing this long after the answer to a later
 * request.
 */
const PATIENCE_MS = 1_000

/**
 * `unconfirmed`: no PUBACK came, but the broker probably got the message. An Error: the broker
 * refused the message.
 */
export type Outcome = 'confirmed' | 'unconfirmed' | 'closed' | Error

interface Pending {
  readonly sentAt: number
  readonly bytes: number
  readonly done: (outcome: Outcome) => void
  messageId?: number | undefined
}

/** What the confirmations need of their connection. */
export interface Wire {
  readonly scope: Scope
  readonly client: Client
  readonly limits: BrokerLimits
  readonly roundTrips: RoundTrips
  /** Reports a broker that has stopped answering. */
  readonly progress: StallDetector
}

/** The unconfirmed messages of one connection. */
export class PubackTracker {
  /** The total size of their payloads. */
  bytes = 0
  readonly #wire: Wire
  readonly #countMax: number
  readonly #pending = new Set<Pending>()
  readonly #checkTimer: ResettableTimer
  #isChecking = false

  constructor(wire: Wire) {
    this.#wire = wire
    this.#countMax = Math.min(wire.limits.receiveMaximum ?? UNCONFIRMED_MAX, UNCONFIRMED_MAX)
    this.#checkTimer = wire.scope.timer(() => void this.#findDropped())
    wire.scope.own(() => {
      for (const pending of this.#pending) this.#end(pending, 'closed')
    })
  }

  /**
   * Whether another QoS 1 message may be sent now. mqtt.js does not respect the broker's Receive
   * Maximum.
   */
  get hasCapacity(): boolean {
    return this.#pending.size < this.#countMax && this.bytes < UNCONFIRMED_BYTES_MAX
  }

  /** Publishes with QoS 1, and calls back once. */
  send(topic: string, body: Body, retain: boolean, done: (outcome: Outcome) => void): void {
    const { scope, client, progress } = this.#wire
    const pending: Pending = { sentAt: scope.lyre.clock.now(), bytes: body.payload.length, done }
    this.bytes += pending.bytes
    this.#pending.add(pending)
    progress.begin()
    this.#checkTimer.by(pending.sentAt + PATIENCE_MS)
    const options = { qos: 1, retain, ...propertiesOf(body) }
    client.publish(topic, asBuffer(body.payload), options, (error) => {
      if (error?.message !== 'Connection closed') this.#end(pending, error ?? 'confirmed')
    })
    pending.messageId = client.getLastMessageId?.()
  }

  #end(pending: Pending, outcome: Outcome): void {
    if (!this.#pending.delete(pending)) return
    this.bytes -= pending.bytes
    this.#wire.progress.end()
    if (this.#pending.size === 0) this.#checkTimer.clear()
    pending.done(outcome)
  }

  async #findDropped(): Promise<void> {
    const { scope, client, roundTrips } = this.#wire
    const { clock } = scope.lyre
    if (this.#isChecking) return
    const earlier = [...this.#pending]
    if (earlier.some(({ sentAt }) => clock.now() >= sentAt + PATIENCE_MS)) {
      this.#isChecking = true
      await roundTrips.make()
      await pause(clock, PATIENCE_MS, scope.signal)
      this.#isChecking = false
      for (const pending of earlier.filter((pending) => this.#pending.has(pending))) {
        this.#end(pending, 'unconfirmed')
        // Remove the message from the store of mqtt.js, which would otherwise keep its payload in
        // memory.
        if (pending.messageId !== undefined) client.removeOutgoingMessage?.(pending.messageId)
      }
    }
    const [oldest] = this.#pending
    if (oldest !== undefined) this.#checkTimer.set(oldest.sentAt + PATIENCE_MS)
  }
}
