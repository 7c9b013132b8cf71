// Runs the voter of a role on a node and its disk. When the disk fails, the voter is discarded, and a new one starts later.
// Spec: leaders.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { LeaderMessage } from '../../../protocol/leaders/leaders.ts'
import { Voter } from '../../../protocol/leaders/voter.ts'
import type { Vote } from '../../../protocol/leaders/votes.ts'
import type { Lyre } from '../../node/lyre.ts'
import { VoteFiles } from './vote-files.ts'
import { warn } from './warnings.ts'

const RETRY_MS = 5_000

/** What the voter needs of its role. */
export interface VotingRole {
  readonly lyre: Lyre
  readonly name: string
  readonly leaseMs: number
  send(to: Uuid, message: LeaderMessage): void
  /** `isAble` has changed. */
  changed(): void
}

/** The voter of one role, until close(). */
export class Voting {
  readonly #role: VotingRole
  #open: { readonly voter: Voter; readonly files: VoteFiles } | undefined
  /** The last work of the disk. It never rejects. */
  #writing: Promise<void>
  #cancelRetry: (() => void) | undefined
  #hasWarned = false
  #isClosed = false

  /** @param after resolves when the previous voter of the role no longer writes. */
  constructor(role: VotingRole, after: Promise<void> | undefined) {
    this.#role = role
    this.#writing = Promise.resolve(after).then(() => this.#start())
  }

  /** Whether it answers contenders. */
  get isAble(): boolean {
    return this.#open !== undefined
  }

  /** Whether its disk has neither worked nor failed yet. */
  get isStarting(): boolean {
    return this.#open === undefined && this.#cancelRetry === undefined
  }

  /** A contender with the same charter has sent a message. */
  handleMessage(from: Uuid, message: LeaderMessage): void {
    this.#open?.voter.handleMessage(from, message, this.#role.lyre.clock.uptime())
    this.#drain()
  }

  /** Answers no more. Resolves when it no longer writes. */
  close(): Promise<void> {
    this.#isClosed = true
    this.#open = undefined
    this.#cancelRetry?.()
    return this.#writing
  }

  async #start(): Promise<void> {
    const { lyre, name, leaseMs } = this.#role
    if (this.#isClosed) return
    try {
      const { files, vote, isLost } = await VoteFiles.open(lyre, name, leaseMs)
      if (this.#isClosed) return
      this.#open = { files, voter: new Voter(leaseMs, vote, lyre.clock.uptime()) }
      this.#hasWarned = false
      this.#role.changed()
      if (!isLost) return
      const text = `the saved votes of ${lyre.name} for ${name} were damaged, so a term may repeat: check its disk`
      warn(lyre, 'vote-unsaved', text)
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
    try {
      await files.save(vote)
    } catch (error) {
      this.#fail(error)
    }
    this.#open?.voter.handleSaved()
    this.#drain()
  }

  #fail(error: unknown): void {
    const { lyre, name } = this.#role
    if (this.#isClosed) return
    this.#open = undefined
    this.#cancelRetry = lyre.clock.schedule(RETRY_MS, () => {
      this.#writing = this.#start()
    })
    this.#role.changed()
    if (this.#hasWarned) return
    this.#hasWarned = true
    const text = `${lyre.name} does not vote for ${name} until it can save its votes: ${(error as Error).message}`
    warn(lyre, 'vote-unsaved', text)
  }
}
