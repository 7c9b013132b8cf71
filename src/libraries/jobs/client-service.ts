// The service that the clients of a queue call, including `lyre call`, `lyre pipe` and tabs. It
// shows a job only as it is on the disk. Spec: jobs.md 2.

import { toHex } from '../../../protocol/base/bytes.ts'
import { WAIT_MS_MAX } from '../../../protocol/jobs/exchange.ts'
import { bytesOfJob, type Job } from '../../../protocol/jobs/job-table.ts'
import { JOB_STATES } from '../../../protocol/jobs/jobs.ts'
import { BATCH_LENGTH, digestOf, type Hash } from '../../../protocol/jobs/payload.ts'
import {
  checkInteger,
  isPromise,
  type Lyre,
  refuseUnknownOptions,
  SerialQueue,
  shown,
  UsageError,
} from '../kit.ts'
import { checkWord, type QueueDefinition, toPayload, toValidPayload } from './definition.ts'
import type { Endpoint } from './directory.ts'
import { JobError, unknownJob } from './errors.ts'
import type { Host } from './host.ts'
import {
  END_MARK,
  type Interest,
  infoOf,
  type JobNews,
  type JobPage,
  newsOf,
  resultOf,
  statusOf,
} from './job-views.ts'
import type { JobInfo, JobStatus } from './types.ts'

const ID_BYTES = 16
/** The most jobs that one call of `changes` may name. */
export const INTERESTS_MAX = 4_096

type Options = { readonly [Name in 'id' | 'to' | 'state' | 'after']?: unknown }

export function randomJobId(lyre: Lyre): string {
  return toHex(lyre.randomBytes(ID_BYTES))
}

/** @throws UsageError unless it is the state of a job, or undefined. */
export function checkState(state: unknown): void {
  if (state === undefined || JOB_STATES.some((known) => known === state)) return
  throw new UsageError(`state has to be one of ${JOB_STATES.join(', ')}, not ${shown(state)}`)
}

export class ClientService {
  readonly #lyre: Lyre
  readonly #queue: QueueDefinition
  readonly #host: Host
  readonly #hash: Hash
  /** Keeps jobs in their order while an asynchronous validator runs. */
  readonly #validations = new SerialQueue()

  constructor(lyre: Lyre, queue: QueueDefinition, host: Host, hash: Hash) {
    this.#lyre = lyre
    this.#queue = queue
    this.#host = host
    this.#hash = hash
  }

  endpoint(): Endpoint {
    const { machine } = this.#host
    const methods: Endpoint = {
      add: (_, job, options) => this.#add(job, (options ?? {}) as Options),
      get: (_, id) => this.#get(checkId(id)),
      list: (_, options) => this.#list((options ?? {}) as Options),
      result: (_, id) => this.#result(checkId(id)),
      changes: (_, interests, mayWait) =>
        this.#changes(checkInterests(interests), mayWait === true),
      cancel: (_, id) => this.#change(id, 'cancelled', (job, now) => machine.cancel(job, now)),
      discard: (_, id) => this.#change(id, 'discarded', (job, now) => machine.discard(job, now)),
      retry: (_, id, attempt) =>
        this.#change(id, 'retried', (job) =>
          machine.retry(
            job,
            checkInteger('attempt', (attempt ?? job.attempt) as number, { min: 0 }),
          ),
        ),
    }

