// A worker: asks the hosts of a queue for jobs, runs them, and hands their outcomes back.
// Spec: jobs.md 5.

import { NEVER } from '../../../protocol/base/time.ts'
import {
  type Assignment,
  type ExchangeRequest,
  readAnswer,
} from '../../../protocol/jobs/exchange.ts'
import { WorkerMachine, type WorkerPast } from '../../../protocol/jobs/worker-machine.ts'
import {
  type AsyncStore,
  listNames,
  type ResettableTimer,
  type RunningWork,
  type Scope,
  sanitize,
} from '../kit.ts'
import { Attempt, type Workplace } from './attempt.ts'
import { workerServiceOf } from './definition.ts'
import { directoryOf, type HostLink, TRANSFER_MS } from './directory.ts'
import { messageOf } from './errors.ts'
import type { OutcomeStore } from './outcome-store.ts'

const RETRY_MS = 500
/** A job that ends in this time saves a request, which it would have to wake at once. */
const SHORT_JOB_MS = 5
/** The pause of a worker that asks several hosts in turn. */
const TURN_MS = 100
const PROGRESS_MS = 200
/** Timers stand still while the machine sleeps, so leases are checked this often. */
const CHECK_MS = 1_000
const UNREACHABLE_MS = 30_000
/** How long a stopping worker tries to reach its host, if its outcomes are saved and if not. */
const PARTING_MS = { saved: 2_000, unsaved: 20_000 } as const

export interface WorkerSetup extends Omit<Workplace, 'onProgress' | 'onPause'> {
  /** Tells which handler calls stop(). */
  readonly contexts: AsyncStore<Attempt>
  /** Random for each worker. */
  readonly session: string
  readonly concurrency: number
  /** Undefined without a state folder. */
  readonly store: OutcomeStore | undefined
  readonly past: WorkerPast
}

export class Worker {
  readonly #scope: Scope
  readonly #place: Workplace
  readonly #store: OutcomeStore | undefined
  readonly #contexts: AsyncStore<Attempt>
  readonly #session: string
  readonly #machine: WorkerMachine
  readonly #attempts = new Map<string, Attempt>()
  readonly #leaseTimer: ResettableTimer
  readonly #progressTimer: ResettableTimer
  readonly #restTimer: ResettableTimer
  readonly #partingTimer: ResettableTimer
  /** Aborted when the worker no longer talks to hosts. */
  readonly #parted = new AbortController()
  readonly #loop: Promise<void>
  #hosts: readonly HostLink[] = []
  /** Ends the present wait of the loop, which is a rest or a held answer. */
  #wake: (() => void) | undefined
  /** Ends the wait of a stop for the jobs that it would abort. */
  #handleAbortableDone: (() => void) | undefined
  /** Ends the wait of a stop for the jobs that may run only once. */
  #handleUnrepeatableDone: (() => void) | undefined
  #isLeaving = false
  #isUnheard = false

  constructor({ contexts, session, concurrency, store, past, ...place }: WorkerSetup) {
    const { scope } = place
    this.#scope = scope
    this.#place = {
      ...place,
      onProgress: (ticket, value) => this.#handleProgress(ticket, value),
      onPause: (ms) => this.#pause(ms),
    }
    this.#store = store
    this.#contexts = contexts
    this.#session = session
    this.#machine = new WorkerMachine(session, concurrency, past)
    this.#leaseTimer = scope.timer(() => this.#checkLeases())
    this.#progressTimer = scope.timer(() => this.#wake?.())
    this.#restTimer = scope.timer(() => this.#wake?.())
    this.#partingTimer = scope.timer(() => this.#part())

