// Runs the voter of a role on a node and its disk. When the disk fails, the voter is discarded, and
// a new one starts later.
// Spec: leaders.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { LeaderMessage } from '../../../protocol/leaders/leaders.ts'
import type { Vote } from '../../../protocol/leaders/vote-format.ts'
import { Voter } from '../../../protocol/leaders/voter.ts'
import type { ResettableTimer, Scope, StallDetector } from '../kit.ts'
import { VoteFiles } from './vote-files.ts'

const RETRY_MS = 5_000

/** What the voter needs of its role. */
export interface VotingRole {
  readonly name: string
  readonly leaseMs: number
  send(to: Uuid, message: LeaderMessage): void
  /** `isAble` or `term` has changed. */
  changed(): void
}

/** The voter of one role, until the scope of the role closes. */
export class VoterDriver {
  readonly #scope: Scope
  readonly #role: VotingRole
  readonly #retry: ResettableTimer
  readonly #saves: StallDetector
  #open: { readonly voter: Voter; readonly files: VoteFiles } | undefined
  /** The latest disk operation. It never rejects. */
  #writing: Promise<void>
  #hasFailed = false
  #savedLeaseMs = 0

  /** @param after resolves when the previous voter of the role no longer writes. */
  constructor(scope: Scope, role: VotingRole, after: Promise<void> | undefined) {
    this.#scope = scope
    this.#role = role
    const text = `the disk does not save the vote for ${role.name}, so this node does not vote: check the disk`
    this.#saves = scope.progress({ code: 'vote-stuck', subject: role.name, text })
    this.#retry = scope.timer(() => {
      this.#writing = this.#start()
    })
    this.#writing = Promise.resolve(after).then(() => this.#start())
    scope.own(() => {
      this.#open = undefined
      return this.#writing
    })
  }

  /** Whether the voter is running and can answer contenders. */
  get isAble(): boolean {
    return this.#open !== undefined
  }

  /** Whether the voter's first disk access is still pending. */
  get isStarting(): boolean {
    return this.#open === undefined && !this.#hasFailed
  }

  /** The highest term that it knows of. */
  get term(): number {
    return this.#open?.voter.term ?? 0
  }

  /**
   * The length of the lease saved before the restart, while the voter waits it out. Undefined
   * unless it exceeds the current `leaseMs`.
   */
  get awaitedLeaseMs(): number | undefined {
    const isWaiting = this.#scope.lyre.clock.uptime() < (this.#open?.voter.waitEndsAt ?? -NEVER)
    return isWaiting && this.#savedLeaseMs > this.#role.leaseMs ? this.#savedLeaseMs : undefined
  }

  /**
   * A contender with the same election configuration has sent a message.
   * @param term the highest that this node knows of.
   */
  handleMessage(from: Uuid, message: LeaderMessage, term: number): void {
    this.#open?.voter.handleTerm(term)
    this.#open?.voter.handleMessage(from, message, this.#scope.lyre.clock.uptime())
    this.#drain()
    if (this.term > term) this.#role.changed()
  }

  async #start(): Promise<void> {
    const { lyre } = this.#scope
    const { name, leaseMs } = this.#role
    if (this.#scope.isClosed) return
    try {
      const { files, vote, isLost } = await VoteFiles.read(lyre, name, leaseMs)
      await files.repair(vote)
      if (this.#scope.isClosed) return
      this.#savedLeaseMs = vote.leaseMs
      this.#open = { files, voter: new Voter(leaseMs, vote, lyre.clock.uptime()) }
      this.#scope.clear('vote-unsaved', 'disk')
      this.#role.changed()
      if (!isLost) return
      const text = `the saved votes of ${lyre.name} for ${name} were damaged, so a term may repeat: check its disk`
      this.#scope.emitWarning('vote-unsaved', text, { quietMs: 0 })
      this.#scope.lose('votes-damaged', 1, () => text, { subject: name, severity: 'warning' })
    } catch (error) {
      this.#fail(error)
    }
  }

  #drain(): void {
    for (let open = this.#open; open !== undefined; open = this.#open) {
      const effect = open.voter.pollEffect()
      if (effect === undefined) return
      if (effect.type === 'send') this.#role.send(effect.to, effect.message)
      else this.#writing = this.#save(open.files, effect.vote)
    }
  }

  async #save(files: VoteFiles, vote: Vote): Promise<void> {
    const { lyre } = this.#scope
    const { name, leaseMs } = this.#role
    const slowMs = Math.round(leaseMs / 2)
    const topic = 'slow'
    const cancel = this.#scope.after(slowMs, () => {
      const text = `the disk of ${lyre.name} needs more than ${slowMs} ms to save a vote, which delays each new leader of ${name}: check the disk`
      this.#scope.raise('vote-unsaved', text, { subject: name, topic, severity: 'warning' })
    })
    try {
      await this.#saves.watch(files.save(vote))
    } catch (error) {
      this.#fail(error)
    }
    cancel()
    this.#scope.settle('vote-unsaved', topic)
    this.#open?.voter.handleSaved()
    this.#drain()
  }

  #fail(error: unknown): void {
    if (this.#scope.isClosed) return
    this.#open = undefined
    this.#hasFailed = true
    this.#retry.within(RETRY_MS)
    this.#role.changed()
    const text = `${this.#scope.lyre.name} does not vote for ${this.#role.name} until it can save its votes: ${(error as Error).message}`
    this.#scope.raise('vote-unsaved', text, {
      subject: this.#role.name,
      topic: 'disk',
      quietMs: NEVER,
    })
  }
}
