// The channels of a node. They see all events first, so that the application gets only its own.
// Spec: channels.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { ChannelBook, type ChannelEvent } from '../../../protocol/channels/channel-table.ts'
import {
  encodeMark,
  groupOfChannel,
  isChannelName,
  TILDE,
} from '../../../protocol/channels/channels.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { Content } from '../../base/message-content.ts'
import { UsageError } from '../../errors.ts'
import type { LyreEvent, ReceivedMessage } from '../events/events.ts'
import { Channel, type Withdrawal } from './channel.ts'
import type { SendQueues } from './slow-peers.ts'

/** The beginning of the names of Lyre's own channels. */
const LIBRARY_PREFIX = 'lyre/'

/** How a message is sent. */
export interface SendOptions {
  /** What the program has passed, if the message is its own. */
  readonly content: Content | undefined
  /** The channel, if it belongs to a library. */
  readonly library: string | undefined
  readonly signal: Withdrawal | undefined
}

/** What the channels need of their node. */
export interface ChannelsNode {
  readonly uuid: Uuid
  /**
   * Checks content and turns it into frames.
   * @throws UsageError
   */
  frames(content: Content): Frames
  /** Sends to the peer `uuid`, or else to `group`. */
  send(uuid: Uuid | undefined, group: string | undefined, frames: Frames, how: SendOptions): number
  /** The program of a peer that seemed to be starting runs already (members.md, "The start"). */
  releaseEvents(uuid: Uuid): void
  sendQueuesOf(sender: string): SendQueues
  join(group: string): void
  leave(group: string): void
  peer(uuid: Uuid): Peer | undefined
  members(group: string): Peer[]
  /** Reports an error that a handler threw. */
  surface(error: unknown): void
}

/** Combines two abort flags: aborted if either is. */
class EitherWithdrawal implements Withdrawal {
  readonly #one: Withdrawal
  readonly #other: Withdrawal

  constructor(one: Withdrawal, other: Withdrawal) {
    this.#one = one
    this.#other = other
  }

  get aborted(): boolean {
    return this.#one.aborted || this.#other.aborted
  }
}

/** All channels of one node. */
export class Channels {
  readonly #node: ChannelsNode
  readonly #channels = new Map<string, Channel>()
  readonly #book: ChannelBook
  /**
   * One abort flag per peer, which cancels the messages queued for the peer when it exits.
   * Otherwise a peer that returns would get them while it is no longer in the channel, and mistake
   * them for application messages.
   */
  readonly #sessions = new Map<Uuid, { aborted: boolean }>()
  /** The peer of the event that is being handled. It may have exited already. */
  #peer: Peer | undefined

