// All jobs of a queue, with the indexes that keep the cost of a job independent of their number.

import { Heap, type Heaped } from '../base/heap.ts'
import { NEVER } from '../base/time.ts'
import { isFinal, type StoredJob } from './jobs.ts'
import { bytesOfText } from './payload.ts'

/** About the memory of a job without its texts. */
const JOB_BYTES = 300
/** Stands for the jobs that any worker may take. No node has this name. */
export const ANY_WORKER = ''

/** A job in memory. Only JobTable.change() may change its stored fields. */
export interface Job extends StoredJob, Heaped {
  /** What the handler of the running attempt has last reported. It is not saved. */
  progress: string | undefined
}

export class JobTable {
  /** About the memory of all jobs. */
  bytes = 0
  /** The failed jobs, in the order of their failures. */
  readonly failed = new Set<Job>()
  /** In the order of adding. */
  readonly #byId = new Map<string, Job>()
  readonly #byTicket = new Map<string, Job>()
  /** The jobs that can start, by the name of their worker. No heap is empty. */
  readonly #ready = new Map<string, Heap<Job>>()
  readonly #paused = new Heap<Job>((one, other) => one.at < other.at)
  readonly #final = new Heap<Job>((one, other) => one.at < other.at)

  get(id: string): Job | undefined {
    return this.#byId.get(id)
  }

  withTicket(ticket: string): Job | undefined {
    return this.#byTicket.get(ticket)
  }

  all(): Iterable<Job> {
    return this.#byId.values()
  }

  /** The names for which jobs could start now, perhaps including ANY_WORKER. */
  awaitedNames(): string[] {
    return [...this.#ready.keys()]
  }

  /** The oldest job that a worker could start now. */
  nextFor(worker: string): Job | undefined {
    const common = this.#ready.get(ANY_WORKER)?.first
    const own = this.#ready.get(worker)?.first
    return own === undefined || (common !== undefined && common.order < own.order) ? common : own
  }

  insert(stored: StoredJob): Job {
    // Listing the fields gives all jobs one shape, which takes a fraction of the memory.
    const { id, order, digest, to, attemptsMax, state, data, attempt, attemptsLeft } = stored
    const { at, worker, lease, result, error } = stored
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
      result,
      error,
      progress: undefined,
      place: -1,
    }
    this.#byId.set(id, job)
    this.#index(job)
    return job
  }

  change(job: Job, fields: Partial<StoredJob>): void {
    this.#unindex(job)
    Object.assign(job, fields)
    job.progress = undefined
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
    if (job.lease !== undefined) this.#byTicket.set(job.lease.ticket, job)
    if (job.state === 'failed') this.failed.add(job)
    this.#heapOf(job)?.push(job)
  }

  #unindex(job: Job): void {
    this.bytes -= bytesOfJob(job)
    if (job.lease !== undefined) this.#byTicket.delete(job.lease.ticket)
    this.failed.delete(job)
    this.#heapOf(job)?.remove(job)
    const name = job.to ?? ANY_WORKER
    if (this.#ready.get(name)?.first === undefined) this.#ready.delete(name)
  }

  #heapOf({ state, at, to = ANY_WORKER }: Job): Heap<Job> | undefined {
    if (isFinal(state)) return this.#final
    if (state !== 'waiting') return undefined
    if (at > 0) return this.#paused
    const heap = this.#ready.get(to) ?? new Heap<Job>((one, other) => one.order < other.order)
    this.#ready.set(to, heap)
    return heap
  }
}

/** About the memory of a job. */
export function bytesOfJob(job: Pick<StoredJob, 'id' | 'data' | 'result' | 'error'>): number {
  const payloadBytes = bytesOfText(job.data) + bytesOfText(job.result)
  return JOB_BYTES + bytesOfText(job.id) + bytesOfText(job.error?.message) + payloadBytes
}
