// The data of one peer, and its view for the application. The record itself holds the peer's
// identity and session state; other concerns have their own objects. Everything is small, because a
// simulation of a thousand nodes has a million records.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import { publicGroups, STARTING_GROUP } from '../../channels/channels.ts'
import type { Claim, Device } from '../../devices/device.ts'
import { ShoutAssembler } from '../../links/shout-assembler.ts'
import { type Headers, type Hello, isObserver, NO_HEADERS, type ZreMessage } from '../../zre/zre.ts'
import { AddressBook } from './address-book.ts'
import type { ConnectionId, Outbound } from './connection-states.ts'
import { DialBackoff } from './dial-backoff.ts'
import { Liveness } from './liveness.ts'
import type { Mailbox } from './mailbox.ts'
import { SessionResumption } from './session-resumption.ts'
import {
  changeOf,
  type SessionChange,
  type SessionEvent,
  type SessionState,
} from './session-states.ts'

/**
 * How this node found a peer. `hello`: the peer connected first. `manual`: by requirePeer().
 * `list`: a peer named it.
 */
export type Source = 'beacon' | 'gossip' | 'hello' | 'list' | 'manual' | 'mdns' | 'seed'

/**
 * The state of a peer (harmony.md 3.1). `discovered`: another source named it. `dialling`: this
 * node is connecting to it. `greeted`: this node is connected and has sent its HELLO. `entered`:
 * both directions work. `evasive`: it has been silent for a while. `silent`: it does not answer.
 * `gone`: it has exited.
 */
export type PeerState =
  | 'discovered'
  | 'dialling'
  | 'greeted'
  | 'entered'
  | 'evasive'
  | 'silent'
  | 'gone'

/** The state of the connection over which this node sends to a peer. */
export type OutboundState = 'down' | 'dialling' | 'up'

/** A snapshot of another node. It does not change: get a new one by `lyre.peer(uuid)`. */
export interface Peer {
  readonly uuid: Uuid
  /**
   * Names need not be unique. They are verified only in a network that enforces its list of
   * devices.
   */
  readonly name: string
  /**
   * The machine that the peer has proved to be. Missing unless both nodes have a device key, and
   * the peer's is listed.
   */
  readonly device?: Device | undefined
  /** The endpoint that this node connects to, `tcp://HOST:PORT`. */
  readonly endpoint: string
  readonly headers: Headers
  /** The groups that the peer is in, in the order in which it joined them. */
  readonly groups: readonly string[]
  readonly state: PeerState
}

/**
 * Why a peer exited (harmony.md 6.1). `goodbye`: it stopped. `expired`: it was silent for
 * `expiredTimeoutMs`. `restart`: it started again. `link`: a connection broke and did not come
 * back. `sequence`: messages were missing. `limit`: its queue was too long, because it read too
 * slowly. `refused`: it broke the protocol, joined too many groups, or its device was revoked.
 * `stop`: this node stopped.
 */
export type ExitCause =
  | 'goodbye'
  | 'expired'
  | 'restart'
  | 'link'
  | 'sequence'
  | 'limit'
  | 'refused'
  | 'stop'

/**
 * Why a program should wait before it sends more. `queue-limit`: a queue has reached a fixed
 * threshold. `link`: more is in flight than the link or a synchronous handler takes in time.
 * `slow-program`: the receiving program is behind. `latest-held`: a shout with the policy
 * `keep-latest` waits. `after-block`: this node meets its peers again after a long block.
 */
export type WaitReason = 'queue-limit' | 'link' | 'slow-program' | 'latest-held' | 'after-block'

/** A node, as discovery or its own HELLO reports it. */
export interface ReportedNode {
  readonly uuid: Uuid
  readonly endpoint: string
  readonly source: Source
  /** Set if only the endpoint is known. That then stands in for the uuid. */
  readonly isSeed?: true
}

const NO_MEMBERSHIPS: ReadonlySet<string> = new Set()
const NO_GROUPS: readonly string[] = Object.freeze([])

/**
 * The record of one peer. Only its own methods change it, except that ConnectionTable writes
 * the fields about connections.
 */
export class PeerRecord {
  /** The key of the record in the table of peers. While `isSeed`, it is the endpoint. */
  uuid: Uuid
  /** Whether this is a seed address whose node has not said who it is (harmony.md 8.1). */
  isSeed: boolean
  readonly source: Source
  readonly addressBook: AddressBook
  readonly backoff = new DialBackoff()
  readonly liveness: Liveness
  readonly resumption = new SessionResumption()
  /** The messages that wait for it. */
  mailbox: Mailbox