  constructor(node: ChannelsNode) {
    this.#node = node
    this.#book = new ChannelBook(node.uuid, {
      whisper: (uuid, content) => {
        const signal = this.#sessionWith(uuid)
        node.send(uuid, undefined, content, { content: undefined, library: undefined, signal })
      },
      event: (event) => this.#emit(event),
    })
  }

  /**
   * Opens a channel, or returns it if it is open.
   * @param joins if false, the node is in the channel only with peers that have joined its group
   *   (channels.md 2.7).
   * @param revision of the channel's protocol, which this node reads (channels.md 2.8).
   * @throws UsageError if the name is wrong.
   */
  open(name: string, { joins = true, revision = 0 } = {}): Channel {
    const there = this.#channels.get(name)
    if (there !== undefined && joins) this.#node.join(groupOfChannel(name))
    if (there !== undefined) return there
    if (!isChannelName(name)) {
      throw new UsageError(
        'the name of a channel is a string of 1 to 200 bytes without control characters',
      )
    }

    const group = groupOfChannel(name)
    const prefix = encodeMark({ type: 'message', name })
    let library = name.startsWith(LIBRARY_PREFIX) ? name : undefined
    const optionsOf = (content: Content, signal?: Withdrawal): SendOptions => {
      return { content: library === undefined ? content : undefined, library, signal }
    }
    const channel = new Channel(name, {
      send: (uuid, content, signal) => {
        const frames = this.#node.frames(content)
        if (signal?.aborted || !this.#book.isMember(name, uuid)) return 0
        const session = this.#sessionWith(uuid)
        const withdrawal = signal === undefined ? session : new EitherWithdrawal(signal, session)
        return this.#node.send(uuid, undefined, [prefix, ...frames], optionsOf(content, withdrawal))
      },
      shout: (content) => {
        const frames = this.#node.frames(content)
        // A program may shout before any peer has answered its `open`. They get that first.
        const count =
          this.#book.members(name).length ||
          (library === undefined ? this.#node.members(group).length : 0)
        if (count === 0) return 0
        return Math.min(count, this.#node.send(undefined, group, frames, optionsOf(content)))
      },
      peers: () => this.#book.members(name).flatMap((uuid) => this.#node.peer(uuid) ?? []),
      takeTurns: () => {
        library = name
        return this.#node.sendQueuesOf(name)
      },
      close: () => {
        if (this.#channels.get(name) !== channel) return
        this.#book.close(name)
        this.#channels.delete(name)
        this.#node.leave(group)
      },
    })

    this.#channels.set(name, channel)
    if (joins) this.#node.join(group)
    this.#book.open(
      name,
      this.#node.members(group).map(({ uuid }) => uuid),
      revision,
    )
    return channel
  }

  /** The revision of a channel's protocol that a peer reads. */
  revisionOf(name: string, uuid: Uuid): number {
    return this.#book.revisionOf(name, uuid)
  }

  /** Sends a message to a peer that has opened a channel, whether or not this node has. */
  answer(uuid: Uuid, name: string, message: Uint8Array): void {
    this.#book.openTo(uuid, name)
    const prefix = encodeMark({ type: 'message', name })
    const how = { content: undefined, library: name, signal: this.#sessionWith(uuid) }
    this.#node.send(uuid, undefined, [prefix, message], how)
  }

  /** Whether awaitsOpening() holds for any channel. */
  get awaitsAnyOpening(): boolean {
    return [...this.#channels.keys()].some((name) => this.awaitsOpening(name))
  }

  /**
   * Whether a responsive peer has joined the group of this open channel, but has not opened the
   * channel to this node yet.
   */
  awaitsOpening(name: string): boolean {
    const isAwaited = ({ uuid, state }: Peer) =>
      state === 'entered' && !this.#book.isMember(name, uuid)
    return this.#channels.has(name) && this.#node.members(groupOfChannel(name)).some(isAwaited)
  }

  /** Escapes an application whisper that the peer would otherwise mistake for a channel message. */
  wrap(uuid: Uuid, frames: Frames): Frames {
    return frames[0]?.[0] === TILDE ? this.#book.wrap(uuid, frames) : frames
  }

  /**
   * Passes a message to its channel, if it has one.
   * @returns the event for the program, or undefined if a channel has taken it.
   */
  take(event: ReceivedMessage): ReceivedMessage | undefined {
    const first = event.type === 'shout' ? event.group.charCodeAt(0) : event.content[0]?.[0]
    if (first !== TILDE) return event

    const { peer } = event
    this.#peer = peer
    if (event.type === 'shout')
      return this.#book.handleShout(peer.uuid, event.group, event.content) ? undefined : event

    const content = this.#book.handleWhisper(peer.uuid, event.content)
    if (content === event.content) return event
    return content && { ...event, content }
  }

  /** A peer is in a channel while it is in the group of that channel. */
  handleEvent(event: LyreEvent): void {
    if (!('peer' in event)) return
    const { uuid } = event.peer
    this.#peer = event.peer

    if (event.type === 'join') this.#book.handleJoin(uuid, event.group)
    else if (event.type === 'leave') this.#book.handleLeave(uuid, event.group)
    else if (event.type === 'exit') {
      // If this node is stopping, it still sends the queued messages before its goodbye.
      if (event.cause !== 'stop') this.#sessionWith(uuid).aborted = true
      this.#sessions.delete(uuid)
      this.#book.handleExit(uuid)
    }
  }

  #sessionWith(uuid: Uuid): { aborted: boolean } {
    let session = this.#sessions.get(uuid)
    if (session === undefined) {
      session = { aborted: false }
      this.#sessions.set(uuid, session)
    }
    return session
  }

  #emit({ type, name, uuid, content }: ChannelEvent): void {
    const channel = this.#channels.get(name)
    const peer = this.#peer?.uuid === uuid ? this.#peer : this.#node.peer(uuid)
    if (channel === undefined || peer === undefined) return
    if (type === 'message' && !name.startsWith(LIBRARY_PREFIX)) this.#node.releaseEvents(uuid)
    try {
      if (type === 'message') channel.emit(type, { peer, content })
      else channel.emit(type, { peer })
    } catch (error) {
      this.#node.surface(error)
    }
  }
}
