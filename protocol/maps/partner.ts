// What a node knows of one peer that has the same map open.

import type { Uuid } from '../base/bytes.ts'
import type { Packed } from './entry.ts'
import type { Objection } from './maps.ts'

/** What a peer has said so far, which a descent that begins now settles. */
export interface Said {
  readonly root: Packed | undefined
  /** The number of its last CONFIRM that waits for a descent, or 0. */
  readonly asked: number
  /** The number of its last CONFIRMED, or 0. */
  readonly answered: number
}

/** A CONFIRMED that waits for the disk. */
export interface Debt {
  readonly number: number
  readonly changeCount: number
}

/** How long a descent may stand still at first, or keep others waiting. It doubles with each one that is given up. */
export const PATIENCE_MS = 10_000
const PATIENCE_MAX_MS = 640_000

/** The record of one peer. Only the replica changes it. */
export class Partner {
  readonly uuid: Uuid
  /** Undefined until its first STATE. */
  isHolder: boolean | undefined
  isOpen = false
  said: Said = { root: undefined, asked: 0, answered: 0 }
  /** Its root when this node last had everything of it. */
  pulledRoot: Packed | undefined
  /** Whether this node has refused one of its entries since the last descent began. */
  isRefused = false
  /** Whether this node has had everything of it at some time. */
  isCaughtUp = false
  /** Whether a descent has stood still since the last one that ended. */
  isSilent = false
  /** Whether this node still has to fetch its stranded entries. */
  isUnderReview = false
  /** The root of its stranded entries, while this node lacks their counters. */
  strandedRoot: Packed | undefined
  patienceMs = PATIENCE_MS
  /** Whether the source of a change did not list it, so that only this node may be able to tell it. */
  isMissed = false
  /** Whether it has sent a STATE that is no reply, and this node has not caught up with that yet. */
  awaitsReply = false
  /** Whether it answers CHECK. */
  canCheck = false
  /** Its answer to the last CHECK of this node. */
  verdict: Objection | 'pending' | 'accepted' = 'accepted'
  /** The number of that CHECK. */
  checkNumber = 0
  /** The number of the last CONFIRM that it got. */
  askedNumber = 0
  /** The number of the last CONFIRM of this node that it has answered, and after which this node has caught up. */
  confirmed = 0
  debts: Debt[] = []

  constructor(uuid: Uuid) {
    this.uuid = uuid
  }

  /** The first debt stays, so that a peer that keeps asking gets answers from a slow disk. */
  owe(debt: Debt): void {
    this.debts = [...this.debts.slice(0, 1), debt]
  }

  /** @returns the highest number that can be confirmed now, or 0. */
  pay(savedCount: number): number {
    const due = this.debts.filter(({ changeCount }) => changeCount <= savedCount)
    this.debts = this.debts.slice(due.length)
    return due.at(-1)?.number ?? 0
  }

  awaitVerdict(number: number): void {
    this.checkNumber = number
    this.verdict = 'pending'
  }

  handleVerdict(number: number, objection: Objection | undefined): void {
    if (number === this.checkNumber) this.verdict = objection ?? 'accepted'
  }

  /** A descent has ended. */
  resetPatience(): void {
    this.patienceMs = PATIENCE_MS
  }

  /** A descent was given up. @param stillMs how long ago its last answer came. */
  giveUp(stillMs: number): void {
    this.isSilent ||= stillMs >= PATIENCE_MS
    this.patienceMs = Math.min(2 * this.patienceMs, PATIENCE_MAX_MS)
  }
}
