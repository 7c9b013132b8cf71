// One connection to a broker, from its CONNECT to its end.

import { bytesToUuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { RetainedHashes } from '../../../protocol/mqtt/digest.ts'
import { clientIdOf, visitorIdOf } from '../../../protocol/mqtt/mqtt.ts'
import type { Body } from '../../../protocol/mqtt/payloads.ts'
import { topicOf } from '../../../protocol/mqtt/topics.ts'
import { hideSecrets, type Lyre, onAbort, Scope } from '../kit.ts'
import {
  type BrokerLimits,
  type Client,
  createClient,
  type Failure,
  failureOf,
  failureOfReason,
  secretsOf,
} from './client.ts'
import { keepAlive } from './keepalive.ts'
import { Mirrors } from './mirror-repair-scheduler.ts'
import type { Broker } from './options.ts'
import { BrokerOutbox } from './outbox.ts'
import { BridgeReports } from './problem-reports.ts'
import { RoundTrips } from './round-trips.ts'
import type { Connection, Following, Message, SubscribeOptions } from './session.ts'
import { describeExcess, SizeLimit, type Trials } from './size-limit.ts'
import { type Handler, type Subscription, Subscriptions } from './subscriptions.ts'

const CONNECT_MS = 10_000
/**
 * How long close() may take before the socket is destroyed. Shorter than the time that a stopping
 * node waits for its stop hooks.
 */
const CLOSE_MS = 500
const RETAINED = 'it is retained, so it may be old; publish it without the retain flag'

/** What all connections of a bridge share. */
export interface Context {
  readonly lyre: Lyre
  readonly broker: Broker
  readonly reports: BridgeReports
}

/** A connection that the broker has accepted. */
export interface OpenConnection extends Connection {
  /** Resolves with the reason when the connection ends. */
  readonly ended: Promise<Failure>
  readonly size: SizeLimit
  /** Publishes a small retained message ahead of all queued state. */
  retainNow(topic: string, body: Body): void
  /** Flushes the queued state, with a short timeout, and disconnects. */
  close(): Promise<void>
}

/**
 * Connects to the broker.
 * @param role `bridge` has the site's client id and last will (mqtt.md 2.1). A `visitor` has a
 *   random id, so it evicts no bridge.
 * @param signal aborts the attempt and any size probes, but not the open connection.
 * @param measured the broker's size limit, if it was just measured.
 */
export function openConnection(
  context: Context,
  role: 'bridge' | 'visitor',
  signal: AbortSignal | undefined,
  measured?: SizeLimit,
): Promise<OpenConnection | Failure> {
  const { lyre, broker } = context
  const status = topicOf({ kind: 'site-status', site: broker.site })
  let client: Client
  try {
    client =
      role === 'bridge'
        ? createClient(broker, clientIdOf(broker.site), status)
        : createClient(broker, visitorIdOf(broker.site, bytesToUuid(lyre.randomBytes(16))))
  } catch (error) {
    const cause = hideSecrets(String(Object(error).message), secretsOf(broker))
    return Promise.resolve({
      kind: 'refused',
      text: `the client for ${broker.url} cannot start: ${cause}`,
    })
  }

  const scope = Scope.overRestarts(lyre)
  const attempt = Scope.overRestarts(lyre, scope.signal)
  return new Promise((resolve) => {
    let open: AcceptedConnection | undefined

    const fail = (failure: Failure) => {
      if (scope.isClosed) return
      scope.close(failure)
      client.end(true)
      client.stream?.destroy?.()
      resolve(failure)
    }
    const failWith = (error: unknown) => fail(failureOf(broker, error, open !== undefined))

    attempt.after(CONNECT_MS, () => failWith(new Error(`no answer within ${CONNECT_MS / 1_000} s`)))
    attempt.own(onAbort(signal, () => failWith(signal?.reason)))
    client.on('error', failWith)
    client.on('close', () => failWith(open && new Error('the broker has closed it')))
    client.on('disconnect', ({ reasonCode }) => fail(failureOfReason(broker, reasonCode)))

    client.on('connect', ({ properties = {} }) => {
      if (scope.isClosed) return
      attempt.close()
      client.stream?.setNoDelay?.(true)

      const trials = role === 'bridge' ? () => openTrials(context, signal) : undefined
      const size = measured ?? new SizeLimit(properties, trials)
      const destroy = () => failWith(new Error('no answer'))
      const accepted = new AcceptedConnection(scope, context, {
        client,
        limits: properties,
        size,
        destroy,
      })
      open = accepted

      keepAlive(scope, {
        client,
        serverKeepAlive: properties.serverKeepAlive,
        unconfirmedBytes: () => accepted.unconfirmedBytes,
        handleSilence(ms) {
          const error = new Error(`nothing has arrived for ${ms / 1_000} s`)
          fail({ ...failureOf(broker, error, true), isSilence: true })
        },
      })
      resolve(open)
    })

    if (signal?.aborted) failWith(signal.reason)
  })
}

/**
 * Sends size probes on a visitor connection, and reconnects whenever the broker has closed it
 * because of a probe.
 */
function openTrials({ lyre, broker }: Context, signal: AbortSignal | undefined): Trials {
  const scope = Scope.overRestarts(lyre, signal)
  // Probes are not counted with the messages of the site.
  const context = { lyre, broker, reports: new BridgeReports(scope, broker.site) }
  const topic = topicOf({ kind: 'reply', site: broker.site, id: 'size' })
  let visitor: OpenConnection | undefined
  const send = async (body: Body) => {
    if (visitor?.signal.aborted !== false && !scope.isClosed) {
      const opened = await openConnection(context, 'visitor', scope.signal)
      visitor = 'kind' in opened ? undefined : opened
      if (!('kind' in opened)) scope.own(() => void opened.close())
    }
    await visitor?.deliver(topic, body).catch(() => {})
    // If the probe connection fails to open or gets no answer, assume that the size is accepted.
    // The real message will then test it.
    return scope.isClosed || !visitor?.signal.aborted || (await visitor.ended).isSilence === true
  }
  return { topic, send, close: () => scope.close() }
}

/** A client that the broker has accepted. */
interface Accepting {
  readonly client: Client
  readonly limits: BrokerLimits
  readonly size: SizeLimit
  destroy(): void
}

class AcceptedConnection implements OpenConnection {
  readonly ended: Promise<Failure>
  readonly signal: AbortSignal
  readonly retainedHashes: RetainedHashes
  readonly size: SizeLimit
  readonly #scope: Scope
  readonly #accepting: Accepting
  readonly #roundTrips: RoundTrips
  readonly #outbox: BrokerOutbox
  readonly #subscriptions: Subscriptions
  readonly #mirrors: Mirrors

  /** @param scope closes with the Failure as its reason. */
  constructor(scope: Scope, { broker, reports }: Context, accepting: Accepting) {
    const { client, limits, size } = accepting
    const progress = reports.publications()
    const unused = topicOf({ kind: 'reply', site: broker.site, id: 'none' })
    scope.own(() => progress.close())
    const roundTrips = new RoundTrips(scope, client, unused, progress)
    this.signal = scope.signal
    this.size = size
    this.#scope = scope
    this.#accepting = accepting
    this.#roundTrips = roundTrips
    this.#outbox = new BrokerOutbox({ scope, client, limits, roundTrips, progress }, size, reports)
    this.#subscriptions = new Subscriptions(client, limits, reports)
    this.#mirrors = new Mirrors(scope, this.#subscriptions, roundTrips, reports)
    this.retainedHashes = this.#outbox.retainedHashes
    this.ended = new Promise((resolve) => scope.own(() => resolve(scope.signal.reason)))
    // Close these on abort. With scope.own() they would close last, so the session's parts could
    // still use the client while closing.
    onAbort(scope.signal, () => {
      this.#outbox.close()
      this.#subscriptions.close()
    })
  }

  get unconfirmedBytes(): number {
    return this.#outbox.unconfirmedBytes
  }

  publish(topic: string, body: Body): boolean {
    return this.#outbox.publish(topic, body)
  }

  deliver(topic: string, body: Body, signal?: AbortSignal): Promise<void> {
    return this.#outbox.deliver(topic, body, signal)
  }

  retain(topic: string, ...bodies: readonly Body[]): boolean {
    return this.#outbox.retain(topic, bodies)
  }

  retainNow(topic: string, body: Body): void {
    this.#outbox.retainNow(topic, body)
  }

  payloadBytesMax(topic: string, body: Body): number {
    return this.size.payloadBytesMax(topic, body)
  }

  measure(topic: string, body: Body): Promise<void> {
    return this.size.measure(topic, body)
  }

  subscribe(
    filter: string,
    { retained }: SubscribeOptions,
    handler: (message: Message) => void,
  ): () => void {
    const subscription = retained
      ? this.follow(filter, handler)
      : this.#subscribeLive(filter, (message, isRetained) => {
          if (!isRetained) handler(message)
          // Reject a retained command, but ignore an empty retained message: that is how a client
          // deletes one.
          else if (message.payload.length > 0) throw new WireError('mqtt.md 5.2', RETAINED)
        })
    return () => subscription.close()
  }

  follow(filter: string, handler: (message: Message) => void): Following {
    return this.#mirrors.follow(filter, handler)
  }

  watch(filter: string, handler: (message: Message) => void): void {
    this.#subscribeLive(filter, (message, isRetained) => isRetained && handler(message))
  }

  async settled(): Promise<void> {
    await this.#mirrors.ready()
    await this.#written()
  }

  async close(): Promise<void> {
    if (this.signal.aborted) return
    this.#scope.after(CLOSE_MS, this.#accepting.destroy)
    this.#subscriptions.close()
    await this.#written()
    this.#outbox.close()
    if (!this.signal.aborted) this.#accepting.client.end(false)
    await this.ended
  }

  #subscribeLive(filter: string, handler: Handler): Subscription {
    const subscription = this.#subscriptions.open(filter, handler)
    this.#subscriptions.request(filter, 'live')
    return subscription
  }

  /** Resolves when the broker has handled the state that is queued now. */
  async #written(): Promise<void> {
    await new Promise<void>((resolve) => this.#outbox.afterState(this.#scope.own(resolve)))
    await this.#roundTrips.make()
  }
}

/** Explains why the broker would not take a message. Undefined if it would. */
export async function excessOf(
  connection: Connection,
  topic: string,
  body: Body,
): Promise<string | undefined> {
  await connection.measure(topic, body)
  const { length } = body.payload
  const limit = connection.payloadBytesMax(topic, body)
  return length > limit ? describeExcess(length, limit) : undefined
}

/** Reads the retained messages of some filters, by topic. */
export async function readStored(
  connection: Connection,
  filters: readonly string[],
): Promise<Map<string, Message>> {
  const stored = new Map<string, Message>()
  const keep = (message: Message) => void stored.set(message.topic, message)
  const ends = filters.map((filter) => connection.subscribe(filter, { retained: true }, keep))
  await connection.settled()
  for (const end of ends) end()
  return stored
}
