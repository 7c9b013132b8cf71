// Gossip spreads tuples: the uuid of a node with its endpoint. This table decides which tuples a
// node accepts, to which nodes it forwards them, and for how long. Between Lyre nodes each tuple is
// a lease, so that crashed nodes are forgotten. The table does no I/O: its owner manages the
// connections.
// Spec: gossip.md 3 to 6.

import { isAddress, isLinkLocal, isLoopback } from '../base/addresses.ts'
import { isUuid, type Uuid } from '../base/bytes.ts'
import { type OwnEndpoint, parseEndpoint, publicEndpoint, reachable } from '../base/endpoints.ts'
import { FairSlots } from '../base/fair-slots.ts'
import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import {
  formatLocation,
  GOODBYE_TTL,
  type GossipMessage,
  LEASE_MAX_MS,
  type Location,
  parseLocation,
} from './gossip.ts'

/**
 * How the node classified a gossip tuple: a uuid with an endpoint. Only `told` (accepted) leads to
 * a peer.
 */
export type GossipKind =
  /** It is new, or renews a lease. */
  | 'told'
  /** The node has it already. */
  | 'known'
  /** It has our uuid and another endpoint: our own old tuple, or a copy of this node. */
  | 'impostor'
  /** The tuple contradicts a stored tuple that the node in question has confirmed itself. */
  | 'outdated'
  /** Its node has gone, and is not accepted again for a while. */
  | 'gone'
  /** It has a host name, or an address that this node cannot connect to. */
  | 'unreachable'
  /**
   * Its node is in a sealed network with another key, or only one of the two nodes is in a sealed
   * network.
   */
  | 'secure'
  /** The table is full. */
  | 'full'
  /** It is not a uuid with an endpoint. */
  | 'noise'

/** Why a tuple of each kind is not used, or null if it is. */
const GOSSIP_REASONS: Readonly<Record<GossipKind, string | null>> = {
  told: null,
  known: null,
  impostor: 'it has our uuid with another endpoint',
  outdated: 'its node has a lease for another endpoint',
  gone: 'its node has left and has not renewed its lease',
  unreachable: 'its endpoint has a host name, or an address that this node cannot reach',
  secure: 'it has not the network key of this node',
  full: 'the table is full',
  noise: 'its key is not a uuid, or its value is not tcp://host:port',
}

/** The other side of a connection. */
export interface Contact {
  readonly role: 'hub' | 'client'
  readonly leases: boolean
  /** Whether the other side supports goodbye tuples. */
  readonly goodbyes?: boolean
  readonly address: string
  /** Our own address on that connection. */
  readonly localAddress?: string
  /** Which node it is, if it says so. */
  readonly uuid?: Uuid | undefined
}

/** The last gossip tuple of a kind. */
export interface HeardTuple {
  /** The address of the node that sent it. */
  readonly address: string
  readonly msAgo: number
  /** The uuid in the tuple, or null if it is malformed. */
  readonly uuid: Uuid | null
  /** Why the node does not use it, or null. */
  readonly reason: string | null
}

/**
 * A gossip tuple. Tuples that are `gone` stay for a while, so that they are not accepted again.
 */
export interface TupleDiagnostics {
  readonly uuid: Uuid
  readonly endpoint: string
  readonly state: TupleState
  /** Milliseconds until the tuple ends. */
  readonly msLeft: number
}

/**
 * The state of a gossip tuple. `hearsay`: nobody confirms it. `leased`: its node renews it. `gone`:
 * its node has left.
 */
export type TupleState = 'hearsay' | 'leased' | 'gone'

/** Why a connection to our own hub is closed. */
export const OWN_HUB = 'it is this node itself'
/**
 * How long to wait before redialling a hub that turned out to be this node itself (gossip.md 3.10).
 */
const OWN_HUB_REST_MS = 30_000
/** Hubs behind one host name that a node connects to (gossip.md 3.12). */
const NAME_HUBS_MAX = 16

/**
 * Which of the addresses of a host name to connect to. All nodes choose the same ones, so that if
 * every node is a hub, all learn of each other without a full mesh of connections (gossip.md 3.12).
 */
export function chooseHubs(addresses: readonly string[]): string[] {
  return [...addresses].sort().slice(0, NAME_HUBS_MAX)
}