    // A wrong argument is the caller's fault, which the host must not report as its own.
    const guarded = Object.entries(methods).map(([name, method]) => [
      name,
      async (...args: Parameters<typeof method>): Promise<unknown> => {
        try {
          return await method(...args)
        } catch (error) {
          throw error instanceof UsageError ? new JobError('arguments', error.message) : error
        }
      },
    ])
    return Object.fromEntries(guarded)
  }

  async #add(value: unknown, options: Options): Promise<string> {
    refuseUnknownOptions<object>('add()', options, { id: true, to: true })
    const { machine, journal, problems } = this.#host
    const id = checkId(options.id ?? randomJobId(this.#lyre))
    const to = options.to === undefined ? undefined : checkWord('to', options.to)
    const given = toPayload(this.#queue, 'job', value)
    const identity = { id, to, digest: digestOf(this.#hash, given) }

    // A repeated job needs no validation, so a newer schema cannot refuse it.
    const isNew = machine.compare(identity) === 'new'
    let data = isNew && this.#queue.job ? toValidPayload(this.#queue, 'job', value) : given
    if (isPromise(data) || !this.#validations.isIdle) data = await inTurn(this.#validations, data)

    this.#host.checkOpen()
    const refusal = problems.duplicate ?? journal.failure
    if (refusal !== undefined && machine.compare(identity) === 'new') throw refusal
    const outcome = machine.add({ ...identity, data })
    if (outcome === 'full') throw problems.handleFull()
    if (outcome === 'added') problems.handleRoom()
    this.#host.handleChange()

    await journal.saved(machine.jobs.get(id))
    if (outcome !== 'conflict') return id
    const text = `the queue ${this.#queue.name} already has a job ${id} with other data or for another worker`
    throw new JobError('conflict', text, id)
  }

  async #get(id: string): Promise<JobInfo | undefined> {
    const job = this.#host.machine.jobs.get(id)
    return job && (await this.#whenSaved([job], infoOf(job)))
  }

  #list(options: Options): Promise<JobPage> {
    refuseUnknownOptions<object>('list()', options, { state: true, after: true })
    const { state } = options
    checkState(state)
    const after = checkInteger('after', (options.after ?? 0) as number, { min: 0 })

    const jobs: Job[] = []
    let bytes = 0
    for (const job of this.#host.machine.jobs.all()) {
      if (job.order <= after || job.state !== (state ?? job.state)) continue
      if (bytes >= 4 * BATCH_LENGTH) {
        return this.#whenSaved(jobs, { jobs: jobs.map(infoOf), next: job.order - 1 })
      }
      jobs.push(job)
      bytes += bytesOfJob(job)
    }
    return this.#whenSaved(jobs, { jobs: jobs.map(infoOf) })
  }

  /** For callers without the library. They call again after the error `pending`. */
  async #result(id: string): Promise<unknown> {
    const { name } = this.#queue
    const [news] = await this.#changes([[id, END_MARK]], true)
    if (news === undefined) {
      throw new JobError('pending', `the job ${id} of the queue ${name} has not ended: ask again`)
    }
    if (news.status === undefined) throw unknownJob(name, id)
    return resultOf(name, news.status, news.result)
  }

  async #changes(interests: readonly Interest[], mayWait: boolean): Promise<JobNews[]> {
    const { clock } = this.#lyre
    const endAt = clock.now() + WAIT_MS_MAX
    const ids = interests.map(([id]) => id)
    for (;;) {
      const { news, jobs } = this.#collect(interests)
      if (news.length > 0 || !mayWait) return await this.#whenSaved(jobs, news)
      this.#host.checkOpen()
      if (!(await this.#host.nextChange(ids, Math.max(0, endAt - clock.now())))) return []
    }
  }

  #collect(interests: readonly Interest[]): { news: JobNews[]; jobs: Job[] } {
    const news: JobNews[] = []
    const jobs: Job[] = []
    let bytes = 0
    for (const [index, [id, mark]] of interests.entries()) {
      const job = this.#host.machine.jobs.get(id)
      const found = job === undefined ? { index } : newsOf(job, index, mark)
      if (found === undefined) continue
      news.push(found)
      if (job === undefined) continue
      jobs.push(job)
      bytes += bytesOfJob(job)
      if (bytes >= BATCH_LENGTH) break
    }
    return { news, jobs }
  }

  async #change(
    given: unknown,
    verb: string,
    change: (job: Job, now: number) => boolean,
  ): Promise<JobStatus> {
    const { name } = this.#queue
    const id = checkId(given)
    const job = this.#host.machine.jobs.get(id)
    if (job === undefined) throw unknownJob(name, id)
    if (this.#host.journal.failure !== undefined) throw this.#host.journal.failure

    const isDone = change(job, this.#host.now())
    this.#host.handleChange()
    const status = await this.#whenSaved([job], statusOf(job))
    if (isDone) return status
    const text = `the job ${id} of the queue ${name} cannot be ${verb}, because it is ${status.state}`
    throw new JobError('state', text, id)
  }

  async #whenSaved<View>(jobs: readonly Job[], view: View): Promise<View> {
    await Promise.all(jobs.map((job) => this.#host.journal.saved(job)))
    return view
  }
}

/** Settles as `value` does, but only after the values that were passed before it. */
export function inTurn<Value>(
  turns: SerialQueue,
  value: Value | PromiseLike<Value>,
): Promise<Value> {
  const settled = Promise.resolve(value)
  // It may reject before its turn, which must not count as unhandled.
  settled.catch(() => {})
  return turns.take(() => settled)
}

/** `lyre call` sends an id such as 17 as a number. */
function checkId(id: unknown): string {
  return checkWord('id', Number.isSafeInteger(id) ? String(id) : id)
}

function checkInterests(interests: unknown): readonly Interest[] {
  const isInterest = (one: unknown): boolean =>
    Array.isArray(one) && typeof one[0] === 'string' && typeof one[1] === 'string'
  const isList = Array.isArray(interests) && interests.length <= INTERESTS_MAX
  if (isList && interests.every(isInterest)) return interests
  throw new UsageError(`changes() takes up to ${INTERESTS_MAX} pairs of an id and a mark`)
}
