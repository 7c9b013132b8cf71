// A channel: a protocol of the application among the peers that opened it too.

import { EventEmitter } from 'eventemitter3'
import type { Uuid } from '../../../protocol/base/bytes.ts'
import { isUuid } from '../../../protocol/base/bytes.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Content } from '../../base/message-content.ts'
import { peerNamed } from '../../base/peer-names.ts'
import { refuseUnknownOptions } from '../../base/unknown-options.ts'
import type { SendQueues } from './slow-peers.ts'

const SEND_OPTIONS = { signal: true }

/** A message in a channel. */
export interface ChannelMessage {
  readonly peer: Peer
  readonly content: readonly Uint8Array[]
}

/** The handler of each event, for `channel.on(type, handler)`. */
export interface ChannelEvents {
  /** A peer is in the channel, and both sides can send. */
  enter: (event: { readonly peer: Peer }) => void
  /** A peer closed the channel, or exited. */
  exit: (event: { readonly peer: Peer }) => void
  message: (event: ChannelMessage) => void
}

/** An AbortSignal, or any object whose `aborted` flag cancels a queued message. */
export interface Withdrawal {
  readonly aborted: boolean
}

/** What a channel needs of its node. */
export interface ChannelNode {
  /** @returns how many peers the message was queued for. */
  send(uuid: Uuid, content: Content, signal: Withdrawal | undefined): number
  shout(content: Content): number
  peers(): Peer[]
  close(): void
  /** @internal */
  takeTurns(): SendQueues
}

/**
 * A protocol of your own, apart from the whispers and shouts of the application:
 * `lyre.channel('acme/scores')`. A channel without handlers ignores what arrives.
 */
export class Channel extends EventEmitter<ChannelEvents> {
  readonly name: string
  readonly #node: ChannelNode

  /** Use lyre.channel(). */
  constructor(name: string, node: ChannelNode) {
    super()
    this.name = name
    this.#node = node
  }

  /**
   * Sends a message to one peer in the channel.
   * @param options if `signal` is aborted while the message waits in the queue for the peer, it is
   *   not sent.
   * @returns 1 if it was queued, 0 if the peer is not in the channel or its queue is full, as in
   *   `lyre.whisper()`.
   * @throws UsageError if the content exceeds a limit, or if `peer` is a name that no peer in the
   *   channel has, or several.
   */
  send(
    peer: Uuid | Peer,
    content: Content,
    options: { readonly signal?: Withdrawal | undefined } = {},
  ): number {
    refuseUnknownOptions('send()', options, SEND_OPTIONS)
    const target = typeof peer === 'string' ? peer : peer?.uuid
    const count = this.#node.send(target, content, options.signal)
    if (count > 0 || isUuid(target)) return count
    return this.#node.send(peerNamed(this.peers(), target).uuid, content, options.signal)
  }

  /**
   * Sends a message to all peers in the channel.
   * @returns for how many it was queued.
   */
  shout(content: Content): number {
    return this.#node.shout(content)
  }

  /** The peers in the channel. */
  peers(): Peer[] {
    return this.#node.peers()
  }

  /**
   * Makes the channel that of a library, whose messages no longer count as the program's.
   * @internal
   */
  takeTurns(): SendQueues {
    return this.#node.takeTurns()
  }

  /** Leaves the channel. lyre.channel() opens it again. */
  close(): void {
    this.#node.close()
  }

  /** Calls close() at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Channel'
  }
}
