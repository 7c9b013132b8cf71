// The service that the clients of a queue call, including `lyre call`, `lyre pipe` and tabs. It
// shows a job only as it is on the disk. Spec: jobs.md 2.

import { toHex } from '../../../protocol/base/bytes.ts'
import { WAIT_MS_MAX } from '../../../protocol/jobs/exchange.ts'
import { bytesOfJob, type Job } from '../../../protocol/jobs/job-table.ts'
import { JOB_STATES } from '../../../protocol/jobs/jobs.ts'
import { BATCH_LENGTH, digestOf, type Hash } from '../../../protocol/jobs/payload.ts'
import type { NewJob } from '../../../protocol/jobs/queue-machine.ts'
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
  hasNews,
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

type Admission = ReturnType<Host['machine']['add']>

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
  /** Keeps jobs in their order while an asynchronous validator runs, or results move to files. */
  readonly #admissions = new SerialQueue()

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
    const data = isNew && this.#queue.job ? toValidPayload(this.#queue, 'job', value) : given
    const mustWait = isPromise(data) || !this.#admissions.isIdle
    let outcome = mustWait ? undefined : this.#admit({ ...identity, data })
    if (outcome === undefined || outcome === 'full') {
      const admit = (valid: string): Promise<Admission> =>
        this.#admitSoon({ ...identity, data: valid })
      outcome = await inTurn(this.#admissions, data, admit)
    }
    if (outcome === 'full') throw problems.handleFull()

    await journal.saved(machine.jobs.get(id))
    if (outcome !== 'conflict') return id
    const text = `the queue ${this.#queue.name} already has a job ${id} with other data or for another worker`
    throw new JobError('conflict', text, id)
  }

  #admit(job: NewJob): Admission {
    const { machine, journal, problems } = this.#host
    this.#host.checkOpen()
    const refusal = problems.duplicate ?? journal.failure
    if (refusal !== undefined && machine.compare(job) === 'new') throw refusal

    const outcome = machine.add(job)
    if (outcome === 'added') problems.handleRoom()
    this.#host.handleChange()
    return outcome
  }

  /** Moves results to files if the job needs their room. */
  async #admitSoon(job: NewJob): Promise<Admission> {
    let outcome = this.#admit(job)
    while (outcome === 'full' && (await this.#host.archive.makeRoom(bytesOfJob(job)))) {
      outcome = this.#admit(job)
    }
    this.#host.checkOpen()
    return outcome
  }

  async #get(id: string): Promise<JobInfo | undefined> {
    const job = this.#host.machine.jobs.get(id)
    return job && (await this.#show(job, infoOf))
  }

  async #list(options: Options): Promise<JobPage> {
    refuseUnknownOptions<object>('list()', options, { state: true, after: true })
    const { state } = options
    checkState(state)
    const after = checkInteger('after', (options.after ?? 0) as number, { min: 0 })

    const jobs: Job[] = []
    let bytes = 0
    let next: number | undefined
    for (const job of this.#host.machine.jobs.all()) {
      if (job.order <= after || job.state !== (state ?? job.state)) continue
      if (bytes >= 4 * BATCH_LENGTH) {
        next = job.order - 1
        break
      }
      jobs.push(job)
      bytes += shownBytesOf(job)
    }
    const infos = await Promise.all(jobs.map((job) => this.#show(job, infoOf)))
    return { jobs: infos, ...(next !== undefined && { next }) }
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
    const { machine } = this.#host
    const { assignedCount } = machine
    const ids = interests.map(([id]) => id)
    for (;;) {
      const news = this.#collect(interests)
      if (news.length > 0 || !mayWait) return await Promise.all(news)
      this.#host.checkOpen()
      if (!(await this.#host.nextChange(ids, Math.max(0, endAt - clock.now())))) break
    }
    if (machine.assignedCount === assignedCount) this.#refuseHopelessWait(interests)
    return []
  }

  /** @throws JobError if a call waits only for the ends of jobs that a full queue cannot start. */
  #refuseHopelessWait(interests: readonly Interest[]): void {
    const { machine, problems } = this.#host
    const awaitsStart = ([id, mark]: Interest): boolean =>
      mark === END_MARK && machine.jobs.get(id)?.state === 'waiting'
    if (!problems.isBlocked || !interests.every(awaitsStart)) return
    throw new JobError('full', `the job keeps waiting, because ${problems.handleFull().message}`)
  }

  #collect(interests: readonly Interest[]): Promise<JobNews>[] {
    const news: Promise<JobNews>[] = []
    let bytes = 0
    for (const [index, [id, mark]] of interests.entries()) {
      const job = this.#host.machine.jobs.get(id)
      if (job === undefined) news.push(Promise.resolve({ index }))
      if (job === undefined || !hasNews(job, mark)) continue
      news.push(this.#show(job, (shown) => newsOf(shown, index, mark)))
      bytes += shownBytesOf(job)
      if (bytes >= BATCH_LENGTH) break
    }
    return news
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
    const status = statusOf(job)
    await this.#host.journal.saved(job)
    if (isDone) return status
    const text = `the job ${id} of the queue ${name} cannot be ${verb}, because it is ${status.state}`
    throw new JobError('state', text, id)
  }

  /** Resolves with the view of a job as it is now, when that is on the disk. */
  async #show<View>(job: Job, viewOf: (job: Job) => View): Promise<View> {
    const { archive, journal } = this.#host
    const view = viewOf(job.resultPlace === undefined ? job : await archive.withResult(job))
    await journal.saved(job)
    return view
  }
}

/** Waits for `value` and for all earlier calls, and then passes the value to `use`. */
export function inTurn<Value, Result>(
  turns: SerialQueue,
  value: Value | PromiseLike<Value>,
  use: (value: Value) => Result | Promise<Result>,
): Promise<Result> {
  const settled = Promise.resolve(value)
  // It may reject before its turn, which must not count as unhandled.
  settled.catch(() => {})
  return turns.take(() => settled.then(use))
}

function shownBytesOf(job: Job): number {
  return bytesOfJob(job) + (job.resultPlace?.bytes ?? 0)
}

/** Programs without the library may send an id such as 17 as a number. */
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
