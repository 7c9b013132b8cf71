// Sends the description of this node to the peers that ask for it.
// Spec: descriptions.md.

import { isEqual, type Uuid } from '../../../protocol/base/bytes.ts'
import { channelOfGroup, groupOfChannel } from '../../../protocol/channels/channels.ts'
import {
  DESCRIPTIONS_CHANNEL,
  type DescriptionPart,
  encodeDescription,
} from '../../../protocol/descriptions/descriptions.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import { ResettableTimer } from '../../base/resettable-timer.ts'
import type { Channels } from '../channels/channels.ts'
import { type SendQueues, SlowPeers } from '../channels/slow-peers.ts'
import type { LyreEvent } from '../events/events.ts'

/** The shortest time between two updates. */
const INTERVAL_MS = 250
/** The overhead of a message: the header of a WHISPER and the channel prefix. */
const HEADER_BYTES = 64
/** More than a description holds. A program may call typedValues() with ever new keys. */
const SOURCES_MAX = 4_096

/** Knows the validators of one node, and converts them when the first peer asks. */
export class Describer {
  readonly #clock: NodeClock
  readonly #harmony: Harmony
  readonly #openChannels: () => Channels
  readonly #messageBytesMax: number
  readonly #sources = new Map<string, () => DescriptionPart>()
  /** Each asker, with the last message that it got. */
  readonly #askers = new Map<Uuid, Uint8Array | undefined>()
  readonly #slowPeers: SlowPeers
  readonly #timer: ResettableTimer
  #message: Uint8Array | undefined
  #updatedAt = Number.NEGATIVE_INFINITY

  constructor(
    clock: NodeClock,
    harmony: Harmony,
    openChannels: () => Channels,
    queues: SendQueues,
    messageBytesMax: number,
  ) {
    this.#clock = clock
    this.#harmony = harmony
    this.#openChannels = openChannels
    this.#messageBytesMax = messageBytesMax
    this.#slowPeers = new SlowPeers(queues, (uuid) => this.#send(uuid))
    this.#timer = new ResettableTimer(clock, () => {
      this.#updatedAt = clock.now()
      for (const uuid of this.#askers.keys()) if (!this.#slowPeers.mustWait(uuid)) this.#send(uuid)
    })
    for (const { uuid } of harmony.peers(groupOfChannel(DESCRIPTIONS_CHANNEL))) {
      this.#addAsker(uuid)
    }
  }

  has(id: string): boolean {
    return this.#sources.has(id)
  }

  /**
   * Adds a part of the description, or replaces that with the same id.
   * @param convert is called at most once, and must not throw.
   */
  set(id: string, convert: () => DescriptionPart): void {
    if (this.#sources.size >= SOURCES_MAX && !this.has(id)) return
    let part: DescriptionPart | undefined
    this.#sources.set(id, () => {
      part ??= convert()
      return part
    })
    this.#handleChange()
  }

  delete(id: string): void {
    if (this.#sources.delete(id)) this.#handleChange()
  }

  /** Handles any event of the node, including those about groups that the program does not see. */
  handleEvent(event: LyreEvent): void {
    if ('group' in event && channelOfGroup(event.group ?? '') !== DESCRIPTIONS_CHANNEL) return
    if (event.type === 'join') {
      // Answer at once, so that an asker has all descriptions when its synced() resolves.
      this.#addAsker(event.peer.uuid)
      this.#send(event.peer.uuid)
    } else if (event.type === 'exit' || event.type === 'leave') {
      this.#askers.delete(event.peer.uuid)
      if (this.#askers.size === 0) this.#timer.clear()
    }
  }

  /** Being in the group is not enough, because some Zyre programs join every group. */
  #addAsker(uuid: Uuid): void {
    if (this.#harmony.isLyre(uuid)) this.#askers.set(uuid, undefined)
  }

  #handleChange(): void {
    this.#message = undefined
    if (this.#askers.size === 0) return
    this.#timer.by(Math.max(this.#clock.now(), this.#updatedAt + INTERVAL_MS))
  }

  /** The encoded description. It stays the same object until a part changes. */
  message(): Uint8Array {
    this.#message ??= encodeDescription(
      Array.from(this.#sources.values(), (source) => source()),
      this.#messageBytesMax - HEADER_BYTES,
    )
    return this.#message
  }

  #send(uuid: Uuid): void {
    if (!this.#askers.has(uuid)) return
    const message = this.message()
    const last = this.#askers.get(uuid)
    this.#askers.set(uuid, message)
    if (last !== undefined && isEqual(last, message)) return
    this.#openChannels().answer(uuid, DESCRIPTIONS_CHANNEL, message)
  }
}
