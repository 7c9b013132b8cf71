// Joins the channel of a map before its file is read, so that peers wait for this node. It buffers
// their STATE messages meanwhile.
// Spec: maps.md 5.4.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { isState, MAP_PREFIX } from '../../../protocol/maps/maps.ts'
import type { Channel, ChannelMessage, Scope } from '../kit.ts'

export class EarlyChannel {
  readonly channel: Channel
  /**
   * Each peer's last STATE message, which is enough to start a sync. Undefined once the map handles
   * messages itself.
   */
  #states: Map<Uuid, ChannelMessage> | undefined = new Map()

  constructor(scope: Scope, name: string) {
    this.channel = scope.channel(MAP_PREFIX + name)
    scope.on(this.channel, 'message', (message) => {
      if (isState(message.content)) this.#states?.set(message.peer.uuid, message)
    })
    scope.on(this.channel, 'exit', ({ peer }) => void this.#states?.delete(peer.uuid))
  }

  /**
   * Stops buffering.
   * @returns the buffered messages.
   */
  leave(): ChannelMessage[] {
    const states = [...(this.#states?.values() ?? [])]
    this.#states = undefined
    return states
  }
}
