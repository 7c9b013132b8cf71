// The part of a started node in one role: its channel, its voter, its standing and its metrics. The calls of whileLeader() and
// vote() for a role share it.
// Spec: leaders.md.

import { NO_BYTES, type Uuid } from '../../../protocol/base/bytes.ts'
import { WireError } from '../../../protocol/base/errors.ts'
import type { ContenderEffect, Sender } from '../../../protocol/leaders/contender.ts'
import {
  type Charter,
  decodeLeaderMessage,
  encodeLeaderMessage,
  isSameCharter,
  type LeaderMessage,
  ROLE_PREFIX,
} from '../../../protocol/leaders/leaders.ts'
import { type Census, takeCensus } from '../../../protocol/leaders/members.ts'
import { onAbort } from '../../base/signals.ts'
import type { Channel, ChannelMessage } from '../../channels/channel.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import type { MetricSource } from '../../observation/library-metrics.ts'
import { type Roster, rosterOf } from './roster.ts'
import { Voting } from './voting.ts'
import { RoleWarnings } from './warnings.ts'

const CHECK_MS = 3_000

/** What a role needs of its call of whileLeader(). */
export interface RoleContender {
  /** The term that it holds, or 0. */
  readonly leads: number
  readonly termCount: number
  handleMessage(from: Sender, message: LeaderMessage): void
}

/** By name. A closed role stays until its voter no longer writes. */
const rolesOf = new WeakMap<Lyre, Map<string, Role>>()

/** One role of one node. */
export class Role {
  readonly lyre: Lyre
  readonly name: string
  readonly charter: Charter
  readonly #roster: Roster
  readonly #channel: Channel
  readonly #voting: Voting | undefined
  readonly #warnings: RoleWarnings
  readonly #ends: (() => void)[]
  #census: Census
  #contender: RoleContender | undefined
  #userCount = 0
  /** Ends the use that linger() has added. */
  #stopLingering: (() => Promise<void>) | undefined
  #cancelCheck: () => void
  /** Set by the closing. Resolves when the voter no longer writes. */
  #closed: Promise<void> | undefined

  /**
   * Opens a role, or shares it if it is open. Call leave() at the end.
   * @throws UsageError if it is open with another charter, or if the node has too many groups or values.
   */
  static enter(lyre: Lyre, name: string, charter: Charter): Role {
    const roles = rolesOf.get(lyre) ?? new Map<string, Role>()
    rolesOf.set(lyre, roles)
    let role = roles.get(name)
    if (role !== undefined && !isSameCharter(role.charter, charter)) void role.#stopLingering?.()
    const closed = role === undefined ? undefined : role.#closed
    if (role === undefined || closed !== undefined) {
      role = new Role(lyre, name, charter, closed)
      roles.set(name, role)
    } else if (!isSameCharter(role.charter, charter)) {
      throw new UsageError(`this node already has other voters or another leaseMs for ${name}`)
    }
    role.#userCount++
    return role
  }

