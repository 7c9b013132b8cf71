// Jobs that can start now, in their order and by the worker that may take them.

import { Heap, type Heaped } from '../base/heap.ts'
import type { StoredJob } from './jobs.ts'

/** Stands for the jobs that any worker may take. No node has this name. */
export const ANY_WORKER = ''

export class ReadyJobs<Job extends StoredJob & Heaped> {
  /** No heap is empty. */
  readonly #byWorker = new Map<string, Heap<Job>>()

  /** The names of the workers, perhaps including ANY_WORKER. */
  names(): Iterable<string> {
    return this.#byWorker.keys()
  }

  /** The oldest job that a worker may take. */
  firstFor(worker: string): Job | undefined {
    const common = this.#byWorker.get(ANY_WORKER)?.first
    const own = this.#byWorker.get(worker)?.first
    return own === undefined || (common !== undefined && common.order < own.order) ? common : own
  }

  push(job: Job): void {
    const name = job.to ?? ANY_WORKER
    const heap = this.#byWorker.get(name) ?? new Heap<Job>((one, other) => one.order < other.order)
    this.#byWorker.set(name, heap)
    heap.push(job)
  }

  remove(job: Job): void {
    const name = job.to ?? ANY_WORKER
    const heap = this.#byWorker.get(name)
    heap?.remove(job)
    if (heap?.first === undefined) this.#byWorker.delete(name)
  }
}
