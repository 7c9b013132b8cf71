// All jobs of a queue, with the indexes that keep the cost of a job independent of their number.

import { Heap, type Heaped } from '../base/heap.ts'
import { NEVER } from '../base/time.ts'
import { isFinal, runsAlone, type StoredJob } from './jobs.ts'
import { bytesOfText } from './payload.ts'
import { ReadyJobs } from './ready-jobs.ts'
import { PLACE_BYTES, ResultIndex } from './result-index.ts'

/** About the memory of a job without its texts. */
const JOB_BYTES = 300

/** A job in memory. Only JobTable.change() may change its stored fields. */
export interface Job extends StoredJob, Heaped {
  /** What the handler of the running attempt has last reported. It is not saved. */
  progress: string | undefined
  /** The ticket with which this waiting job is offered to a worker. It is not saved. */
  offer: string | undefined
}

export class JobTable {
  /** About the memory of all jobs. */
  bytes = 0
  /** The failed jobs, in the order of their failures. */
  readonly failed = new Set<Job>()
  /** The jobs that can start beside others. */
  readonly ready = new ReadyJobs<Job>()
  /** The jobs that can start on an idle worker. */
  readonly readyAlone = new ReadyJobs<Job>()
  readonly results = new ResultIndex<Job>()
  /** In the order of adding. */
  readonly #byId = new Map<string, Job>()
  readonly #byTicket = new Map<string, Job>()
  readonly #paused = new Heap<Job>((one, other) => one.at < other.at)
  readonly #final = new Heap<Job>((one, other) => one.at < other.at)

  get(id: string): Job | undefined {
    return this.#byId.get(id)
  }

  /** The job whose last attempt, or one of whose superseded attempts, has this ticket. */
  withTicket(ticket: string): Job | undefined {
    return this.#byTicket.get(ticket)
  }

  all(): Iterable<Job> {
    return this.#byId.values()
  }

  /** The names for which jobs could start now, perhaps including ANY_WORKER. */
  awaitedNames(): string[] {
    return [...new Set([...this.ready.names(), ...this.readyAlone.names()])]
  }

  insert(stored: StoredJob): Job {
    // Listing the fields gives all jobs one shape, which takes a fraction of the memory.
    const { id, order, digest, to, attemptsMax, state, data, attempt, attemptsLeft } = stored
    const { at, worker, lease, superseded, result, resultPlace, error } = stored
    const job: Job = {
      id,
      order,
      digest,
      to,
      attemptsMax,
      state,
      data,
      attempt,
      attemptsLeft,
      at,
      worker,
      lease,
      superseded,
      result,
      resultPlace,
      error,
      progress: undefined,
      offer: undefined,
      place: -1,
    }
    this.#byId.set(id, job)
    this.#index(job)
    return job
  }

  /** It ends an offer of the job, unless it makes one. */
  change(job: Job, fields: Partial<Job>): void {
    this.#unindex(job)
    job.progress = undefined
    job.offer = undefined
    Object.assign(job, fields)
    this.#index(job)
  }

  /** Ends the pauses that are over, and forgets the jobs that have been final for `keepMs`. */
  handleTimeout(now: number, keepMs: number): void {
    for (let job = this.#paused.first; job && job.at <= now; job = this.#paused.first) {
      this.change(job, { at: 0 })
    }
    for (let job = this.#final.first; job && job.at + keepMs <= now; job = this.#final.first) {
      this.#unindex(job)
      this.#byId.delete(job.id)
    }
  }

  pollTimeout(keepMs: number): number {
    return Math.min(this.#paused.first?.at ?? NEVER, (this.#final.first?.at ?? NEVER) + keepMs)
  }

  #index(job: Job): void {
    this.bytes += bytesOfJob(job)
    for (const ticket of ticketsOf(job)) this.#byTicket.set(ticket, job)
    if (job.state === 'failed') this.failed.add(job)
    this.results.add(job)
    this.#lineOf(job)?.push(job)
  }

  #unindex(job: Job): void {
    this.bytes -= bytesOfJob(job)
    for (const ticket of ticketsOf(job)) this.#byTicket.delete(ticket)
    this.failed.delete(job)
    this.results.remove(job)
    this.#lineOf(job)?.remove(job)
  }

  /** Where a job waits for its start, the end of its pause, or its expiry. */
  #lineOf(job: Job): Heap<Job> | ReadyJobs<Job> | undefined {
    if (isFinal(job.state)) return this.#final
    if (job.state !== 'waiting' || job.offer !== undefined) return undefined
    if (job.at > 0) return this.#paused
    return runsAlone(job) ? this.readyAlone : this.ready
  }
}

/** The tickets of the attempts whose results would count, the oldest first. */
export function ticketsOf({ lease, superseded = [] }: StoredJob): readonly string[] {
  return lease === undefined ? superseded : [...superseded, lease.ticket]
}

/** About the memory of a job. */
export function bytesOfJob(
  job: Pick<StoredJob, 'id' | 'data' | 'result' | 'resultPlace' | 'error'>,
): number {
  const resultBytes = job.resultPlace === undefined ? bytesOfText(job.result) : PLACE_BYTES
  const payloadBytes = bytesOfText(job.data) + resultBytes
  return JOB_BYTES + bytesOfText(job.id) + bytesOfText(job.error?.message) + payloadBytes
}
