// A contender for a role with voters: it probes, asks a majority for a term, and renews its lease.
// Spec: leaders.md.

import { NEVER } from '../base/time.ts'
import { Contender } from './contender.ts'
import {
  type Claim,
  drawClaim,
  type ElectionConfig,
  isInReach,
  isSameClaim,
  LEASE_SHARE,
  type LeaderMessage,
  majorityOf,
  TERM_MAX,
} from './leaders.ts'
import type { Sender } from './members.ts'

/** How long the first ASK waits for the voters to save it to disk, in multiples of `leaseMs`. */
const PATIENCE_LEASES = 2

/** A claim, from its ASK until its RELEASE. */
interface Attempt {
  readonly claim: Claim
  /**
   * By round: when the lease would end if a majority granted that round. Expired rounds are
   * removed.
   */
  readonly requests: Map<number, number>
  /** By voter: when the lease of the last round that the voter has granted ends. */
  readonly grants: Map<string, number>
  /** The voters that have the claim on their disks. */
  readonly savers: Set<string>
  readonly refusers: Set<string>
  readonly askedAt: number
  /** When the lease ends. Before the first grants, the deadline for them. */
  endsAt: number
  round: number
}

/** Leads while a majority of the voters backs it. */
export class MajorityContender extends Contender {
  /** By voter: when it can vote again, according to its answer to the last PROBE. */
  readonly #freeAt = new Map<string, number>()
  /** The highest term in the answers to the last PROBE. */
  #term = 0
  /** Whether the answers to the last PROBE are recent enough for an ASK. */
  #isProbing = false
  #attempt: Attempt | undefined
  /**
   * How many attempts since the last victory have timed out waiting for the voters' disks. Each
   * doubles the timeout.
   */
  #timeoutCount = 0

  constructor(config: ElectionConfig, random: () => number, now: number) {
    super(config, random)
    this.begin(now)
  }

  protected begin(now: number): void {
    const claim = this.#attempt?.claim
    if (claim !== undefined) this.send('all', { type: 'release', claim })
    this.#attempt = undefined
    this.#isProbing = false
    this.actAt = now + this.pauseMs()
  }

  protected act(now: number): void {
    if (this.#attempt === undefined) this.#probe(now)
    else if (this.won === undefined) this.#keepAsking(this.#attempt, now)
    else this.#renew(this.#attempt, now)
  }

  protected override mustGiveWay(claim: Claim): boolean {
    return super.mustGiveWay(claim) || claim.term < this.constraints.term
  }

  protected hear({ name }: Sender, message: LeaderMessage, now: number): void {
    const attempt = this.#attempt
    if (message.type === 'release' && attempt === undefined) {
      this.actAt = Math.min(this.actAt, now + this.pauseMs())
    }
    if (!this.config.voters.includes(name)) return
    if (message.type === 'state') this.#handleState(name, message, now)
    else if ('claim' in message && attempt && isSameClaim(attempt.claim, message.claim)) {
      if (message.type === 'grant') this.#handleGrant(attempt, name, message.round, now)
      else if (message.type === 'refuse') this.#handleRefusal(attempt, name, now)
    }
  }

  #probe(now: number): void {
    this.#freeAt.clear()
    this.#term = 0
    this.#isProbing = !this.constraints.isBarred
    this.actAt = now + this.renewalMs + this.pauseMs()
    if (this.#isProbing) this.send('voters', { type: 'probe' })
  }

  #handleState(name: string, state: { term: number; waitMs: number }, now: number): void {
    if (!isInReach(state.term, this.constraints.term)) return
    this.#freeAt.set(name, now + Math.min(state.waitMs, this.config.leaseMs))
    this.#term = Math.max(this.#term, state.term)
    if (!this.#isProbing) return
    const freeAt = [...this.#freeAt.values()].sort((a, b) => a - b)[majorityOf(this.config) - 1]
    if (freeAt === undefined) return
    if (freeAt <= now) this.#ask(now)
    else this.actAt = freeAt + this.pauseMs()
  }

  #ask(now: number): void {
    const term = Math.max(this.#term, this.constraints.term) + 1
    if (term > TERM_MAX) return
    const claim = drawClaim(term, this.random)
    const endsAt = now + LEASE_SHARE * this.config.leaseMs
    const requests = new Map([[0, endsAt]])
    this.#attempt = {
      claim,
      requests,
      grants: new Map(),
      savers: new Set(),
      refusers: new Set(),
      askedAt: now,
      endsAt,
      round: 0,
    }
    this.#isProbing = false
    this.actAt = now + this.renewalMs
    this.send('voters', { type: 'ask', claim })
  }

  /**
   * Keeps renewing a claim, to hold off rivals while the voters save it. Saving may take longer
   * than a lease.
   */
  #keepAsking(attempt: Attempt, now: number): void {
    const patienceMs = PATIENCE_LEASES * this.config.leaseMs * 2 ** this.#timeoutCount
    if (this.#isHopeless(attempt, now)) this.begin(now)
    else if (now < attempt.askedAt + patienceMs) {
      this.#renew(attempt, now)
      this.actAt = Math.min(this.actAt, attempt.endsAt)
    } else {
      this.#timeoutCount++
      this.begin(now)
    }
  }

  #isHopeless({ claim, endsAt }: Attempt, now: number): boolean {
    return now >= endsAt || this.constraints.isBarred || this.mustGiveWay(claim)
  }

  #renew(attempt: Attempt, now: number): void {
    const { claim, requests } = attempt
    for (const [round, endsAt] of requests) if (endsAt <= now) requests.delete(round)
    const round = ++attempt.round
    requests.set(round, now + LEASE_SHARE * this.config.leaseMs)
    this.actAt = now + this.renewalMs
    this.send('voters', { type: 'renew', claim, round })
  }

  #handleGrant(attempt: Attempt, name: string, round: number, now: number): void {
    const { claim, requests, grants, savers } = attempt
    const majority = majorityOf(this.config)
    const isOver =
      this.won === undefined ? this.#isHopeless(attempt, now) : this.leaseEndsAt === undefined
    if (isOver) return
    if (round === 0) savers.add(name)
    grants.set(name, Math.max(requests.get(round) ?? -NEVER, grants.get(name) ?? -NEVER))
    const endsAt = [...grants.values()].sort((a, b) => b - a)[majority - 1]
    if (endsAt === undefined || endsAt <= now) return
    attempt.endsAt = endsAt
    if (savers.size < majority) return
    this.leaseEndsAt = endsAt
    if (this.won !== undefined) return
    this.won = claim
    this.#timeoutCount = 0
    // Renew at once, because the voters' disk writes may have used up much of the first lease.
    this.#renew(attempt, now)
  }

  /**
   * Starts over if the voters that answered the PROBE can no longer form a majority. Silent voters
   * may be powered off.
   */
  #handleRefusal({ refusers }: Attempt, name: string, now: number): void {
    refusers.add(name)
    const remaining = [...this.#freeAt.keys()].filter((voter) => !refusers.has(voter))
    if (this.won === undefined && remaining.length < majorityOf(this.config)) this.begin(now)
  }
}
