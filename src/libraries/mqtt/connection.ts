// One connection to a broker, from its CONNECT to its end.

import { clientIdOf } from '../../../protocol/mqtt/mqtt.ts'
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
import type { Broker } from './options.ts'
import { Outbox } from './outbox.ts'
import type { Reports } from './reports.ts'
import type { Connection, Message, SubscribeOptions } from './session.ts'
import { Subscriptions } from './subscriptions.ts'

const CONNECT_MS = 10_000
/** Less than a node waits for its hooks when it stops. */
const CLOSE_MS = 500

/** What all connections of a bridge share. */
export interface Context {
  readonly lyre: Lyre
  readonly broker: Broker
  readonly reports: Reports
}

/** A connection that the broker has accepted. */
export interface OpenConnection extends Connection {
  /** Why it has ended. */
  readonly ended: Promise<Failure>
  /** Sends what waits, but not for long, and disconnects. */
  close(): Promise<void>
}

/**
 * Connects to the broker.
 * @param role `bridge` has the one client id of the site and its will (mqtt.md 2.1). A `visitor` disturbs no bridge.
 * @param signal ends the attempt, but not the open connection.
 */
export function openConnection(
  context: Context,
  role: 'bridge' | 'visitor',
  signal: AbortSignal | undefined,
): Promise<OpenConnection | Failure> {
  const { lyre, broker } = context
  const status = topicOf({ kind: 'site-status', site: broker.site })
  const id = clientIdOf(broker.site)
  let client: Client
  try {
    client =
      role === 'bridge'
        ? createClient(broker, id, status)
        : createClient(broker, `${id}+${lyre.uuid.slice(0, 12)}`)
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
    let open: Accepted | undefined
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
      open = new Accepted(scope, context, client, properties, () =>
        failWith(new Error('no answer')),
      )
      resolve(open)
    })
    if (signal?.aborted) failWith(signal.reason)
  })
}

class Accepted implements OpenConnection {
  readonly ended: Promise<Failure>
  readonly signal: AbortSignal
  readonly #scope: Scope
  readonly #context: Context
  readonly #client: Client
  readonly #outbox: Outbox
  readonly #subscriptions: Subscriptions
  readonly #destroy: () => void

  /** @param scope closes with the Failure as its reason. */
  constructor(
    scope: Scope,
    context: Context,
    client: Client,
    limits: BrokerLimits,
    destroy: () => void,
  ) {
    this.signal = scope.signal
    this.#scope = scope
    this.#context = context
    this.#client = client
    this.#destroy = destroy
    this.#outbox = new Outbox(client, limits, context.reports, context.lyre.clock)
    this.#subscriptions = new Subscriptions(client, limits, context.reports)
    this.ended = new Promise((resolve) => scope.own(() => resolve(scope.signal.reason)))
    // An undo would come after the end of the session, whose parts would still use the client.
    onAbort(scope.signal, () => {
      this.#outbox.close()
      this.#subscriptions.close()
    })
  }

  publish(topic: string, body: Body): boolean {
    return this.#outbox.publish(topic, body)
  }

  retain(topic: string, ...bodies: readonly Body[]): boolean {
    return this.#outbox.retain(topic, bodies)
  }

  payloadBytesMax(topic: string, body: Body): number {
    return this.#outbox.payloadBytesMax(topic, body)
  }

  subscribe(
    filter: string,
    options: SubscribeOptions,
    handler: (message: Message) => void,
  ): () => void {
    return this.#subscriptions.add(filter, options, handler)
  }

  /** MQTT has no mark for the last stored message. But a broker answers in order, also a request that changes nothing. */
  async settled(): Promise<void> {
    const unused = topicOf({ kind: 'reply', site: this.#context.broker.site, id: 'none' })
    for (let count = -1; count !== this.#subscriptions.storedCount && !this.signal.aborted; ) {
      count = this.#subscriptions.storedCount
      await new Promise<void>((resolve) => {
        const end = this.#scope.own(resolve)
        this.#outbox.afterState(() => this.#client.unsubscribe(unused, {}, end))
      })
    }
  }

  async close(): Promise<void> {
    if (this.signal.aborted) return
    this.#scope.after(CLOSE_MS, this.#destroy)
    this.#subscriptions.close()
    await this.settled()
    this.#outbox.close()
    if (!this.signal.aborted) this.#client.end(false)
    await this.ended
  }
}

/** The messages that the broker keeps for some filters, by topic. */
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
