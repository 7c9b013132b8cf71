// Asks all peers for their descriptions, and keeps these current.
// Spec: descriptions.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { Description } from '../../../protocol/descriptions/descriptions.ts'
import { decodeDescription } from '../../../protocol/descriptions/reading.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { checkNode } from '../../base/argument-checks.ts'
import { type Closable, closable } from '../../base/closable.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import { UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import type { Channel, ChannelMessage } from '../channels/channel.ts'

export const DESCRIPTION_OPENERS = new NodeRegistry<() => PeerDescriptions>()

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
  return DESCRIPTION_OPENERS.require(lyre)().watch(onChange)
}

/** The descriptions that all watches of one node share. */
export class PeerDescriptions {
  readonly #harmony: Harmony
  readonly #host: Host
  readonly #handleClose: () => void
  readonly #channel: Channel
  readonly #known = new Map<Uuid, Description>()
  readonly #listeners = new Map<DescriptionWatch, (peer: Peer) => void>()

  /** @param handleClose is called when the last watch has closed. */
  constructor(channel: Channel, harmony: Harmony, host: Host, handleClose: () => void) {
    this.#harmony = harmony
    this.#host = host
    this.#handleClose = handleClose
    this.#channel = channel
    channel.on('message', (message) => this.#read(message))
    channel.on('exit', ({ peer }) => {
      if (this.#known.delete(peer.uuid)) this.#notify(peer)
    })
  }

  watch(onChange: (peer: Peer) => void): DescriptionWatch {
    const close = (): void => {
      if (!this.#listeners.delete(watch) || this.#listeners.size > 0) return
      this.#handleClose()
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
      this.#harmony.count('description-refused')
    }
  }

  #notify(peer: Peer): void {
    for (const listener of this.#listeners.values()) {
      try {
        listener(peer)
      } catch (error) {
        this.#host.surface(error)
      }
    }
  }
}
