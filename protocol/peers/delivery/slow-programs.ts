// Whose programs are behind with the messages that they have received: those of peers, and our own.
// Both last no longer than a session.
// Spec: links.md 8.

import type { Uuid } from '../../base/bytes.ts'
import type { PeerRecord } from '../peer/peer-record.ts'

/** What a peer that is behind has said. */
export interface BehindReport {
  /** The nodes that its program waits for, directly or through others. Undefined from 0.12. */
  awaited: readonly Uuid[] | undefined
  /** Whether it has named this node since our own program has been behind. */
  isInCircle: boolean
  /** Whether it has been told that our program waits for it. */
  knowsOfWait: boolean
}

/** What is known of a peer that has been told that our program is behind. */
export interface ToldSender {
  /** The answer to this ZRE PING follows the messages that the peer has sent before it knew. */
  readonly pingNumber: number
  /** The number of its first message after that answer. */
  firstNumber: number | undefined
  /** Whether it has said that its program waits. */
  isWaiting: boolean
}

export class SlowReceivers {
  readonly behind = new Map<PeerRecord, BehindReport>()
  readonly told = new Map<PeerRecord, ToldSender>()
  /** The nodes that our own report names. */
  awaited: readonly Uuid[] = []
  /** Set while a wait is checked that may pass the peers of a circle. */
  isCircleOpen = false

  /** Whether our program has to wait for a peer. */
  slowsDown(peer: PeerRecord): boolean {
    if (this.behind.size === 0) return false
    const report = this.behind.get(peer)
    return report !== undefined && !(report.isInCircle && this.isCircleOpen)
  }

  remove(peer: PeerRecord): void {
    this.behind.delete(peer)
    this.told.delete(peer)
  }
}