/**
 * A task for the owner. Do all tasks in order. Harmony gets `alive`. After `ask` and `alive`, call
 * handleSeen() if that node has entered at that endpoint.
 */
export type GossipEffect =
  | { readonly type: 'send'; readonly connection: number; readonly message: GossipMessage }
  | {
      readonly type: 'close'
      readonly connection: number
      readonly reason: string
      /** Set if nothing is wrong, and the hub should be dialled again only after this time. */
      readonly restMs?: number
    }
  | {
      readonly type: 'alive' | 'ask'
      readonly uuid: Uuid
      readonly endpoint: string
      readonly isNews: boolean
      /**
       * Set once, if the tuple is not dialled because it has a host name, and its node has not
       * dialled us in time (gossip.md 3.14).
       */
      readonly isOverdue?: true
      /** Set once, if a hub or client has reported that the node said goodbye (gossip.md 4.9). */
      readonly hasLeft?: true
    }

/** This node, and the limits of the table. */
export interface GossipTableOptions {
  readonly uuid: Uuid
  /** Duration of our leases: 1,000 to LEASE_MAX_MS. */
  readonly ttlMs: number
  readonly tuplesMax: number
  /** How long a hub may take to answer. Default: 5 s. */
  readonly answerMs?: number | undefined
  /** The public key of a sealed network, in Z85. Undefined in an open one. */
  readonly publicKey?: string | undefined
  /** Whether a node with this key is in our network. Default: only nodes without a key. */
  readonly accepts?: ((publicKey: string | undefined) => boolean) | undefined
}

interface Tuple extends Location {
  readonly uuid: Uuid
  readonly key: string
  readonly value: string
  /** Whether this node can dial the tuple's endpoint. */
  readonly dialable: boolean
  state: TupleState
  /**
   * When to report that the tuple is not dialled because it has a host name. Infinity without a
   * host name, or once reported.
   */
  overdueAt: number
  /**
   * When the tuple expires. For a tuple that is gone without a goodbye: when its node is dialled
   * again.
   */
  until: number
  goneAt: number
  /** For a tuple in the state `gone`: whether its node said goodbye. */
  hasLeft: boolean
}

/** The endpoints of this node. */
interface Published {
  readonly endpoint: string
  readonly homes: readonly OwnEndpoint[]
  /**
   * The endpoint with a host name that is published instead to nodes without lease support, if
   * there is one.
   */
  readonly named: string | undefined
}

/** A tuple as it arrives in a message. */
interface ReceivedTuple extends Location {
  readonly uuid: Uuid
  readonly key: string
  readonly value: string
  readonly ttlMs: number
}

interface GossipLink extends Contact {
  readonly connection: number
  /** Whether the HELLO of this connection was sent or received. */
  greeted: boolean
  /** The hub sent INVALID, so it gets another HELLO instead of the next PING. */
  invalid: boolean
  pingAt: number
  pingCount: number
  /** When we sent the oldest unanswered PING, or Infinity. */
  askedAt: number
  /** A token bucket: how many new tuples the other side may still send. */
  credit: number
  readonly openedAt: number
  /** When `credit` was last updated. */
  creditAt: number
  /** When we last sent it a correction of a wrong tuple. */
  correctedAt: number
}

/**
 * How often leases are checked, and peers that have not entered are reported again (gossip.md 5.1).
 */
const SWEEP_MS = 1_000
/**
 * How often a hub gets a PING. A hub of czmq forgets clients that are quiet for a second
 * (gossip.md 3.4).
 */
const PING_CZMQ_MS = 300
const PING_LYRE_MS = 2_000
const PROBE_EACH = 4
const ANSWER_MS = 5_000
const CORRECT_MS = 1_000
/**
 * A lease that loops back over other connections seems longer by its transit time. This is the
 * tolerance for that.
 */
const ECHO_MS = 1_000
/**
 * How many HELLOs in a row a client may send. Each is answered with the whole table, so it costs as
 * much credit as many tuples.
 */
const HELLOS_MAX = 16
/**
 * The longest pause between two dials to a node that is gone, until its tuple is forgotten
 * (gossip.md 4.7).
 */
const RETRY_MAX_MS = 600_000
/**
 * The pause before a gone node is dialled again, as a fraction of the time for which it has been
 * gone.
 */
const RETRY_SHARE = 1 / 4
const GONE_MAX_MS = 3_600_000
/** How long a node with a host name has to dial us (gossip.md 3.14). */
const OVERDUE_MS = 15_000

