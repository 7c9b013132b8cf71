// Synchronizes room topics and away status between chats. Spec: topics.md.

import {
  decodeStatus,
  STATUS_LENGTH_MAX,
  type StatusMessage,
  type Topic,
} from '../../../protocol/chat/topics.ts'
import { type Channel, type Lyre, type Peer, UsageError } from '../../../src/index.ts'
import { maySpeak } from './rights.ts'

const CHANNEL = 'lyre/chat/status'

/** The changes that a person should see. */
export interface StatusHandlers {
  /**
   * Called when a topic changes.
   * @param from undefined if our own user set it.
   */
  topic(room: string, topic: Topic, from: Peer | undefined): void
  /** @param reason undefined if the person has come back. */
  away(peer: Peer, reason: string | undefined): void
}

/** The topics and away status of one chat and its peers. They survive /nick. */
export class ChatStatus {
  readonly #handlers: StatusHandlers
  readonly #topics = new Map<string, Topic>()
  /** Why each peer is away, by uuid. */
  readonly #reasons = new Map<string, string>()
  #away: string | undefined
  #lyre: Lyre
  #channel: Channel | undefined

  constructor(lyre: Lyre, handlers: StatusHandlers) {
    this.#lyre = lyre
    this.#handlers = handlers
  }

  /** Attaches to a node, until that node stops. */
  enter(lyre: Lyre): void {
    const channel = lyre.channel(CHANNEL)
    this.#lyre = lyre
    this.#channel = channel
    this.#reasons.clear()
    channel.on('enter', ({ peer }) => this.#greet(peer))
    channel.on('exit', ({ peer }) => this.#reasons.delete(peer.uuid))
    channel.on('message', ({ peer, content }) => this.#handle(peer, decodeStatus(content)))
    lyre.on('join', ({ peer, group }) => this.#sendTopic(group, [peer]))
    for (const peer of channel.peers()) this.#greet(peer)
  }

  /**
   * Why the person at this chat is away. Empty if they gave no reason, and undefined if they are
   * here.
   */
  get away(): string | undefined {
    return this.#away
  }

  /** Why a peer is away. Empty if it gave no reason, and undefined if it is not away. */
  awayOf({ uuid }: Peer): string | undefined {
    return this.#reasons.get(uuid)
  }

  /** Whether a peer is a chat that knows topics and private files. */
  isChat(peer: Peer): boolean {
    return this.#channel?.peers().some(({ uuid }) => uuid === peer.uuid) === true
  }

  /** @throws UsageError if the reason is too long. */
  setAway(reason: string | undefined): void {
    this.#away = reason && oneLine(reason, 'a reason')
    this.#send(this.#lyre.peers(), { type: 'away', reason: this.#away, isNew: true })
  }

  topicOf(room: string): Topic | undefined {
    return this.#topics.get(room)
  }

  /**
   * Sets and sends the topic of a room.
   * @returns the recipients.
   * @throws UsageError if the text is too long.
   */
  setTopic(room: string, text: string): Peer[] {
    const topic = {
      text: oneLine(text, 'a topic'),
      by: this.#lyre.name,
      version: this.#nextVersion(room),
    }
    this.#topics.set(room, topic)
    this.#handlers.topic(room, topic, undefined)
    return this.#sendTopic(room, this.#lyre.peersInGroup(room), true)
  }

  /** Forgets the topic of a room that the node has left. */
  leave(room: string): void {
    this.#topics.delete(room)
  }

  #greet(peer: Peer): void {
    const reason = this.#away
    if (reason !== undefined) this.#send([peer], { type: 'away', reason, isNew: false })
    for (const room of this.#lyre.peer(peer.uuid)?.groups ?? []) this.#sendTopic(room, [peer])
  }

  #handle(peer: Peer, message: StatusMessage | undefined): void {
    if (message?.type === 'topic') this.#handleTopic(peer, message)
    else if (message !== undefined && message.reason !== this.awayOf(peer)) {
      if (message.reason === undefined) this.#reasons.delete(peer.uuid)
      else this.#reasons.set(peer.uuid, message.reason)
      if (message.isNew) this.#handlers.away(peer, message.reason)
    }
  }

  #handleTopic(peer: Peer, message: Extract<StatusMessage, { type: 'topic' }>): void {
    const { room, text, isNew } = message
    if (!this.#lyre.ownGroups().includes(room) || !peer.groups.includes(room)) return
    if (!maySpeak(this.#lyre, room, peer)) return
    const known = this.#topics.get(room)
    const by = isNew ? peer.name : message.by
    const isChanged = text !== (known?.text ?? '')
    // Raise the version of a newly set topic, so that it wins even if its author had not yet
    // received our current version.
    const version = Math.max(message.version, isNew && isChanged ? this.#nextVersion(room) : 0)
    const topic = { text, by, version }
    if (known !== undefined && !replaces(topic, known)) return
    this.#topics.set(room, topic)
    if (isChanged) this.#handlers.topic(room, topic, peer)
    this.#sendTopic(room, this.#lyre.peersInGroup(room))
  }

  #nextVersion(room: string): number {
    return Math.min((this.#topics.get(room)?.version ?? 0) + 1, Number.MAX_SAFE_INTEGER)
  }

  #sendTopic(room: string, peers: readonly Peer[], isNew = false): Peer[] {
    const topic = this.#topics.get(room)
    return topic === undefined ? [] : this.#send(peers, { type: 'topic', room, ...topic, isNew })
  }

  /**
   * Sends to each peer over the channel. A shout would also reach Zyre nodes that join every group.
   * @returns the peers that are in the channel.
   */
  #send(peers: readonly Peer[], message: StatusMessage): Peer[] {
    const json = JSON.stringify(message)
    return peers.filter(({ uuid }) => this.#channel?.send(uuid, json) === 1)
  }
}

function replaces(topic: Topic, known: Topic): boolean {
  if (topic.version !== known.version) return topic.version > known.version
  return topic.text === known.text ? topic.by > known.by : topic.text > known.text
}

/** @throws UsageError if it is too long. */
function oneLine(text: string, what: string): string {
  const { length } = [...text]
  if (length <= STATUS_LENGTH_MAX) return text.replaceAll(/\s+/g, ' ')
  throw new UsageError(`${what} can have ${STATUS_LENGTH_MAX} characters, not ${length}`)
}
