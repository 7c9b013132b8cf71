// Whose programs are behind with the messages that they have received: those of peers, and our own.
// Both last no longer than a session.
// Spec: links.md 8.

import type { PeerRecord } from '../peer/peer-record.ts'

export class SlowReceivers {
  #isBehind = false
  /** The peers that have said that they are behind. */
  readonly #behind = new Set<PeerRecord>()
  /** The peers that this node has told that it is behind. */
  readonly #told = new Set<PeerRecord>()

  /**
   * Whether our program has to wait for a peer. If it is behind itself, it does not, because two
   * programs that answer each other would block each other.
   */
  slowsDown(peer: PeerRecord): boolean {
    return this.#behind.size > 0 && !this.#isBehind && this.#behind.has(peer)
  }

  handleReport(peer: PeerRecord, isBehind: boolean): void {
    if (isBehind) this.#behind.add(peer)
    else this.#behind.delete(peer)
  }

  /**
   * A message of a peer has arrived while our program is behind.
   * @returns whether the peer has yet to be told.
   */
  handleBehind(sender: PeerRecord): boolean {
    this.#isBehind = true
    if (!sender.resumable || this.#told.has(sender)) return false
    this.#told.add(sender)
    return true
  }

  /** @returns the peers that have to be told. */
  handleCaughtUp(): PeerRecord[] {
    const told = [...this.#told]
    this.#isBehind = false
    this.#told.clear()
    return told
  }

  remove(peer: PeerRecord): void {
    this.#behind.delete(peer)
    this.#told.delete(peer)
  }
}
