// Runs the contender of a role, and the work of the program in each term that it wins.
// Spec: leaders.md.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Contender } from '../../../protocol/leaders/contender.ts'
import { LEASE_SHARE, type LeaderMessage } from '../../../protocol/leaders/leaders.ts'
import { MajorityContender } from '../../../protocol/leaders/majority-contender.ts'
import type { Sender } from '../../../protocol/leaders/members.ts'
import { VoterlessContender } from '../../../protocol/leaders/voterless-contender.ts'
import type { RunningWork } from '../kit.ts'
import {
  type NodeClock,
  noteHandlerFailure,
  onAbort,
  perNode,
  type ResettableTimer,
  type Scope,
  workContextOf,
} from '../kit.ts'
import type { Role, RoleContender } from './role.ts'
import type { Leadership, Lease } from './types.ts'

/** The work of a leader. */
export type Work<Result> = (leadership: Leadership) => Result | PromiseLike<Result>

/** A term, from its beginning until its work has ended. */
interface ActiveTerm {
  readonly term: number
  readonly ending: AbortController
  readonly listeners: Set<(lease: Lease) => void>
  endsAt: number
  /** The last time at which this process was seen running while it held the lease. */
  activeAt: number
  isLost: boolean
  hasReadSignal: boolean
  hasCalledStop: boolean
  /** Ends the wait of a stop for the work. */
  releaseStop?: () => void
}

/**
 * For each role whose work is still running after its node stopped: the callbacks that wait for
 * that work to end.
 */
const overdueOf = perNode(() => new Map<string, Set<() => void>>())

/** One call of whileLeader(). */
export class Campaign implements RoleContender {
  termCount = 0
  readonly #scope: Scope
  readonly #role: Role
  readonly #clock: NodeClock
  readonly #machine: Contender
  readonly #timer: ResettableTimer
  /** Reports work that outlasts a lost term. */
  readonly #overdueTimer: ResettableTimer
  #activeTerm: ActiveTerm | undefined
  /** Ends the wait for a term. */
  #wake: (() => void) | undefined
  /** The value of `leads` that was last published to peers. */
  #published = 0
  #isDraining = false