  private constructor(lyre: Lyre, name: string, charter: Charter, after?: Promise<void>) {
    this.lyre = lyre
    this.name = name
    this.charter = charter
    this.#roster = rosterOf(lyre)
    this.#channel = lyre.channel(ROLE_PREFIX + name)
    try {
      this.publish()
    } catch (error) {
      this.#channel.close()
      throw error
    }
    this.#census = this.#count()
    this.#warnings = new RoleWarnings(lyre, name, charter)
    if (charter.voters.includes(lyre.name)) {
      const send = (to: Uuid, message: LeaderMessage) => this.#send(to, message)
      const changed = () => this.publish()
      this.#voting = new Voting({ lyre, name, leaseMs: charter.leaseMs, send, changed }, after)
    }
    this.#channel.on('message', (event) => this.#read(event))
    const close = () => void this.#close()
    lyre.on('stop', close)
    this.#cancelCheck = lyre.clock.schedule(CHECK_MS, () => this.#check())
    this.#ends = [
      () => lyre.off('stop', close),
      lyre.addMetrics(() => this.#samples()),
      this.#roster.watch(name, () => {
        this.#census = this.#count()
      }),
    ]
  }

  /** Whether a node with another charter leads. */
  get hasForeignLeader(): boolean {
    return this.#census.strangers.some(({ leads }) => leads > 0)
  }

  /** Passes the messages of the role to a contender. @returns a function that ends this. @throws UsageError if it has one. */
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
    if (this.#closed !== undefined) return
    const frame = encodeLeaderMessage(this.charter, message)
    if (to === 'all') this.#channel.shout(frame)
    else {
      for (const peer of this.#channel.peers()) {
        if (this.charter.voters.includes(peer.name)) this.#channel.send(peer, frame)
      }
    }
    this.#deliver(this.lyre, message)
  }

  /** Tells peers what this node is in the role. */
  publish(): void {
    if (this.#closed !== undefined) return
    const votes = this.#voting?.isAble === true
    const contends = this.#contender !== undefined
    const leads = this.#contender?.leads ?? 0
    this.#roster.publish(this.name, { ...this.charter, votes, contends, leads })
  }

  /** A voter goes on voting after its own work, because the others may need it: until `signal` is aborted or the node stops. */
  linger(signal: AbortSignal | undefined): void {
    if (this.#voting === undefined || this.#closed !== undefined || signal?.aborted) return
    void this.#stopLingering?.()
    const stop = () => {
      this.#stopLingering = undefined
      for (const end of ends) end()
      return this.leave()
    }
    const ends = [onAbort(signal, () => void stop()), this.lyre.beforeStop(stop)]
    this.#stopLingering = stop
    this.#userCount++
  }

  /** Ends one use. After the last one, it resolves when the voter no longer writes. */
  async leave(): Promise<void> {
    if (--this.#userCount === 0) await this.#close()
  }

  #close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed
    const roles = rolesOf.get(this.lyre)
    this.#closed = Promise.resolve(this.#voting?.close()).then(() => {
      if (roles?.get(this.name) === this) roles.delete(this.name)
    })
    void this.#stopLingering?.()
    this.#cancelCheck()
    for (const end of this.#ends) end()
    this.#channel.close()
    this.#roster.publish(this.name, undefined)
    return this.#closed
  }

  #send(to: Uuid, message: LeaderMessage): void {
    if (to === this.lyre.uuid) this.#deliver(this.lyre, message)
    else this.#channel.send(to, encodeLeaderMessage(this.charter, message))
  }

  #read({ peer, content }: ChannelMessage): void {
    try {
      const { charter, message } = decodeLeaderMessage(content[0] ?? NO_BYTES)
      // Without voters, giving way is always better than having two leaders.
      const isVoterless = charter.voters.length === 0 && this.charter.voters.length === 0
      if (isVoterless || isSameCharter(charter, this.charter)) this.#deliver(peer, message)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
    }
  }

  #deliver(from: Sender, message: LeaderMessage): void {
    const { doubled } = this.#census
    const isAnswer = ['state', 'grant', 'refuse'].includes(message.type)
    if (!doubled.includes(this.lyre.name) || message.type === 'release') {
      this.#voting?.handleMessage(from.uuid, message)
    }
    if (!(isAnswer && doubled.includes(from.name))) this.#contender?.handleMessage(from, message)
  }

  #count(): Census {
    return takeCensus(this.charter, this.#roster.members(this.name))
  }

  #check(): void {
    this.#cancelCheck = this.lyre.clock.schedule(CHECK_MS, () => this.#check())
    this.#warnings.check(this.#census, this.#voting?.isStarting === true)
  }

  #samples(): ReturnType<MetricSource> {
    const labels = { role: this.name }
    const { leads = 0, termCount = 0 } = this.#contender ?? {}
    const missing = this.#census.missing.length + this.#census.doubled.length
    return {
      lyre_leading: [{ labels, value: leads > 0 ? 1 : 0 }],
      lyre_leader_terms_total: [{ labels, value: termCount }],
      lyre_leader_voters: [
        { labels: { ...labels, state: 'here' }, value: this.charter.voters.length - missing },
        { labels: { ...labels, state: 'missing' }, value: missing },
      ],
    }
  }
}
