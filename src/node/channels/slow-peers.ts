// Backpressure: holds back messages for a peer with a long send queue, because the node would drop
// that peer at the queue limit.

import type { Uuid } from '../../../protocol/base/bytes.ts'

/** The queues of a node. */
export interface Queues {
  congested(options: { readonly peer: Uuid }): boolean
  drained(options: { readonly peer: Uuid }): Promise<void>
}

/** The peers for which one sender waits. */
export class SlowPeers {
  readonly #queues: Queues
  readonly #free: (uuid: Uuid) => void
  readonly #waits = new Map<Uuid, Promise<void>>()

  /**
   * @param free called once for each wait: when the queue has drained, the peer has exited, or the
   *   node has stopped.
   */
  constructor(queues: Queues, free: (uuid: Uuid) => void) {
    this.#queues = queues
    this.#free = free
  }

  /** Whether messages for the peer have to wait. If so, `free` is called later. */
  mustWait(uuid: Uuid): boolean {
    if (this.isAwaited(uuid)) return true
    if (!this.#queues.congested({ peer: uuid })) return false
    const proceed = (): void => {
      this.#waits.delete(uuid)
      this.#free(uuid)
    }
    this.#waits.set(uuid, this.#queues.drained({ peer: uuid }).then(proceed, proceed))
    return true
  }

  /** Whether `free` will still be called for this peer. */
  isAwaited(uuid: Uuid): boolean {
    return this.#waits.has(uuid)
  }

  /** Resolves when no peer is awaited. */
  async allFree(): Promise<void> {
    // Iterating over the live map also covers waits that begin during the loop.
    for (const wait of this.#waits.values()) await wait
  }
}
