// The base class for a node that runs for leader of a role, with voters or without.
// Spec: leaders.md.

import { NEVER } from '../base/time.ts'
import type { ElectionConstraints } from './election-constraints.ts'
import {
  type Claim,
  type ElectionConfig,
  type LeaderMessage,
  PAUSE_MAX_MS,
  RENEWALS,
} from './leaders.ts'
import type { Sender } from './members.ts'

/** A message for the voters, or for all nodes in the channel. Both include this node. */
export interface ContenderEffect {
  readonly to: 'voters' | 'all'
  readonly message: LeaderMessage
}

/**
 * The state machine of a contender. All times are on a clock that keeps running during system
 * sleep.
 */
export abstract class Contender {
  protected constraints: ElectionConstraints = { term: 0, isBarred: false, hasRival: false }
  protected readonly config: ElectionConfig
  protected readonly random: () => number
  protected readonly renewalMs: number
  /** The claim that has won. It stays after its lease has ended, until resign(). */
  protected won: Claim | undefined
  /** Undefined unless it leads. */
  protected leaseEndsAt: number | undefined
  /** When act() is due. */
  protected actAt = NEVER
  readonly #effects: ContenderEffect[] = []

  /** @param random returns a number from 0 to below 1. */
  constructor(config: ElectionConfig, random: () => number) {
    this.config = config
    this.random = random
    this.renewalMs = config.leaseMs / RENEWALS
  }

  /** The term that this contender holds, and when its lease ends, as of the last input. */
  get lease(): { readonly term: number; readonly endsAt: number } | undefined {
    const { won, leaseEndsAt: endsAt } = this
    return won === undefined || endsAt === undefined ? undefined : { term: won.term, endsAt }
  }

  /** Whether it has won a term since the last resign(). The lease may have ended. */
  get hasWon(): boolean {
    return this.won !== undefined
  }

  /** A node with the same election configuration has sent a message. */
  handleMessage(from: Sender, message: LeaderMessage, now: number): void {
    this.#expire(now)
    this.hear(from, message, now)
  }

  /** The members of the role may have changed. */
  handleConstraints(constraints: ElectionConstraints): void {
    this.constraints = constraints
    if (this.won !== undefined && this.mustGiveWay(this.won)) this.endLease()
  }

  /** Does what is due. */
  handleTimeout(now: number): void {
    this.#expire(now)
    if (now >= this.actAt) this.act(now)
  }

  /** The work has ended: gives up its claim, and contends again. */
  resign(now: number): void {
    this.begin(now)
    this.won = undefined
    this.leaseEndsAt = undefined
  }

  /** The next message to send, if any. */
  pollEffect(): ContenderEffect | undefined {
    return this.#effects.shift()
  }

  /** When to call handleTimeout(). */
  pollTimeout(): number {
    return Math.min(this.actAt, this.leaseEndsAt ?? NEVER)
  }

  /** Releases its claim, if it has one, and schedules its next attempt. */
  protected abstract begin(now: number): void
  protected abstract hear(from: Sender, message: LeaderMessage, now: number): void
  protected abstract act(now: number): void

  protected mustGiveWay(_claim: Claim): boolean {
    return this.constraints.hasRival
  }

  protected send(to: ContenderEffect['to'], message: LeaderMessage): void {
    this.#effects.push({ to, message })
  }

  protected pauseMs(): number {
    return this.random() * PAUSE_MAX_MS
  }

  /**
   * Ends the lease. The contender then stays idle until resign(), because its work may still run.
   */
  protected endLease(): void {
    this.leaseEndsAt = undefined
    this.actAt = NEVER
  }

  #expire(now: number): void {
    if (now >= (this.leaseEndsAt ?? NEVER)) this.endLease()
  }
}
