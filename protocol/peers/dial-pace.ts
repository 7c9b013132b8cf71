// How fast a node dials a crowd. A hundred nodes that start together on one access point need 40 s of air to connect. If each dials
// as fast as it can, handshakes time out in full queues and begin again, and the air never clears.
// Spec: harmony.md 7.12.

import { NEVER } from '../base/time.ts'

/** How many dials may be in progress before one is answered. */
const ROOM_FIRST = 2
/** A dial that is not answered holds the next one back for at least this time. It is short, so that dead peers cost little. */
const GAP_MS = 150
/** A dial that takes longer than this has waited in queues. */
const QUICK_MS = 100
/** The pause after such a dial, for each millisecond that it took too long. */
const PAUSE_FACTOR = 4
/** A few nodes cannot jam a network, so the longest pause grows with each waiting peer beyond them. */
const FEW_PEERS = 12
const PAUSE_MS_PER_PEER = 25
const PAUSE_MS_MAX = 4_000
/** How long a network counts as slow after a pause. */
const SLOW_MS = 15_000

/** The pace of one pool of dials. */
export class DialPace {
  #room = ROOM_FIRST
  /** The most peers that waited at once. */
  #crowd = 0
  #gapMs = GAP_MS
  #dialledAt = -NEVER
  #pausedUntil = -NEVER

  /** Whether dials have paused lately, so that peers may wait long for their turn. */
  isSlow(now: number): boolean {
    return now < this.#pausedUntil + SLOW_MS
  }

  /** When the next dial may begin. @param dialCount the dials in progress. */
  nextAt(dialCount: number): number {
    return Math.max(
      this.#pausedUntil,
      dialCount < this.#room ? -NEVER : this.#dialledAt + this.#gapMs,
    )
  }

  /** A dial begins. @param waitingCount the peers that wait behind it. */
  handleDial(waitingCount: number, now: number): void {
    this.#dialledAt = now
    this.#crowd = Math.max(this.#crowd, waitingCount)
  }

  /** A dial was answered after this time. */
  handleAnswer(ms: number, now: number): void {
    const pauseMsMax = Math.min(PAUSE_MS_MAX, PAUSE_MS_PER_PEER * (this.#crowd - FEW_PEERS))
    const pauseMs = Math.min(pauseMsMax, PAUSE_FACTOR * (ms - QUICK_MS))
    this.#room = pauseMs > 0 ? 1 : this.#room + 1
    this.#gapMs = Math.max(GAP_MS, 2 * pauseMs)
    if (pauseMs > 0) this.#pausedUntil = Math.max(this.#pausedUntil, now + pauseMs)
  }

  /** No peer waits or is dialled. The next crowd may meet another network. */
  reset(): void {
    this.#room = ROOM_FIRST
    this.#crowd = 0
    this.#gapMs = GAP_MS
    this.#pausedUntil = -NEVER
  }
}
