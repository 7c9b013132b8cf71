// A worker: the jobs that it has, how long it may keep them, and the outcomes that their hosts have
// not confirmed. Times are read from a clock that counts sleep. Spec: jobs.md 5.

import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import type { Assignment, ExchangeAnswer, ExchangeRequest, Outcome, Progress } from './exchange.ts'
import { leaseMsOf } from './jobs.ts'
import { BATCH_LENGTH } from './payload.ts'

/** Without any pause, a job that is given back would circle as fast as the disks can sync. */
const PAUSE_MS_MIN = 100

/** An outcome, and the id of the queue that has to get it. */
export interface OwedOutcome extends Outcome {
  readonly queue: string
}

/** Why a handler has to end. `revoked`: its job was cancelled, or taken from this worker. */
export type AbortCause = 'cut-off' | 'revoked' | 'stop'

/** `resume`: a pause is over, so the worker has to ask for jobs again. */
export type WorkerEffect =
  | { readonly type: 'start'; readonly assignment: Assignment; readonly queue: string }
  | { readonly type: 'abort'; readonly ticket: string; readonly cause: AbortCause }
  | { readonly type: 'forget'; readonly ticket: string }
  | { readonly type: 'resume' }

/** What earlier runs have left in the worker's state folder. */
export interface WorkerPast {
  readonly outcomes: readonly OwedOutcome[]
  readonly sessions: readonly string[]
}

/** A job that this worker has, from its assignment until its outcome is confirmed. */
interface Holding {
  readonly queue: string
  /** The host that has assigned it. Undefined for an outcome of an earlier run. */
  readonly host: string | undefined
  readonly isOnce: boolean
  readonly leaseMs: number
  /** When the handler has to end. NEVER if it has ended, has been told so, or must go on. */
  abortAt: number
  isRevoked: boolean
  /** A job that must not start before the host has saved that this worker has it. */
  offer: Assignment | undefined
  /** The progress that the host has not got yet. */
  progress: string | undefined
  outcome: Outcome | undefined
}

/** The request that is under way. */
interface Sent {
  readonly host: string
  readonly request: ExchangeRequest
  readonly at: number
}

export class WorkerMachine {
  readonly #session: string
  readonly #concurrency: number
  readonly #holdings = new Map<string, Holding>()
  /** The present hosts, each with the id of its queue or an empty string. */
  #hosts = new Map<string, string>()
  readonly #effects = new Queue<WorkerEffect>()
  #sent: Sent | undefined
  #sequence = 0
  #isLeaving = false
  /** Undefined unless the worker pauses. */
  #resumeAt: number | undefined
  /** Empty once a host has got them. */
  #formerSessions: readonly string[]

  constructor(session: string, concurrency: number, past: WorkerPast) {
    this.#session = session
    this.#concurrency = concurrency
    this.#formerSessions = past.sessions
    for (const { queue, ...outcome } of past.outcomes) {
      this.#hold(outcome.ticket, { queue, host: undefined, isOnce: false, leaseMs: 0 }, NEVER)
      this.handleOutcome(outcome)
    }
  }

