// What a node knows of one peer that has the same map open.

import type { Uuid } from '../base/bytes.ts'
import type { ConflictFetch } from './conflict-fetch.ts'
import type { Packed } from './entry.ts'
import type { Objection } from './maps.ts'

/**
 * The latest state that a peer has reported. A Merkle sync takes a snapshot of it, and applies that
 * when it completes.
 */
export interface Reported {
  readonly root: Packed | undefined
  /** The number of the peer's last CONFIRM that is waiting for a Merkle sync, or 0. */
  readonly asked: number
  /** The number of the peer's last CONFIRMED, or 0. */
  readonly answered: number
}

/** A CONFIRMED that is sent once the disk has saved the table up to `changeCount`. */
export interface PendingConfirmation {
  readonly number: number
  readonly changeCount: number
}

/**
 * The initial timeout of a Merkle sync that stalls or keeps others waiting. It doubles after each
 * timeout.
 */
export const PATIENCE_MS = 10_000
const PATIENCE_MAX_MS = 640_000

/** The record of one peer. Only the replica changes it. */
export class PeerSyncState {
  readonly uuid: Uuid
  /** Undefined until its first STATE. */
  isHolder: boolean | undefined
  isOpen = false
  keepsLosers = false
  /** The fetch of its conflicts that is under way. */
  conflictFetch: ConflictFetch | undefined
  reported: Reported = { root: undefined, asked: 0, answered: 0 }
  /** Its root hash at the last completed sync. */
  pulledRoot: Packed | undefined
  /** Whether this node has refused an entry from the peer since the last Merkle sync began. */
  isRefused = false
  /** Whether this node has caught up with the peer at least once. */
  isCaughtUp = false
  /** Whether a Merkle sync has stalled since the last completed one. */
  isSilent = false
  /** Whether this node still has to fetch the peer's stranded (unauthorized) entries. */
  isUnderReview = false
  /** The root hash of its stranded (unauthorized) entries, while this node lacks their counters. */
  strandedRoot: Packed | undefined
  patienceMs = PATIENCE_MS
  /**
   * Whether the sender of a change did not list this peer, so that it may learn of the change only
   * from this node.
   */
  isMissed = false
  /**
   * Whether the peer has sent a STATE (other than a reply) that this node has not caught up with
   * yet.
   */
  awaitsReply = false
  /** Its answer to the last CHECK of this node. */
  verdict: Objection | 'pending' | 'accepted' = 'accepted'
  /** The number of the last CHECK sent to the peer. */
  checkNumber = 0
  /** The number of the last CONFIRM sent to the peer. */
  askedNumber = 0
  /**
   * The number of our last CONFIRM that the peer has answered. Set only once this node has caught
   * up after the answer.
   */
  confirmed = 0
  pendingConfirmations: PendingConfirmation[] = []

  constructor(uuid: Uuid) {
    this.uuid = uuid
  }

  /**
   * Keeps the oldest and the newest request, so that a peer that keeps asking is not starved by a
   * slow disk.
   */
  queueConfirmation(pending: PendingConfirmation): void {
    this.pendingConfirmations = [...this.pendingConfirmations.slice(0, 1), pending]
  }

  /** @returns the highest number that can be confirmed now, or 0. */
  takeConfirmable(savedCount: number): number {
    const due = this.pendingConfirmations.filter(({ changeCount }) => changeCount <= savedCount)
    this.pendingConfirmations = this.pendingConfirmations.slice(due.length)
    return due.at(-1)?.number ?? 0
  }

  awaitVerdict(number: number): void {
    this.checkNumber = number
    this.verdict = 'pending'
  }

  handleVerdict(number: number, objection: Objection | undefined): void {
    if (number === this.checkNumber) this.verdict = objection ?? 'accepted'
  }

  /** A Merkle sync has completed. */
  resetPatience(): void {
    this.patienceMs = PATIENCE_MS
  }

  /**
   * Doubles the timeout after a Merkle sync has timed out.
   * @param stillMs the time since the peer's last answer.
   */
  giveUp(stillMs: number): void {
    this.isSilent ||= stillMs >= PATIENCE_MS
    this.patienceMs = Math.min(2 * this.patienceMs, PATIENCE_MAX_MS)
  }
}
