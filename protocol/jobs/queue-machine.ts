// The host of a queue: which job waits, runs or has ended, and which worker has it. All times are
// the host's running time. Spec: jobs.md 2 to 4.

import { Queue } from '../base/queue.ts'
import { NEVER } from '../base/time.ts'
import {
  type Assignment,
  type ExchangeAnswer,
  type ExchangeRequest,
  type Outcome,
  WAIT_MS_MAX,
} from './exchange.ts'
import { ANY_WORKER, bytesOfJob, type Job, JobTable } from './job-table.ts'
import {
  beatMsOf,
  hasEnded,
  type JobFailure,
  type Lease,
  pauseMsOf,
  type QueueSettings,
  type StoredJob,
  silenceMsOf,
} from './jobs.ts'
import { BATCH_LENGTH } from './payload.ts'

/** Results may exceed `bytesMax` by this much before jobs stop starting. */
const RESULT_RESERVE_BYTES = 32 * 2 ** 20
/** A further worker only learns the id of the queue, and asks again. */
const SESSIONS_MAX = 4_096

/** A job as a client adds it. */
export type NewJob = Pick<StoredJob, 'id' | 'digest' | 'to'> & { readonly data: string }

/** The driver sends an answer only when all earlier `save` effects are on the disk. */
export type QueueEffect<Call> =
  | { readonly type: 'save'; readonly job: Job; readonly isNew: boolean }
  | { readonly type: 'progress'; readonly job: Job }
  | { readonly type: 'answer'; readonly call: Call; readonly answer: ExchangeAnswer }

export interface QueueSetup {
  /** Random, and the same for the life of the journal. */
  readonly id: string
  /** Random for each start of the host. */
  readonly run: string
  readonly settings: QueueSettings
  /** The saved jobs, by their `order`. */
  readonly jobs: Iterable<StoredJob>
  /** Whether the journal has lost records. */
  readonly isDamaged: boolean
}

/** One run of a worker. */
interface Session {
  readonly id: string
  readonly worker: string
  readonly running: Set<Job>
  lostAfterMs: number
  sequence: number
  heardAt: number
}

/** A request that has no answer yet. */
interface Poll<Call> {
  readonly call: Call
  readonly request: ExchangeRequest
  readonly receivedAt: number
  readonly dueAt: number
  readonly assignments: Assignment[]
  assignedLength: number
}

/** @typeParam Call stands for the call of a worker, and comes back with its answer. */
export class QueueMachine<Call> {
  readonly jobs = new JobTable()
  readonly #id: string
  readonly #run: string
  readonly #settings: QueueSettings
  readonly #sessions = new Map<string, Session>()
  /** The worker that has waited longest comes first. */
  readonly #polls = new Map<Session, Poll<Call>>()
  readonly #effects = new Queue<QueueEffect<Call>>()
  #lastOrder = 0
  #ticketCount = 0

  constructor({ id, run, settings, jobs, isDamaged }: QueueSetup, now: number) {
    this.#id = id
    this.#run = run
    this.#settings = settings
    for (const stored of jobs) {
      const job = this.jobs.insert(stored)
      this.#lastOrder = job.order
      if (job.state === 'running') this.#resume(job, now)
      if (isDamaged && job.attemptsMax === 1 && !hasEnded(job.state)) {
        const message = 'the journal of the queue was damaged, so the job may have run'
        this.#change(job, { state: 'failed', error: { code: 'interrupted', message } })
      }
    }
    this.jobs.handleTimeout(now, settings.keepMs)
  }

  /** Whether results have grown so far beyond `bytesMax` that no job starts. */
  get isOverfull(): boolean {
    return this.jobs.bytes > this.#settings.bytesMax + RESULT_RESERVE_BYTES
  }

