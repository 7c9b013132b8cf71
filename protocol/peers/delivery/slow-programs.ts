// The peers whose programs are behind with the messages that they have received, and the peers that
// know this of our program. Both last no longer than a session.
// Spec: links.md 8.

import type { Uuid } from '../../base/bytes.ts'
import { isVisitor } from '../../zre/zre.ts'
import type { PeerRecord } from '../peer/peer-record.ts'
import { type Level, PATIENCE_MS } from './slow-readers.ts'
import type { Question } from './waits.ts'

/** Backlogs that differ by no more than this count as equally long. */
const LOAD_SLACK_MIB = 8

/** What a peer that is behind has said. */
export interface BehindReport {
  readonly isStuck: boolean
  /** The nodes that its program waits for, directly or through others. */
  readonly awaited: readonly Uuid[]
  /** Its backlog for each of its senders. */
  readonly loadMib: number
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

interface Surroundings {
  readonly peers: ReadonlyMap<Uuid, PeerRecord>
  readonly now: number
}

export class SlowPrograms {
  readonly behind = new Map<PeerRecord, BehindReport>()
  readonly told = new Map<PeerRecord, ToldSender>()
  /** What our own report says. */
  level: Level = 'caught-up'
  /** The nodes that our own report names. */
  awaited: readonly Uuid[] = []
  /** The backlog for each sender that our own report gives. */
  loadMib = 0
  readonly #around: Surroundings

  constructor(around: Surroundings) {
    this.#around = around
  }

  /** Whether the program of a peer holds ours up. */
  slowsDown(peer: PeerRecord, question: Question): boolean {
    if (this.behind.size === 0) return false
    const report = this.behind.get(peer)
    if (report === undefined || (question.pastCircle && this.#mayPass(report))) return false
    return !report.isStuck || !this.#sendsToOthers(peer, question.group)
  }

  /** Shouts under `keep-latest` may be lost, so they do not wait for a stuck peer. */
  holdsLatest(peer: PeerRecord): boolean {
    return this.behind.size > 0 && this.behind.get(peer)?.isStuck === false
  }

  /** The peers whose programs hold a wait up, with their reports. */
  holding(question: Question): [PeerRecord, BehindReport][] {
    const { uuid, group } = question
    const isAmong = (peer: PeerRecord): boolean => {
      if (uuid !== undefined) return peer.uuid === uuid
      return !peer.isObserver && (group === undefined || peer.groups.has(group))
    }
    return [...this.behind].filter(([peer]) => isAmong(peer) && this.slowsDown(peer, question))
  }

  /** Whether a peer that holds a wait up is known to wait for this node. */
  isInCircle(question: Question): boolean {
    return this.holding(question).some(([, report]) => report.isInCircle)
  }

  remove(peer: PeerRecord): void {
    this.behind.delete(peer)
    this.told.delete(peer)
  }

  /**
   * Messages pass a circle only towards a backlog that is not much longer than our own. So a slow
   * program gets no more than a fast one, and the program with the longest backlog always goes on.
   */
  #mayPass({ isInCircle, loadMib }: BehindReport): boolean {
    return isInCircle && loadMib <= this.loadMib + LOAD_SLACK_MIB
  }

  /** Whether a wait for a stuck peer may keep messages from another one (links.md 8.7). */
  #sendsToOthers(stuck: PeerRecord, group: string | undefined): boolean {
    const since = Math.max(stuck.firstSentAt, this.#around.now - PATIENCE_MS)
    for (const peer of this.#around.peers.values()) {
      const isRecipient =
        peer.lastSentAt >= since || (group !== undefined && peer.groups.has(group))
      if (isRecipient && peer.present && !this.behind.get(peer)?.isStuck && !isVisitor(peer))
        return true
    }
    return false
  }
}
