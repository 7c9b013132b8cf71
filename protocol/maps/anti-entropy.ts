// Anti-entropy: when a holder sends its root hash, and to whom. The time between two rounds doubles
// while nothing differs.
// Spec: maps.md 4.4.

import { NEVER } from '../base/time.ts'
import type { PeerSyncState } from './peer-sync-state.ts'

/** The delay from a change to the first round, which lets the PUSH arrive everywhere first. */
export const ROUND_MIN_MS = 1_000
const ROUND_MAX_MS = 30_000
/** Without jitter, holders that got the same change would stay in lockstep. */
const JITTER = 0.2
/**
 * Nodes without a disk never send their root, so each of them gets the root from about this many
 * holders per round.
 */
const SENDERS_COUNT = 3

/** The rounds of one holder. */
export class AntiEntropy {
  readonly #random: () => number
  /** The holders that were already picked since the last change. */
  readonly #chosen = new Set<PeerSyncState>()
  #intervalMs = ROUND_MIN_MS
  #dueAt = NEVER

  constructor(random: () => number) {
    this.#random = random
  }

  get dueAt(): number {
    return this.#dueAt
  }

  /**
   * Resets the backoff, so that the next round comes soon. Call it when the map has changed or a
   * peer has found a difference.
   */
  hurry(now: number): void {
    this.#chosen.clear()
    this.#intervalMs = ROUND_MIN_MS
    this.#dueAt = Math.min(this.#dueAt, now + ROUND_MIN_MS)
  }

  /**
   * Picks the peers that get our root hash in the round that is due, and schedules the next round.
   */
  take(peers: readonly PeerSyncState[], now: number): PeerSyncState[] {
    const random = this.#random
    this.#intervalMs = Math.min(2 * this.#intervalMs, ROUND_MAX_MS)
    this.#dueAt = now + this.#intervalMs * (1 + JITTER * random())
    const holders = peers.filter(({ isHolder, isOpen }) => isHolder && isOpen)
    if (holders.every((one) => this.#chosen.has(one))) this.#chosen.clear()
    const waiting = holders.filter((one) => !this.#chosen.has(one))
    const chosen = waiting.splice(Math.floor(random() * waiting.length), 1)
    for (const one of chosen) this.#chosen.add(one)
    const isRecipient = ({ isHolder, isMissed }: PeerSyncState): boolean =>
      isMissed || (isHolder === false && random() * (holders.length + 1) < SENDERS_COUNT)
    return [...new Set([...chosen, ...peers.filter(isRecipient)])]
  }

  forget(peer: PeerSyncState): void {
    this.#chosen.delete(peer)
  }
}
