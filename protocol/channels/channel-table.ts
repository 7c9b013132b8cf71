// Remembers which peers opened which channels, and finds out for each whisper whether it belongs to
// a channel or to the application.
// Spec: channels.md.

import type { Uuid } from '../base/bytes.ts'
import type { Frames } from '../zre/zre.ts'
import {
  channelOfGroup,
  decodeMark,
  encodeMark,
  encodeOpening,
  hasChannelPrefix,
} from './channels.ts'

/** An event of a channel. */
export interface ChannelEvent {
  readonly type: 'enter' | 'exit' | 'message'
  readonly name: string
  readonly uuid: Uuid
  /** Empty unless it is a message. */
  readonly content: Frames
}

/** The callbacks of a ChannelBook. */
export interface ChannelBookHandlers {
  /** Sends a whisper to a peer. */
  whisper(uuid: Uuid, content: Frames): void
  event(event: ChannelEvent): void
}

/** The channels between this node and one peer. */
interface PeerChannels {
  /**
   * Channels that we opened to the peer. While there is one, plain whispers that look like channel
   * messages have to be escaped.
   */
  readonly ours: Set<string>
  /**
   * Channels that the peer opened to us, with their revisions. Its whispers with their marks are
   * not delivered to the application.
   */
  readonly theirs: Map<string, number>
}

const NOTHING: Frames = []
/**
 * The most channels per peer. Each channel is a group, and a peer cannot be in more groups than
 * this.
 */
const CHANNELS_MAX = 1_024

/** The channels of one node. */
export class ChannelBook {
  readonly #uuid: Uuid
  readonly #handlers: ChannelBookHandlers
  /** The open channels, with their revisions. */
  readonly #open = new Map<string, number>()
  readonly #byPeer = new Map<Uuid, PeerChannels>()

  constructor(uuid: Uuid, handlers: ChannelBookHandlers) {
    this.#uuid = uuid
    this.#handlers = handlers
  }

  /**
   * This node has joined the group of a channel.
   * @param members the peers in that group.
   * @param revision of the channel's protocol, which this node reads (channels.md 2.8).
   */
  open(name: string, members: Iterable<Uuid>, revision = 0): void {
    this.#open.set(name, revision)
    for (const uuid of members) this.#greet(uuid, name)
    // Emit `enter` for the peers that already have this channel open to us.
    for (const uuid of this.members(name)) this.#emit('enter', name, uuid)
  }

  /** This node is about to leave the group of a channel. */
  close(name: string): void {
    if (!this.#open.delete(name)) return
    for (const [uuid, { ours, theirs }] of this.#byPeer) {
      if (ours.delete(name)) this.#sendMark(uuid, encodeMark({ type: 'close', name }))
      if (theirs.has(name)) this.#emit('exit', name, uuid)
    }
  }

  /** The peers in an open channel. */
  members(name: string): Uuid[] {
    if (!this.#open.has(name)) return []
    return [...this.#byPeer].flatMap(([uuid, { theirs }]) => (theirs.has(name) ? [uuid] : []))
  }

  isMember(name: string, uuid: Uuid): boolean {
    return this.#open.has(name) && this.#byPeer.get(uuid)?.theirs.has(name) === true
  }

  /** The revision of a channel's protocol that a peer reads. */
  revisionOf(name: string, uuid: Uuid): number {
    return this.#byPeer.get(uuid)?.theirs.get(name) ?? 0
  }

  /**
   * Opens a channel to one peer in the channel's group, without joining the group
   * (channels.md 2.6).
   */
  openTo(uuid: Uuid, name: string): void {
    this.#greet(uuid, name)
  }

  /** @returns the frames for a whisper of the application itself. */
  wrap(uuid: Uuid, content: Frames): Frames {
    const isPlain = this.#byPeer.size === 0 || !hasChannelPrefix(content)
    if (isPlain || !this.#byPeer.get(uuid)?.ours.size) return content
    return [encodeMark({ type: 'plain' }), ...content]
  }

  /**
   * A peer joined a group.
   * @returns whether it is the group of a channel.
   */
  handleJoin(uuid: Uuid, group: string): boolean {
    const name = channelOfGroup(group)
    if (name === undefined) return false
    if (this.#open.has(name)) this.#greet(uuid, name)
    return true
  }

  /**
   * A peer left a group.
   * @returns whether it is the group of a channel.
   */
  handleLeave(uuid: Uuid, group: string): boolean {
    const name = channelOfGroup(group)
    if (name === undefined) return false
    this.#handleClose(uuid, name)
    return true
  }

  /** A peer has exited. */
  handleExit(uuid: Uuid): void {
    const channels = this.#byPeer.get(uuid)
    if (channels === undefined) return
    this.#byPeer.delete(uuid)
    for (const name of channels.theirs.keys())
      if (this.#open.has(name)) this.#emit('exit', name, uuid)
  }

  /**
   * A whisper arrived.
   * @returns the content for the application, or undefined if it belongs to a channel.
   */
  handleWhisper(uuid: Uuid, content: Frames): Frames | undefined {
    const mark = decodeMark(content)
    if (mark === undefined) return content
    const theirs = this.#byPeer.get(uuid)?.theirs
    if (mark.type === 'plain') return theirs?.size ? content.slice(1) : content
    const { name } = mark
    if (mark.type === 'open') {
      if (mark.uuid !== this.#uuid) return content
      if (theirs !== undefined && theirs.size >= CHANNELS_MAX) return undefined
      this.#channelsOf(uuid).theirs.set(name, mark.revision ?? 0)
      if (!this.#open.has(name)) return undefined
      // Answer with our own `open`, which the peer has not been sent yet if it is not in the group
      // (channels.md 2.7).
      this.#greet(uuid, name)
      this.#emit('enter', name, uuid)
      return undefined
    }
    if (!theirs?.has(name)) return content
    if (mark.type === 'close') this.#handleClose(uuid, name)
    else if (this.#open.has(name)) this.#emit('message', name, uuid, content.slice(1))
    return undefined
  }

  /**
   * A shout arrived.
   * @returns whether it belongs to a channel.
   */
  handleShout(uuid: Uuid, group: string, content: Frames): boolean {
    const name = channelOfGroup(group)
    if (name === undefined) return false
    if (this.isMember(name, uuid)) this.#emit('message', name, uuid, content)
    return true
  }

  #greet(uuid: Uuid, name: string): void {
    const { ours } = this.#channelsOf(uuid)
    if (ours.has(name)) return
    ours.add(name)
    this.#sendMark(uuid, encodeOpening(name, uuid, this.#open.get(name)))
  }

  /** A peer closed a channel. Our direction stays open, so that the peer can come back. */
  #handleClose(uuid: Uuid, name: string): void {
    const isMember = this.#byPeer.get(uuid)?.theirs.delete(name)
    if (isMember && this.#open.has(name)) this.#emit('exit', name, uuid)
  }

  #channelsOf(uuid: Uuid): PeerChannels {
    let channels = this.#byPeer.get(uuid)
    if (channels === undefined) {
      channels = { ours: new Set(), theirs: new Map() }
      this.#byPeer.set(uuid, channels)
    }
    return channels
  }

  #sendMark(uuid: Uuid, mark: Uint8Array): void {
    this.#handlers.whisper(uuid, [mark])
  }

  #emit(type: ChannelEvent['type'], name: string, uuid: Uuid, content = NOTHING): void {
    this.#handlers.event({ type, name, uuid, content })
  }
}
