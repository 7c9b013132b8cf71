// The channel `lyre/log` of one node, shared by its own log and its collectors. Collectors send a
// `subscription`, and nodes answer with batches of records. The node's own records reach its own
// collectors through here too.
// Spec: log.md 7.

import { NO_BYTES, Reader, type Uuid } from '../../../protocol/base/bytes.ts'
import { parseEndpoint } from '../../../protocol/base/endpoints.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import {
  decodeLogMessage,
  encodeLogMessage,
  type LogBatch,
  type LogMessage,
  type LogSubscription,
} from '../../../protocol/log/log-batches.ts'
import type { LoggingPeer } from '../../../protocol/log/log-collector.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { NodeClock } from '../../base/node-clock.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import type { Channel } from '../channels/channel.ts'

type Sender = Pick<Peer, 'uuid' | 'endpoint' | 'headers'>

/** What the exchange needs of its node. */
export interface ExchangeNode {
  readonly clock: NodeClock
  readonly messageBytesMax: number
  self(): Sender
  random(count: number): Uint8Array
  /**
   * Only collectors join the group of the channel, so that nodes that only log do not announce
   * themselves to each other.
   */
  channel(options: { readonly joins: boolean }): Channel
  /** Sends to a peer in the channel, bypassing this node's limits for message content. */
  send(uuid: Uuid, message: Uint8Array): void
}

/** The log of the node. */
export interface LogServer {
  handleSubscription(uuid: Uuid, subscription: LogSubscription): void
  handleExit(uuid: Uuid): void
}

/** A collector of the node. */
export interface LogReader {
  subscription(): Pick<LogSubscription, 'level' | 'keeps'>
  take(peer: LoggingPeer, batch: LogBatch): void
  /** A message was unreadable. */
  refuse(): void
}

/** The handle that a collector gets when it subscribes. */
export interface Reading {
  /** Sends the subscription again, because it has changed. */
  renew(): void
  /** Tells a peer that its batches are saved up to this one. */
  keep(peer: LoggingPeer, number: number): void
  close(): void
}

const NO_SUBSCRIPTION = { level: 0, keeps: false }

export const LOG_CHANNELS = new NodeRegistry<LogChannel>()

/** Routes subscriptions and batches between the channel, the node's log and its collectors. */
export class LogChannel {
  readonly #node: ExchangeNode
  readonly #readers = new Map<number, LogReader>()
  /** The session number (`contact`) of each peer that has sent a batch since it entered. */
  readonly #sessions = new Map<Uuid, number>()
  #sessionCount = 0
  #server: LogServer | undefined
  #channel: Channel | undefined

  /** Undefined unless `node` is a node. */
  static of(node: object): LogChannel | undefined {
    return LOG_CHANNELS.get(node)
  }

  constructor(node: ExchangeNode) {
    this.#node = node
  }

  /** The nodes that send their logs to this one. */
  get senderCount(): number {
    return this.#sessions.size
  }

  /** Registers the node's log, and invites the known collectors to subscribe. */
  serve(server: LogServer): void {
    this.#server = server
    const known = this.#members()
    this.#open({ joins: false })
    for (const uuid of known) this.send(uuid, encodeLogMessage({ type: 'offer' }))
  }

  /**
   * Asks all nodes for their logs.
   * @throws UsageError if the node is in too many groups.
   */
  collect(reader: LogReader): Reading {
    const known = this.#members()
    this.#open({ joins: true })
    const id = new Reader(this.#node.random(4), '').u32()
    this.#readers.set(id, reader)
    const subscribeTo = (uuids: readonly Uuid[], subscription = reader.subscription()) => {
      for (const uuid of uuids) this.#sendSubscription(uuid, id, subscription)
    }
    subscribeTo(known)
    return {
      renew: () => subscribeTo(this.#members()),
      keep: ({ uuid, contact }, kept) => {
        if (this.#sessions.get(uuid) === contact)
          this.#sendSubscription(uuid, id, { ...reader.subscription(), kept })
      },
      close: () => this.#readers.delete(id) && subscribeTo(this.#members(), NO_SUBSCRIPTION),
    }
  }

  send(uuid: Uuid, message: Uint8Array): void {
    const self = this.#node.self()
    if (uuid === self.uuid) this.#node.clock.defer(() => this.#read(self, message))
    else this.#node.send(uuid, message)
  }

  #members(): Uuid[] {
    return [this.#node.self(), ...(this.#channel?.peers() ?? [])].map(({ uuid }) => uuid)
  }

  #open(options: { readonly joins: boolean }): void {
    const channel = this.#node.channel(options)
    if (channel === this.#channel) return
    this.#channel = channel
      .on('enter', ({ peer }) => this.#ask(peer.uuid))
      .on('message', ({ peer, content }) => this.#read(peer, content[0] ?? NO_BYTES))
      .on('exit', ({ peer }) => {
        this.#sessions.delete(peer.uuid)
        this.#server?.handleExit(peer.uuid)
      })
  }

  #ask(uuid: Uuid): void {
    for (const [id, reader] of this.#readers)
      this.#sendSubscription(uuid, id, reader.subscription())
  }

  #sendSubscription(
    uuid: Uuid,
    reader: number,
    subscription: Pick<LogSubscription, 'level' | 'keeps'> & Partial<LogSubscription>,
  ): void {
    const { clock, messageBytesMax: bytesMax } = this.#node
    const usual = { reader, bytesMax, timeMs: clock.wall(), confirmed: 0, kept: 0 }
    this.send(uuid, encodeLogMessage({ type: 'subscription', ...usual, ...subscription }))
  }

  #read(peer: Sender, bytes: Uint8Array): void {
    let message: LogMessage | undefined
    try {
      message = decodeLogMessage(bytes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      for (const reader of this.#readers.values()) reader.refuse()
    }
    if (message?.type === 'offer') this.#ask(peer.uuid)
    else if (message?.type === 'subscription') this.#server?.handleSubscription(peer.uuid, message)
    else if (message !== undefined) this.#take(peer, message)
  }

  #take({ uuid, endpoint, headers }: Sender, batch: LogBatch): void {
    const reader = this.#readers.get(batch.reader)
    if (reader === undefined) {
      this.#sendSubscription(uuid, batch.reader, NO_SUBSCRIPTION)
      return
    }
    const contact = this.#sessions.get(uuid) ?? ++this.#sessionCount
    this.#sessions.set(uuid, contact)
    const address = parseEndpoint(endpoint)?.host ?? ''
    reader.take({ uuid, address, stableId: headers[ID_HEADER], contact }, batch)
    if (batch.number === 0 || !this.#readers.has(batch.reader)) return
    this.#sendSubscription(uuid, batch.reader, {
      ...reader.subscription(),
      confirmed: batch.number,
    })
  }
}