  outbound: Outbound
  /** The connection over which the peer sends. It may be the same as the outbound one. */
  inboundId: ConnectionId | undefined = undefined
  /** When the peer's side last closed one of the two connections. A reset does not count. */
  closedAt = -NEVER
  /**
   * Whether the peer's inbox identifies itself by its uuid in the handshake, as Lyre's inboxes do.
   */
  hasNamedInbox = false

  /** The session state: which of the two HELLOs are valid. */
  session: SessionState = 'none'
  /** How many HELLO messages this node has sent to it. */
  epoch = 0
  /** When our last HELLO was sent. */
  helloSentAt = -NEVER
  /**
   * When this node began to wait for the peer to enter. While the peer is present: when it entered.
   */
  sinceAt: number
  /** When discovery last reported it. */
  reportedAt: number
  /**
   * Whether it has ever sent a HELLO. Until then, anybody may have invented it with one datagram.
   */
  hasEverSentHello = false
  /** Whether it has ever entered. */
  hasEverEntered = false
  /** The record is forgotten after that, but a wait may still hold it. */
  hasSaidGoodbye = false
  /** Whether it has finished the search of its start during this session (members.md 2.2). */
  hasSearched = false
  /** Its messages that our program has not got, because this node stops (harmony.md 6.13). */
  unhandledCount = 0
  /** When our program sent its first message to the peer. */
  firstSentAt = -NEVER
  /** When it sent its last one. */
  lastSentAt = -NEVER
  /** Undefined until it sends a shout in pieces. */
  assembler: ShoutAssembler | undefined = undefined
  /** Why it cannot be reached, if a reason is known. */
  unreachable: string | undefined = undefined
  /** The code of `unreachable`, while that is set. */
  unreachableCode: UnreachableCode = 'other'

  /**
   * The device key that the peer has proved. Its uuid is bound to that key, so all its connections
   * prove the same key.
   */
  claim: Claim | undefined = undefined
  device: Device | undefined = undefined
  /** The name in its HELLO. */
  givenName = ''
  name = ''
  headers: Headers = NO_HEADERS
  /** Whether it only looks at its groups. It is a field, because each shout reads it. */
  isObserver = false
  /** Its own count of its joins and leaves, modulo 256. */
  status = 0
  /** The sequence of the last message that it has sent. The name is that of C Zyre. */
  wantSequence = 0
  /** Undefined while the peer is in no group, which saves memory in a large mesh. */
  #groups: Set<string> | undefined = undefined
  /**
   * Whether the peer has sent ELECT, LEADER or GOODBYE (ids 8 to 10). If so, it is not one of the
   * nodes that count modulo 65,535.
   */
  #isExtended = false
  #view: Peer | undefined = undefined

  constructor(identity: ReportedNode, mailbox: Mailbox, now: number) {
    this.mailbox = mailbox
    this.uuid = identity.uuid
    this.isSeed = identity.isSeed === true
    this.addressBook = new AddressBook(identity.endpoint, now)
    this.source = identity.source
    this.sinceAt = now
    this.reportedAt = now
    this.liveness = new Liveness(now)
    this.outbound = { state: 'down', downAt: now }
  }

  /** The endpoint that this node dials. */
  get endpoint(): string {
    return this.addressBook.endpoint
  }

  /** Whether the application sees the peer: from `enter` until `exit`. */
  get present(): boolean {
    return this.session === 'entered'
  }

  /** The connection over which this node can send now. */
  get outboundId(): ConnectionId | undefined {
    const { outbound } = this
    return outbound.state === 'dialling' ? undefined : outbound.connection
  }

  /** Whether this node can send now. */
  get isUp(): boolean {
    const { state } = this.outbound
    return state === 'own' || state === 'shared'
  }

  /** Whether a ZMTP PING can be sent now, and will be answered. */
  get canAnswerPing(): boolean {
    const { outbound } = this
    return outbound.state === 'shared' || (outbound.state === 'own' && outbound.answers)
  }

  /** Whether the session can be resumed over another connection. True for Lyre nodes. */
  get resumable(): boolean {
    return this.resumption.isAgreed
  }

  /** Whether the peer notices by itself if its connection is dead (harmony.md 4.12). */
  get detectsDeadConnections(): boolean {
    return this.resumable && this.hasBothDirections
  }

