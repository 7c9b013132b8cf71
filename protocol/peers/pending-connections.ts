// Pending inbound connections, whose peer is not known yet. Anybody can open them, so their number
// is limited and each has to send a HELLO soon. This module picks the ones to close, and Harmony
// closes them.
// Spec: harmony.md 2.2, 5.14 and 7.4.

import type { Uuid } from '../base/bytes.ts'
import { parseEndpoint } from '../base/endpoints.ts'
import { FairSlots } from '../base/fair-slots.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { SessionToken } from '../zmtp/session-mechanism.ts'
import type { Hello, ZreMessage } from '../zre/zre.ts'
import type { ConnectionId } from './peer/connection-states.ts'
import type { InboundIdentity } from './peer/session-resumption.ts'

/**
 * An accepted connection without a HELLO, or one that is held while the existing peer with its uuid
 * is probed.
 */
export interface PendingConnection extends InboundIdentity {
  readonly connection: ConnectionId
  readonly deadline: number
  /** Messages that arrived before the HELLO. */
  ignoredCount: number
  /** Its HELLO, while it waits. */
  hello: Hello | undefined
}

/**
 * The session token of a connection whose HELLO has not arrived. The node's next connection can
 * resume that session.
 */
interface PendingSession {
  readonly token: SessionToken
  /** When the token expires. Infinity while the connection is open. */
  readonly until: number
}

/** How many messages may arrive before the HELLO. */
const IGNORED_MAX = 64

/** The accepted connections that wait for their HELLO or for the result of a probe. */
export class PendingConnections {
  readonly #byConnection = new Map<ConnectionId, PendingConnection>()
  readonly #slots: FairSlots<ConnectionId>
  readonly #helloMs: number
  /** By uuid, the oldest first (harmony.md 5.14). */
  readonly #pendingSessions: RecentMap<Uuid, PendingSession>

  /** @param helloMs how long a connection may take to send its HELLO. */
  constructor(arrivalsMax: number, helloMs: number) {
    this.#helloMs = helloMs
    this.#pendingSessions = new RecentMap(arrivalsMax)
    this.#slots = new FairSlots(arrivalsMax)
  }

  get count(): number {
    return this.#byConnection.size
  }

  get connections(): Iterable<ConnectionId> {
    return this.#byConnection.keys()
  }

  at(connection: ConnectionId): PendingConnection | undefined {
    return this.#byConnection.get(connection)
  }

  /**
   * A connection was accepted.
   * @returns `pending`: undefined if the limit rejects it. `evicted`: the connection that has to be
   *   closed to free a slot.
   */
  add(
    connection: ConnectionId,
    identity: InboundIdentity,
    now: number,
  ): {
    readonly pending: PendingConnection | undefined
    readonly evicted: PendingConnection | undefined
  } {
    const loser = this.#slots.take(connection, identity.address)
    if (loser === connection) return { pending: undefined, evicted: undefined }
    const evicted = loser === undefined ? undefined : this.#byConnection.get(loser)
    const deadline = now + this.#helloMs
    const pending = { connection, deadline, ignoredCount: 0, hello: undefined, ...identity }
    this.#byConnection.set(connection, pending)
    this.#remember(pending, Number.POSITIVE_INFINITY)
    return { pending, evicted }
  }

  /** A connection was closed, or now belongs to its peer. */
  remove({ connection, uuid, token }: PendingConnection): void {
    this.#byConnection.delete(connection)
    this.#slots.free(connection)
    if (this.#pendingSessions.get(uuid)?.token === token) this.#pendingSessions.delete(uuid)
  }

  /**
   * A connection ended before its HELLO arrived. Its node may have sent further messages already,
   * so its next connection can resume the session until `until`.
   */
  interrupt(pending: PendingConnection, until: number): void {
    this.remove(pending)
    this.#remember(pending, until)
  }

  #remember({ uuid, token }: PendingConnection, until: number): void {
    if (token === undefined) return
    this.#pendingSessions.set(uuid, { token, until })
  }

  /** The token of a node whose last connection has not sent its HELLO. */
  tokenOf(uuid: Uuid): SessionToken | undefined {
    return this.#pendingSessions.get(uuid)?.token
  }

  /**
   * The pending connection with this token. Used to find the connection that a node has abandoned
   * when it resumes over a new one.
   */
  withToken(token: SessionToken | undefined): PendingConnection | undefined {
    if (token === undefined) return undefined
    for (const pending of this.#byConnection.values()) if (pending.token === token) return pending
    return undefined
  }

  /** Whether no connection waits and no token is remembered. */
  get idle(): boolean {
    return this.#byConnection.size === 0 && this.#pendingSessions.size === 0
  }

  clear(): void {
    this.#byConnection.clear()
    this.#slots.clear()
    this.#pendingSessions.clear()
  }

  /**
   * Something other than a HELLO arrived first.
   * @returns whether that happened too often.
   */
  ignore(pending: PendingConnection): boolean {
    return ++pending.ignoredCount > IGNORED_MAX
  }

  /** The connections whose HELLO is late. */
  late(now: number): PendingConnection[] {
    for (const [uuid, { until }] of this.#pendingSessions) {
      if (now >= until) this.#pendingSessions.delete(uuid)
    }
    const late: PendingConnection[] = []
    for (const pending of this.#byConnection.values()) {
      if (pending.hello === undefined && now >= pending.deadline) late.push(pending)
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
