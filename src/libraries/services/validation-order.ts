// Starts the calls of one caller to one service in their order, although validators take different
// times.

import { Queue } from '../../../protocol/base/queue.ts'
import type { IncomingCall } from '../../../protocol/services/callee.ts'

interface Place {
  /**
   * What to run when the call reaches the front of its queue. Undefined while its validator runs.
   */
  act: (() => void) | undefined
}

/** The calls that wait for a validator, their own or that of an earlier call. */
export class ValidationOrder {
  readonly #queues = new Map<string, Queue<Place>>()
  readonly #held = new Map<IncomingCall, Place>()

  /** Whether the validator of this call holds up others. */
  has(call: IncomingCall): boolean {
    return this.#held.has(call)
  }

  /** Runs `act` at once, or after the earlier calls from the same caller to the same service. */
  pass(call: IncomingCall, act: () => void): void {
    const queue = this.#queues.size === 0 ? undefined : this.#queues.get(keyOf(call))
    if (queue === undefined) act()
    else queue.push({ act })
  }

  /** Reserves the position of a call in its queue until settle(). */
  hold(call: IncomingCall): void {
    const place: Place = { act: undefined }
    const queue = this.#queues.get(keyOf(call)) ?? new Queue()
    this.#queues.set(keyOf(call), queue)
    queue.push(place)
    this.#held.set(call, place)
  }

  /**
   * Sets what runs when a held call reaches the front of its queue. Only the first settle() counts.
   */
  settle(call: IncomingCall, act: () => void): void {
    const place = this.#held.get(call)
    if (place === undefined) return
    this.#held.delete(call)
    place.act = act
    const queue = this.#queues.get(keyOf(call)) as Queue<Place>
    while (queue.first?.act !== undefined) queue.shift()?.act?.()
    if (queue.length === 0) this.#queues.delete(keyOf(call))
  }
}

function keyOf({ uuid, service }: IncomingCall): string {
  return uuid + service
}
