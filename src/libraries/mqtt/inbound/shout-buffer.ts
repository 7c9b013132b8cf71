// Buffers shouts until their proxy has connected to its peers.
// Spec: sites.md.

import type { Frames } from '../../../../protocol/zre/zre.ts'
import type { Session } from '../session.ts'

/** How long a shout waits at most. */
export const HOLD_MS = 2_000
/** The memory for all shouts that wait. */
const HELD_BYTES_MAX = 8_388_608
/** The approximate memory overhead of each shout and each frame. */
const OVERHEAD_BYTES = 128
/** The memory overhead of each name: its queue and its timer. */
const NAME_BYTES = 1_024

/** A shout from the broker. */
export interface Shout {
  readonly group: string
  readonly content: Frames
}

interface Queue {
  readonly shouts: Shout[]
  readonly cancel: () => void
  bytes: number
}

/** The waiting shouts of one session, by the name of their proxy. */
export class HeldShouts {
  readonly #session: Session
  readonly #late: (name: string) => void
  readonly #holdMs: number
  readonly #queues = new Map<string, Queue>()
  #bytes = 0

  /**
   * @param late is called when the oldest shout for a proxy name has waited for `holdMs`. It must
   *   call take().
   */
  constructor(session: Session, late: (name: string) => void, holdMs: number = HOLD_MS) {
    this.#session = session
    this.#holdMs = holdMs
    this.#late = late
  }

  has(name: string): boolean {
    return this.#queues.has(name)
  }

  names(): string[] {
    return [...this.#queues.keys()]
  }

  add(name: string, { group, content }: Shout): void {
    if (this.#bytes >= HELD_BYTES_MAX) {
      const text = `shouts of ${name} were dropped: more than 8 MiB of shouts wait for new proxies to connect`
      this.#session.warn('mqtt-dropped', text, 'held shouts')
      return
    }
    const queue = this.#queues.get(name) ?? this.#open(name)
    // Copy the frames, because a view would keep the whole receive buffer in memory.
    queue.shouts.push({ group, content: content.map((frame) => new Uint8Array(frame)) })
    const bytes = content.reduce((sum, { length }) => sum + length + OVERHEAD_BYTES, OVERHEAD_BYTES)
    this.#weigh(queue, bytes)
  }

  /**
   * Removes the shouts of a name.
   * @returns them in their order.
   */
  take(name: string): readonly Shout[] {
    const queue = this.#queues.get(name)
    if (queue === undefined) return []
    this.#queues.delete(name)
    this.#bytes -= queue.bytes
    queue.cancel()
    return queue.shouts
  }

  #open(name: string): Queue {
    const cancel = this.#session.lyre.clock.schedule(this.#holdMs, () => this.#late(name))
    const queue = { shouts: [], cancel, bytes: 0 }
    this.#queues.set(name, queue)
    this.#weigh(queue, NAME_BYTES + 2 * name.length)
    return queue
  }

  #weigh(queue: Queue, bytes: number): void {
    queue.bytes += bytes
    this.#bytes += bytes
  }
}