  /** Whether its HELLO is valid. */
  get hasValidHello(): boolean {
    return this.session === 'entered' || this.session === 'hello-received'
  }

  /** Whether both sides can send now. */
  get hasBothDirections(): boolean {
    return this.isUp && this.inboundId !== undefined
  }

  get groups(): ReadonlySet<string> {
    return this.#groups ?? NO_MEMBERSHIPS
  }

  get state(): PeerState {
    if (this.session === 'entered') return this.liveness.state
    if (this.session === 'hello-sent' && this.isUp) return 'greeted'
    return this.outbound.state === 'dialling' ? 'dialling' : 'discovered'
  }

  /** A message with the next sequence has come, and that has not wrapped. */
  handleNextSequence(): void {
    this.wantSequence++
  }

  /** Our program sends the peer a message. */
  handleProgramSend({ now }: { readonly now: number }): void {
    if (this.firstSentAt === -NEVER) this.firstSentAt = now
    this.lastSentAt = now
  }

  /** The snapshot that the application gets. */
  view(state: PeerState = this.state): Peer {
    const view = this.#view
    if (view?.state === state && view.endpoint === this.endpoint) return view
    this.#view = Object.freeze({
      uuid: this.uuid,
      name: this.name,
      endpoint: this.endpoint,
      headers: this.headers,
      groups: this.#groups === undefined ? NO_GROUPS : Object.freeze(publicGroups(this.groups)),
      state,
      ...(this.device && { device: this.device }),
    })
    return this.#view
  }

  // Session state.

  /** A seed has said who it is. */
  identify(uuid: Uuid): void {
    this.uuid = uuid
    this.isSeed = false
    this.#view = undefined
  }

  /** @returns the event to emit to the application, if any. */
  change(event: SessionEvent): SessionChange['emit'] {
    const { to, emit } = changeOf(this.session, event)
    this.session = to
    return emit
  }

  /** Our HELLO is sent. */
  handleHelloSent(now: number): void {
    this.helloSentAt = now
    this.epoch++
    // It may enter now, so it gets the full time again before it is forgotten.
    if (this.resumable) this.sinceAt = now
  }

  /**
   * Takes over the mailbox of `other`, because the HELLO that we sent to `other` reached this peer
   * instead (harmony.md 2.15).
   */
  inheritHello(other: PeerRecord): void {
    const { mailbox } = other
    other.mailbox = this.mailbox
    this.mailbox = mailbox
    this.helloSentAt = other.helloSentAt
    this.epoch++
  }

  handleReport(now: number): void {
    this.reportedAt = now
  }

  handleClose(now: number): void {
    this.closedAt = now
  }

  /** @returns false if the peer was already marked unreachable. */
  handleUnreachable(reason: string, code: UnreachableCode = 'other'): boolean {
    const isNews = this.unreachable === undefined
    this.unreachable = reason
    this.unreachableCode = code
    return isNews
  }

  handleEntered(now: number): void {
    this.hasEverEntered = true
    this.unreachable = undefined
    this.sinceAt = now
    this.liveness.handleData(now)
    this.addressBook.handleHere(now)
  }

  /**
   * Forgets the peer's HELLO and session data.
   * @param sinceAt when the wait for its next HELLO begins.
   */
  reset(sinceAt = this.sinceAt): void {
    this.sinceAt = sinceAt
    this.hasSearched = false
    this.unhandledCount = 0
    this.assembler = undefined
    this.status = 0
    this.wantSequence = 0
    this.#groups = undefined
    this.#view = undefined
    this.liveness.reset()
    this.resumption.reset()
  }

  /** Our program has not got one of its messages, because this node stops. */
  countUnhandled(): void {
    this.unhandledCount++
  }

  /** Returns `assembler`, which the first call creates. */
  openAssembler(): ShoutAssembler {
    this.assembler ??= new ShoutAssembler()
    return this.assembler
  }

  // What the peer says about itself.

  handleGoodbye(): void {
    this.hasSaidGoodbye = true
  }

  handleHello({ name, headers, groups, status }: Hello): void {
    this.hasEverSentHello = true
    this.givenName = name
    this.name = name
    this.headers = headers
    this.isObserver = isObserver({ headers })
    this.status = status
    this.wantSequence = 1
    this.#groups = groups.length > 0 ? new Set(groups) : undefined
    this.#isExtended = false
    this.#view = undefined
    this.resumption.handleHello()
  }

  handleClaim(claim: Claim | undefined): void {
    this.claim = claim
  }

  /** Sets the name and device that the list of devices gives the peer. */
  handleIdentity(name: string, device: Device | undefined): void {
    this.name = name
    this.device = device
    this.#view = undefined
  }

  /**
   * @returns false if a message does not have the next sequence. Some nodes count modulo 65,535
   *   (harmony.md 4.2).
   */
  followSequence({ sequence, type }: ZreMessage): boolean {
    const next = (this.wantSequence + 1) & 0xffff
    const skips = next === 0xffff && sequence === 0 && !this.#isExtended
    if (sequence !== next && !skips) return false
    this.wantSequence = sequence
    if (type === 'elect' || type === 'leader' || type === 'goodbye') this.#isExtended = true
    return true
  }

  /**
   * Stores the status of a JOIN or LEAVE.
   * @returns whether it was the expected one.
   */
  followStatus(status: number): boolean {
    const isNext = status === ((this.status + 1) & 0xff)
    this.status = status
    return isNext
  }

  join(group: string): void {
    this.#groups ??= new Set()
    this.#groups.add(group)
    this.#view = undefined
  }

  /** @returns false if the peer was not in the group. */
  leave(group: string): boolean {
    if (group === STARTING_GROUP) this.hasSearched = true
    if (!this.#groups?.delete(group)) return false
    this.#view = undefined
    return true
  }
}

