// The receiver of a leader's commands refuses those of earlier terms.
// Spec: leaders.md.

import { NEVER } from '../../../protocol/base/time.ts'
import { isInReach } from '../../../protocol/leaders/leaders.ts'
import { commonCharter, leaderAmong, vouchedTerm } from '../../../protocol/leaders/members.ts'
import {
  type Lyre,
  perNode,
  Scope,
  shown,
  TimeoutError,
  Turns,
  UsageError,
  warnOfUnknownOptions,
} from '../kit.ts'
import { checkRole } from './options.ts'
import { rosterOf } from './roster.ts'
import type { FenceOptions } from './types.ts'
import { VoteFiles } from './vote-files.ts'

/** The folder in the state folder. */
const FOLDER = 'fences'
/** The range of the wait for the leader of a new term. */
const CLAIM_MS = { min: 2_000, max: 30_000 } as const
/** A worn SD card needs seconds for one sync. */
const DISK_MS = 30_000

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
 * the node has no `state` or is not started; the errors of the disk, and TimeoutError if it hangs.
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
    const hint = term === undefined ? ': only a role with voters has terms' : ''
    throw new UsageError(`a term is an integer from 1, not ${shown(term, 'number')}${hint}`)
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
  /** Lower terms are refused. */
  #highest = 0
  /** The highest term that has passed, or is on a disk that works. */
  #accepted = 0
  /** Below `#highest` while the disk fails. */
  #saved = 0
  #isWriting = false
  /** Whether both files were damaged when they were last read. */
  #isLost = false

  constructor(lyre: Lyre, role: string) {
    this.#lyre = lyre
    this.#scope = Scope.overRestarts(lyre)
    this.#role = role
  }

  async pass(term: number, mayWarn: boolean): Promise<void> {
    await this.#turns
      .take(() => this.#save(0))
      .catch((error: unknown) => {
        if (!mayWarn || error instanceof UsageError) throw error
      })
    // Without this, a mistyped term would lock out all leaders for good.
    if (this.#isNew(term) && !(await this.#isClaimed(term)) && this.#isNew(term)) {
      this.#checkStarted()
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
    const { files, vote, isLost } = await VoteFiles.read(this.#lyre, this.#role, 0, FOLDER)
    this.#highest = Math.max(this.#highest, vote.claim.term)
    if (isLost && !this.#isLost) {
      const text = `the saved term of the fence of ${this.#role} on ${this.#lyre.name} was damaged, so a former leader may pass: check the disk`
      this.#scope.tell('vote-unsaved', text, { quietMs: 0 })
      this.#scope.lose('votes-damaged', 1, () => text, {
        subject: this.#role,
        topic: `fence ${this.#role}`,
        severity: 'warning',
      })
    }
    this.#isLost = isLost
    await files.repair(vote)
    this.#keep(files, vote.claim.term)
    return files
  }

  #keep(files: VoteFiles, savedTerm: number): void {
    this.#files = files
    this.#saved = savedTerm
    this.#accept(savedTerm)
  }

  #accept(term: number): void {
    this.#accepted = Math.max(this.#accepted, term)
    this.#highest = Math.max(this.#highest, term)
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
    this.#accept(term)
    rosterOf(this.#lyre).publishFence(this.#role, this.#highest)
    if (term < this.#highest) {
      throw new TermError(
        `term ${term} of ${this.#role} is over, because term ${this.#highest} has begun`,
      )
    }
  }

  /** Makes sure that the disk has at least this term. @throws TimeoutError if it hangs, and then at once until it has answered. */
  async #save(term: number): Promise<void> {
    this.#checkStarted()
    if (this.#files !== undefined && term <= this.#saved) return
    const text = `the disk has not answered the fence of ${this.#role} for ${DISK_MS / 1_000} s: check the disk`
    if (this.#isWriting) throw new TimeoutError(text)
    await new Promise<void>((resolve, reject) => {
      const cancel = this.#scope.after(DISK_MS, () => {
        this.#scope.note('vote-stuck', text, { subject: this.#role })
        reject(new TimeoutError(text))
      })
      this.#write(term).finally(cancel).then(resolve, reject)
    })
  }

  async #write(term: number): Promise<void> {
    this.#isWriting = true
    try {
      const files = await this.#open()
      if (term <= this.#saved) return
      this.#files = undefined
      await files.save({ claim: { id: 0, term }, leaseMs: 0 })
      this.#keep(files, term)
    } finally {
      this.#isWriting = false
      this.#scope.clear('vote-stuck')
    }
  }

  /** A term that was only read from a failing disk is new too, because later ones may have passed unsaved. */
  #isNew(term: number): boolean {
    return term >= this.#highest && term > this.#accepted
  }

  /**
   * Whether a node says that it leads in this term, and none leads in a later one, now or soon. A leader's first command may arrive
   * before the value with its term, so this waits for a lease from when it knows the role.
   */
  #isClaimed(term: number): Promise<boolean> {
    const roster = rosterOf(this.#lyre)
    const wait = Scope.overRestarts(this.#lyre)
    return new Promise((resolve) => {
      const end = wait.alarm(() => wait.close())
      const endWithin = (ms: number) => end.by(this.#lyre.clock.now() + ms)
      const look = () => {
        const members = roster.members(this.#role)
        if (members.length === 0) return
        const charter = commonCharter(members)
        const known = Math.max(this.#highest, vouchedTerm(charter, members))
        endWithin(Math.max(CLAIM_MS.min, charter.leaseMs))
        const leader = leaderAmong(members.filter(({ leads }) => isInReach(leads, known)))
        if (leader?.leads !== term) return
        resolve(true)
        wait.close()
      }
      wait.own(() => resolve(false))
      wait.own(roster.watch(this.#role, look))
      wait.on(this.#lyre, 'stop', () => wait.close())
      endWithin(CLAIM_MS.max)
      look()
    })
  }
}
