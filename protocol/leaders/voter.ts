// A voter of one role: it backs at most one claim at a time, and accepts each term once.
// Spec: leaders.md.

import type { Uuid } from '../base/bytes.ts'
import { type Claim, isSameClaim, type LeaderMessage } from './leaders.ts'
import type { Vote } from './votes.ts'

/** What the caller has to do. After `save`, it calls handleSaved(); if the disk refuses, it discards the voter. */
export type VoterEffect =
  | { readonly type: 'send'; readonly to: Uuid; readonly message: LeaderMessage }
  | { readonly type: 'save'; readonly vote: Vote }

/** The machine of a voter. It needs no timer, because it compares the time when it is asked. */
export class Voter {
  readonly #leaseMs: number
  readonly #effects: VoterEffect[] = []
  /** Until then, promises from before the start may hold. */
  readonly #waitEndsAt: number
  readonly #savedAtStart: Claim
  #promise: { readonly claim: Claim; readonly endsAt: number } | undefined
  /** The highest term that it has accepted or renewed. */
  #term: number
  /** The highest term that it has renewed. */
  #leaderTerm = 0
  /** The grant that waits for the disk. */
  #unsaved: VoterEffect | undefined

  /** @param saved the last vote on the disk. Its `leaseMs` is the longest that an earlier promise can have. */
  constructor(leaseMs: number, saved: Vote, now: number) {
    this.#leaseMs = leaseMs
    this.#savedAtStart = saved.claim
    this.#term = saved.claim.term
    this.#waitEndsAt = now + saved.leaseMs
  }

  /** A contender with the same charter has sent a message. */
  handleMessage(from: Uuid, message: LeaderMessage, now: number): void {
    if (message.type === 'probe') {
      const waitMs = Math.ceil(Math.max(0, this.#freeAt() - now))
      this.#send(from, { type: 'state', term: this.#term, waitMs })
    } else if (message.type === 'ask') this.#handleAsk(from, message.claim, now)
    else if (message.type === 'renew') {
      if (this.#renew(message.claim, now)) this.#send(from, { ...message, type: 'grant' })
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
    if (now < this.#freeAt() || claim.term <= this.#term || this.#unsaved !== undefined) {
      this.#send(from, { type: 'refuse', claim })
      return
    }
    this.#back(claim, now)
    this.#unsaved = { type: 'send', to: from, message: { type: 'grant', claim, round: 0 } }
    this.#effects.push({ type: 'save', vote: { claim, leaseMs: this.#leaseMs } })
  }

  /** @returns whether it agrees. */
  #renew(claim: Claim, now: number): boolean {
    const promise = this.#promise
    if (promise !== undefined && now < promise.endsAt && !isSameClaim(promise.claim, claim)) {
      return false
    }
    if (now < this.#waitEndsAt && !isSameClaim(this.#savedAtStart, claim)) return false
    if (claim.term < this.#leaderTerm) return false
    this.#leaderTerm = claim.term
    this.#back(claim, now)
    return true
  }

  #back(claim: Claim, now: number): void {
    this.#promise = { claim, endsAt: now + this.#leaseMs }
    this.#term = Math.max(this.#term, claim.term)
  }

  #freeAt(): number {
    return Math.max(this.#waitEndsAt, this.#promise?.endsAt ?? this.#waitEndsAt)
  }

  #send(to: Uuid, message: LeaderMessage): void {
    this.#effects.push({ type: 'send', to, message })
  }
}