const ZERO_COUNTS: Readonly<Record<GossipKind, number>> = {
  told: 0,
  known: 0,
  impostor: 0,
  outdated: 0,
  gone: 0,
  unreachable: 0,
  secure: 0,
  full: 0,
  noise: 0,
}

/** The gossip tuples of one node, and its side of each connection. */
export class GossipTable {
  readonly #options: GossipTableOptions
  readonly #links = new Map<number, GossipLink>()
  readonly #tuples = new Map<Uuid, Tuple>()
  /** The renewals that are passed on together at the next sweep, and where each came from. */
  readonly #renewed = new Map<Tuple, GossipLink>()
  readonly #slots: FairSlots<Uuid>
  readonly #kindCounts = { ...ZERO_COUNTS }
  readonly #last = new Map<GossipKind, Omit<HeardTuple, 'msAgo'> & { readonly at: number }>()
  readonly #effects = new Queue<GossipEffect>()
  /** Our own endpoints, and when our lease is renewed. Undefined before publish(). */
  #own: (Published & { renewAt: number }) | undefined
  #sweepAt = NEVER

  constructor(options: GossipTableOptions) {
    this.#options = options
    this.#slots = new FairSlots(options.tuplesMax)
  }

  // Inputs and commands.

  /**
   * Publishes our inbox. Each connection gets the endpoint in `homes` (one per network) that
   * matches its local address, or else `endpoint`.
   * @param named an endpoint with a host name, which is sent instead to nodes without lease support
   *   (gossip.md 3.13).
   */
  publish(endpoint: string, now: number, homes: readonly OwnEndpoint[] = [], named?: string): void {
    const isNews = endpoint !== this.#own?.endpoint || named !== this.#own.named
    this.#own = { endpoint, homes, named, renewAt: now }
    this.#renewOwn(this.#own, now)
    for (const link of this.#links.values()) {
      if (isNews && link.greeted && !link.leases) this.#sendOwn(link)
    }
    this.#sweepAt = now + SWEEP_MS
  }

  /** A connection was opened. The caller chooses the number and never uses it again. */
  handleOpen(connection: number, contact: Contact, now: number): void {
    if (contact.uuid === this.#options.uuid) {
      // This node has connected to itself. Only the dialling side closes the connection, so that
      // both sides learn why.
      const restMs = OWN_HUB_REST_MS
      if (contact.role === 'hub') {
        this.#effects.push({ type: 'close', connection, reason: OWN_HUB, restMs })
      }
      return
    }

    const link: GossipLink = {
      ...contact,
      connection,
      openedAt: now,
      greeted: false,
      invalid: false,
      pingAt: NEVER,
      pingCount: 0,
      askedAt: NEVER,
      credit: this.#options.tuplesMax,
      creditAt: now,
      correctedAt: Number.NEGATIVE_INFINITY,
    }
    this.#links.set(connection, link)
    if (link.role === 'hub') this.#greet(link, now)
  }

  /** A connection is over. Its tuples stay until their leases end. */
  handleClose(connection: number): void {
    this.#links.delete(connection)
  }

