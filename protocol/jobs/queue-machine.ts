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
import { bytesOfJob, type Job, JobTable, ticketsOf } from './job-table.ts'
import {
  beatMsOf,
  hasEnded,
  type Lease,
  overdueMsOf,
  type QueueSettings,
  type ResultPlace,
  type StoredJob,
  silenceMsOf,
  usualMsAfter,
} from './jobs.ts'
import { changesOf, failureOf, supersededOf } from './outcomes.ts'
import { BATCH_LENGTH, EMPTY_PAYLOAD } from './payload.ts'
import { ANY_WORKER } from './ready-jobs.ts'
import { type AttemptTimes, hungJobsOf, nextJobOf, type Session } from './sessions.ts'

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
  readonly usualMs?: number | undefined
}

/** The node that has sent a request. */
export interface Sender {
  readonly uuid: string
  readonly name: string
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
  /** How long the jobs of this queue take. Undefined until one is done. */
  usualMs: number | undefined
  /** How many jobs this run of the host has assigned. */
  assignedCount = 0
  readonly #id: string
  readonly #run: string
  readonly #settings: QueueSettings
  readonly #sessions = new Map<string, Session>()
  /** The worker that has waited longest comes first. */
  readonly #polls = new Map<Session, Poll<Call>>()
  readonly #effects = new Queue<QueueEffect<Call>>()
  #lastOrder = 0

