// The present peers that got whispers or shouts of the program. The pipe waits for them at its end.

import type { Lyre } from '../../../src/index.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { waitForDelivery } from '../../shared/delivery-wait.ts'

export class Recipients {
  readonly #lyre: Lyre
  readonly #uuids = new Set<unknown>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    lyre.on('exit', ({ peer }) => this.#uuids.delete(peer.uuid))
  }

  handleLine({ reply, count, uuid, group }: JsonLine): void {
    if (!count) return
    if (reply === 'whisper') this.#uuids.add(uuid)
    if (reply !== 'shout') return
    for (const peer of this.#lyre.peersInGroup(group as string)) this.#uuids.add(peer.uuid)
  }

  /** @returns `unknown` at the signal, or if a peer is of a kind that never confirms. */
  async wait(signal: AbortSignal): Promise<'confirmed' | 'lost' | 'unknown'> {
    const lyre = this.#lyre
    const peers = lyre.peers().filter(({ uuid }) => this.#uuids.has(uuid))
    const pause = (ms: number): Promise<void> => {
      signal.throwIfAborted()
      return new Promise((resolve) => lyre.clock.schedule(ms, resolve))
    }

    try {
      signal.throwIfAborted()
      const { confirmed, lost, missing } = await waitForDelivery({ lyre, pause }, peers)
      if (lost > 0 || missing) return 'lost'
      return confirmed === peers.length ? 'confirmed' : 'unknown'
    } catch (error) {
      if (error === signal.reason) return 'unknown'
      throw error
    }
  }
}
