// Chooses which peers to evict for new ones. Anybody can invent a node, so nodes that never entered
// are the first to go.
// Spec: harmony.md 7.1.

import { FairSlots } from '../../base/fair-slots.ts'
import type { PeerRecord, Source } from '../peer/peer-record.ts'

/** The peers that have never entered. */
export class EvictionCandidates {
  /** Peers that never said HELLO, the oldest first. */
  readonly #strangers = new FairSlots<PeerRecord>(Number.POSITIVE_INFINITY)
  /** Peers that never entered and cannot be reached, the oldest first. */
  readonly #unreached = new Set<PeerRecord>()

  handleDiscovered(peer: PeerRecord): void {
    if (isUnverified(peer.source)) this.#strangers.take(peer, peer.addressBook.reportedBy)
  }

  handleHello(peer: PeerRecord): void {
    this.#strangers.free(peer)
  }

  handleEntered(peer: PeerRecord): void {
    this.#unreached.delete(peer)
  }

  handleUnreachable(peer: PeerRecord): void {
    const isWanted = peer.source === 'manual' || peer.source === 'seed'
    if (!peer.hasEverEntered && !isWanted) this.#unreached.add(peer)
  }

  forget(peer: PeerRecord): void {
    this.#strangers.free(peer)
    this.#unreached.delete(peer)
  }

  clear(): void {
    this.#strangers.clear()
    this.#unreached.clear()
  }

  /**
   * The peer to evict for a new one, if there is one.
   * @param isUnreliable whether most nodes from the newcomer's source do not answer. Only then does
   *   one unverified node replace another, because otherwise the oldest one is about to be dialled.
   */
  chooseEviction(newcomer: {
    readonly source: Source
    readonly reporter: string
    readonly isUnreliable: boolean
  }): PeerRecord | undefined {
    const { source, reporter, isUnreliable } = newcomer
    const rival = this.#strangers.rival(reporter)
    const [unreached] = this.#unreached
    if (rival !== undefined || unreached !== undefined) return rival ?? unreached
    if (!isUnverified(source)) return this.#strangers.oldest()
    if (!isUnreliable) return undefined
    return this.#strangers.oldest((stranger) => stranger.source === source)
  }
}

/** Whether anybody can report any number of nodes by this source. */
function isUnverified(source: Source): boolean {
  return source === 'beacon' || source === 'gossip' || source === 'list' || source === 'mdns'
}
