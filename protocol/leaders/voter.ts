// A voter of one role: it backs at most one claim at a time, and accepts each term once.
// Spec: leaders.md.

import type { Uuid } from '../base/bytes.ts'
import { type Claim, isInReach, isSameClaim, type LeaderMessage, RENEWALS } from './leaders.ts'
import type { Vote } from './vote-format.ts'

/**
 * What the caller has to do. After `save`, it calls handleSaved(); if the disk refuses, it discards
 * the voter.
 */
export type VoterEffect =
  | { readonly type: 'send'; readonly to: Uuid; readonly message: LeaderMessage }
  | { readonly type: 'save'; readonly vote: Vote }

/**
 * The state machine of a voter. It needs no timer, because it checks the time whenever a message
 * arrives.
 */
export class Voter {
  readonly #leaseMs: number
  readonly #effects: VoterEffect[] = []
  /** When all promises made before this voter started have expired. */
  readonly #waitEndsAt: number
  readonly #savedAtStart: Claim
  #promise: { readonly claim: Claim; readonly endsAt: number } | undefined
  /** The highest term that is on the disk, or on its way there. */
  #savedTerm: number
  /** The highest term that it knows of, also from other nodes. */
  #knownTerm: number
  /** The grant that waits for the disk. */
  #unsaved: VoterEffect | undefined

  /**
   * @param saved the last vote on the disk. Its `leaseMs` is the longest that an earlier promise
   *   can have.
   */
  constructor(leaseMs: number, saved: Vote, now: number) {
    this.#leaseMs = leaseMs
    this.#savedAtStart = saved.claim
    this.#savedTerm = saved.claim.term
    this.#knownTerm = saved.claim.term
    this.#waitEndsAt = now + saved.leaseMs
  }

  /** The highest term that it knows of. */
  get term(): number {
    return this.#knownTerm
  }

  /**
   * The voter casts no new vote before this time, because promises made before it started may still
   * be in force.
   */
  get waitEndsAt(): number {
    return this.#waitEndsAt
  }

  /** Its node has learned of this term. */
  handleTerm(term: number): void {
    this.#knownTerm = Math.max(this.#knownTerm, term)
  }

  /** A contender with the same election configuration has sent a message. */
  handleMessage(from: Uuid, message: LeaderMessage, now: number): void {
    if ('claim' in message && !isInReach(message.claim.term, this.#knownTerm)) return
    if (message.type === 'probe') {
      const diskMs = this.#unsaved === undefined ? 0 : this.#leaseMs / RENEWALS
      const waitMs = Math.ceil(Math.max(diskMs, this.#freeAt() - now))
      this.#send(from, { type: 'state', term: this.#knownTerm, waitMs })
    } else if (message.type === 'ask') this.#handleAsk(from, message.claim, now)
    else if (message.type === 'renew') {
      if (!this.#mayRenew(message.claim, now)) return
      this.#send(from, { ...message, type: 'grant' })
      this.#back(from, message.claim, now)
    } else if (message.type === 'release' && isSameClaim(this.#promise?.claim, message.claim)) {
      this.#promise = undefined
    }
  }

  /** The vote of the last `save` is on the disk. */
  handleSaved(): void {
    if (this.#unsaved !== undefined) this.#effects.push(this.#unsaved)
    this.#unsaved = undefined
  }

  /** The next thing to do, if any. */
  pollEffect(): VoterEffect | undefined {
    return this.#effects.shift()
  }

  #handleAsk(from: Uuid, claim: Claim, now: number): void {
    const isUsed = claim.term <= this.#savedTerm || claim.term < this.#knownTerm
    if (now < this.#freeAt() || isUsed || this.#unsaved !== undefined) {
      this.#send(from, { type: 'refuse', claim })
      return
    }
    this.#back(from, claim, now)
  }

  #mayRenew(claim: Claim, now: number): boolean {
    const promise = this.#promise
    if (promise !== undefined && now < promise.endsAt && !isSameClaim(promise.claim, claim)) {
      return false
    }
    if (now < this.#waitEndsAt && !isSameClaim(this.#savedAtStart, claim)) return false
    return claim.term >= this.#knownTerm
  }

  /**
   * Promises to back a claim. Saves a new term even if this voter missed its election, so that it
   * survives another voter's disk loss.
   */
  #back(from: Uuid, claim: Claim, now: number): void {
    this.#promise = { claim, endsAt: now + this.#leaseMs }
    this.handleTerm(claim.term)
    if (claim.term <= this.#savedTerm || this.#unsaved !== undefined) return
    this.#savedTerm = claim.term
    this.#unsaved = { type: 'send', to: from, message: { type: 'grant', claim, round: 0 } }
    this.#effects.push({ type: 'save', vote: { claim, leaseMs: this.#leaseMs } })
  }

  #freeAt(): number {
    return Math.max(this.#waitEndsAt, this.#promise?.endsAt ?? this.#waitEndsAt)
  }

  #send(to: Uuid, message: LeaderMessage): void {
    this.#effects.push({ type: 'send', to, message })
  }
}
