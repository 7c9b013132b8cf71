// Decides which gossip entries a node believes, to which nodes it passes them on, and for how long. Between Lyre nodes each entry is a lease,
// so that crashed nodes are forgotten. The owner of the table has the connections.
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

/** How the node judged a gossip entry: a uuid with an endpoint. Only `told` leads to a peer. */
export type GossipKind =
  /** It is new, or renews a lease. */
  | 'told'
  /** The node has it already. */
  | 'known'
  /** It has our uuid and another endpoint: our own old entry, or a copy of this node. */
  | 'impostor'
  /** It contradicts an entry that its own node has confirmed. */
  | 'outdated'
  /** Its node has gone, and is not accepted again for a while. */
  | 'gone'
  /** It has a host name, or an address that this node cannot connect to. */
  | 'unreachable'
  /** Its node is in a sealed network with another key, or only one of the two nodes is in a sealed network. */
  | 'secure'
  /** The table is full. */
  | 'full'
  /** It is not a uuid with an endpoint. */
  | 'noise'

/** Why an entry of each kind is not used, or null if it is. */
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
  /** Whether it understands goodbyes. */
  readonly goodbyes?: boolean
  readonly address: string
  /** Our own address on that connection. */
  readonly localAddress?: string
  /** Which node it is, if it says so. */
  readonly uuid?: Uuid | undefined
}

/** The last gossip entry of a kind. */
export interface HeardTuple {
  /** The address of the node that sent it. */
  readonly address: string
  readonly msAgo: number
  /** The uuid in the entry, or null if it is malformed. */
  readonly uuid: Uuid | null
  /** Why the node does not use it, or null. */
  readonly reason: string | null
}

/** A gossip entry. Entries that are `gone` stay for a while, so that they are not accepted again. */
export interface TupleDiagnostics {
  readonly uuid: Uuid
  readonly endpoint: string
  readonly state: TupleState
  /** Milliseconds until the entry ends. */
  readonly msLeft: number
}

/** The state of a gossip entry. `hearsay`: nobody confirms it. `leased`: its node renews it. `gone`: its node has left. */
export type TupleState = 'hearsay' | 'leased' | 'gone'

/** Why a connection to our own hub is closed. */
export const OWN_HUB = 'it is this node itself'
/** When to try again whether a hub is still this node itself (gossip.md 3.10). */
const OWN_HUB_REST_MS = 30_000
/** Hubs behind one host name that a node connects to (gossip.md 3.12). */
const NAME_HUBS_MAX = 16

/**
 * Which of the addresses of a host name to connect to. All nodes choose the same ones, so that a crowd in which every node is a
 * hub hears of everybody without a connection between each two (gossip.md 3.12).
 */
export function chooseHubs(addresses: readonly string[]): string[] {
  return [...addresses].sort().slice(0, NAME_HUBS_MAX)
}

/** A task for the owner. Do all tasks in order. Harmony gets `alive`. After `ask` and `alive`, call handleSeen() if that node has entered at that endpoint. */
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
      /** Set once, if the entry is not dialled because of its host name, and its node has had time to dial us (gossip.md 3.14). */
      readonly isOverdue?: true
      /** Set once, if another side has told that the node said goodbye (gossip.md 4.9). */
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
  /** The key that a sealed network tells, in Z85. Undefined in an open one. */
  readonly publicKey?: string | undefined
  /** Whether a node with this key is in our network. Default: only nodes without a key. */
  readonly accepts?: ((publicKey: string | undefined) => boolean) | undefined
}

interface Tuple extends Location {
  readonly uuid: Uuid
  readonly key: string
  readonly value: string
  /** Whether this node can dial its endpoint. */
  readonly dialable: boolean
  state: TupleState
  /** When to report that its host name is not dialled. Infinity if it has none, and afterwards. */
  overdueAt: number
  /** When the entry ends. If it is gone without a goodbye: when it is tried again. */
  until: number
  goneAt: number
  /** If it is gone: whether its node has said goodbye. */
  hasLeft: boolean
}