  /** A message arrived. */
  handleMessage(connection: number, message: GossipMessage, now: number): void {
    const link = this.#links.get(connection)
    if (link === undefined) return
    link.askedAt = NEVER
    if (link.role === 'client' && message.type === 'hello') {
      if (!this.#spend(link, { cost: this.#options.tuplesMax / HELLOS_MAX, now })) return
      link.greeted = true
      this.#sendAll(link, now)
    } else if (link.role === 'client' && message.type === 'ping') {
      this.#send(link, { type: 'pong' })
    } else if (message.type === 'publish' && link.greeted) {
      this.#handleTuple(link, message, now)
    } else if (!link.greeted) {
      this.#send(link, { type: 'invalid' })
    } else if (link.role === 'hub' && message.type === 'invalid') {
      link.invalid = true
    }
  }

  /**
   * Renews the lease of a peer that was heard `quietMs` ago at the endpoint of its tuple
   * (gossip.md 4.3).
   */
  handleSeen(
    { uuid, quietMs }: { readonly uuid: Uuid; readonly quietMs: number },
    now: number,
  ): void {
    const tuple = this.#tuples.get(uuid)
    if (tuple === undefined) return
    const { ttlMs } = this.#options
    const wasGone = tuple.state === 'gone'
    if (!wasGone && tuple.until - now >= ttlMs / 2) return
    // The lease begins when the peer was heard, because it may have crashed since then.
    const until = now - quietMs + ttlMs
    if (until - (wasGone ? now : tuple.until) < ttlMs / 4) return
    tuple.state = 'leased'
    tuple.until = until
    // Forward to nodes without lease support only if the tuple was gone. Otherwise they have it
    // already.
    this.#forward(tuple, { now, toAll: wasGone })
  }

  /** A node has said GOODBYE (gossip.md 4.8). */
  handleGoodbye(uuid: Uuid, now: number): void {
    const tuple = this.#tuples.get(uuid)
    if (tuple !== undefined) this.#dismiss(tuple, { now })
  }

  /**
   * This node stops. Nodes that it has not met get no GOODBYE, so they hear it from the hubs
   * (gossip.md 4.9).
   */
  leave(): void {
    for (const link of this.#links.values()) {
      if (link.greeted && link.goodbyes) this.#sendOwn(link, GOODBYE_TTL)
    }
  }

  /** Does everything that is due. Calling it too early is harmless. */
  handleTimeout(now: number): void {
    for (const link of this.#links.values()) if (now >= link.pingAt) this.#ping(link, now)
    if (now < this.#sweepAt) return
    this.#sweepAt = now + SWEEP_MS
    if (this.#own !== undefined && now >= this.#own.renewAt) this.#renewOwn(this.#own, now)
    for (const [tuple, except] of this.#renewed) {
      const holds = tuple.state === 'leased' && this.#tuples.get(tuple.uuid) === tuple
      if (holds) this.#forward(tuple, { now, toAll: false, except })
    }
    this.#renewed.clear()
    for (const tuple of this.#tuples.values()) this.#sweep(tuple, now)
  }

  // Outputs.

  pollEffect(): GossipEffect | undefined {
    return this.#effects.shift()
  }

  /** When to call handleTimeout(). */
  pollTimeout(): number {
    let at = this.#sweepAt
    for (const { pingAt } of this.#links.values()) at = Math.min(at, pingAt)
    return at
  }

  /** Whether both sides of a connection understand leases; null before the handshake. */
  leases(connection: number): boolean | null {
    return this.#links.get(connection)?.leases ?? null
  }

  /** All tuples, and how received ones were classified. */
  diagnostics(now: number): {
    readonly tuples: readonly TupleDiagnostics[]
    readonly told: Readonly<Record<GossipKind, number>>
    readonly last: Readonly<Partial<Record<GossipKind, HeardTuple>>>
  } {
    const last: Partial<Record<GossipKind, HeardTuple>> = {}
    for (const [kind, { at, ...heard }] of this.#last) {
      last[kind] = { ...heard, msAgo: Math.round(now - at) }
    }
    const tuples = [...this.#tuples.values()].map(({ uuid, endpoint, state, until }) => {
      return { uuid, endpoint, state, msLeft: Math.max(0, Math.round(until - now)) }
    })
    return { tuples, told: { ...this.#kindCounts }, last }
  }

  // Tuples that arrive.

  #handleTuple(link: GossipLink, message: GossipMessage & { type: 'publish' }, now: number): void {
    const text = message.key.toLowerCase()
    const uuid = isUuid(text) ? text : null
    const location = parseLocation(message.value)
    const isTuple = uuid !== null && location !== undefined
    const kind = isTuple ? this.#applyTuple(link, { ...message, ...location, uuid }, now) : 'noise'
    if (kind === undefined) return
    this.#kindCounts[kind]++
    this.#last.set(kind, { address: link.address, uuid, reason: GOSSIP_REASONS[kind], at: now })
  }

  /** @returns the kind of the tuple, or undefined if its connection is closed because of it. */
  #applyTuple(link: GossipLink, received: ReceivedTuple, now: number): GossipKind | undefined {
    const { uuid, value } = received
    if (link.goodbyes && received.ttlMs === GOODBYE_TTL)
      return this.#applyGoodbye(link, received, now)

    if (uuid === this.#options.uuid) {
      if (this.#isOwn(value)) return 'known'
      // Our correction has to outlast the false tuple's lease, or others would keep believing the
      // false tuple.
      const leaseMs = Math.min(
        LEASE_MAX_MS,
        Math.max(this.#options.ttlMs, received.ttlMs + CORRECT_MS),
      )
      if (this.#mayCorrect(link, now)) this.#sendOwn(link, leaseMs)
      return 'impostor'
    }

    const leaseMs = link.leases ? Math.min(received.ttlMs, LEASE_MAX_MS) : 0
    const known = this.#tuples.get(uuid)
    if (known?.value === value) {
      // A lease from before the goodbye may still be on its way (gossip.md 4.8).
      const isRenewed = link.uuid === uuid || now + leaseMs > known.until + ECHO_MS
      if (hasLeft(known) && !(leaseMs > 0 && isRenewed)) return 'gone'
      // On a new connection, retry a gone node at once, because it may have been this node that was
      // offline (gossip.md 4.7).
      const isFresh = now - link.openedAt < ANSWER_MS
      if (known.state === 'gone' && isFresh) known.until = Math.min(known.until, now)
      if (leaseMs === 0) return known.state === 'gone' ? 'gone' : 'known'
      this.#prolong(known, { link, leaseMs, now })
      return 'known'
    }

    // The value whose lease ends later wins. A tuple without a lease replaces only another one
    // without a lease (gossip.md 4.5).
    if (known?.state === 'leased' && known.until >= now + leaseMs) {
      if (!link.leases && this.#mayCorrect(link, now)) this.#sendTuple(link, known, now)
      return 'outdated'
    }
    return this.#spend(link, { cost: 1, now })
      ? this.#learn(link, received, { leaseMs, now })
      : undefined
  }

  #applyGoodbye(link: GossipLink, { uuid, value }: ReceivedTuple, now: number): GossipKind {
    if (uuid === this.#options.uuid) {
      // The goodbye is from our previous run, so correct it by publishing our tuple again.
      if (this.#mayCorrect(link, now)) this.#sendOwn(link)
      return 'known'
    }
    const tuple = this.#tuples.get(uuid)
    if (tuple?.value === value && this.#dismiss(tuple, { now, except: link })) {
      const { endpoint } = tuple
      this.#effects.push({ type: 'ask', uuid, endpoint, isNews: false, hasLeft: true })
    }
    return 'gone'
  }

  /** Extends the lease of a known tuple if the new one is longer. */
  #prolong(
    tuple: Tuple,
    {
      link,
      leaseMs,
      now,
    }: { readonly link: GossipLink; readonly leaseMs: number; readonly now: number },
  ): void {
    const wasGone = tuple.state === 'gone'
    const leftMs = tuple.state === 'leased' ? tuple.until - now : 0
    if (leaseMs <= leftMs) return
    tuple.state = 'leased'
    tuple.until = now + leaseMs
    // A smaller extension is an echo, and would circulate for ever (gossip.md 4.4).
    if (leaseMs - leftMs >= leaseMs / 4) {
      const canWait = leftMs - (this.#sweepAt - now) >= leaseMs / 2
      if (canWait && !wasGone) this.#renewed.set(tuple, link)
      else this.#forward(tuple, { now, toAll: wasGone, except: link })
    }
    if (!wasGone) return
    if (tuple.overdueAt !== NEVER) tuple.overdueAt = now + OVERDUE_MS
    this.#announce(tuple, true)
  }

  #learn(
    link: GossipLink,
    { uuid, key, value, endpoint, publicKey }: ReceivedTuple,
    { leaseMs, now }: { readonly leaseMs: number; readonly now: number },
  ): GossipKind {
    const { ttlMs, accepts = (key) => key === undefined } = this.#options
    const isOurs = accepts(publicKey)
    const there = reachable(endpoint, link.address)
    const isReachable = publicEndpoint(there) === endpoint
    const isLeased = leaseMs > 0

    const tuple: Tuple = {
      uuid,
      key,
      value,
      endpoint: isReachable ? there : endpoint,
      publicKey,
      dialable: isReachable && isOurs,
      state: isLeased ? 'leased' : 'hearsay',
      overdueAt: isOurs && hasName(endpoint) ? now + OVERDUE_MS : NEVER,
      until: now + (isLeased ? leaseMs : ttlMs),
      goneAt: NEVER,
      hasLeft: false,
    }

    const isRemembered = this.#takeSlot(uuid, link.address)
    // Forward a tuple only if it is stored. Otherwise it would look new each time, and circulate
    // for ever.
    if (isRemembered) {
      this.#tuples.set(uuid, tuple)
      this.#forward(tuple, { now, toAll: true, except: link })
    }
    this.#announce(tuple, true)

    if (!isRemembered) return 'full'
    if (!isOurs) return 'secure'
    return isReachable ? 'told' : 'unreachable'
  }

  /** @returns false if there is no slot for a tuple from this address (gossip.md 6.1). */
  #takeSlot(uuid: Uuid, address: string): boolean {
    this.#slots.free(uuid)
    this.#tuples.delete(uuid)
    let evicted = this.#slots.take(uuid, address)
    if (evicted === uuid) {
      // Tuples of nodes that are gone are the first to go.
      evicted = this.#slots.oldest((key) => this.#tuples.get(key)?.state === 'gone')
      if (evicted === undefined) return false
      this.#slots.free(evicted)
      this.#slots.take(uuid, address)
    }
    if (evicted !== undefined) this.#tuples.delete(evicted)
    return true
  }

  /**
   * @returns false if the peer sent too many new tuples and its connection was closed
   *   (gossip.md 6.2).
   */
  #spend(
    link: GossipLink,
    { cost, now }: { readonly cost: number; readonly now: number },
  ): boolean {
    const { tuplesMax } = this.#options
    const earned = ((now - link.creditAt) / 1_000) * (tuplesMax / 100)
    link.credit = Math.min(tuplesMax, link.credit + earned) - cost
    link.creditAt = now
    if (link.credit >= 0) return true
    this.#close(link, 'it sent too many new entries or HELLOs')
    return false
  }

  #sweep(tuple: Tuple, now: number): void {
    if (tuple.state !== 'gone') {
      if (now >= tuple.until) this.#markGone(tuple, now)
      else if (tuple.state === 'leased' && now >= tuple.overdueAt) this.#reportOverdue(tuple)
      else this.#announce(tuple, false)
    } else if (now - tuple.goneAt >= GONE_MAX_MS) {
      this.#tuples.delete(tuple.uuid)
      this.#slots.free(tuple.uuid)
    } else if (now >= tuple.until && !tuple.hasLeft) {
      const retryMs = Math.max(this.#options.ttlMs, RETRY_SHARE * (now - tuple.goneAt))
      tuple.until = now + Math.min(RETRY_MAX_MS, retryMs)
      this.#announce(tuple, true)
    } else {
      const { uuid, endpoint } = tuple
      this.#effects.push({ type: 'ask', uuid, endpoint, isNews: false })
    }
  }

  #reportOverdue(tuple: Tuple): void {
    const { uuid, endpoint } = tuple
    tuple.overdueAt = NEVER
    this.#effects.push({ type: 'ask', uuid, endpoint, isNews: false, isOverdue: true })
  }

  #markGone(tuple: Tuple, now: number): void {
    tuple.state = 'gone'
    tuple.goneAt = now
    tuple.until = now + this.#options.ttlMs
    tuple.hasLeft = false
  }

  /**
   * Marks a node as gone after its goodbye, and forwards the goodbye.
   * @returns false if it was already known.
   */
  #dismiss(
    tuple: Tuple,
    { now, except }: { readonly now: number; readonly except?: GossipLink },
  ): boolean {
    if (hasLeft(tuple)) return false
    if (tuple.state !== 'leased') tuple.until = now
    tuple.state = 'gone'
    tuple.goneAt = now
    tuple.hasLeft = true
    for (const link of this.#links.values()) {
      if (link !== except && link.greeted && link.goodbyes) this.#publish(link, tuple, GOODBYE_TTL)
    }
    return true
  }

  #announce({ uuid, endpoint, dialable }: Tuple, isNews: boolean): void {
    // A node that cannot be dialled can still enter by dialling us.
    this.#effects.push({ type: dialable ? 'alive' : 'ask', uuid, endpoint, isNews })
  }

  // Tuples that are sent.

  #greet(link: GossipLink, now: number): void {
    link.greeted = true
    link.invalid = false
    this.#send(link, { type: 'hello' })
    this.#sendAll(link, now)
    link.pingAt = now + pingMs(link)
  }

  #ping(link: GossipLink, now: number): void {
    if (now - link.askedAt >= (this.#options.answerMs ?? ANSWER_MS)) {
      this.#close(link, 'the hub does not answer')
    } else if (link.invalid) {
      this.#greet(link, now)
    } else {
      if (link.askedAt === NEVER) link.askedAt = now
      // czmq answers PING even after it forgot us. Only a PUBLISH makes it send INVALID then.
      const isProbe = !link.leases && ++link.pingCount % PROBE_EACH === 0
      if (isProbe) this.#sendOwn(link)
      this.#send(link, { type: 'ping' })
      link.pingAt = now + pingMs(link)
    }
  }

  #renewOwn(own: { renewAt: number }, now: number): void {
    own.renewAt = now + this.#options.ttlMs / 3
    for (const link of this.#links.values()) {
      if (link.greeted && link.leases) this.#sendOwn(link)
    }
  }

