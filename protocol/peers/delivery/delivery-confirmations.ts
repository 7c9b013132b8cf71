// Decides when to ask peers what they have read. ZRE has no confirmations, but a peer answers a
// PING only after it has read everything before it. All peers are asked together, so that a node
// sends few packets.
// Spec: harmony.md 5.8 and 5.16.

import { NEVER } from '../../base/time.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import type { Mark } from '../peer/written-messages.ts'

/** The delay between writing a message and sending the PING that asks the peer to confirm it. */
const INTERVAL_MS = 100
/** A Lyre peer reports its progress each second, so one that is quiet for this long has paused. */
const PAUSE_MS = 1_500

/** An unanswered ZMTP PING, and the mailbox position at which it was sent. */
export interface Request extends Mark {
  readonly at: number
  /**
   * When data last arrived over the outbound connection. Initially the time at which the PING was
   * sent.
   */
  progressAt: number
}

/** The peers that have to be asked soon, and those that have not answered. */
export class DeliveryConfirmations {
  readonly #peers = new Set<PeerRecord>()
  readonly #requests = new Map<PeerRecord, Request>()
  #at = NEVER

  /** Notes that something was written to a peer, so that it is asked for a confirmation soon. */
  add(peer: PeerRecord, now: number): void {
    if (this.#requests.has(peer)) return
    this.#peers.add(peer)
    if (this.#at === NEVER) this.#at = now + INTERVAL_MS
  }

  /** The request that a peer has not answered. */
  requestTo(peer: PeerRecord): Readonly<Request> | undefined {
    return this.#requests.get(peer)
  }

  /**
   * From when a peer counts as paused, unless it answers first. A foreign peer never does, because
   * it reports no progress, and its answer can wait behind our own messages for a long time.
   */
  pauseAt(peer: PeerRecord): number {
    if (!peer.resumable) return NEVER
    if (!peer.isUp) return peer.liveness.answeredAt + PAUSE_MS
    return (this.#requests.get(peer)?.progressAt ?? NEVER) + PAUSE_MS
  }

  /**
   * Records that a confirmation request is being sent to a peer.
   * @returns false if its previous request is still unanswered.
   */
  request(peer: PeerRecord, now: number): boolean {
    if (this.#requests.has(peer)) return false
    const { messages, contents, bytes = 0, aheadBytes = 0 } = peer.mailbox.mark()
    this.#peers.delete(peer)
    this.#requests.set(peer, { messages, contents, bytes, aheadBytes, at: now, progressAt: now })
    return true
  }

  /**
   * Whether traffic is so sparse that piggybacking the PING on this message is cheaper than sending
   * it later.
   */
  isOccasional({ liveness }: PeerRecord, now: number): boolean {
    return now - liveness.answeredAt >= INTERVAL_MS
  }

  /** Data has come back over the outbound connection of a peer. */
  handleProgress(peer: PeerRecord, now: number): void {
    const request = this.#requests.get(peer)
    if (request !== undefined) request.progressAt = now
  }

  /**
   * Confirms a peer's messages up to `mark`, by default up to the position of our pending request.
   */
  handleAnswer(peer: PeerRecord, mark: Mark | undefined = this.#requests.get(peer)): void {
    this.#requests.delete(peer)
    if (mark !== undefined) peer.mailbox.confirm(mark)
  }

  /** An outbound connection moves from one peer to another, so its pending request moves too. */
  handOver(from: PeerRecord, to: PeerRecord): void {
    const request = this.#requests.get(from)
    if (request !== undefined) this.#requests.set(to, request)
  }

  /** The outbound connection of a peer is gone. */
  remove(peer: PeerRecord): void {
    this.#peers.delete(peer)
    this.#requests.delete(peer)
  }

  /** The peers to ask now. */
  take(now: number): PeerRecord[] {
    if (now < this.#at) return []
    const peers = [...this.#peers]
    this.#peers.clear()
    this.#at = NEVER
    return peers
  }

  pollTimeout(): number {
    return this.#at
  }

  clear(): void {
    this.#requests.clear()
    this.#peers.clear()
    this.#at = NEVER
  }
}
