// Fencing tokens: lets the receiver of a leader's commands refuse those from earlier terms.
// Spec: leaders.md.

import { NEVER } from '../../../protocol/base/time.ts'
import { isInReach } from '../../../protocol/leaders/leaders.ts'
import { commonConfig, leaderAmong, vouchedTerm } from '../../../protocol/leaders/members.ts'
import {
  type Closable,
  checkNode,
  checkObject,
  closable,
  type Lyre,
  LyreError,
  perNode,
  refuseUnknownOptions,
  Scope,
  shown,
  UsageError,
} from '../kit.ts'
import { FenceStore } from './fence-store.ts'
import { memberTableOf } from './member-table.ts'
import { checkRole } from './options.ts'
import type { FenceOptions } from './types.ts'

/** The bounds on how long fence() waits for some node to claim a new term. */
const CLAIM_MS = { min: 2_000, max: 30_000 } as const

const fencesOf = perNode(() => new Map<string, Fence>())

/** The reason why fence() has refused a term. */
export class TermError extends LyreError {
  override readonly name = 'TermError'
  readonly code = 'ERR_LYRE_TERM'
}

/**
 * Refuses the commands of a deposed leader. Await it in the receiver of a command, just before it
 * acts. The highest term that has passed is kept in the state folder, so the node needs the option
 * `state`.
 * @param term the `term` that whileLeader() gave to the sender.
 * @throws TermError if a higher term has passed, or if the term is new and no node leads in it;
 *   UsageError if an argument is wrong, or the node has no `state` or is not started; the errors of
 *   the disk, and TimeoutError if it hangs.
 */
export async function fence(
  lyre: Lyre,
  role: string,
  term: number | undefined,
  options: FenceOptions = {},
): Promise<void> {
  checkNode(lyre, 'fence()')
  checkObject('options', options)
  checkRole(role)
  refuseUnknownOptions('fence()', options, { ifUnsaved: true })
  const { ifUnsaved = 'throw' } = options
  if (ifUnsaved !== 'throw' && ifUnsaved !== 'warn') {
    throw new UsageError(`ifUnsaved is 'throw' or 'warn', not ${String(ifUnsaved)}`)
  }
  if (term === undefined || !Number.isSafeInteger(term) || term < 1) {
    const hint = term === undefined ? ': only a role with voters has terms' : ''
    throw new UsageError(`a term is an integer from 1, not ${shown(term, 'number')}${hint}`)
  }
  await fenceOf(lyre, role).pass(term, ifUnsaved === 'warn')
}

/**
 * Publishes the saved term of a fence at each start of the node, so that voters that have lost
 * their terms learn it before they elect a leader. Without this call, the first fence() publishes
 * it, and may refuse that leader's command. After close(), later starts publish nothing, unless
 * fence() was called.
 * @throws UsageError if the role is wrong, or the node has no `state`.
 */
export function openFence(lyre: Lyre, role: string): Closable {
  checkNode(lyre, 'openFence()')
  checkRole(role)
  const found = fenceOf(lyre, role)
  found.open()
  return closable(found.openAtEachStart())
}

function fenceOf(lyre: Lyre, role: string): Fence {
  if (lyre.stableId === undefined) {
    throw new UsageError('a fence needs a state folder: set the option state (--state)')
  }
  const fences = fencesOf(lyre)
  const found = fences.get(role) ?? new Fence(lyre, role)
  fences.set(role, found)
  return found
}

/** The fence of one role on one node. */
class Fence {
  readonly #lyre: Lyre
  readonly #scope: Scope
  readonly #role: string
  #store: FenceStore | undefined
  /** The highest known term. Commands from lower terms are refused. */
  #highest = 0
  /** The highest term that fence() has let through, or that was saved successfully. */
  #accepted = 0
  /** Whether the last read found only damaged files. */
  #isLost = false
  /** Whether fence() was called. */
  #isUsed = false

  constructor(lyre: Lyre, role: string) {
    this.#lyre = lyre
    this.#scope = Scope.overRestarts(lyre)
    this.#role = role
  }

  /**
   * Calls open() at each start of the node.
   * @returns a function that stops doing so.
   */
  openAtEachStart(): () => void {
    return this.#scope.on(this.#lyre, 'start', () => this.open())
  }

