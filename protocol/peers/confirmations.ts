// Decides when to ask peers what they have read. ZRE has no confirmations, but a peer answers a PING only after it has read
// everything before it. All peers are asked together, so that a node sends few packets.
// Spec: harmony.md 5.8.

import { NEVER } from '../base/time.ts'
import type { PeerRecord } from './peer-record.ts'

/** The time between writing a message and asking its peer. */
const INTERVAL_MS = 100

/** The peers that have to be asked soon. */
export class Confirmations {
  readonly #peers = new Set<PeerRecord>()
  #at = NEVER

  /** Something was written to a peer. */
  add(peer: PeerRecord, now: number): void {
    this.#peers.add(peer)
    if (this.#at === NEVER) this.#at = now + INTERVAL_MS
  }

  remove(peer: PeerRecord): void {
    this.#peers.delete(peer)
  }

  /** The peers to ask now. */
  take(now: number): PeerRecord[] {
    if (now < this.#at) return []
    const peers = [...this.#peers]
    this.clear()
    return peers
  }

  pollTimeout(): number {
    return this.#at
  }

  clear(): void {
    this.#peers.clear()
    this.#at = NEVER
  }
}
