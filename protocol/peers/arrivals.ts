// Pending inbound connections ("arrivals"), whose peer is not known yet. Anybody can open them, so their number is limited and each has to
// send a HELLO soon. This module picks the ones to close, and Harmony closes them.
// Spec: harmony.md 2.2, 5.14 and 7.4.

import type { Uuid } from '../base/bytes.ts'
import { parseEndpoint } from '../base/endpoints.ts'
import { FairSlots } from '../base/fair-slots.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { Claim } from '../devices/device.ts'
import type { ContactToken } from '../zmtp/contact-mechanism.ts'
import type { Hello, ZreMessage } from '../zre/zre.ts'
import type { ConnectionId } from './link-state.ts'

/** An accepted connection and the identity that it claims. */
export interface Visitor {
  readonly uuid: Uuid
  readonly address: string
  /** Proves later that another connection comes from the same node. Only nodes that can continue a contact have one. */
  readonly token: ContactToken | undefined
  readonly reportsProgress: boolean
  readonly keepsRoll: boolean
  readonly tellsStatus: boolean
  readonly claim?: Claim | undefined
}

/** An accepted connection without a HELLO, or one that is held while the existing peer with its uuid is probed. */
export interface Arrival extends Visitor {
  readonly connection: ConnectionId
  readonly deadline: number
  /** Messages that arrived before the HELLO. */
  ignoredCount: number
  /** Its HELLO, while it waits. */
  hello: Hello | undefined
}

/** The session token of a connection whose HELLO has not arrived. The node's next connection can resume that session. */
interface Unheard {
  readonly token: ContactToken
  /** Infinity while the connection exists. */
  readonly until: number
}

/** How many messages may arrive before the HELLO. */
const IGNORED_MAX = 64

/** The accepted connections that wait for their HELLO or for the result of a probe. */
export class Arrivals {
  readonly #arrivals = new Map<ConnectionId, Arrival>()
  readonly #places: FairSlots<ConnectionId>
  readonly #helloMs: number
  /** By uuid, the oldest first (harmony.md 5.14). */
  readonly #unheard: RecentMap<Uuid, Unheard>

  /** @param helloMs how long a connection may take to send its HELLO. */
  constructor(arrivalsMax: number, helloMs: number) {
    this.#helloMs = helloMs
    this.#unheard = new RecentMap(arrivalsMax)
    this.#places = new FairSlots(arrivalsMax)
  }

  get count(): number {
    return this.#arrivals.size
  }

  get connections(): Iterable<ConnectionId> {
    return this.#arrivals.keys()
  }

  at(connection: ConnectionId): Arrival | undefined {
    return this.#arrivals.get(connection)
  }

  /**
   * A connection was accepted.
   * @returns `arrival`: undefined if there is no room for it. `evicted`: the connection that has to be closed for it.
   */
  add(
    connection: ConnectionId,
    visitor: Visitor,
    now: number,
  ): { readonly arrival: Arrival | undefined; readonly evicted: Arrival | undefined } {
    const loser = this.#places.take(connection, visitor.address)
    if (loser === connection) return { arrival: undefined, evicted: undefined }
    const evicted = loser === undefined ? undefined : this.#arrivals.get(loser)
    const deadline = now + this.#helloMs
    const arrival = { connection, deadline, ignoredCount: 0, hello: undefined, ...visitor }
    this.#arrivals.set(connection, arrival)
    this.#remember(arrival, Number.POSITIVE_INFINITY)
    return { arrival, evicted }
  }

  /** A connection was closed, or now belongs to its peer. */
  remove({ connection, uuid, token }: Arrival): void {
    this.#arrivals.delete(connection)
    this.#places.free(connection)
    if (this.#unheard.get(uuid)?.token === token) this.#unheard.delete(uuid)
  }

  /**
   * A connection ended before its HELLO arrived. Its node may have sent further messages already, so its next connection can resume the
   * session until `until`.
   */
  interrupt(arrival: Arrival, until: number): void {
    this.remove(arrival)
    this.#remember(arrival, until)
  }

  #remember({ uuid, token }: Arrival, until: number): void {
    if (token === undefined) return
    this.#unheard.set(uuid, { token, until })
  }

  /** The token of a node whose last connection has not sent its HELLO. */
  tokenOf(uuid: Uuid): ContactToken | undefined {
    return this.#unheard.get(uuid)?.token
  }

  /** The connection with this token. If another connection resumes its session, the node has abandoned this one. */
  withToken(token: ContactToken | undefined): Arrival | undefined {
    if (token === undefined) return undefined
    for (const arrival of this.#arrivals.values()) if (arrival.token === token) return arrival
    return undefined
  }

  /** Whether no connection waits and no token is remembered. */
  get idle(): boolean {
    return this.#arrivals.size === 0 && this.#unheard.size === 0
  }

  clear(): void {
    this.#arrivals.clear()
    this.#places.clear()
    this.#unheard.clear()
  }

  /** Something other than a HELLO arrived first. @returns whether that happened too often. */
  ignore(arrival: Arrival): boolean {
    return ++arrival.ignoredCount > IGNORED_MAX
  }

  /** The connections whose HELLO is late. */
  late(now: number): Arrival[] {
    for (const [uuid, { until }] of this.#unheard) {
      if (now >= until) this.#unheard.delete(uuid)
    }
    const late: Arrival[] = []
    for (const arrival of this.#arrivals.values()) {
      if (arrival.hello === undefined && now >= arrival.deadline) late.push(arrival)
    }
    return late
  }
}

/** Says why a HELLO is refused. Undefined if it is accepted. */
export function refusalOf(
  hello: ZreMessage & { readonly type: 'hello' },
  groupsMax: number,
): string | undefined {
  if (hello.sequence !== 1) return `its HELLO has sequence ${hello.sequence}`
  if (parseEndpoint(hello.endpoint) === undefined) return 'its HELLO has no tcp endpoint'
  return hello.groups.length > groupsMax ? 'it is in too many groups' : undefined
}
