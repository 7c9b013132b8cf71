// Starts the calls of one caller to one service in their order, although validators take different times.

import { Queue } from '../../../protocol/base/queue.ts'
import type { IncomingCall } from '../../../protocol/services/callee.ts'

interface Place {
  /** What happens at its turn. Undefined while its validator runs. */
  act: (() => void) | undefined
}

/** The calls that wait for a validator, their own or that of an earlier call. */
export class ValidationOrder {
  readonly #lines = new Map<string, Queue<Place>>()
  readonly #held = new Map<IncomingCall, Place>()

  /** Whether the validator of this call holds up others. */
  has(call: IncomingCall): boolean {
    return this.#held.has(call)
  }

  /** Acts at once, or after all earlier calls. */
  pass(call: IncomingCall, act: () => void): void {
    const line = this.#lines.size === 0 ? undefined : this.#lines.get(keyOf(call))
    if (line === undefined) act()
    else line.push({ act })
  }

  /** Keeps the place of a call until settle(). */
  hold(call: IncomingCall): void {
    const place: Place = { act: undefined }
    const line = this.#lines.get(keyOf(call)) ?? new Queue()
    this.#lines.set(keyOf(call), line)
    line.push(place)
    this.#held.set(call, place)
  }

  /** Says what happens at the turn of a held call. Only the first time counts. */
  settle(call: IncomingCall, act: () => void): void {
    const place = this.#held.get(call)
    if (place === undefined) return
    this.#held.delete(call)
    place.act = act
    const line = this.#lines.get(keyOf(call)) as Queue<Place>
    while (line.first?.act !== undefined) line.shift()?.act?.()
    if (line.length === 0) this.#lines.delete(keyOf(call))
  }
}

function keyOf({ uuid, service }: IncomingCall): string {
  return uuid + service
}
