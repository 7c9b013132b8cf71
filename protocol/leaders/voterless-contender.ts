// A contender for a role without voters: it leads after one lease without hearing a leader, and
// gives way to a later leader.
// Spec: leaders.md.

import type { Uuid } from '../base/bytes.ts'
import { Contender } from './contender.ts'
import {
  type Claim,
  drawClaim,
  type ElectionConfig,
  isSameClaim,
  LEASE_SHARE,
  type LeaderMessage,
  TERM_MAX,
} from './leaders.ts'
import type { Sender } from './members.ts'

/** Leads while it hears no leader that outranks it. */
export class VoterlessContender extends Contender {
  readonly #uuid: Uuid
  /** The highest term that it has heard or held. */
  #term = 0
  /** The claim of the last LEAD. */
  #followed: Claim | undefined
  #leadAt = 0
  /**
   * Whether it has yielded to another leader. It then sends no RELEASE, which would make the role
   * look free.
   */
  #hasGivenWay = false

  /** @param uuid of this node. */
  constructor(config: ElectionConfig, random: () => number, now: number, uuid: Uuid) {
    super(config, random)
    this.#uuid = uuid
    this.begin(now)
  }

  protected begin(now: number): void {
    const claim = this.#hasGivenWay ? undefined : this.won
    if (claim !== undefined) this.send('all', { type: 'release', claim })
    this.#hasGivenWay = false
    this.#wait(this.config.leaseMs, now)
  }

  protected act(now: number): void {
    if (this.won === undefined) {
      // A process that was paused could not receive messages, so it has to wait again.
      if (this.constraints.isBarred || now > this.actAt + this.renewalMs)
        this.#wait(this.config.leaseMs, now)
      this.actAt = Math.min(this.#leadAt, now + this.renewalMs)
      if (now < this.#leadAt) return
      this.#term = Math.min(this.#term + 1, TERM_MAX)
      this.won = drawClaim(this.#term, this.random)
    }
    this.leaseEndsAt = now + LEASE_SHARE * this.config.leaseMs
    this.actAt = now + this.renewalMs
    this.send('all', { type: 'lead', claim: this.won })
  }

  protected hear({ uuid }: Sender, message: LeaderMessage, now: number): void {
    const { won } = this
    if (message.type === 'lead') {
      const { claim } = message
      this.#term = Math.max(this.#term, claim.term)
      if (won === undefined) {
        this.#followed = claim
        this.#wait(this.config.leaseMs, now)
      } else if (claim.term === won.term ? uuid < this.#uuid : claim.term > won.term) {
        this.#hasGivenWay = true
        this.endLease()
      }
    } else if (message.type === 'release' && won === undefined) {
      if (isSameClaim(this.#followed, message.claim)) this.#wait(0, now)
    }
  }

  #wait(ms: number, now: number): void {
    this.#leadAt = now + ms + this.pauseMs()
    this.actAt = Math.min(this.#leadAt, now + this.renewalMs)
  }
}
