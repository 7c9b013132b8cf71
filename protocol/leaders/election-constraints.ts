// Derives the constraints on a contender from the other members: the highest known term, and
// whether nodes with other options have priority.
// Spec: leaders.md.

import { NEVER } from '../base/time.ts'
import {
  type ElectionConfig,
  isInReach,
  isSameConfig,
  LEASE_MS,
  LEASE_SHARE,
  majorityOf,
} from './leaders.ts'
import { type Member, takeCensus, vouchedTerm } from './members.ts'

/**
 * The constraints on a contender that come from the members' live values, not from election
 * messages.
 */
export interface ElectionConstraints {
  /** The highest term that this node has seen. */
  readonly term: number
  /**
   * Whether the contender must not begin a term, because nodes with another configuration have
   * priority.
   */
  readonly isBarred: boolean
  /** Whether a node with another election configuration leads. */
  readonly hasRival: boolean
}

/** Follows the members of a role for a node with one election configuration. */
export class ConstraintTracker {
  readonly #config: ElectionConfig
  #term = 0
  #isOutranked = false
  /**
   * How long a leader with another configuration may need to stop its work. Undefined if there is
   * no such leader.
   */
  #rivalGraceMs: number | undefined
  #graceEndsAt = -NEVER

  constructor(config: ElectionConfig) {
    this.#config = config
  }

  /** The voter of this node has saved or backed this term. */
  handleOwnTerm(term: number): void {
    this.#term = Math.max(this.#term, term)
  }

  /** Records a term that a node of the role, or a fence, has published. */
  handleTerm(term: number): void {
    if (isInReach(term, this.#term)) this.#term = Math.max(this.#term, term)
  }

  /** The members may have changed. */
  handleMembers(members: readonly Member[], now: number): void {
    const own = this.#config
    this.#term = Math.max(this.#term, vouchedTerm(own, members))
    const mismatched = members.filter((member) => !canShareRole(own, member))
    const leases = mismatched.filter(({ leads }) => leads > 0).map(({ leaseMs }) => leaseMs)
    const leaseMs = Math.min(Math.max(...leases), LEASE_MS.max)
    this.#graceEndsAt = Math.max(this.#graceEndsAt, now + (this.#rivalGraceMs ?? -NEVER))
    this.#rivalGraceMs = leases.length === 0 ? undefined : leaseMs - LEASE_SHARE * leaseMs
    this.#isOutranked = mismatched.some(
      (other) => other.contends && outranks(other, own) && canElect(other, members),
    )
  }

  constraintsAt(now: number): ElectionConstraints {
    const hasRival = this.#rivalGraceMs !== undefined
    const isBarred = hasRival || this.#isOutranked || now < this.#graceEndsAt
    return { term: this.#term, isBarred, hasRival }
  }
}

/**
 * Whether two nodes accept each other's messages. Nodes without voters always do, because yielding
 * is better than having two leaders.
 */
export function canShareRole(one: ElectionConfig, other: ElectionConfig): boolean {
  return (one.voters.length === 0 && other.voters.length === 0) || isSameConfig(one, other)
}

/** A total order of configurations, so that all nodes agree on which has priority. */
function outranks(one: ElectionConfig, other: ElectionConfig): boolean {
  if (one.voters.length !== other.voters.length) return one.voters.length > other.voters.length
  const index = one.voters.findIndex((name, at) => name !== other.voters[at])
  if (index < 0) return one.leaseMs > other.leaseMs
  return (one.voters[index] as string) < (other.voters[index] as string)
}

function canElect(config: ElectionConfig, members: readonly Member[]): boolean {
  const { missing, doubled } = takeCensus(config, members)
  return config.voters.length - missing.length - doubled.length >= majorityOf(config)
}
