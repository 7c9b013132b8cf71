// Backpressure for libraries: each takes turns with the program and the other libraries on a busy
// link. protocol/peers/sending/wait-reason.ts has the rule.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { QueuePosition } from '../../../protocol/base/queue-position.ts'
import type { LastDeliveries } from '../../../protocol/peers/last-deliveries.ts'

/** The send queues of a node, as one library sees them. */
export interface SendQueues {
  /** Whether the library has to wait before it sends more to a peer. */
  mustWait(uuid: Uuid): boolean
  /** Whether even a small message has to wait. If so, mustWait() is true too. */
  isNearLimit(uuid: Uuid): boolean
  /**
   * Resolves when mustWait() is false, also because the peer has exited. Never rejects: it resolves
   * too when the node stops, or the signal is aborted.
   */
  turn(uuid: Uuid, signal?: AbortSignal): Promise<void>
  /** The end of the last message to a peer. */
  positionOf(uuid: Uuid): QueuePosition | undefined
  /** The peer has answered the message that ends here. */
  handleRead(position: QueuePosition): void
  /** The last message to this peer is a result of the program, so the running stop waits for it. */
  trackResult(uuid: Uuid): void
  /** For the step `share` of a stop. */
  watchFirst: LastDeliveries['watchFirst']
}

/** The peers for which one library waits. */
export class SlowPeers {
  readonly #queues: SendQueues
  readonly #free: (uuid: Uuid) => void
  readonly #waits = new Map<Uuid, Promise<void>>()

  /**
   * @param free called once for each wait: when the turn has come, the peer has exited, or the node
   *   has stopped.
   */
  constructor(queues: SendQueues, free: (uuid: Uuid) => void) {
    this.#queues = queues
    this.#free = free
  }

  /** Whether messages for the peer have to wait. If so, `free` is called later. */
  mustWait(uuid: Uuid): boolean {
    if (this.isAwaited(uuid)) return true
    if (!this.#queues.mustWait(uuid)) return false
    const proceed = (): void => {
      this.#waits.delete(uuid)
      this.#free(uuid)
    }
    this.#waits.set(uuid, this.#queues.turn(uuid).then(proceed))
    return true
  }

  /** Like mustWait(), for a small message, which waits only if the limit of the queue needs it. */
  mustSmallWait(uuid: Uuid): boolean {
    return this.#queues.isNearLimit(uuid) && this.mustWait(uuid)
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
