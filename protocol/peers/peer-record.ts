// The data of one peer, and its view for the application. A record is one small flat object, because a simulation of a thousand
// nodes has a million of them.

import type { Uuid } from '../base/bytes.ts'
import { NEVER } from '../base/time.ts'
import { publicGroups } from '../channels/channels.ts'
import { type Headers, NO_HEADERS } from '../zre/zre.ts'
import { AddressBook } from './address-book.ts'
import { Backoff } from './backoff.ts'
import type { Link } from './connections.ts'
import type { ContactState } from './contact.ts'
import type { Mailbox } from './mailbox.ts'
import { Resumption } from './resumption.ts'

/**
 * The number of a connection of this node. Dialled ones are 1, 2, 3, ..., counted by the peer machine. Accepted ones are -1, -2, -3,
 * ..., counted by the mesh. 0 means no connection.
 */
export type ConnectionId = number

/** How this node found a peer. `hello`: the peer connected first. `manual`: by requirePeer(). */
export type Source = 'beacon' | 'gossip' | 'hello' | 'manual' | 'mdns' | 'seed'

/**
 * The state of a peer (harmony.md 3.1). `discovered`: another source named it. `dialling`: this node is connecting to it.
 * `greeted`: this node is connected and has sent its HELLO. `entered`: both directions work. `evasive`: it has been silent for
 * a while. `silent`: it does not answer. `gone`: it has exited.
 */
export type PeerState =
  | 'discovered'
  | 'dialling'
  | 'greeted'
  | 'entered'
  | 'evasive'
  | 'silent'
  | 'gone'

/** The state of the connection over which this node sends to a peer. Only earlier versions use `asking`. */
export type LinkState = 'down' | 'dialling' | 'asking' | 'up'

/** A snapshot of another node. It does not change: get a new one by `lyre.peer(uuid)`. */
export interface Peer {
  readonly uuid: Uuid
  /** Names need not be unique. */
  readonly name: string
  /** The endpoint that this node connects to, `tcp://HOST:PORT`. */
  readonly endpoint: string
  readonly headers: Headers
  /** The groups that the peer is in, in the order in which it joined them. */
  readonly groups: readonly string[]
  readonly state: PeerState
}

/**
 * Why a peer exited (harmony.md 6.1). `goodbye`: it stopped. `expired`: it was silent for `expiredTimeoutMs`. `restart`: it
 * started again. `link`: a connection broke and did not come back. `sequence`: messages were missing. `limit`: its queue was too
 * long, because it read too slowly. `refused`: it broke the protocol or joined too many groups. `stop`: this node stopped.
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

const NO_GROUPS: readonly string[] = Object.freeze([])

/** The record of one peer. Only the peer machine changes it. An instant is Infinity, or -Infinity, if there is none. */
export class PeerRecord {
  /** The endpoint instead of a uuid while a seed has not identified itself (harmony.md 8.1). */
  uuid: Uuid
  readonly source: Source
  readonly addressBook: AddressBook
  // From its HELLO.
  name = ''
  headers: Headers = NO_HEADERS
  /** Undefined while the peer is in no group, which saves memory in a large mesh. */
  groups: Set<string> | undefined = undefined
  /** Its own count of its joins and leaves, modulo 256. */
  status = 0
  /** Which greetings are valid. */
  contact: ContactState = 'strange'
  /** The result of its silence while it is present. */
  silence: 'entered' | 'evasive' | 'silent' = 'entered'
  /** The messages that wait for it. */
  mailbox: Mailbox
  /** How many HELLO messages this node has sent to it. */
  epoch = 0
  link: Link
  /** The connection over which the peer sends. It may be that of the link. */
  inbound: ConnectionId | undefined = undefined
  /** Whether its inbox sends the uuid of the peer in its handshake. Inboxes of Lyre do. */
  named = false
  readonly resumption = new Resumption()
  /** The sequence of its last message. */
  wantSequence = 0
  /** Whether it sent ids 8 to 10. Nodes that count modulo 65,535 never do. */
  extended = false
  /** When the peer became known. While it is present: when it entered. */
  sinceAt: number
  /** When our HELLO was sent. */
  greetedAt = -NEVER
  /** When data last arrived over TCP. */
  heardAt: number
  /** When its last beacon arrived. */
  beaconAt: number
  /** When a whole message last arrived, or when we last sent the peer a sign of life. */
  wholeAt: number
  readonly backoff = new Backoff()
  /** Whether it has ever sent a HELLO. Until then, anybody may have invented it with one datagram. */
  proven = false
  /** Whether it has ever entered. */
  met = false
  /** Why it cannot be reached; empty if no reason is known. */
  unreachable = ''
  /** The last measured round trip in milliseconds, or NaN. */
  roundTripMs = Number.NaN
  #view: Peer | undefined = undefined