  /** The names for which jobs wait although no such worker is known, perhaps with ANY_WORKER. */
  missingWorkers(): string[] {
    const present = new Set([...this.#sessions.values()].map(({ worker }) => worker))
    if (present.size > 0) present.add(ANY_WORKER)
    return this.jobs.awaitedNames().filter((name) => !present.has(name))
  }

  /** Whether the queue has this job, another one with its id, or none. */
  compare({ id, digest, to }: Omit<NewJob, 'data'>): 'known' | 'conflict' | 'new' {
    const job = this.jobs.get(id)
    if (job === undefined) return 'new'
    return job.digest === digest && job.to === to ? 'known' : 'conflict'
  }

  add(added: NewJob): 'added' | 'known' | 'conflict' | 'full' {
    const comparison = this.compare(added)
    if (comparison !== 'new') return comparison
    const { attemptsMax, bytesMax } = this.#settings
    if (this.jobs.bytes + bytesOfJob(added) > bytesMax) return 'full'

    const { id, digest, to, data } = added
    const job = this.jobs.insert({
      id,
      order: ++this.#lastOrder,
      digest,
      to,
      attemptsMax,
      state: 'waiting',
      data,
      attempt: 0,
      attemptsLeft: attemptsMax,
      at: 0,
    })
    this.#effects.push({ type: 'save', job, isNew: true })
    return 'added'
  }

  /** @returns whether the job is cancelled now. */
  cancel(job: Job, now: number): boolean {
    if (!hasEnded(job.state)) this.#finish(job, { state: 'cancelled', at: now })
    return job.state === 'cancelled'
  }

  /** @returns whether the job is discarded now. */
  discard(job: Job, now: number): boolean {
    if (job.state === 'failed') this.#finish(job, { state: 'discarded', at: now })
    return job.state === 'discarded'
  }

  /**
   * @param attempt the failed attempt that the client means, so that a repeated call does nothing.
   * @returns false if the job is final, and no retry has led to that.
   */
  retry(job: Job, attempt = job.attempt): boolean {
    if (attempt !== job.attempt || !hasEnded(job.state)) return true
    if (job.state !== 'failed') return false
    this.#change(job, { state: 'waiting', at: 0, attemptsLeft: job.attemptsMax, result: undefined })
    return true
  }

  /** The answer follows from a later handleTimeout(), unless the request is ignored. */
  handleExchange(call: Call, request: ExchangeRequest, worker: string, now: number): void {
    const known = this.#sessions.get(request.session)
    const isRefused = known
      ? request.sequence <= known.sequence
      : this.#sessions.size >= SESSIONS_MAX
    if (isRefused || request.queue !== this.#id) {
      // Naming no queue keeps a refused worker from taking this for a confirmation.
      const answer = this.#answerOf({ queue: isRefused ? '' : this.#id })
      this.#effects.push({ type: 'answer', call, answer })
      return
    }

    const session = known ?? this.#openSession(request.session, worker, now)
    this.#answer(session, now)
    session.sequence = request.sequence
    session.heardAt = now

    for (const outcome of request.outcomes) this.#settle(outcome, now)
    for (const { ticket, value } of request.progress) this.#noteProgress(ticket, value)
    const held = new Set(request.held)
    for (const job of session.running) {
      const { ticket } = job.lease as Lease
      if (held.has(ticket)) continue
      // No handler has seen this attempt, so the next one gets its number.
      this.#settle({ ticket, type: 'released' }, now)
      this.#change(job, { attempt: job.attempt - 1 })
    }

    const beatMs = held.size > 0 ? beatMsOf(this.#settings.lostAfterMs) : WAIT_MS_MAX
    const dueAt = request.mayWait ? now + Math.min(beatMs, WAIT_MS_MAX) : now
    const poll = { call, request, receivedAt: now, dueAt, assignments: [], assignedLength: 0 }
    this.#polls.set(session, poll)
  }

  /** A worker has news, or its call has ended. Its open request gets an answer without jobs. */
  handleWake(sessionId: string, now: number): void {
    const session = this.#sessions.get(sessionId)
    if (session !== undefined) this.#answer(session, now)
  }

  /** A worker no longer waits for an answer, so its request gets no jobs and renews nothing. */
  handleHangUp(call: Call): void {
    for (const [session, poll] of this.#polls) if (poll.call === call) this.#polls.delete(session)
  }

  /** Answers all open requests without jobs, because the host stops. */
  wakeAll(now: number): void {
    for (const session of [...this.#polls.keys()]) this.#answer(session, now)
  }

  /** Also call it after other inputs. Several of them then share one round of assignments. */
  handleTimeout(now: number): void {
    for (const session of this.#sessions.values()) {
      if (now >= this.#lostAt(session)) this.#lose(session)
    }
    this.jobs.handleTimeout(now, this.#settings.keepMs)

    // Each worker gets one job in each round, so that a burst is spread over all of them.
    let takers = [...this.#polls]
    while (takers.length > 0)
      takers = takers.filter(([session, poll]) => this.#assign(session, poll))

    for (const [session, { request, dueAt, assignments }] of this.#polls) {
      const isDue = now >= dueAt || assignments.length > 0
      if (isDue || request.held.some((ticket) => this.#isRevoked(ticket)))
        this.#answer(session, now)
    }
  }

  pollTimeout(): number {
    let at = this.jobs.pollTimeout(this.#settings.keepMs)
    for (const session of this.#sessions.values()) {
      at = Math.min(at, this.#polls.get(session)?.dueAt ?? this.#lostAt(session))
    }
    return at
  }

  pollEffect(): QueueEffect<Call> | undefined {
    return this.#effects.shift()
  }

  #resume(job: Job, now: number): void {
    const { session: id, lostAfterMs } = job.lease as Lease
    const session = this.#sessions.get(id) ?? this.#openSession(id, job.worker as string, now)
    session.lostAfterMs = Math.max(session.lostAfterMs, lostAfterMs)
    session.running.add(job)
  }

  #openSession(id: string, worker: string, now: number): Session {
    const { lostAfterMs } = this.#settings
    const session = { id, worker, running: new Set<Job>(), lostAfterMs, sequence: 0, heardAt: now }
    this.#sessions.set(id, session)
    return session
  }

  /** A worker cannot speak while the host holds back its answer, so that time does not count. */
  #lostAt(session: Session): number {
    return this.#polls.has(session) ? NEVER : session.heardAt + silenceMsOf(session.lostAfterMs)
  }

  #lose(session: Session): void {
    const message = `the worker ${session.worker} was lost while it had the job`
    for (const job of session.running) this.#fail(job, { code: 'interrupted', message }, 0)
    this.#sessions.delete(session.id)
  }

  /** @returns whether the worker has got a job. */
  #assign(session: Session, poll: Poll<Call>): boolean {
    const hasRoom =
      poll.assignments.length < poll.request.room && poll.assignedLength < BATCH_LENGTH
    const job = hasRoom && !this.isOverfull ? this.jobs.nextFor(session.worker) : undefined
    if (job === undefined) return false

    const ticket = `${this.#run}.${++this.#ticketCount}`
    this.#change(job, {
      state: 'running',
      attempt: job.attempt + 1,
      attemptsLeft: job.attemptsLeft - 1,
      worker: session.worker,
      lease: { ticket, session: session.id, lostAfterMs: this.#settings.lostAfterMs },
    })
    session.running.add(job)

    const data = job.data as string
    const isOnce = job.attemptsMax === 1
    poll.assignments.push({ ticket, id: job.id, attempt: job.attempt, data, isOnce })
    poll.assignedLength += data.length
    return true
  }

  #answer(session: Session, now: number): void {
    const poll = this.#polls.get(session)
    if (poll === undefined) return
    this.#polls.delete(session)
    session.heardAt = now

    const { call, request, receivedAt, assignments } = poll
    const revoked = request.held.filter((ticket) => this.#isRevoked(ticket))
    const answer = this.#answerOf({ waitedMs: Math.floor(now - receivedAt), assignments, revoked })
    this.#effects.push({ type: 'answer', call, answer })
  }

  #answerOf(fields: Partial<ExchangeAnswer>): ExchangeAnswer {
    const { lostAfterMs } = this.#settings
    return { queue: this.#id, lostAfterMs, waitedMs: 0, assignments: [], revoked: [], ...fields }
  }

  #isRevoked(ticket: string): boolean {
    const job = this.jobs.withTicket(ticket)
    return job?.state !== 'running' && !(job?.state === 'failed' && job.attemptsMax === 1)
  }

  #noteProgress(ticket: string, value: string): void {
    const job = this.jobs.withTicket(ticket)
    if (job?.state !== 'running' || job.progress === value) return
    job.progress = value
    this.#effects.push({ type: 'progress', job })
  }

  #settle({ ticket, type, result, message = '' }: Outcome, now: number): void {
    const job = this.jobs.withTicket(ticket)
    if (job === undefined) return
    this.#change(job, { lease: undefined })

    switch (type) {
      case 'done':
        this.#finish(job, { state: 'done', at: now, result, error: undefined })
        break
      case 'released': {
        const attemptsLeft = Math.min(job.attemptsLeft + 1, job.attemptsMax)
        this.#change(job, { state: 'waiting', at: 0, attemptsLeft })
        break
      }
      case 'result':
        this.#change(job, { state: 'failed', result, error: { code: type, message } })
        break
      case 'interrupted':
        this.#fail(job, { code: type, message }, 0)
        break
      default:
        this.#fail(
          job,
          { code: type, message },
          now + pauseMsOf(job.attemptsMax - job.attemptsLeft),
        )
    }
  }

  /** @param retryAt 0 for no pause. */
  #fail(job: Job, error: JobFailure, retryAt: number): void {
    this.#change(job, { state: job.attemptsLeft > 0 ? 'waiting' : 'failed', at: retryAt, error })
  }

  #finish(job: Job, fields: Partial<StoredJob>): void {
    this.#change(job, { ...fields, data: undefined, lease: undefined })
  }

  /** Each change takes a job from the worker that has it. */
  #change(job: Job, fields: Partial<StoredJob>): void {
    if (job.lease !== undefined) this.#sessions.get(job.lease.session)?.running.delete(job)
    this.jobs.change(job, fields)
    this.#effects.push({ type: 'save', job, isNew: false })
  }
}