/** The endpoints of this node. */
interface Published {
  readonly endpoint: string
  readonly homes: readonly OwnEndpoint[]
  /** The endpoint for sides without leases, if they get another one. */
  readonly named: string | undefined
}

/** A tuple in a message. */
interface Told extends Location {
  readonly uuid: Uuid
  readonly key: string
  readonly value: string
  readonly ttlMs: number
}

interface GossipLink extends Contact {
  readonly connection: number
  /** Whether the HELLO of this connection was said. */
  greeted: boolean
  /** It said INVALID, so it gets another HELLO instead of the next PING. */
  invalid: boolean
  pingAt: number
  pingCount: number
  /** When it was asked a question that it has not answered, or Infinity. */
  askedAt: number
  /** How many new entries it may still send. */
  credit: number
  readonly openedAt: number
  /** When `credit` was last updated. */
  creditAt: number
  /** When it was last corrected. */
  correctedAt: number
}

/** How often leases are checked, and peers that have not entered are reported again (gossip.md 5.1). */
const SWEEP_MS = 1_000
/** How often a hub gets a PING. A hub of czmq forgets clients that are quiet for a second (gossip.md 3.4). */
const PING_CZMQ_MS = 300
const PING_LYRE_MS = 2_000
const PROBE_EACH = 4
const ANSWER_MS = 5_000
const CORRECT_MS = 1_000
/** A lease that comes back over other connections seems to end later, by the time of its way. */
const ECHO_MS = 1_000
/** How many HELLOs in a row a client may send. Each is answered by the whole table, so it counts like much news. */
const HELLOS_MAX = 16
/** Nodes that are gone are tried again at the latest after this time, and then forgotten (gossip.md 4.7). */
const RETRY_MAX_MS = 600_000
/** Before that, the pause is this share of the time for which they have been gone. */
const RETRY_SHARE = 1 / 4
const GONE_MAX_MS = 3_600_000
/** How long a node with a host name has to dial us (gossip.md 3.14). */
const OVERDUE_MS = 15_000