  /** Reads and publishes the saved term, if the node runs. */
  open(): void {
    if (!this.#isRunning()) return
    const store = this.#currentStore()
    store.save(this.#highest).catch((error: Error) => this.#warn(error))
  }

  async pass(term: number, mayWarn: boolean): Promise<void> {
    if (!this.#isUsed) this.openAtEachStart()
    this.#isUsed = true
    this.#checkStarted()
    const store = this.#currentStore()
    if (!store.isRead) await this.#save(store, 0, mayWarn)
    // Refuse a new term that no node claims. Otherwise a mistyped term would lock out all leaders
    // for good.
    if (this.#isNew(term) && !(await this.#isClaimed(term)) && this.#isNew(term)) {
      this.#checkStarted(store)
      throw new TermError(`no node leads ${this.#role} in term ${term}`)
    }
    const failure = await this.#save(store, Math.max(term, this.#highest), mayWarn)
    this.#accept(term)
    if (failure !== undefined) this.#warn(failure)
    if (term < this.#highest) {
      throw new TermError(
        `term ${term} of ${this.#role} is over, because term ${this.#highest} has begun`,
      )
    }
  }

  /**
   * Saves a term. With `mayWarn`, it does not wait for a disk that has already failed, and returns
   * the error instead of throwing it.
   */
  async #save(store: FenceStore, term: number, mayWarn: boolean): Promise<Error | undefined> {
    this.#checkStarted(store)
    store.want(term)
    const known = mayWarn ? store.failure : undefined
    const failure =
      known ??
      (await store.save(term).then(
        () => undefined,
        (error: Error) => error,
      ))
    this.#checkStarted(store)
    if (failure !== undefined && !mayWarn) throw failure
    return failure
  }

  /**
   * A stopping node counts as running until it leaves the network, so that a leader's last commands
   * still pass.
   */
  #isRunning(): boolean {
    return this.#lyre.state === 'started' || this.#lyre.diagnostics().state === 'started'
  }

  /**
   * Refuses commands after the stop: the node has released its state folder, and a late command
   * could undo the program's shutdown.
   */
  #checkStarted(store?: FenceStore): void {
    if (this.#isRunning() && !store?.isClosed) return
    throw new UsageError(
      `no term of ${this.#role} passes, because the node has stopped or is not started`,
    )
  }

  #currentStore(): FenceStore {
    if (this.#store?.isClosed === false) return this.#store
    const fence = {
      role: this.#role,
      read: (term: number, isLost: boolean) => this.#handleRead(term, isLost),
      saved: (term: number) => {
        this.#accept(term)
        if (term >= this.#highest) this.#scope.clear('vote-unsaved')
      },
    }
    this.#store = new FenceStore(this.#lyre, fence, this.#store)
    return this.#store
  }

  #handleRead(term: number, isLost: boolean): void {
    this.#refuseBelow(term)
    if (isLost && !this.#isLost) {
      const text = `the saved term of the fence of ${this.#role} on ${this.#lyre.name} was damaged, so a former leader may pass: check the disk`
      this.#scope.emitWarning('vote-unsaved', text, { quietMs: 0 })
      this.#scope.lose('votes-damaged', 1, () => text, {
        subject: this.#role,
        topic: `fence ${this.#role}`,
        severity: 'warning',
      })
    }
    this.#isLost = isLost
  }

  #accept(term: number): void {
    this.#accepted = Math.max(this.#accepted, term)
    this.#refuseBelow(term)
  }

  #refuseBelow(term: number): void {
    this.#highest = Math.max(this.#highest, term)
    memberTableOf(this.#lyre).publishFence(this.#role, this.#highest)
  }

  #warn({ message }: Error): void {
    const term = this.#highest === 0 ? 'the term' : `term ${this.#highest}`
    const text = `${this.#lyre.name} cannot save ${term} of ${this.#role}, and forgets it at a restart: ${message}`
    this.#scope.raise('vote-unsaved', text, { subject: this.#role, topic: 'disk', quietMs: NEVER })
  }

  /**
   * Whether a term still has to be verified. That includes a term read from a failing disk, because
   * later terms may have gone unsaved.
   */
  #isNew(term: number): boolean {
    return term >= this.#highest && term > this.#accepted
  }

  /**
   * Whether a node claims to lead in this term, and none in a later one. A leader's first command
   * may arrive before the value with its term, so this waits up to one lease after the first member
   * is known.
   */
  #isClaimed(term: number): Promise<boolean> {
    const memberTable = memberTableOf(this.#lyre)
    const wait = Scope.overRestarts(this.#lyre)
    return new Promise((resolve) => {
      const end = wait.timer(() => wait.close())
      const endWithin = (ms: number) => end.by(this.#lyre.clock.now() + ms)
      const check = () => {
        const members = memberTable.members(this.#role)
        if (members.length === 0) return
        const config = commonConfig(members)
        const known = Math.max(this.#highest, vouchedTerm(config, members))
        endWithin(Math.max(CLAIM_MS.min, config.leaseMs))
        const leader = leaderAmong(members.filter(({ leads }) => isInReach(leads, known)))
        if (leader?.leads !== term) return
        resolve(true)
        wait.close()
      }
      wait.own(() => resolve(false))
      wait.own(memberTable.watch(this.#role, check))
      wait.on(this.#lyre, 'stop', () => wait.close())
      endWithin(CLAIM_MS.max)
      check()
    })
  }
}
