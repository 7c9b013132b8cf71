// Notices a role that stays without a leader although it has contenders and enough voters.

import { NEVER } from '../../../protocol/base/time.ts'
import type { ElectionConstraints } from '../../../protocol/leaders/election-constraints.ts'
import { type ElectionConfig, majorityOf, TERM_MAX } from '../../../protocol/leaders/leaders.ts'
import type { Census, Member } from '../../../protocol/leaders/members.ts'
import type { Scope } from '../kit.ts'
import type { NamedTerm } from './member-table.ts'

/**
 * How many leases a role may normally lack a leader: voters wait one after starting, and an
 * election waits two for their disks.
 */
const PATIENCE_LEASES = 3
/** Nodes need some time to meet, however short the lease is. */
const MEETING_MS = 10_000

/** The possible reasons why a role has no leader, as this node sees them. */
export interface Obstacles {
  readonly constraints: ElectionConstraints
  /**
   * A term that some node has published, and that is ignored because it is too far above the known
   * term.
   */
  readonly ignored: NamedTerm | undefined
  /** Whether the work of a lost term still runs on this node. */
  readonly isOverdue: boolean
  /**
   * Set while this node's voter waits out a longer lease from before its restart: the length of
   * that lease.
   */
  readonly awaitedLeaseMs: number | undefined
}

/** The problem `no-leader` of one role. */
export class NoLeaderDetector {
  readonly #scope: Scope
  readonly #role: string
  readonly #config: ElectionConfig
  #members: readonly Member[] = []
  /**
   * How long the role has been waiting for a leader, or undefined. A sum of check intervals, so
   * time in a paused process is excluded.
   */
  #waitedMs: number | undefined

  constructor(scope: Scope, role: string, config: ElectionConfig) {
    this.#scope = scope
    this.#role = role
    this.#config = config
  }

  /** The members may have changed. Missing voters have a problem of their own. */
  handleMembers(members: readonly Member[], { missing, doubled }: Census): void {
    const { length } = this.#config.voters
    const hasVoters =
      length === 0 || length - missing.length - doubled.length >= majorityOf(this.#config)
    const isWanted = members.some(({ contends }) => contends)
    this.#members = members
    if (hasVoters && isWanted && members.every(({ leads }) => leads === 0)) this.#waitedMs ??= 0
    else if (this.#waitedMs !== undefined) {
      this.#waitedMs = undefined
      this.#scope.clear('no-leader')
    }
  }

  /** Call it periodically. */
  check(intervalMs: number, obstacles: Obstacles): void {
    if (this.#waitedMs === undefined) return
    this.#waitedMs += intervalMs
    if (this.#waitedMs < PATIENCE_LEASES * this.#config.leaseMs + MEETING_MS) return
    const text = `${this.#role} has no leader, because ${this.#causeOf(obstacles)}`
    this.#scope.raise('no-leader', text, { subject: this.#role, quietMs: NEVER })
  }

  #causeOf({ constraints, ignored, isOverdue, awaitedLeaseMs }: Obstacles): string {
    const { name } = this.#scope.lyre
    if (isOverdue) {
      return `the work of its last term still runs on ${name}: end the work when its signal is aborted, or restart the program`
    }
    if (awaitedLeaseMs !== undefined) {
      return `${name} had a lease of ${awaitedLeaseMs} ms before its start, and votes only after that time: wait, because a restart begins it again`
    }
    if (constraints.isBarred) return 'nodes with other options come first: give all nodes the same'
    if (constraints.term >= TERM_MAX) return 'its terms are used up: give the role a new name'
    if (ignored !== undefined) {
      return `no election succeeds, and ${ignored.name} names a term that is too high: check that node, and start all voters`
    }
    const names = this.#members.map((member) => member.name).join(', ')
    return `no election succeeds: see the problems of ${names}, and check the network between them. If a node leads, ${name} cannot reach it`
  }
}
