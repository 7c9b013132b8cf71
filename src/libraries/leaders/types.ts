// What programs pass to `lyre/leaders`, and what they get from it.

import type { Uuid } from '../../../protocol/base/bytes.ts'

/** The options of vote(). All nodes of a role need the same `voters` and `leaseMs`. */
export interface VoteOptions {
  /**
   * The names of the voting nodes, one to seven. A leader needs the votes of more than half of
   * them.
   */
  readonly voters: readonly string[]
  /**
   * How long a voter backs a leader that it no longer hears, from 1,000 to 3,600,000. Default:
   * 5,000.
   */
  readonly leaseMs?: number | undefined
  /** Ends the call. */
  readonly signal?: AbortSignal | undefined
}

/** The options of whileLeader(). */
export interface LeaderOptions extends Omit<VoteOptions, 'voters'> {
  /**
   * The names of the voting nodes, one to seven; or `'none'`, which gives each side of a network
   * partition its own leader.
   */
  readonly voters: readonly string[] | 'none'
}

/** Two instants on `lyre.clock.uptime()`, on which all processes of a machine agree. */
export interface Lease {
  /** The instant from which isLeader() is false. */
  readonly endsAt: number
  /** The instant from which another node may lead: a fifth of `leaseMs` after `endsAt`. */
  readonly promisesEndAt: number
}

/** One term of this node as the leader. */
export interface Leadership {
  /**
   * Higher than the term of every earlier leader, unless all running nodes have lost their record
   * of it. Undefined without voters.
   */
  readonly term: number | undefined
  /**
   * Aborted when the work has to end: the lease ran out, the caller's signal was aborted, or the
   * node stops.
   */
  readonly signal: AbortSignal
  /**
   * Whether this node still holds the role. It reads the clock, so call it just before each action.
   * Once false, it stays false.
   */
  readonly isLeader: () => boolean
  /** The current lease, for work outside this process. */
  readonly lease: () => Lease
  /**
   * Calls back each time the lease is extended, until the term ends. An error becomes the warning
   * `handler-failed`.
   * @returns a function that ends this.
   */
  readonly onRenew: (listener: (lease: Lease) => void) => () => void
}

/** One term of this node as the leader of a role with named voters. */
export interface VotedLeadership extends Leadership {
  /**
   * Higher than the term of every earlier leader, unless all running nodes have lost their record
   * of it.
   */
  readonly term: number
}

/** The node that holds a role. */
export interface Leader {
  readonly name: string
  readonly uuid: Uuid
  /** Undefined without voters. */
  readonly term: number | undefined
}

/** A role as this node sees it. */
export interface RoleStatus {
  readonly role: string
  readonly leader: Leader | undefined
  /** The `voters` option that most of the role's nodes use, sorted. */
  readonly voters: readonly string[] | 'none'
  readonly leaseMs: number
  /** The voters that are not here, cannot save their votes, or share their name. */
  readonly missing: readonly string[]
  /** The names of the nodes that lead or want to. */
  readonly contenders: readonly string[]
  /** The names of the nodes that have other `voters` or another `leaseMs`. */
  readonly disagreeing: readonly string[]
}

/** The options of fence(). */
export interface FenceOptions {
  /**
   * What happens if the disk cannot save a term. With `warn`, the node emits `vote-unsaved` and
   * keeps the term in memory, so after a restart a deposed leader can pass until the node sees a
   * later one. Default: `throw`.
   */
  readonly ifUnsaved?: 'throw' | 'warn' | undefined
}