  /**
   * @param scope the scope of the whileLeader() call. Work that is still running after it closes is
   *   no longer the leader.
   */
  constructor(scope: Scope, role: Role) {
    const { lyre } = scope
    const { config } = role
    const random = () => lyre.random()
    const now = lyre.clock.uptime()
    this.#scope = scope
    this.#role = role
    this.#clock = lyre.clock
    this.#timer = scope.timer(() => this.#handleTimeout(), 'uptime')
    this.#overdueTimer = scope.timer(() => {
      const text = `the work of ${role.name} still runs although its term is lost, and this node contends only after it: end the work when its signal is aborted`
      scope.raise('work-failed', text, { subject: role.name, topic: 'overdue' })
    })
    this.#machine =
      config.voters.length === 0
        ? new VoterlessContender(config, random, now, lyre.uuid)
        : new MajorityContender(config, random, now)
  }

  /** The term in which this node leads, or 0. */
  get leads(): number {
    return this.#machine.lease?.term ?? 0
  }

  /** Whether the work of a lost term still runs. */
  get isOverdue(): boolean {
    return this.#activeTerm?.isLost === true
  }

  /** A node with the same election configuration has sent a message. */
  handleMessage(from: Sender, message: LeaderMessage): void {
    if (this.#scope.isClosed) return
    this.#machine.handleMessage(from, message, this.#clock.uptime())
    this.#drain()
  }

  /** The members of the role may have changed. */
  handleConstraints(): void {
    this.#machine.handleConstraints(this.#role.constraints)
    this.#drain()
  }

  /** Runs the work in each term, until it ends by itself or the signal of the scope is aborted. */
  async run<Result>(work: Work<Result>): Promise<Result | undefined> {
    const { signal, lyre } = this.#scope
    const overdue = overdueOf(lyre)
    const { name } = this.#role
    const earlier = overdue.get(name)
    if (earlier !== undefined) await this.#waitForWork(earlier)
    if (signal.aborted) return undefined

    const successors = new Set<() => void>()
    this.#scope.own(this.#role.attach(this))
    this.#scope.own(() => this.#activeTerm && overdue.set(name, successors))
    onAbort(signal, () => {
      this.#wake?.()
      this.#activeTerm?.ending.abort(signal.reason)
    })

    this.#scope.onStop('call', () => this.#handleStopCall())
    this.#scope.onStop('rounds', () => this.#endWork())

    try {
      while (!signal.aborted) {
        await this.#nextTerm()
        const { lease } = this.#machine
        const outcome = signal.aborted ? undefined : lease && (await this.#lead(lease, work))
        if (outcome !== undefined) return outcome.result
        this.#resign()
      }
      return undefined
    } finally {
      this.#resign()
      if (overdue.get(name) === successors) overdue.delete(name)
      for (const proceed of successors) proceed()
    }
  }

  /** Work that calls stop() may await it, so the stop must not wait for that work. */
  #handleStopCall(): undefined {
    const activeTerm = this.#activeTerm
    const caller = workContextOf(this.#scope.lyre).current?.owner
    if (activeTerm !== undefined && caller?.signal === activeTerm.ending.signal) {
      activeTerm.hasCalledStop = true
      activeTerm.releaseStop?.()
    }
    return undefined
  }

  /** Work that has never read its signal cannot know that it has to end, so no stop waits long. */
  #endWork(): RunningWork | undefined {
    const activeTerm = this.#activeTerm
    if (activeTerm === undefined || !activeTerm.hasReadSignal || activeTerm.hasCalledStop)
      return undefined

    const ended = new Promise<void>((resolve) => {
      activeTerm.releaseStop = resolve
    })
    this.#scope.end()
    return { name: `the work of ${this.#role.name}`, ended }
  }

  #waitForWork(successors: Set<() => void>): Promise<void> {
    const text = `the work of ${this.#role.name} from before stop() still runs, and this node contends only after it: end the work when its signal is aborted`
    this.#scope.raise('work-failed', text, { subject: this.#role.name })
    return new Promise<void>((resolve) => {
      successors.add(resolve)
      onAbort(this.#scope.signal, resolve)
      this.#scope.own(() => successors.delete(resolve))
    }).then(() => this.#scope.settle('work-failed', this.#role.name))
  }

  #nextTerm(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
      this.#drain()
    })
  }

  /** @returns undefined if the work has ended because the term did. */
  async #lead<Result>(
    { term, endsAt }: { readonly term: number; readonly endsAt: number },
    work: Work<Result>,
  ): Promise<{ readonly result: Result } | undefined> {
    const activeTerm: ActiveTerm = {
      term,
      endsAt,
      ending: new AbortController(),
      listeners: new Set(),
      activeAt: this.#clock.uptime(),
      isLost: false,
      hasReadSignal: false,
      hasCalledStop: false,
    }

    const leadership = this.#leadershipOf(activeTerm)
    const { isLeader } = leadership
    const { signal } = activeTerm.ending
    // Work may see that the lease has run out before the timer does.
    const isCutShort = () => signal.aborted || !isLeader()

    this.#activeTerm = activeTerm
    this.termCount++
    const loops = new Set<Promise<void>>()
    const adopt = (loop: Promise<void>): void => {
      loops.add(loop)
      void loop.then(() => loops.delete(loop))
    }
    const owner = { signal, mayRun: isLeader, adopt }

    try {
      const result = await workContextOf(this.#scope.lyre).runOwned(owner, () => work(leadership))
      // Iterating over the live set also covers the loops that begin meanwhile.
      for (const loop of loops) await loop
      if (isCutShort()) return undefined
      return { result }
    } catch (error) {
      if (!isCutShort()) throw error
      const { name, message = String(error) } = Object(error)
      if (error !== signal.reason && name !== 'AbortError') {
        noteHandlerFailure({ error })
        const text = `the work of ${this.#role.name} failed at the end of its term: ${message}`
        this.#scope.warn('work-failed', text, { subject: this.#role.name, quietMs: 0 })
      }
      return undefined
    } finally {
      if (!isLeader()) this.#lose(activeTerm)
      if (loops.size > 0) {
        // The work has failed. The node leads until the last rounds of its loops have ended.
        activeTerm.ending.abort(this.#reason('has ended'))
        await Promise.all(loops)
      }
      this.#overdueTimer.clear()
      this.#scope.settle('work-failed', 'overdue')
      this.#activeTerm = undefined
      activeTerm.releaseStop?.()
      activeTerm.ending.abort(this.#reason('has ended'))
    }
  }

  #leadershipOf(activeTerm: ActiveTerm): Leadership {
    const isLeader = () =>
      this.#activeTerm === activeTerm &&
      !this.#scope.isClosed &&
      this.#clock.uptime() < (this.#machine.lease?.endsAt ?? -NEVER)
    return {
      term: this.#role.config.voters.length === 0 ? undefined : activeTerm.term,
      get signal(): AbortSignal {
        activeTerm.hasReadSignal = true
        return activeTerm.ending.signal
      },
      isLeader,
      lease: () => this.#leaseOf(activeTerm),
      onRenew: (listener) => {
        activeTerm.listeners.add(listener)
        return () => void activeTerm.listeners.delete(listener)
      },
    }
  }

  #leaseOf({ endsAt }: ActiveTerm): Lease {
    const { leaseMs } = this.#role.config
    return { endsAt, promisesEndAt: endsAt + leaseMs - LEASE_SHARE * leaseMs }
  }

  #resign(): void {
    this.#machine.resign(this.#clock.uptime())
    this.#drain()
  }

  #handleTimeout(): void {
    this.#machine.handleConstraints(this.#role.constraints)
    this.#machine.handleTimeout(this.#clock.uptime())
    this.#drain()
  }

  /** Guards against re-entry, because this node's own voter answers synchronously. */
  #drain(): void {
    if (this.#isDraining || this.#scope.isClosed) return
    const machine = this.#machine
    this.#isDraining = true
    try {
      for (let effect = machine.pollEffect(); effect; effect = machine.pollEffect()) {
        this.#role.post(effect)
      }
    } finally {
      this.#isDraining = false
    }
    this.#timer.set(machine.pollTimeout())
    if (this.leads !== this.#published) {
      this.#published = this.leads
      this.#role.publish()
    }
    this.#notifyWork()
  }

  #notifyWork(): void {
    const activeTerm = this.#activeTerm
    const { lease } = this.#machine
    const now = this.#clock.uptime()
    if (activeTerm !== undefined && now < (lease?.endsAt ?? -NEVER)) activeTerm.activeAt = now
    if (activeTerm === undefined) {
      if (this.#machine.hasWon) this.#wake?.()
    } else if (lease === undefined) this.#lose(activeTerm)
    else if (lease.endsAt > activeTerm.endsAt) {
      activeTerm.endsAt = lease.endsAt
      const renewed = this.#leaseOf(activeTerm)
      for (const listener of activeTerm.listeners) void this.#notifyListener(listener, renewed)
    }
  }

  async #notifyListener(listener: (lease: Lease) => void, lease: Lease): Promise<void> {
    try {
      await listener(lease)
    } catch (error) {
      const { name } = this.#role
      const { message = String(error) } = Object(error)
      const text = `a listener of onRenew() for ${name} has failed: ${message}`
      this.#scope.warn('handler-failed', text, { subject: name, topic: name, error })
    }
  }

  #lose(activeTerm: ActiveTerm): void {
    if (activeTerm.isLost || this.#scope.isClosed) return
    const { name, config } = this.#role
    const stillMs = Math.round(this.#clock.uptime() - activeTerm.activeAt)
    activeTerm.isLost = true
    this.#overdueTimer.within(config.leaseMs)
    if (stillMs > config.leaseMs / 2) {
      const text = `this node has lost the lease of ${name}, because its process was blocked or stood still for up to ${stillMs} ms, so the work runs again in a later term: do not block the event loop, or raise leaseMs (--lease)`
      this.#scope.warn('work-failed', text, { subject: name, topic: 'lease', severity: 'warning' })
    }
    activeTerm.ending.abort(this.#reason('is lost'))
  }

  #reason(what: string): Error {
    const error = new Error(`the term as the leader of ${this.#role.name} ${what}`)
    return Object.assign(error, { name: 'AbortError' })
  }
}