  /** How many jobs have no outcome yet. */
  get runningCount(): number {
    let count = 0
    for (const { outcome } of this.#holdings.values()) if (outcome === undefined) count++
    return count
  }

  /** How many outcomes no host has confirmed. */
  get owedCount(): number {
    return this.#holdings.size - this.runningCount
  }

  /** Whether a job with `attemptsMax: 1` runs, or no host has confirmed its outcome. */
  get hasUnrepeatable(): boolean {
    return [...this.#holdings.values()].some(({ isOnce }) => isOnce)
  }

  /** Whether a present host has to hear of an outcome or an offer, or has not named its queue. */
  get hasNews(): boolean {
    const queues = [...this.#hosts.values()]
    if (queues.includes('')) return true
    for (const { outcome, offer, queue } of this.#holdings.values()) {
      if ((outcome ?? offer) !== undefined && queues.includes(queue)) return true
    }
    return false
  }

  handleHosts(hosts: readonly string[]): void {
    this.#hosts = new Map(hosts.map((host) => [host, this.#hosts.get(host) ?? '']))
  }

  /** The next request. From now on, no answer to an earlier one may be passed in. */
  request(host: string, now: number): ExchangeRequest {
    const queue = this.#hosts.get(host) ?? ''
    const held: string[] = []
    const outcomes: Outcome[] = []
    const progress: Progress[] = []
    let length = 0
    let hasOffer = false
    let busyCount = this.runningCount
    for (const [ticket, holding] of this.#holdings) {
      if (holding.queue !== queue) continue
      const { outcome, progress: value } = holding
      if (outcome !== undefined && length < BATCH_LENGTH) {
        outcomes.push(outcome)
        length += (outcome.result ?? outcome.message ?? '').length
      } else if (!holding.isRevoked) held.push(ticket)
      if (outcome !== undefined && outcomes.at(-1) !== outcome) busyCount++
      if (outcome === undefined && value !== undefined) progress.push({ ticket, value })
      hasOffer ||= holding.offer !== undefined
    }

    // The host would run a job of a former session again if it did not have its outcome yet.
    const hasAllOutcomes = length < BATCH_LENGTH
    const namesFormer = hasAllOutcomes && this.#formerSessions.length > 0
    const request: ExchangeRequest = {
      queue,
      session: this.#session,
      sequence: ++this.#sequence,
      held,
      outcomes,
      progress,
      room: this.#takesJobs() ? Math.max(0, this.#concurrency - busyCount) : 0,
      mayWait: this.#hosts.size === 1 && hasAllOutcomes && !hasOffer && !this.#isDone(),
      takesOffers: true,
      ...(namesFormer && { formerSessions: this.#formerSessions }),
    }
    this.#sent = { host, request, at: now }
    return request
  }

  /** The answer to the last request. */
  handleAnswer(answer: ExchangeAnswer, now: number): void {
    const { host, request, at } = this.#sent as Sent
    const { queue, lostAfterMs, waitedMs } = answer
    if (this.#hosts.has(host)) this.#hosts.set(host, queue)
    if (queue !== request.queue) return

    if (request.formerSessions !== undefined) this.#formerSessions = []
    const answeredAt = Math.min(at + waitedMs, now)
    const revoked = new Set(answer.revoked)
    for (const ticket of request.held) {
      const holding = this.#decidedBy(host, ticket)
      if (holding === undefined) continue
      holding.isRevoked = revoked.has(ticket)
      if (holding.isRevoked) this.#abort(ticket, holding, 'revoked')
      else if (holding.abortAt !== NEVER) holding.abortAt = answeredAt + holding.leaseMs
      if (now < holding.abortAt) this.#startOffer(holding)
    }
    for (const { ticket, value } of request.progress) {
      const holding = this.#decidedBy(host, ticket)
      if (holding?.progress === value) holding.progress = undefined
    }
    for (const { ticket } of request.outcomes) {
      if (this.#decidedBy(host, ticket) === undefined) continue
      this.#holdings.delete(ticket)
      this.#effects.push({ type: 'forget', ticket })
    }

    // The next request leaves out a job that does not start, which gives it back.
    const leaseMs = leaseMsOf(lostAfterMs)
    if (!this.#takesJobs() || now >= answeredAt + leaseMs) return
    for (const assignment of answer.assignments.slice(0, request.room)) {
      const { ticket, isOnce } = assignment
      const holding = this.#hold(ticket, { queue, host, isOnce, leaseMs }, answeredAt + leaseMs)
      if (isOnce) holding.offer = assignment
      else this.#effects.push({ type: 'start', assignment, queue })
    }
  }

  handleProgress(ticket: string, value: string): void {
    const holding = this.#holdings.get(ticket)
    if (holding !== undefined) holding.progress = value
  }

  /** A handler has ended, and its outcome is on the disk if the worker has one. */
  handleOutcome(outcome: Outcome): void {
    const holding = this.#holdings.get(outcome.ticket) as Holding
    holding.outcome = outcome
    holding.abortAt = NEVER
  }

  /** The worker takes no more jobs. */
  leave(): void {
    this.#isLeaving = true
    this.#declineOffers()
  }

  /** The worker starts no job for this long, or until an earlier pause ends if that is later. */
  pause(ms: number, now: number): void {
    this.#resumeAt = Math.max(this.#resumeAt ?? now, now + Math.max(ms, PAUSE_MS_MIN))
    this.#declineOffers()
  }

  /** Asks the handlers to end, except those whose jobs must not run twice. */
  hurry(): void {
    for (const [ticket, holding] of this.#holdings) {
      if (!holding.isOnce) this.#abort(ticket, holding, 'stop')
    }
  }

  handleTimeout(now: number): void {
    for (const [ticket, holding] of this.#holdings) {
      if (now >= holding.abortAt) this.#abort(ticket, holding, 'cut-off')
    }
    if (now < (this.#resumeAt ?? NEVER)) return
    this.#resumeAt = undefined
    this.#effects.push({ type: 'resume' })
  }

  pollTimeout(): number {
    let at = this.#resumeAt ?? NEVER
    for (const { abortAt } of this.#holdings.values()) at = Math.min(at, abortAt)
    return at
  }

  pollEffect(): WorkerEffect | undefined {
    return this.#effects.shift()
  }

  #isDone(): boolean {
    return this.#isLeaving && this.runningCount === 0
  }

  #takesJobs(): boolean {
    return !this.#isLeaving && this.#resumeAt === undefined
  }

  #startOffer(holding: Holding): void {
    const { offer: assignment, queue } = holding
    if (assignment === undefined) return
    holding.offer = undefined
    holding.abortAt = NEVER
    this.#effects.push({ type: 'start', assignment, queue })
  }

  #declineOffers(): void {
    for (const [ticket, holding] of this.#holdings) {
      if (holding.offer !== undefined) this.#abort(ticket, holding, 'stop')
    }
  }

  #hold(
    ticket: string,
    { queue, host, isOnce, leaseMs }: Pick<Holding, 'queue' | 'host' | 'isOnce' | 'leaseMs'>,
    abortAt: number,
  ): Holding {
    const rest = { isRevoked: false, offer: undefined, progress: undefined, outcome: undefined }
    const holding = { queue, host, isOnce, leaseMs, abortAt, ...rest }
    this.#holdings.set(ticket, holding)
    return holding
  }

  /** A host on a cloned SD card has the same queue id, but no say while the original is present. */
  #decidedBy(host: string, ticket: string): Holding | undefined {
    const holding = this.#holdings.get(ticket) as Holding
    const { host: origin = host } = holding
    return origin === host || !this.#hosts.has(origin) ? holding : undefined
  }

  #abort(ticket: string, holding: Holding, cause: AbortCause): void {
    holding.abortAt = NEVER
    // The host may have begun the attempt of an offer, so it has to learn that nothing has started.
    if (holding.offer !== undefined)
      holding.outcome = { ticket, type: 'released', isUntouched: true }
    holding.offer = undefined
    if (holding.outcome === undefined) this.#effects.push({ type: 'abort', ticket, cause })
  }
}