  #sendAll(link: GossipLink, now: number): void {
    this.#sendOwn(link)
    for (const tuple of this.#tuples.values()) {
      if (tuple.state !== 'gone') this.#sendTuple(link, tuple, now)
    }
  }

  /**
   * @param scope `toAll`: includes peers without leases; `except`: the peer that sent the tuple.
   */
  #forward(
    tuple: Tuple,
    {
      now,
      toAll,
      except,
    }: { readonly now: number; readonly toAll: boolean; readonly except?: GossipLink },
  ): void {
    for (const link of this.#links.values()) {
      if (link !== except && link.greeted && (toAll || link.leases))
        this.#sendTuple(link, tuple, now)
    }
  }

  #sendTuple(link: GossipLink, tuple: Tuple, now: number): void {
    this.#publish(link, tuple, tuple.state === 'leased' ? tuple.until - now : 0)
  }

  /** Sends our endpoint over one connection, if it is published. */
  #sendOwn(link: GossipLink, leaseMs = this.#options.ttlMs): void {
    if (this.#own === undefined) return
    const value = formatLocation(ownEndpointFor(link, this.#own), this.#options.publicKey)
    this.#publish(link, { key: this.#options.uuid.toUpperCase(), value }, leaseMs)
  }

  /** Whether a location is our own, or nothing is published yet. */
  #isOwn(value: string): boolean {
    if (this.#own === undefined) return true
    const { publicKey } = this.#options
    const { endpoint, named = endpoint } = this.#own
    const homes = this.#own.homes.map((match) => publicEndpoint(match.endpoint))
    return [endpoint, named, ...homes].some((own) => formatLocation(own, publicKey) === value)
  }

  #publish(
    link: GossipLink,
    { key, value }: { readonly key: string; readonly value: string },
    leftMs: number,
  ): void {
    const ttlMs = link.leases ? Math.max(0, Math.floor(leftMs)) : 0
    this.#send(link, { type: 'publish', key, value, ttlMs })
  }

  /** Whether a wrong tuple may be corrected now. The interval is limited. */
  #mayCorrect(link: GossipLink, now: number): boolean {
    if (now - link.correctedAt < CORRECT_MS) return false
    link.correctedAt = now
    return true
  }

  #send({ connection }: GossipLink, message: GossipMessage): void {
    this.#effects.push({ type: 'send', connection, message })
  }

  #close({ connection }: GossipLink, reason: string): void {
    this.#links.delete(connection)
    this.#effects.push({ type: 'close', connection, reason })
  }
}

/**
 * The endpoint that we publish over a connection: our own address on it, because the other side can
 * reach that (gossip.md 3.11). An address that works only on this machine or link is not published,
 * because hubs pass it on.
 */
function ownEndpointFor(
  { address, localAddress = '', leases }: Contact,
  { endpoint, homes, named }: Published,
): string {
  if (named !== undefined && !leases) return named
  if (address === localAddress || isLoopback(localAddress) || isLinkLocal(localAddress)) {
    return endpoint
  }
  const match = homes.find((match) => parseEndpoint(match.endpoint)?.host === localAddress)
  return match?.endpoint ?? endpoint
}

function hasLeft(tuple: Tuple): boolean {
  return tuple.state === 'gone' && tuple.hasLeft
}

function hasName(endpoint: string): boolean {
  return !isAddress(parseEndpoint(endpoint)?.host ?? '')
}

function pingMs({ leases }: Contact): number {
  return leases ? PING_LYRE_MS : PING_CZMQ_MS
}