    scope.own(directoryOf(scope.lyre).watch(() => this.#handleHosts()))
    scope.onStop('call', () => {
      const caller = contexts.getStore()
      if (caller?.assignment.isOnce === false) caller.isStopper = true
      this.#handleNews()
      return undefined
    })
    scope.onStop('jobs', () => this.#awaitAbortable())
    scope.onStop('requests', () => {
      if (this.#hasAbortable) this.#hurry()
      return this.#describeWait(this.#leave())
    })
    // Only an exit after a signal skips the steps above.
    scope.onStop('flush', () => this.#isLeaving || this.#leaveAtExit())
    scope.onStop('unrepeatable', () => this.#awaitUnrepeatable())
    scope.onStop('exit', ({ unsent }) => {
      const what = 'the result of the job'
      for (const key of this.#unrepeatableIds()) unsent.push({ what, key, endsWithNode: false })
    })
    scope.own(() => {
      this.#reportAbandoned()
      this.#hurry()
      this.#part()
      contexts.disable()
    })
    this.#handleHosts()
    this.#loop = this.#run()
  }

  async close(): Promise<void> {
    const leaving = this.#leave()
    this.#hurry()
    await leaving
    this.#scope.close()
    await this.#scope.undone()
  }

  /** Whether it is leaving, and all its handlers have ended, except those that called stop(). */
  get #isDone(): boolean {
    if (!this.#isLeaving) return false
    const stoppers = [...this.#attempts.values()].filter(({ isStopper }) => isStopper)
    return this.#machine.runningCount === stoppers.length
  }

  get #hasAbortable(): boolean {
    return [...this.#attempts.values()].some(({ isAbortable }) => isAbortable)
  }

  /** Whether a stop would lose outcomes. */
  get #hasUnsaved(): boolean {
    return this.#machine.owedCount > 0 && !this.#store?.isWorking
  }

  async #run(): Promise<void> {
    for (let turn = 0; !this.#parted.signal.aborted; turn++) {
      const host = this.#hosts[turn % this.#hosts.length]
      const wasDone = this.#isDone
      const restMs =
        host === undefined ? this.#handleSilence('none is present') : await this.#ask(host)
      const hasToldAll = host === undefined || (restMs < RETRY_MS && !this.#machine.hasNews)
      if (wasDone && this.#isDone && hasToldAll && !this.#hasUnsaved) break
      if (restMs > 0 && !this.#parted.signal.aborted) await this.#rest(restMs)
    }

    if (!this.#hasUnsaved) return
    const text = `this worker has stopped before the host of ${this.#place.queue.name} had all its results, so their jobs may run again: give it a state folder`
    this.#scope.emitWarning('queue-unreachable', text)
  }

  /** @returns how long to rest before the next request. */
  async #ask(host: HostLink): Promise<number> {
    const { clock } = this.#scope.lyre
    const machine = this.#machine
    const limits = { timeoutMs: TRANSFER_MS, signal: this.#parted.signal }
    const request = this.#requestFor(host)
    const asking = host.call('exchange', [request], limits)
    this.#wake = () => {
      this.#wake = undefined
      // If this call fails, so does the one that it should end.
      if (request.mayWait) host.call('wake', [this.#session], limits).catch(() => {})
    }

    try {
      const answer = readAnswer(await asking)
      this.#wake = undefined
      if (answer.queue === '') return this.#handleSilence(`${host.name} has too many workers`)
      if (this.#isUnheard) this.#scope.clear('queue-unreachable')
      this.#isUnheard = false
      if (this.#scope.isClosed) return 0
      const countBefore = this.#attempts.size
      machine.handleAnswer(answer, clock.uptime())
      this.#drain()
      if (this.#handleUnrepeatableDone && !machine.hasUnrepeatable) this.#handleUnrepeatableDone()

      if (machine.hasNews) return 0
      if (this.#attempts.size > countBefore) return SHORT_JOB_MS
      return this.#hosts.length > 1 ? TURN_MS : 0
    } catch (error) {
      this.#wake = undefined
      return this.#handleSilence(messageOf(error))
    }
  }

  #requestFor(host: HostLink): ExchangeRequest {
    const request = this.#machine.request(host.uuid, this.#scope.lyre.clock.uptime())
    const mayWait = request.mayWait && !this.#isDone
    // A program also stops after a crash, which may be the fault of a job (jobs.md 8).
    return { ...request, mayWait, ...(this.#scope.isSignalled && { isStopping: true }) }
  }

  /** @returns how long to rest. */
  #handleSilence(why: string): number {
    const subject = this.#place.queue.name
    const text = `this worker gets no answer from a host of the queue ${subject}: ${why}`
    const options = { subject, severity: 'warning', afterMs: UNREACHABLE_MS } as const
    this.#scope.note('queue-unreachable', text, options)
    this.#isUnheard = true
    return this.#hosts.length === 0 ? UNREACHABLE_MS : RETRY_MS
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#restTimer.within(ms)
      this.#wake = () => {
        this.#wake = undefined
        this.#restTimer.clear()
        resolve()
      }
    })
  }

  #drain(): void {
    const machine = this.#machine
    for (let effect = machine.pollEffect(); effect; effect = machine.pollEffect()) {
      if (effect.type === 'start') void this.#start(effect.assignment, effect.queue)
      else if (effect.type === 'abort') this.#attempts.get(effect.ticket)?.abort(effect.cause)
      else if (effect.type === 'resume') this.#wake?.()
      else this.#store?.forget(effect.ticket)
    }
    const dueAt = machine.pollTimeout()
    if (dueAt === NEVER) return
    this.#leaseTimer.within(Math.min(Math.ceil(dueAt - this.#scope.lyre.clock.uptime()), CHECK_MS))
  }

  #checkLeases(): void {
    this.#machine.handleTimeout(this.#scope.lyre.clock.uptime())
    this.#drain()
  }

  async #start(assignment: Assignment, queue: string): Promise<void> {
    const attempt = new Attempt(this.#place, assignment)
    this.#attempts.set(assignment.ticket, attempt)
    const outcome = await this.#contexts.run(attempt, () => attempt.run())
    this.#attempts.delete(assignment.ticket)
    if (this.#scope.isClosed) return

    await this.#store?.save({ ...outcome, queue })
    this.#machine.handleOutcome(outcome)
    this.#handleNews()
  }

  #handleProgress(ticket: string, value: string): void {
    this.#machine.handleProgress(ticket, value)
    this.#progressTimer.within(PROGRESS_MS)
  }

  #pause(ms: number): void {
    this.#machine.pause(ms, this.#scope.lyre.clock.uptime())
    this.#drain()
  }

  #handleHosts(): void {
    const uuidsOf = (hosts: readonly HostLink[]): string[] => hosts.map(({ uuid }) => uuid)
    const before = uuidsOf(this.#hosts)
    this.#hosts = directoryOf(this.#scope.lyre).hostsOf(workerServiceOf(this.#place.queue.name))
    this.#machine.handleHosts(uuidsOf(this.#hosts))
    if (before.join() !== uuidsOf(this.#hosts).join()) this.#wake?.()
  }

  #handleNews(): void {
    if (this.#handleAbortableDone && !this.#hasAbortable) this.#handleAbortableDone()
    if (this.#isDone) this.#partingTimer.within(PARTING_MS[this.#hasUnsaved ? 'unsaved' : 'saved'])
    this.#wake?.()
  }

  /** Resolves when the handlers have ended, and the host has their outcomes or is out of reach. */
  #leave(): Promise<void> {
    this.#isLeaving = true
    this.#machine.leave()
    this.#handleNews()
    return this.#loop
  }

  /** The open request has no time to return, so another one tells the hosts of the stop. */
  #leaveAtExit(): void {
    const machine = this.#machine
    if (machine.runningCount === 0) return
    machine.leave()
    for (const host of this.#hosts) {
      const limits = { timeoutMs: TRANSFER_MS, signal: undefined }
      host.call('exchange', [this.#requestFor(host)], limits).catch(() => {})
    }
  }

  #awaitAbortable(): RunningWork | undefined {
    void this.#leave()
    if (!this.#hasAbortable) return undefined
    const ended = new Promise<void>((resolve) => {
      this.#handleAbortableDone = resolve
    })
    return this.#describeWait(ended)
  }

  /** @returns undefined if the worker has no job that may run only once. */
  #awaitUnrepeatable(): RunningWork | undefined {
    if (!this.#machine.hasUnrepeatable) return undefined
    const ended = new Promise<void>((resolve) => {
      this.#handleUnrepeatableDone = resolve
      void this.#loop.then(resolve)
    })
    return this.#describeWait(ended)
  }

  #describeWait(ended: Promise<void>): RunningWork {
    return { name: `a job of the queue ${this.#place.queue.name}`, ended }
  }

  /** The running jobs that may run only once. */
  #unrepeatableIds(): string[] {
    const assignments = [...this.#attempts.values()].map(({ assignment }) => assignment)
    return assignments.filter(({ isOnce }) => isOnce).map(({ id }) => sanitize(id))
  }

  #reportAbandoned(): void {
    const ids = this.#unrepeatableIds()
    if (ids.length === 0) return
    const jobs = `${ids.length === 1 ? 'job' : 'jobs'} ${listNames(ids)}`
    const text = `the node stops in the middle of the ${jobs} of the queue ${this.#place.queue.name}, which will fail as interrupted: check how far the work has got. close() of the worker waits without a limit`
    this.#scope.emitWarning('job-abandoned', text)
  }

  #hurry(): void {
    this.#machine.hurry()
    this.#drain()
  }

  #part(): void {
    this.#parted.abort()
    this.#wake?.()
  }
}
