// Carries the messages of a feed over its channel. The node is also its own peer, so it reads its
// own logs like those of others.
// Spec: feeds.md.

import { cut, type Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import { groupOfChannel } from '../../../protocol/channels/channels.ts'
import { freeBatches, freeEncoded } from '../../../protocol/feeds/batch-buffers.ts'
import {
  decodeFeedMessage,
  encodeFeedMessage,
  FEED_PREFIX,
  type FeedMessage,
  type Hello,
} from '../../../protocol/feeds/feeds.ts'
import {
  FragmentAssembler,
  PART_BYTES_MIN,
  splitMessage,
} from '../../../protocol/feeds/message-fragments.ts'
import { readerKeyOf } from '../../../protocol/feeds/reader-ids.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { ID_HEADER, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import type { Channel, Scope, SlowPeers } from '../kit.ts'
import type { FeedAccessControl } from './access-control.ts'
import type { FeedBase } from './feed-base.ts'
import type { FeedReports } from './problem-reports.ts'

/** Bytes reserved for the header of a whisper, the channel prefix and the flags of a part. */
const HEADER_BYTES_MAX = 512
const PART_BYTES_MAX = 65_536
/**
 * The most parts queued here for a slow peer. The rest goes to the node's send queue, which drops
 * the peer at its limit.
 */
const WAITING_PARTS_MAX = 4_096

/** A node in the feed, and what it does there. */
export interface Member extends Pick<Hello, 'isReader' | 'isKeeper'> {
  readonly uuid: Uuid
  readonly name: string
  /** See keyOf(). */
  readonly key: string
  /** See `Hello`. */
  readonly isTransient: boolean
}

/** The callbacks from the links to their feed. A member is a node that has sent HELLO. */
export interface LinkHandlers {
  readonly message: (member: Member, message: FeedMessage) => void
  readonly exit: (uuid: Uuid) => void
  /** Called when backpressure from a peer ends, so that isFree() is true again. */
  readonly free: (uuid: Uuid) => void
}

interface Link {
  member: Member | undefined
  partBytes: number
  readonly assembler: FragmentAssembler
  readonly parts: Uint8Array[]
}

/**
 * Identifies a node across restarts. The key is normally its name. If the name is just the start of
 * its uuid, the key is its stable id instead, with any device prefix of the name.
 */
export function keyOf({ uuid, name, headers }: Pick<Peer, 'uuid' | 'name' | 'headers'>): string {
  const prefix = name.slice(0, name.lastIndexOf('/') + 1)
  const id = name === prefix + uuid.slice(0, 6) ? headers[ID_HEADER]?.slice(0, 32) : undefined
  return id === undefined ? name : cut(prefix + id, TEXT_BYTES_MAX)
}

/** The peers of one feed. */
export class Links {
  readonly #scope: Scope
  readonly #reports: FeedReports
  readonly #accessControl: FeedAccessControl
  readonly #handlers: LinkHandlers
  readonly #channel: Channel
  readonly #slowPeers: SlowPeers
  readonly #links = new Map<Uuid, Link>()
  readonly #partBytesMax: number
  #self: Member

  /** @throws UsageError if the node is in too many groups. */
  constructor(
    { scope, reports, accessControl }: Pick<FeedBase, 'scope' | 'reports' | 'accessControl'>,
    isTransient: boolean,
    handlers: LinkHandlers,
  ) {
    const { lyre } = scope
    this.#scope = scope
    this.#reports = reports
    this.#accessControl = accessControl
    this.#handlers = handlers

    const { uuid, name, limits } = lyre
    this.#self = {
      uuid,
      name,
      key: keyOf(lyre),
      isReader: false,
      isKeeper: false,
      isTransient,
    }

    const capacity = Math.min(limits.messageBytesMax - HEADER_BYTES_MAX, limits.queueBytesMax / 4)
    this.#partBytesMax = Math.max(PART_BYTES_MIN, Math.floor(Math.min(PART_BYTES_MAX, capacity)))

    this.#channel = scope.channel(FEED_PREFIX + reports.feed)
    this.#slowPeers = scope.slowPeers(this.#channel, (uuid) => this.#proceed(uuid))
    scope.own(() => this.#links.clear())
    scope.on(this.#channel, 'enter', ({ peer }) => this.#enter(peer))
    scope.on(this.#channel, 'exit', ({ peer }) => {
      this.#links.delete(peer.uuid)
      handlers.exit(peer.uuid)
    })
    scope.on(this.#channel, 'message', ({ peer, content }) => this.#read(peer, content))
    for (const peer of this.#channel.peers()) this.#enter(peer)
  }

  get self(): Member {
    return this.#self
  }

  /** The other nodes that have sent HELLO. */
  get members(): Member[] {
    return [...this.#links.values()].flatMap(({ member }) => member ?? [])
  }

  /** Whether each peer that has the feed open has sent its HELLO. */
  get hasMetAll(): boolean {
    const peers = this.#scope.lyre.peersInGroup(groupOfChannel(FEED_PREFIX + this.#reports.feed))
    return peers.every(({ uuid }) => this.#links.get(uuid)?.member !== undefined)
  }

  /** The key under which a member's acknowledgements are stored, if it is a reader with a disk. */
  readerKeyOf({ uuid, key }: Member): string {
    const { lyre } = this.#scope
    return readerKeyOf(
      key,
      uuid === lyre.uuid ? lyre.stableId : lyre.peer(uuid)?.headers[ID_HEADER],
    )
  }

  /** Announces this node's new roles to all members, including itself. */
  setRoles(roles: Partial<Pick<Member, 'isReader' | 'isKeeper'>>): void {
    this.#self = { ...this.#self, ...roles }
    for (const uuid of [this.#self.uuid, ...this.#links.keys()]) this.#greet(uuid)
  }

  /** Whether the list of devices has renamed the node since `self` was last updated. */
  get isRenamed(): boolean {
    return this.#scope.lyre.name !== this.#self.name
  }

  /** Updates `self` to the node's current name. Do not call it while a reader is running. */
  followName(): void {
    const { lyre } = this.#scope
    this.#self = { ...this.#self, name: lyre.name, key: keyOf(lyre) }
  }

  /**
   * Resends HELLO, so that peers repeat the logs and relayed acknowledgements that this node may
   * have ignored (feeds.md 9.7).
   */
  greetAgain(): void {
    const isPuller = this.#self.isReader || this.#self.isKeeper
    for (const { uuid, isKeeper } of this.members) if (isPuller || isKeeper) this.#greet(uuid)
  }

  /** False while there is backpressure from the peer. Large messages wait until it is true. */
  isFree(uuid: Uuid): boolean {
    return uuid === this.#self.uuid || (this.#links.has(uuid) && !this.#slowPeers.isAwaited(uuid))
  }

  /** The caller must not use the values in the message afterwards, because they may be freed. */
  send(uuid: Uuid, message: FeedMessage): void {
    if (uuid === this.#self.uuid) {
      this.#scope.defer(() => this.#handlers.message(this.#self, message))
      return
    }
    const link = this.#links.get(uuid)
    if (link === undefined) return

    const encoded = encodeFeedMessage(message)
    link.parts.push(...splitMessage(encoded, link.partBytes))
    if (message.type === 'batch') {
      freeEncoded(encoded)
      freeBatches(message.batches)
    }
    this.#write(uuid, link)
  }

  #enter({ uuid }: Peer): void {
    const state = { member: undefined, partBytes: PART_BYTES_MIN }
    this.#links.set(uuid, { ...state, assembler: new FragmentAssembler(), parts: [] })
    this.#greet(uuid)
  }

  #greet(uuid: Uuid): void {
    const { isReader, isKeeper, isTransient } = this.#self
    const partBytesMax = this.#partBytesMax
    this.send(uuid, {
      type: 'hello',
      isReader,
      isKeeper,
      isTransient,
      partBytesMax,
    })
  }

  #write(uuid: Uuid, { parts }: Link): void {
    while (
      parts.length > WAITING_PARTS_MAX ||
      (!this.#slowPeers.mustWait(uuid) && parts.length > 0)
    ) {
      this.#channel.send(uuid, parts.shift() as Uint8Array)
    }
  }

  #proceed(uuid: Uuid): void {
    const link = this.#links.get(uuid)
    if (link !== undefined) this.#write(uuid, link)
    if (this.isFree(uuid)) this.#handlers.free(uuid)
  }

  #read(peer: Peer, [part]: readonly Uint8Array[]): void {
    const link = this.#links.get(peer.uuid)
    if (link === undefined || part === undefined) return

    let message: FeedMessage | undefined
    try {
      const bytes = link.assembler.handlePart(part)
      message = bytes && decodeFeedMessage(bytes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#reports.refuse(peer.name, error.message)
    }

    message &&= this.#accessControl.admit(peer, message)
    if (message?.type === 'hello') {
      const { isReader, isKeeper, isTransient = false, partBytesMax } = message
      const { uuid, name } = peer
      link.member = {
        uuid,
        name,
        key: keyOf(peer),
        isReader,
        isKeeper,
        isTransient,
      }
      link.partBytes = Math.max(PART_BYTES_MIN, Math.min(this.#partBytesMax, partBytesMax))
    }

    if (message && link.member) this.#handlers.message(link.member, message)
  }
}
