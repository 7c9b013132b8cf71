// The receiver of a leader's commands refuses those of earlier terms.
// Spec: leaders.md.

import { leaderAmong } from '../../../protocol/leaders/members.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../../node/lyre.ts'
import { checkRole } from './options.ts'
import { rosterOf } from './roster.ts'
import type { FenceOptions } from './types.ts'
import { VoteFiles } from './vote-files.ts'
import { warn } from './warnings.ts'

/** The folder in the state folder. */
const FOLDER = 'fences'
/** A leader's first command may arrive before the value with its term. */
const CLAIM_MS = 2_000

const fences = new WeakMap<Lyre, Map<string, Fence>>()

/** The reason why fence() has refused a term. */
export class TermError extends Error {
  override readonly name = 'TermError'
  readonly code = 'ERR_LYRE_TERM'
}

/**
 * Refuses the commands of a deposed leader. Await it in the receiver of a command, just before it acts. The highest term that has
 * passed is kept in the state folder, so the node needs the option `state`.
 * @param term the `term` that whileLeader() gave to the sender.
 * @throws TermError if a higher term has passed, or if the term is new and no node leads in it; UsageError if an argument is wrong, or
 * the node has no `state` or is not started; the errors of the disk.
 */
export async function fence(
  lyre: Lyre,
  role: string,
  term: number | undefined,
  { ifUnsaved = 'throw' }: FenceOptions = {},
): Promise<void> {
  checkRole(role)
  if (ifUnsaved !== 'throw' && ifUnsaved !== 'warn') {
    throw new UsageError(`ifUnsaved is 'throw' or 'warn', not ${String(ifUnsaved)}`)
  }
  if (term === undefined || !Number.isSafeInteger(term) || term < 1) {
    throw new UsageError(`a term is an integer from 1, and needs voters; it is not ${String(term)}`)
  }
  const roles = fences.get(lyre) ?? new Map<string, Fence>()
  const found = roles.get(role) ?? new Fence(lyre, role)
  fences.set(lyre, roles.set(role, found))
  await found.pass(term, ifUnsaved === 'warn')
}

/** The fence of one role on one node. */
class Fence {
  readonly #lyre: Lyre
  readonly #role: string
  /** Undefined before the first term, and after an error of the disk. */
  #files: VoteFiles | undefined
  #highest = 0
  /** Below `#highest` while the disk fails. */
  #saved = 0
  #hasWarned = false
  #last: Promise<unknown> = Promise.resolve()

  constructor(lyre: Lyre, role: string) {
    this.#lyre = lyre
    this.#role = role
  }

  async pass(term: number, mayWarn: boolean): Promise<void> {
    await this.#inTurn(() => this.#open()).catch((error: unknown) => {
      if (!mayWarn || error instanceof UsageError) throw error
    })
    // Without this, a mistyped term would lock out all leaders for good.
    if (term > this.#highest && !(await this.#isClaimed(term)) && term > this.#highest) {
      throw new TermError(`no node leads ${this.#role} in term ${term}`)
    }
    await this.#inTurn(() => this.#raise(term, mayWarn))
    this.#checkStarted()
  }

  /** A stopped node has given up its state folder, and its program has switched off what the command would switch on. */
  #checkStarted(): void {
    if (this.#lyre.endpoint !== undefined) return
    throw new UsageError(
      `no term of ${this.#role} passes, because the node has stopped or is not started`,
    )
  }

  #inTurn<Result>(act: () => Promise<Result>): Promise<Result> {
    const done = this.#last.then(act)
    this.#last = done.catch(() => {
      // The caller gets the error.
    })
    return done
  }

  async #open(): Promise<VoteFiles> {
    this.#checkStarted()
    if (this.#files !== undefined) return this.#files
    const { files, vote } = await VoteFiles.open(this.#lyre, this.#role, 0, FOLDER)
    this.#saved = vote.claim.term
    this.#highest = Math.max(this.#highest, this.#saved)
    this.#files = files
    return files
  }

  async #raise(term: number, mayWarn: boolean): Promise<void> {
    try {
      await this.#save(Math.max(term, this.#highest))
      this.#hasWarned = false
    } catch (error) {
      if (!mayWarn || error instanceof UsageError) throw error
      const text = `${this.#lyre.name} cannot save term ${term} of ${this.#role}, and forgets it at a restart: ${(error as Error).message}`
      if (!this.#hasWarned) warn(this.#lyre, 'vote-unsaved', text)
      this.#hasWarned = true
    }
    if (term < this.#highest) {
      throw new TermError(
        `term ${term} of ${this.#role} is over, because term ${this.#highest} has begun. If the voters have lost their state, delete ${FOLDER} in the state folder of ${this.#lyre.name} and restart it`,
      )
    }
    this.#highest = term
  }

  async #save(term: number): Promise<void> {
    const files = await this.#open()
    if (term <= this.#saved) return
    this.#files = undefined
    await files.save({ claim: { id: 0, term }, leaseMs: 0 })
    this.#files = files
    this.#saved = term
  }

  /** Whether a node says that it leads in this term, and none names a later one, now or soon. */
  #isClaimed(term: number): Promise<boolean> {
    const roster = rosterOf(this.#lyre)
    return new Promise((resolve) => {
      const end = (isClaimed: boolean) => {
        cancel()
        unwatch()
        resolve(isClaimed)
      }
      const look = () => {
        if (leaderAmong(roster.members(this.#role))?.leads === term) end(true)
      }
      const cancel = this.#lyre.clock.schedule(CLAIM_MS, () => end(false))
      const unwatch = roster.watch(this.#role, look)
      look()
    })
  }
}
