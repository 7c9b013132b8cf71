// The receiver of a leader's commands refuses those of earlier terms.
// Spec: leaders.md.

import { NEVER } from '../../../protocol/base/time.ts'
import { leaderAmong } from '../../../protocol/leaders/members.ts'
import { type Lyre, perNode, Scope, Turns, UsageError, warnOfUnknownOptions } from '../kit.ts'
import { checkRole } from './options.ts'
import { rosterOf } from './roster.ts'
import type { FenceOptions } from './types.ts'
import { VoteFiles } from './vote-files.ts'

/** The folder in the state folder. */
const FOLDER = 'fences'
/** A leader's first command may arrive before the value with its term. */
const CLAIM_MS = 2_000

const fencesOf = perNode(() => new Map<string, Fence>())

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
  options: FenceOptions = {},
): Promise<void> {
  checkRole(role)
  warnOfUnknownOptions(lyre, 'fence()', options, { ifUnsaved: true })
  const { ifUnsaved = 'throw' } = options
  if (ifUnsaved !== 'throw' && ifUnsaved !== 'warn') {
    throw new UsageError(`ifUnsaved is 'throw' or 'warn', not ${String(ifUnsaved)}`)
  }
  if (term === undefined || !Number.isSafeInteger(term) || term < 1) {
    throw new UsageError(`a term is an integer from 1, and needs voters; it is not ${String(term)}`)
  }
  const fences = fencesOf(lyre)
  const found = fences.get(role) ?? new Fence(lyre, role)
  fences.set(role, found)
  await found.pass(term, ifUnsaved === 'warn')
}

/** The fence of one role on one node. */
class Fence {
  readonly #lyre: Lyre
  readonly #scope: Scope
  readonly #role: string
  readonly #turns = new Turns()
  /** Undefined before the first term, and after an error of the disk. */
  #files: VoteFiles | undefined
  #highest = 0
  /** Below `#highest` while the disk fails. */
  #saved = 0

  constructor(lyre: Lyre, role: string) {
    this.#lyre = lyre
    this.#scope = Scope.overRestarts(lyre)
    this.#role = role
  }

  async pass(term: number, mayWarn: boolean): Promise<void> {
    await this.#turns
      .take(() => this.#open())
      .catch((error: unknown) => {
        if (!mayWarn || error instanceof UsageError) throw error
      })
    // Without this, a mistyped term would lock out all leaders for good.
    if (term > this.#highest && !(await this.#isClaimed(term)) && term > this.#highest) {
      throw new TermError(`no node leads ${this.#role} in term ${term}`)
    }
    await this.#turns.take(() => this.#raise(term, mayWarn))
    this.#checkStarted()
  }

  /** A stopped node has given up its state folder, and its program has switched off what the command would switch on. */
  #checkStarted(): void {
    // Until the goodbye, the last commands of a leader still pass.
    if (this.#lyre.state === 'started' || this.#lyre.diagnostics().state === 'started') return
    throw new UsageError(
      `no term of ${this.#role} passes, because the node has stopped or is not started`,
    )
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
      this.#scope.clear('vote-unsaved')
    } catch (error) {
      if (!mayWarn || error instanceof UsageError) throw error
      const text = `${this.#lyre.name} cannot save term ${term} of ${this.#role}, and forgets it at a restart: ${(error as Error).message}`
      this.#scope.raise('vote-unsaved', text, {
        subject: this.#role,
        topic: 'disk',
        quietMs: NEVER,
      })
    }
    this.#highest = Math.max(this.#highest, term)
    rosterOf(this.#lyre).publishFence(this.#role, this.#highest)
    if (term < this.#highest) {
      throw new TermError(
        `term ${term} of ${this.#role} is over, because term ${this.#highest} has begun`,
      )
    }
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
    const wait = Scope.overRestarts(this.#lyre)
    return new Promise((resolve) => {
      const look = () => {
        if (leaderAmong(roster.members(this.#role))?.leads !== term) return
        resolve(true)
        wait.close()
      }
      wait.own(() => resolve(false))
      wait.own(roster.watch(this.#role, look))
      wait.after(CLAIM_MS, () => wait.close())
      look()
    })
  }
}
