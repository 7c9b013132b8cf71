// Whose programs are behind with the messages that they have received: those of peers, and our own.
// A report lasts no longer than its session, but a reader outlives sessions.
// Spec: links.md 8.

import type { Uuid } from '../../base/bytes.ts'
import { NEVER } from '../../base/time.ts'
import type { PeerRecord } from '../peer/peer-record.ts'

const STUCK_MS = 30_000

/** The peer `uuid`, or else the members of `group`, or else all peers. */
export interface Receivers {
  readonly uuid?: Uuid | undefined
  readonly group?: string | undefined
}

/** A reader of the program: a loop over events(), or all async listeners together. */
export interface Reader {
  /** Whether it handles all its messages at the same time, as async listeners do. */
  readonly isConcurrent: boolean
}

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

export class SlowPrograms {
  readonly behind = new Map<PeerRecord, BehindReport>()
  readonly told = new Map<PeerRecord, ToldSender>()
  /** The nodes that our own report names. */
  awaited: readonly Uuid[] = []
  /** The readers that slow their senders, each with the time of its last sign of work. */
  readonly readers = new Map<Reader, number>()
  /** The readers that handle nothing, and so no longer slow anybody. */
  readonly stuckReaders = new Set<Reader>()

  /** Whether our program has to wait for a peer. */
  slowsDown(peer: PeerRecord, pastCircle = false): boolean {
    if (this.behind.size === 0) return false
    const report = this.behind.get(peer)
    return report !== undefined && !(report.isInCircle && pastCircle)
  }

  behindAmong({ uuid, group }: Receivers): PeerRecord[] {
    return [...this.behind.keys()].filter((peer) => {
      if (uuid !== undefined) return peer.uuid === uuid
      return !peer.isObserver && (group === undefined || peer.groups.has(group))
    })
  }

  /** Whether one of these peers is known to wait for this node. */
  isInCircle(receivers: Receivers): boolean {
    return this.behindAmong(receivers).some((peer) => this.behind.get(peer)?.isInCircle)
  }

  /** The readers that have shown no sign of work for too long. */
  overdueReaders(now: number): Reader[] {
    return [...this.readers].flatMap(([reader, at]) => (now >= at + STUCK_MS ? reader : []))
  }

  pollTimeout(): number {
    return this.readers.size === 0 ? NEVER : Math.min(...this.readers.values()) + STUCK_MS
  }

  remove(peer: PeerRecord): void {
    this.behind.delete(peer)
    this.told.delete(peer)
  }
}
