// Asks all peers for their descriptions, and keeps these current.
// Spec: descriptions.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import {
  DESCRIPTIONS_CHANNEL,
  type Description,
} from '../../../protocol/descriptions/descriptions.ts'
import { decodeDescription } from '../../../protocol/descriptions/reading.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { checkNode } from '../../base/argument-checks.ts'
import { type Closable, closable } from '../../base/closable.ts'
import { type NodeAssembly, requireInternals } from '../../base/internals.ts'
import { UsageError } from '../../errors.ts'
import type { Channel, ChannelMessage } from '../channels/channel.ts'

/** The result of watchDescriptions(). */
export interface DescriptionWatch extends Closable {
  /** Undefined if the peer is gone, has not answered yet, or describes nothing. */
  get(uuid: Uuid): Description | undefined
}

/**
 * Asks all peers to describe their methods, values and settings as JSON Schema, until close().
 * The answers have arrived when a later `lyre.synced()` resolves.
 * @param onChange is called when the description of a peer arrives, changes or ends.
 */
export function watchDescriptions(
  lyre: { channel(name: string): Channel },
  onChange: (peer: Peer) => void = () => {},
): DescriptionWatch {
  checkNode(lyre, 'watchDescriptions()')
  if (typeof onChange !== 'function') {
    throw new UsageError('watchDescriptions() takes the node and a function')
  }
  const node = requireInternals(lyre)
  node.descriptions ??= new PeerDescriptions(node, lyre.channel(DESCRIPTIONS_CHANNEL))
  return node.descriptions.watch(onChange)
}

/** The descriptions that all watches of one node share. */
export class PeerDescriptions {
  readonly #node: NodeAssembly
  readonly #channel: Channel
  readonly #known = new Map<Uuid, Description>()
  readonly #listeners = new Map<DescriptionWatch, (peer: Peer) => void>()

  constructor(node: NodeAssembly, channel: Channel) {
    this.#node = node
    this.#channel = channel
    channel.on('message', (message) => this.#read(message))
    channel.on('exit', ({ peer }) => {
      if (this.#known.delete(peer.uuid)) this.#notify(peer)
    })
  }

  watch(onChange: (peer: Peer) => void): DescriptionWatch {
    const close = (): void => {
      if (!this.#listeners.delete(watch) || this.#listeners.size > 0) return
      this.#node.descriptions = undefined
      this.#channel.close()
    }
    const watch: DescriptionWatch = { ...closable(close), get: (uuid) => this.#known.get(uuid) }
    this.#listeners.set(watch, onChange)
    return watch
  }

  #read({ peer, content }: ChannelMessage): void {
    try {
      this.#known.set(peer.uuid, decodeDescription(content))
      this.#notify(peer)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#node.harmony.count('description-refused')
    }
  }

  #notify(peer: Peer): void {
    for (const listener of this.#listeners.values()) {
      try {
        listener(peer)
      } catch (error) {
        this.#node.host.surface(error)
      }
    }
  }
}