export type UnreachableCode = NonNullable<PeerDiagnostics['unreachableCode']>

/** A snapshot of one peer, with the state of its connections. */
export interface PeerDiagnostics extends Peer {
  readonly source: Source
  /** Why this node cannot reach the peer, or null. */
  readonly unreachable: string | null
  /**
   * Set with `unreachable`. `list-refused`: the device list of either side refuses the connection.
   * `endpoint-taken`: another peer is there. `handshake-lost`: the connection ended before both
   * sides had agreed on the protocol. Later versions may add codes.
   */
  readonly unreachableCode?: 'list-refused' | 'endpoint-taken' | 'handshake-lost' | 'other'
  /** How many HELLO messages this node has sent to the peer. */
  readonly epoch: number
  readonly link: OutboundState
  /** Messages that wait in the queue for this peer. */
  readonly waiting: number
  /** Bytes of content in this queue. */
  readonly waitingBytes: number
  /** Why the program should wait before it sends more to this peer, or null. */
  readonly waitReason: WaitReason | null
  /** Messages that were written, but not yet confirmed. */
  readonly unconfirmed: number
  /** Whether the peer can confirm what it has read. False without a connection to it. */
  readonly confirms: boolean
  /** The sequence of the last message to the peer. */
  readonly sentSequence: number
  /** The sequence of the last message from the peer. */
  readonly wantSequence: number
  /** Time since the last data from the peer arrived over TCP, in milliseconds. */
  readonly heardMsAgo: number
  /** Time since its last beacon, in milliseconds. */
  readonly beaconMsAgo: number
  /** The last measured round trip in milliseconds, or null. */
  readonly roundTripMs: number | null
  /** Failed attempts to connect in a row. */
  readonly failureCount: number
  readonly connections: { readonly inbound: ConnectionId; readonly outbound: ConnectionId }
}

/** A snapshot of a peer for diagnostics(). */
export function diagnose(peer: PeerRecord, now: number, waitReason?: WaitReason): PeerDiagnostics {
  const { state, connection: outbound = 0 } = peer.outbound
  return {
    ...peer.view(),
    source: peer.source,
    unreachable: peer.unreachable ?? null,
    ...(peer.unreachable !== undefined && { unreachableCode: peer.unreachableCode }),
    epoch: peer.epoch,
    link: state === 'own' || state === 'shared' ? 'up' : state,
    waiting: peer.mailbox.waiting.messages,
    waitingBytes: peer.mailbox.waiting.bytes,
    waitReason: waitReason ?? (peer.mailbox.latest?.count ? 'latest-held' : null),
    unconfirmed: peer.mailbox.unconfirmed,
    confirms: peer.canAnswerPing,
    sentSequence: peer.mailbox.sequence,
    wantSequence: peer.wantSequence,
    heardMsAgo: now - peer.liveness.heardAt,
    beaconMsAgo: now - peer.liveness.beaconAt,
    roundTripMs: peer.liveness.roundTripMs ?? null,
    failureCount: peer.backoff.failureCount,
    connections: { inbound: peer.inboundId ?? 0, outbound },
  }
}