const NOTHING_TOLD: Readonly<Record<GossipKind, number>> = {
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

/** The gossip entries of one node, and its side of each connection. */
export class GossipTable {
  readonly #options: GossipTableOptions
  readonly #lines = new Map<number, GossipLink>()
  readonly #tuples = new Map<Uuid, Tuple>()
  /** The renewals that are passed on together at the next sweep, and where each came from. */
  readonly #renewed = new Map<Tuple, GossipLink>()
  readonly #places: FairSlots<Uuid>
  readonly #told = { ...NOTHING_TOLD }
  readonly #last = new Map<GossipKind, Omit<HeardTuple, 'msAgo'> & { readonly at: number }>()
  readonly #effects = new Queue<GossipEffect>()
  /** Our own endpoints, and when our lease is renewed. Undefined before publish(). */
  #own: (Published & { renewAt: number }) | undefined
  #sweepAt = NEVER

  constructor(options: GossipTableOptions) {
    this.#options = options
    this.#places = new FairSlots(options.tuplesMax)
  }

  // Inputs and commands.

  /**
   * Tells others the endpoint of our inbox: the one of `homes` that their connection uses, or `endpoint`.
   * @param named an endpoint with a host name, which sides without leases get in place of these (gossip.md 3.13).
   */
  publish(endpoint: string, now: number, homes: readonly OwnEndpoint[] = [], named?: string): void {
    const isNews = endpoint !== this.#own?.endpoint || named !== this.#own.named
    this.#own = { endpoint, homes, named, renewAt: now }
    this.#renewOwn(this.#own, now)
    for (const line of this.#lines.values()) {
      if (isNews && line.greeted && !line.leases) this.#tellOwn(line)
    }
    this.#sweepAt = now + SWEEP_MS
  }

  /** A connection was opened. The caller chooses the number and never uses it again. */
  handleOpen(connection: number, contact: Contact, now: number): void {
    if (contact.uuid === this.#options.uuid) {
      // Only the side that dialled closes it, so that both sides learn why.
      const restMs = OWN_HUB_REST_MS
      if (contact.role === 'hub') {
        this.#effects.push({ type: 'close', connection, reason: OWN_HUB, restMs })
      }
      return
    }
    const line: GossipLink = {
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
    this.#lines.set(connection, line)
    if (line.role === 'hub') this.#greet(line, now)
  }

  /** A connection is over. Its entries stay until their leases end. */
  handleClose(connection: number): void {
    this.#lines.delete(connection)
  }

  /** A message arrived. */
  handleMessage(connection: number, message: GossipMessage, now: number): void {
    const line = this.#lines.get(connection)
    if (line === undefined) return
    line.askedAt = NEVER
    if (line.role === 'client' && message.type === 'hello') {
      if (!this.#spend(line, { cost: this.#options.tuplesMax / HELLOS_MAX, now })) return
      line.greeted = true
      this.#tellAll(line, now)
    } else if (line.role === 'client' && message.type === 'ping') {
      this.#send(line, { type: 'pong' })
    } else if (message.type === 'publish' && line.greeted) {
      this.#handleTuple(line, message, now)
    } else if (!line.greeted) {
      this.#send(line, { type: 'invalid' })
    } else if (line.role === 'hub' && message.type === 'invalid') {
      line.invalid = true
    }
  }

  /** A peer was heard `quietMs` ago at the endpoint of its tuple (gossip.md 4.3). */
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
    // Nodes without leases already have the entry, unless its node was gone.
    this.#tell(tuple, { now, toAll: wasGone })
  }

  /** A node has said GOODBYE (gossip.md 4.8). */
  handleGoodbye(uuid: Uuid, now: number): void {
    const tuple = this.#tuples.get(uuid)
    if (tuple !== undefined) this.#dismiss(tuple, { now })
  }

  /** This node stops. Nodes that it has not met get no GOODBYE, so they hear it from the hubs (gossip.md 4.9). */
  leave(): void {
    for (const line of this.#lines.values()) {
      if (line.greeted && line.goodbyes) this.#tellOwn(line, GOODBYE_TTL)
    }
  }

  /** Does everything that is due. Calling it too early is harmless. */
  handleTimeout(now: number): void {
    for (const line of this.#lines.values()) if (now >= line.pingAt) this.#ask(line, now)
    if (now < this.#sweepAt) return
    this.#sweepAt = now + SWEEP_MS
    if (this.#own !== undefined && now >= this.#own.renewAt) this.#renewOwn(this.#own, now)
    for (const [tuple, except] of this.#renewed) {
      const holds = tuple.state === 'leased' && this.#tuples.get(tuple.uuid) === tuple
      if (holds) this.#tell(tuple, { now, toAll: false, except })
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
    for (const { pingAt } of this.#lines.values()) at = Math.min(at, pingAt)
    return at
  }

  /** Whether both sides of a connection understand leases; null before the handshake. */
  leases(connection: number): boolean | null {
    return this.#lines.get(connection)?.leases ?? null
  }

  /** All entries, and how received ones were judged. */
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
    return { tuples, told: { ...this.#told }, last }
  }

  // Entries that arrive.

  #handleTuple(line: GossipLink, message: GossipMessage & { type: 'publish' }, now: number): void {
    const text = message.key.toLowerCase()
    const uuid = isUuid(text) ? text : null
    const location = parseLocation(message.value)
    const isTuple = uuid !== null && location !== undefined
    const kind = isTuple ? this.#judge(line, { ...message, ...location, uuid }, now) : 'noise'
    if (kind === undefined) return
    this.#told[kind]++
    this.#last.set(kind, { address: line.address, uuid, reason: GOSSIP_REASONS[kind], at: now })
  }

  /** @returns how it was judged, or undefined if its connection is closed because of it. */
  #judge(line: GossipLink, told: Told, now: number): GossipKind | undefined {
    const { uuid, value } = told
    if (line.goodbyes && told.ttlMs === GOODBYE_TTL) return this.#judgeGoodbye(line, told, now)
    if (uuid === this.#options.uuid) {
      if (this.#isOwn(value)) return 'known'
      // An entry with a long lease would otherwise be believed for that long.
      const leaseMs = Math.min(LEASE_MAX_MS, Math.max(this.#options.ttlMs, told.ttlMs + CORRECT_MS))
      if (this.#mayCorrect(line, now)) this.#tellOwn(line, leaseMs)
      return 'impostor'
    }
    const leaseMs = line.leases ? Math.min(told.ttlMs, LEASE_MAX_MS) : 0
    const known = this.#tuples.get(uuid)
    if (known?.value === value) {
      // A lease from before the goodbye may still be on its way (gossip.md 4.8).
      const isRenewed = line.uuid === uuid || now + leaseMs > known.until + ECHO_MS
      if (hasLeft(known) && !(leaseMs > 0 && isRenewed)) return 'gone'
      // The connection was down, so perhaps it was this node that was away (gossip.md 4.7).
      const isFresh = now - line.openedAt < ANSWER_MS
      if (known.state === 'gone' && isFresh) known.until = Math.min(known.until, now)
      if (leaseMs === 0) return known.state === 'gone' ? 'gone' : 'known'
      this.#prolong(known, { line, leaseMs, now })
      return 'known'
    }
    // The value whose lease ends later wins. Hearsay only replaces hearsay (gossip.md 4.5).
    if (known?.state === 'leased' && known.until >= now + leaseMs) {
      if (!line.leases && this.#mayCorrect(line, now)) this.#tellOne(line, known, now)
      return 'outdated'
    }
    return this.#spend(line, { cost: 1, now })
      ? this.#learn(line, told, { leaseMs, now })
      : undefined
  }

  #judgeGoodbye(line: GossipLink, { uuid, value }: Told, now: number): GossipKind {
    if (uuid === this.#options.uuid) {
      // This node has started again.
      if (this.#mayCorrect(line, now)) this.#tellOwn(line)
      return 'known'
    }
    const tuple = this.#tuples.get(uuid)
    if (tuple?.value === value && this.#dismiss(tuple, { now, except: line })) {
      const { endpoint } = tuple
      this.#effects.push({ type: 'ask', uuid, endpoint, isNews: false, hasLeft: true })
    }
    return 'gone'
  }

  /** Extends the lease of a known entry if the new one is longer. */
  #prolong(
    tuple: Tuple,
    {
      line,
      leaseMs,
      now,
    }: { readonly line: GossipLink; readonly leaseMs: number; readonly now: number },
  ): void {
    const wasGone = tuple.state === 'gone'
    const leftMs = tuple.state === 'leased' ? tuple.until - now : 0
    if (leaseMs <= leftMs) return
    tuple.state = 'leased'
    tuple.until = now + leaseMs
    // A smaller extension is an echo, and would circulate for ever (gossip.md 4.4).
    if (leaseMs - leftMs >= leaseMs / 4) {
      const canWait = leftMs - (this.#sweepAt - now) >= leaseMs / 2
      if (canWait && !wasGone) this.#renewed.set(tuple, line)
      else this.#tell(tuple, { now, toAll: wasGone, except: line })
    }
    if (!wasGone) return
    if (tuple.overdueAt !== NEVER) tuple.overdueAt = now + OVERDUE_MS
    this.#announce(tuple, true)
  }

  #learn(
    line: GossipLink,
    { uuid, key, value, endpoint, publicKey }: Told,
    { leaseMs, now }: { readonly leaseMs: number; readonly now: number },
  ): GossipKind {
    const { ttlMs, accepts = (key) => key === undefined } = this.#options
    const isOurs = accepts(publicKey)
    const there = reachable(endpoint, line.address)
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
    const isRemembered = this.#takePlace(uuid, line.address)
    // Only pass on remembered entries. Others would circulate for ever.
    if (isRemembered) {
      this.#tuples.set(uuid, tuple)
      this.#tell(tuple, { now, toAll: true, except: line })
    }
    this.#announce(tuple, true)
    if (!isRemembered) return 'full'
    if (!isOurs) return 'secure'
    return isReachable ? 'told' : 'unreachable'
  }

  /** @returns false if there is no room for a tuple from this address (gossip.md 6.1). */
  #takePlace(uuid: Uuid, address: string): boolean {
    this.#places.free(uuid)
    this.#tuples.delete(uuid)
    let evicted = this.#places.take(uuid, address)
    if (evicted === uuid) {
      // Entries of nodes that are gone are the first to go.
      evicted = this.#places.oldest((key) => this.#tuples.get(key)?.state === 'gone')
      if (evicted === undefined) return false
      this.#places.free(evicted)
      this.#places.take(uuid, address)
    }
    if (evicted !== undefined) this.#tuples.delete(evicted)
    return true
  }

  /** @returns false if the peer sent too many new entries and its connection was closed (gossip.md 6.2). */
  #spend(
    line: GossipLink,
    { cost, now }: { readonly cost: number; readonly now: number },
  ): boolean {
    const { tuplesMax } = this.#options
    const earned = ((now - line.creditAt) / 1_000) * (tuplesMax / 100)
    line.credit = Math.min(tuplesMax, line.credit + earned) - cost
    line.creditAt = now
    if (line.credit >= 0) return true
    this.#close(line, 'it sent too many new entries or HELLOs')
    return false
  }

  #sweep(tuple: Tuple, now: number): void {
    if (tuple.state !== 'gone') {
      if (now >= tuple.until) this.#bury(tuple, now)
      else if (tuple.state === 'leased' && now >= tuple.overdueAt) this.#reportOverdue(tuple)
      else this.#announce(tuple, false)
    } else if (now - tuple.goneAt >= GONE_MAX_MS) {
      this.#tuples.delete(tuple.uuid)
      this.#places.free(tuple.uuid)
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

  #bury(tuple: Tuple, now: number): void {
    tuple.state = 'gone'
    tuple.goneAt = now
    tuple.until = now + this.#options.ttlMs
    tuple.hasLeft = false
  }

  /** Notes the goodbye of a node, and passes it on. @returns whether it is news. */
  #dismiss(
    tuple: Tuple,
    { now, except }: { readonly now: number; readonly except?: GossipLink },
  ): boolean {
    if (hasLeft(tuple)) return false
    if (tuple.state !== 'leased') tuple.until = now
    tuple.state = 'gone'
    tuple.goneAt = now
    tuple.hasLeft = true
    for (const line of this.#lines.values()) {
      if (line !== except && line.greeted && line.goodbyes) this.#publish(line, tuple, GOODBYE_TTL)
    }
    return true
  }

  #announce({ uuid, endpoint, dialable }: Tuple, isNews: boolean): void {
    // A node that cannot be dialled can still enter by dialling us.
    this.#effects.push({ type: dialable ? 'alive' : 'ask', uuid, endpoint, isNews })
  }

  // Entries that are sent.

  #greet(line: GossipLink, now: number): void {
    line.greeted = true
    line.invalid = false
    this.#send(line, { type: 'hello' })
    this.#tellAll(line, now)
    line.pingAt = now + pingMs(line)
  }

  #ask(line: GossipLink, now: number): void {
    if (now - line.askedAt >= (this.#options.answerMs ?? ANSWER_MS)) {
      this.#close(line, 'the hub does not answer')
    } else if (line.invalid) {
      this.#greet(line, now)
    } else {
      if (line.askedAt === NEVER) line.askedAt = now
      // czmq answers PING even after it forgot us. Only a PUBLISH makes it send INVALID then.
      const isProbe = !line.leases && ++line.pingCount % PROBE_EACH === 0
      if (isProbe) this.#tellOwn(line)
      this.#send(line, { type: 'ping' })
      line.pingAt = now + pingMs(line)
    }
  }

  #renewOwn(own: { renewAt: number }, now: number): void {
    own.renewAt = now + this.#options.ttlMs / 3
    for (const line of this.#lines.values()) {
      if (line.greeted && line.leases) this.#tellOwn(line)
    }
  }

  #tellAll(line: GossipLink, now: number): void {
    this.#tellOwn(line)
    for (const tuple of this.#tuples.values()) {
      if (tuple.state !== 'gone') this.#tellOne(line, tuple, now)
    }
  }

  /** @param scope `toAll`: includes peers without leases; `except`: the peer that sent the entry. */
  #tell(
    tuple: Tuple,
    {
      now,
      toAll,
      except,
    }: { readonly now: number; readonly toAll: boolean; readonly except?: GossipLink },
  ): void {
    for (const line of this.#lines.values()) {
      if (line !== except && line.greeted && (toAll || line.leases)) this.#tellOne(line, tuple, now)
    }
  }

  #tellOne(line: GossipLink, tuple: Tuple, now: number): void {
    this.#publish(line, tuple, tuple.state === 'leased' ? tuple.until - now : 0)
  }

  /** Tells one node our endpoint, if it is published. */
  #tellOwn(line: GossipLink, leaseMs = this.#options.ttlMs): void {
    if (this.#own === undefined) return
    const value = formatLocation(ownEndpointFor(line, this.#own), this.#options.publicKey)
    this.#publish(line, { key: this.#options.uuid.toUpperCase(), value }, leaseMs)
  }

  /** Whether a location is our own, or nothing is published yet. */
  #isOwn(value: string): boolean {
    if (this.#own === undefined) return true
    const { publicKey } = this.#options
    const { endpoint, named = endpoint } = this.#own
    const homes = this.#own.homes.map((home) => publicEndpoint(home.endpoint))
    return [endpoint, named, ...homes].some((own) => formatLocation(own, publicKey) === value)
  }

  #publish(
    line: GossipLink,
    { key, value }: { readonly key: string; readonly value: string },
    leftMs: number,
  ): void {
    const ttlMs = line.leases ? Math.max(0, Math.floor(leftMs)) : 0
    this.#send(line, { type: 'publish', key, value, ttlMs })
  }

  /** Whether a wrong entry may be corrected now. The interval is limited. */
  #mayCorrect(line: GossipLink, now: number): boolean {
    if (now - line.correctedAt < CORRECT_MS) return false
    line.correctedAt = now
    return true
  }

  #send({ connection }: GossipLink, message: GossipMessage): void {
    this.#effects.push({ type: 'send', connection, message })
  }

  #close({ connection }: GossipLink, reason: string): void {
    this.#lines.delete(connection)
    this.#effects.push({ type: 'close', connection, reason })
  }
}

/**
 * The endpoint that we publish over a connection: our own address on it, because the other side can reach that (gossip.md 3.11).
 * An address that works only on this machine or link is not published, because hubs pass it on.
 */
function ownEndpointFor(
  { address, localAddress = '', leases }: Contact,
  { endpoint, homes, named }: Published,
): string {
  if (named !== undefined && !leases) return named
  if (address === localAddress || isLoopback(localAddress) || isLinkLocal(localAddress)) {
    return endpoint
  }
  const home = homes.find((home) => parseEndpoint(home.endpoint)?.host === localAddress)
  return home?.endpoint ?? endpoint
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
