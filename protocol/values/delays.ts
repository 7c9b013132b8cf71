// Measures how long the messages of owners have waited on their way, in a queue or in TCP.
// Spec: values.md 7.

import type { Uuid } from '../base/bytes.ts'
import { PeerClock } from '../base/peer-clock.ts'

/** The clocks of all present owners. */
export class Delays {
  readonly #clocks = new Map<Uuid, PeerClock>()

  /** An owner has sent its time, which replaces all that we know of its clock. */
  handleClock(uuid: Uuid, sentAt: number, now: number): void {
    this.#clocks.set(uuid, new PeerClock(sentAt, now))
  }

  /** @returns how much longer this message has taken than the quickest one, at least. */
  measure(uuid: Uuid, sentAt: number, now: number): number {
    const delayMs = (this.#clocks.get(uuid)?.convert(now) ?? sentAt) - sentAt
    if (delayMs > 0) return Math.floor(delayMs)
    this.handleClock(uuid, sentAt, now)
    return 0
  }

  handleExit(uuid: Uuid): void {
    this.#clocks.delete(uuid)
  }

  clear(): void {
    this.#clocks.clear()
  }
}