  constructor(
    identity: { readonly uuid: Uuid; readonly endpoint: string; readonly source: Source },
    mailbox: Mailbox,
    now: number,
  ) {
    this.mailbox = mailbox
    this.uuid = identity.uuid
    this.addressBook = new AddressBook(identity.endpoint, now)
    this.source = identity.source
    this.sinceAt = now
    this.heardAt = now
    this.beaconAt = now
    this.wholeAt = now
    this.link = { state: 'down', downAt: now }
  }

  /** The endpoint that this node dials. */
  get endpoint(): string {
    return this.addressBook.endpoint
  }

  /** Whether only its endpoint is known. */
  get isSeed(): boolean {
    return this.uuid === this.endpoint
  }

  /** Whether the application sees the peer: from `enter` until `exit`. */
  get present(): boolean {
    return this.contact === 'entered'
  }

  /** The last measured round trip, or 0. */
  get travelMs(): number {
    return Number.isNaN(this.roundTripMs) ? 0 : this.roundTripMs
  }

  /** The connection over which this node can send now. */
  get outbound(): ConnectionId | undefined {
    const { link } = this
    return link.state === 'dialling' ? undefined : link.connection
  }

  /** Whether this node can send now. */
  get isUp(): boolean {
    return this.outbound !== undefined
  }

  /** Whether a PING of ZMTP can be sent now, and will be answered. */
  get answers(): boolean {
    const { link } = this
    return link.state === 'shared' || (link.state === 'own' && link.answers)
  }

  /** Whether the contact can continue over another connection. True for Lyre nodes. */
  get resumable(): boolean {
    return this.resumption.isAgreed
  }

  /** Whether its HELLO is valid. */
  get heard(): boolean {
    return this.contact === 'entered' || this.contact === 'heard'
  }

  /** Whether both sides can send now. */
  get whole(): boolean {
    return this.isUp && this.inbound !== undefined
  }

  get groupCount(): number {
    return this.groups?.size ?? 0
  }

  get state(): PeerState {
    if (this.contact === 'entered') return this.silence
    if (this.contact === 'greeted' && this.isUp) return 'greeted'
    return this.link.state === 'dialling' ? 'dialling' : 'discovered'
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
      groups: this.groups === undefined ? NO_GROUPS : Object.freeze(publicGroups(this.groups)),
      state,
    })
    return this.#view
  }

  /** Call this when something in view() has changed. */
  changed(): void {
    this.#view = undefined
  }

  /** Forgets the data of its HELLO and of its contact. */
  reset(): void {
    this.groups = undefined
    this.status = 0
    this.wantSequence = 0
    this.silence = 'entered'
    this.resumption.reset()
    this.roundTripMs = Number.NaN
    this.#view = undefined
  }
}

/** A snapshot of one peer, with the state of its connections. */
export interface PeerDiagnostics extends Peer {
  readonly source: Source
  /** Why this node cannot reach the peer, or null. */
  readonly unreachable: string | null
  /** How many HELLO messages this node has sent to the peer. */
  readonly epoch: number
  readonly link: LinkState
  /** Messages that wait in the queue for this peer. */
  readonly waiting: number
  /** Bytes of content in this queue. */
  readonly waitingBytes: number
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
export function diagnose(peer: PeerRecord, now: number): PeerDiagnostics {
  const { state, connection: outbound = 0 } = peer.link
  return {
    ...peer.view(),
    source: peer.source,
    unreachable: peer.unreachable === '' ? null : peer.unreachable,
    epoch: peer.epoch,
    link: state === 'own' || state === 'shared' ? 'up' : state,
    waiting: peer.mailbox.waiting.messages,
    waitingBytes: peer.mailbox.waiting.bytes,
    unconfirmed: peer.mailbox.unconfirmed,
    confirms: peer.answers,
    sentSequence: peer.mailbox.sequence,
    wantSequence: peer.wantSequence,
    heardMsAgo: now - peer.heardAt,
    beaconMsAgo: now - peer.beaconAt,
    roundTripMs: Number.isNaN(peer.roundTripMs) ? null : peer.roundTripMs,
    failureCount: peer.backoff.failureCount,
    connections: { inbound: peer.inbound ?? 0, outbound },
  }
}