  constructor({ id, run, settings, jobs, isDamaged, usualMs }: QueueSetup, now: number) {
    this.usualMs = usualMs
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

  hungJobs(): Job[] {
    return hungJobsOf(this.#sessions.values(), this.jobs, overdueMsOf(this.usualMs))
  }

  /** Whether the memory stays within `bytesMax` if it takes this many more bytes. */
  hasRoomFor(bytes: number): boolean {
    return this.jobs.bytes + bytes <= this.#settings.bytesMax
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
    if (!this.hasRoomFor(bytesOfJob(added))) return 'full'

    const { attemptsMax } = this.#settings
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
    if (!hasEnded(job.state)) this.#finish(job, { state: 'cancelled', at: now, result: undefined })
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

  /** The result of a done job is in a file now. The job may have expired meanwhile. */
  handleMoved(job: Job, resultPlace: ResultPlace): void {
    if (this.jobs.get(job.id) === job) this.#change(job, { result: undefined, resultPlace })
  }

  /** The answer follows from a later handleTimeout(), unless the request is ignored. */
  handleExchange(call: Call, request: ExchangeRequest, sender: Sender, now: number): void {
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

    const session = known ?? this.#openSession(request.session, sender.name, now)
    this.#answer(session, now)
    session.node = sender.uuid
    session.sequence = request.sequence
    session.heardAt = now

    for (const outcome of request.outcomes) this.#settle(outcome, now)
    for (const { ticket, value } of request.progress) this.#noteProgress(ticket, value, now)
    for (const id of request.formerSessions ?? []) this.#replace(id, session, now)
    session.isReplaced = false
    const held = new Set(request.held)
    this.#compareHeld(session, held, now)
    if (request.isStopping) for (const job of session.running.keys()) this.#refund(job)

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

  /** Call it before handleTimeout(), so that no job goes to a worker that cannot get it. */
  handleConnections(isConnected: (node: string) => boolean, now: number): void {
    for (const session of this.#sessions.values()) {
      if (session.node !== undefined && isConnected(session.node)) continue
      this.#answer(session, now)
      this.#endOffers(session)
      if (session.isReplaced) this.#lose(session, now)
    }
  }

  /** Also call it after other inputs. Several of them then share one round of assignments. */
  handleTimeout(now: number): void {
    for (const session of this.#sessions.values()) {
      if (now >= this.#lostAt(session)) this.#lose(session, now)
    }
    this.jobs.handleTimeout(now, this.#settings.keepMs)

    // Each worker gets one job in each round, so that a burst is spread over all of them.
    let takers = [...this.#polls]
    while (takers.length > 0)
      takers = takers.filter(([session, poll]) => this.#assign(session, poll, now))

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
    session.running.set(job, { isResumed: true, startedAt: now, movedAt: now })
  }

  #openSession(id: string, worker: string, now: number): Session {
    const session: Session = {
      id,
      worker,
      node: undefined,
      running: new Map(),
      offers: new Map(),
      lostAfterMs: this.#settings.lostAfterMs,
      sequence: 0,
      heardAt: now,
      isReplaced: false,
    }
    this.#sessions.set(id, session)
    return session
  }

  /** A worker cannot speak while the host holds back its answer, so that time does not count. */
  #lostAt(session: Session): number {
    return this.#polls.has(session) ? NEVER : session.heardAt + silenceMsOf(session.lostAfterMs)
  }

  #lose(session: Session, now: number): void {
    const message = `the worker ${session.worker} was lost while it had the job`
    for (const job of session.running.keys()) {
      this.#endAttempt(job, failureOf(job, { code: 'interrupted', message }, 0), now)
    }
    this.#answer(session, now)
    this.#endOffers(session)
    this.#sessions.delete(session.id)
  }

  /** A copy of a running worker's state folder names a session that lives (jobs.md 4.8). */
  #replace(formerId: string, session: Session, now: number): void {
    const former = this.#sessions.get(formerId)
    if (former === undefined || former === session) return
    if (former.node === session.node) this.#lose(former, now)
    else former.isReplaced = true
  }

  /** Takes back the jobs that a worker lacks, and begins the attempts of the offers that it has. */
  #compareHeld(session: Session, held: ReadonlySet<string>, now: number): void {
    for (const job of session.running.keys()) {
      const { ticket } = job.lease as Lease
      if (!held.has(ticket)) this.#settle({ ticket, type: 'released', isUntouched: true }, now)
    }
    for (const [ticket, job] of session.offers) {
      if (job.offer === ticket && held.has(ticket)) this.#beginAttempt(job, ticket, session, now)
    }
    this.#endOffers(session)
  }

  /** The worker may be killed during its stop, and the host with it (jobs.md 4.10). */
  #refund(job: Job): void {
    const { attemptsMax, attemptsLeft, progress } = job
    const lease = job.lease as Lease
    if (attemptsMax === 1 || lease.isRefunded) return
    const refunded: Lease = { ...lease, isRefunded: true }
    this.jobs.change(job, { attemptsLeft: attemptsLeft + 1, lease: refunded, progress })
    this.#effects.push({ type: 'save', job, isNew: false })
  }

  #endOffers({ offers }: Session): void {
    if (offers.size === 0) return
    for (const [ticket, job] of offers) {
      if (job.offer === ticket) this.jobs.change(job, { offer: undefined })
    }
    offers.clear()
  }

  /** @returns whether the worker has got a job. */
  #assign(session: Session, poll: Poll<Call>, now: number): boolean {
    const { request, assignments } = poll
    const hasRoom = assignments.length < request.room && poll.assignedLength < BATCH_LENGTH
    if (!hasRoom || this.isOverfull) return false
    const overdueAt = now - overdueMsOf(this.usualMs)
    const job = nextJobOf(session, this.#sessions.values(), this.jobs, overdueAt)
    if (job === undefined) return false

    const ticket = `${this.#run}.${++this.assignedCount}`
    const data = job.data as string
    const isOnce = job.attemptsMax === 1
    assignments.push({ ticket, id: job.id, attempt: job.attempt + 1, data, isOnce })
    poll.assignedLength += data.length

    if (isOnce && request.takesOffers) {
      this.jobs.change(job, { offer: ticket })
      session.offers.set(ticket, job)
    } else this.#beginAttempt(job, ticket, session, now)
    return true
  }

  #beginAttempt(job: Job, ticket: string, session: Session, now: number): void {
    this.#change(job, {
      state: 'running',
      attempt: job.attempt + 1,
      attemptsLeft: job.attemptsLeft - 1,
      worker: session.worker,
      lease: { ticket, session: session.id, lostAfterMs: this.#settings.lostAfterMs },
      superseded: supersededOf(job),
    })
    session.running.set(job, { isResumed: false, startedAt: now, movedAt: now })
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
    if (job?.lease?.ticket !== ticket) return true
    return job.state !== 'running' && !(job.state === 'failed' && job.attemptsMax === 1)
  }

  /** Undefined unless the job runs. */
  #timesOf(job: Job): AttemptTimes | undefined {
    return job.lease && this.#sessions.get(job.lease.session)?.running.get(job)
  }

  #noteProgress(ticket: string, value: string, now: number): void {
    const job = this.jobs.withTicket(ticket)
    const times = job?.lease?.ticket === ticket ? this.#timesOf(job) : undefined
    if (job === undefined || times === undefined || job.progress === value) return
    job.progress = value
    times.movedAt = now
    this.#effects.push({ type: 'progress', job })
  }

  #settle(outcome: Outcome, now: number): void {
    const job = this.jobs.withTicket(outcome.ticket)
    if (job === undefined) return
    if (job.lease?.ticket !== outcome.ticket) this.#settleSuperseded(job, outcome, now)
    else if (outcome.type !== 'done') {
      this.#endAttempt(job, { ...changesOf(job, outcome, now), lease: undefined }, now)
    } else {
      const times = this.#timesOf(job)
      if (times?.isResumed === false)
        this.usualMs = usualMsAfter(this.usualMs, now - times.startedAt)
      this.#finishWith(job, outcome.result, now)
    }
  }

  /** Only finished work counts, and it takes no job from a worker (jobs.md 4.6). */
  #settleSuperseded(job: Job, outcome: Outcome, now: number): void {
    const { ticket, type, result = EMPTY_PAYLOAD } = outcome
    const isRunning = job.state === 'running'
    if (type === 'done' && isRunning) {
      const tickets = job.superseded as readonly string[]
      const superseded = tickets.slice(tickets.indexOf(ticket) + 1)
      this.jobs.change(job, { result, superseded, progress: job.progress })
      this.#effects.push({ type: 'save', job, isNew: false })
    } else if (type === 'done') this.#finishWith(job, result, now)
    else if (type === 'result' && !isRunning) {
      const superseded = ticketsOf(job).filter((other) => other !== ticket)
      this.#change(job, { ...changesOf(job, outcome, now), lease: undefined, superseded })
    }
  }

  /** The last attempt has no valid result, so that of an earlier one counts if there is one. */
  #endAttempt(job: Job, fields: Partial<StoredJob>, now: number): void {
    if (job.state === 'running' && job.result !== undefined) this.#finishWith(job, job.result, now)
    else this.#change(job, fields)
  }

  #finishWith(job: Job, result: string | undefined, now: number): void {
    this.#finish(job, { state: 'done', at: now, result, error: undefined })
  }

  #finish(job: Job, fields: Partial<StoredJob>): void {
    this.#change(job, { ...fields, data: undefined, lease: undefined, superseded: undefined })
  }

  /** Each change takes a job from the worker that has it. */
  #change(job: Job, fields: Partial<StoredJob>): void {
    if (job.lease !== undefined) this.#sessions.get(job.lease.session)?.running.delete(job)
    this.jobs.change(job, fields)
    this.#effects.push({ type: 'save', job, isNew: false })
  }
}
