// A started node's participation in one role: its channel, voter, published status and metrics. All
// whileLeader() and vote() calls for the role share it.
// Spec: leaders.md.

import { NO_BYTES, type Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { ContenderEffect } from '../../../protocol/leaders/contender.ts'
import {
  ConstraintTracker,
  canShareRole,
  type ElectionConstraints,
} from '../../../protocol/leaders/election-constraints.ts'
import {
  decodeLeaderMessage,
  type ElectionConfig,
  encodeLeaderMessage,
  isInReach,
  isSameConfig,
  type LeaderMessage,
  ROLE_PREFIX,
} from '../../../protocol/leaders/leaders.ts'
import type { Sender } from '../../../protocol/leaders/members.ts'
import { type Census, takeCensus } from '../../../protocol/leaders/members.ts'
import {
  type Channel,
  type ChannelMessage,
  type MetricSource,
  perNode,
  Rights,
  Scope,
  UsageError,
} from '../kit.ts'
import { Eligibility } from './eligibility.ts'
import { type MemberTable, memberTableOf } from './member-table.ts'
import { NoLeaderDetector } from './no-leader-detector.ts'
import { VoterDriver } from './voter-driver.ts'
import { RoleWarnings } from './warnings.ts'

const CHECK_MS = 3_000

/** What a role needs of its call of whileLeader(). */
export interface RoleContender {
  /** The term in which this node leads, or 0. */
  readonly leads: number
  readonly termCount: number
  /** Whether the work of a lost term still runs. */
  readonly isOverdue: boolean
  handleMessage(from: Sender, message: LeaderMessage): void
  /** `constraints` may have changed. */
  handleConstraints(): void
}

/**
 * A node's roles by name. A closed role stays in the map until its voter has finished writing to
 * disk.
 */
const rolesOf = perNode(() => new Map<string, Role>())

/** One role of one node. */
export class Role {
  readonly name: string
  readonly config: ElectionConfig
  /** Closes when the last whileLeader() or vote() call leaves the role. */
  readonly #scope: Scope
  readonly #memberTable: MemberTable
  readonly #channel: Channel
  readonly #eligibility: Eligibility
  /** Resolves when the previous voter of the role no longer writes. */
  readonly #after: Promise<void> | undefined
  readonly #constraintTracker: ConstraintTracker
  readonly #noLeaderDetector: NoLeaderDetector
  /**
   * This node's voter. Kept even if the node loses the right to vote, so that its last promise to a
   * leader still holds.
   */
  #voterDriver: VoterDriver | undefined
  #census: Census
  /** The term in its published status. */
  #publishedTerm = 0
  #contender: RoleContender | undefined
  #userCount = 0
  /** The scope with which linger() keeps the role open. */
  #lingering: Scope | undefined

  /**
   * Opens a role, or shares it if it is open, until the scope of the user closes.
   * @throws UsageError if it is open with another election configuration, or if the node has too
   *   many groups or values.
   */
  static enter(user: Scope, name: string, config: ElectionConfig): Role {
    const roles = rolesOf(user.lyre)
    let role = roles.get(name)
    if (role !== undefined && !isSameConfig(role.config, config)) role.#lingering?.close()
    if (role === undefined || role.#scope.isClosed) {
      const after = role === undefined ? undefined : role.#scope.undone()
      role = Scope.overRestarts(user.lyre).setUp((scope) => new Role(scope, name, config, after))
      roles.set(name, role)
    } else if (!isSameConfig(role.config, config)) {
      throw new UsageError(`this node already has other voters or another leaseMs for ${name}`)
    }
    role.#addUser(user)
    return role
  }

  private constructor(scope: Scope, name: string, config: ElectionConfig, after?: Promise<void>) {
    const { lyre } = scope
    this.name = name
    this.config = config
    this.#scope = scope
    this.#memberTable = memberTableOf(lyre)
    this.#eligibility = new Eligibility(scope, name, config)
    this.#after = after
    this.#constraintTracker = new ConstraintTracker(config)
    this.#noLeaderDetector = new NoLeaderDetector(scope, name, config)

    scope.own(() => this.#memberTable.publish(name, undefined))
    this.#channel = scope.channel(ROLE_PREFIX + name)
    this.publish()
    this.#census = this.#count()
    this.#followList()
    this.#channel.on('message', (event) => this.#read(event))

    const warnings = new RoleWarnings(scope, name, config)
    const check = scope.timer(() => {
      check.within(CHECK_MS)
      this.#eligibility.check()
      const { constraints } = this
      const ignored = this.#memberTable
        .terms(name)
        .find(({ term }) => !isInReach(term, constraints.term))
      warnings.check(this.#census, this.#voterDriver?.isStarting === true, ignored)
      this.#noLeaderDetector.check(CHECK_MS, {
        constraints,
        ignored,
        isOverdue: this.#contender?.isOverdue === true,
        awaitedLeaseMs: this.#voterDriver?.awaitedLeaseMs,
      })
    })
    check.within(CHECK_MS)

    scope.addMetrics(() => this.#samples())

    const recount = () => {
      this.#census = this.#count()
      if (this.constraints.term > this.#publishedTerm) this.publish()
      else this.#contender?.handleConstraints()
    }
    scope.own(this.#memberTable.watch(name, recount))
    scope.own(
      Rights.of(lyre).watch(() => {
        this.#followList()
        this.publish()
      }),
    )
  }

  /** The current constraints on this node's contender. */
  get constraints(): ElectionConstraints {
    const constraints = this.#constraintTracker.constraintsAt(this.#scope.lyre.clock.uptime())
    // Treat a missing right to lead like a rival leader: it ends the lease and bars new terms.
    return this.#eligibility.mayLead
      ? constraints
      : { ...constraints, isBarred: true, hasRival: true }
  }

  /**
   * Routes the role's messages to a contender.
   * @returns a function that detaches it.
   * @throws UsageError if one is already attached.
   */
  attach(contender: RoleContender): () => void {
    if (this.#contender !== undefined) {
      throw new UsageError(`this node already contends for ${this.name}`)
    }
    this.#contender = contender
    this.publish()
    return () => {
      this.#contender = undefined
      this.publish()
    }
  }

  /** Sends a message of the contender. */
  post({ to, message }: ContenderEffect): void {
    if (this.#scope.isClosed) return
    const frame = encodeLeaderMessage(this.config, message)
    if (to === 'all') this.#channel.shout(frame)
    else {
      for (const peer of this.#channel.peers()) {
        if (this.config.voters.includes(peer.name)) this.#channel.send(peer, frame)
      }
    }
    this.#deliver(this.#scope.lyre, message)
  }

  /** Publishes this node's status in the role as a live value. */
  publish(): void {
    if (this.#scope.isClosed) return
    const votes = this.#voterDriver?.isAble === true && this.#eligibility.mayVote
    const contends = this.#contender !== undefined
    const leads = this.#contender?.leads ?? 0
    this.#constraintTracker.handleOwnTerm(this.#voterDriver?.term ?? 0)
    const { term } = this.constraints
    this.#publishedTerm = term
    this.#memberTable.publish(this.name, { ...this.config, votes, contends, leads, term })
  }

  /**
   * Keeps this node voting after its own work has ended, until `signal` is aborted or the node
   * stops. Other nodes may need its vote.
   */
  linger(signal: AbortSignal | undefined): void {
    if (this.#voterDriver === undefined || this.#scope.lyre.state !== 'started') return
    this.#lingering?.close()
    this.#lingering = new Scope(this.#scope.lyre, signal)
    this.#addUser(this.#lingering)
  }

  #followList(): void {
    const { name, config } = this
    this.#eligibility.check()
    if (this.#voterDriver !== undefined || !this.#eligibility.mayVote) return
    const send = (to: Uuid, message: LeaderMessage): void => this.#send(to, message)
    const role = { name, leaseMs: config.leaseMs, send, changed: () => this.publish() }
    this.#voterDriver = new VoterDriver(this.#scope, role, this.#after)
  }

  #addUser(user: Scope): void {
    this.#userCount++
    user.own(async () => {
      if (--this.#userCount > 0) return
      this.#scope.close()
      await this.#scope.undone()
      const roles = rolesOf(user.lyre)
      if (roles.get(this.name) === this) roles.delete(this.name)
    })
  }

  #send(to: Uuid, message: LeaderMessage): void {
    if (to === this.#scope.lyre.uuid) this.#deliver(this.#scope.lyre, message)
    else this.#channel.send(to, encodeLeaderMessage(this.config, message))
  }

  #read({ peer, content }: ChannelMessage): void {
    if (Rights.of(this.#scope.lyre).refusal(peer, 'lead', this.name) !== undefined) return
    try {
      const { config, message } = decodeLeaderMessage(content[0] ?? NO_BYTES)
      if (canShareRole(config, this.config)) this.#deliver(peer, message)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
    }
  }

  #deliver(from: Sender, message: LeaderMessage): void {
    const { doubled } = this.#census
    const isAnswer = ['state', 'grant', 'refuse'].includes(message.type)
    const { term, isBarred } = this.constraints
    // Do not vote while elections are barred here: a new contender may not yet have met the nodes
    // whose election configuration differs.
    const isPremature = isBarred && (message.type === 'probe' || message.type === 'ask')
    const mayAnswer = this.#eligibility.mayVote && !doubled.includes(this.#scope.lyre.name)
    if ((mayAnswer && !isPremature) || message.type === 'release') {
      this.#voterDriver?.handleMessage(from.uuid, message, term)
    }
    if (!(isAnswer && doubled.includes(from.name))) this.#contender?.handleMessage(from, message)
  }

  #count(): Census {
    const members = this.#memberTable.members(this.name)
    this.#constraintTracker.handleMembers(members, this.#scope.lyre.clock.uptime())
    for (const { term } of this.#memberTable.terms(this.name))
      this.#constraintTracker.handleTerm(term)
    const census = takeCensus(this.config, members)
    this.#noLeaderDetector.handleMembers(members, census)
    return census
  }

  #samples(): ReturnType<MetricSource> {
    const labels = { role: this.name }
    const { leads = 0, termCount = 0 } = this.#contender ?? {}
    const missing = this.#census.missing.length + this.#census.doubled.length
    return {
      lyre_leading: [{ labels, value: leads > 0 ? 1 : 0 }],
      lyre_leader_terms_total: [{ labels, value: termCount }],
      lyre_leader_voters: [
        { labels: { ...labels, state: 'here' }, value: this.config.voters.length - missing },
        { labels: { ...labels, state: 'missing' }, value: missing },
      ],
    }
  }
}
