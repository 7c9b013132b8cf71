// The client of a queue.

import { hasEnded } from '../../../protocol/jobs/jobs.ts'
import {
  checkNode,
  checkNumber,
  checkSignal,
  isPromise,
  type Lyre,
  nameOfNode,
  noteWork,
  onAbort,
  perNode,
  refuseUnknownOptions,
} from '../kit.ts'
import { checkState, randomJobId } from './client-service.ts'
import { checkQueue, checkWord, type QueueDefinition, validate } from './definition.ts'
import type { CallLimits } from './directory.ts'
import { JobError, messageOf, unknownJob } from './errors.ts'
import { atAnyHost, type CallHost, HostCaller } from './host-caller.ts'
import { JobSender } from './job-sender.ts'
import { END_MARK, type JobPage, resultOf } from './job-views.ts'
import { JobWatcher } from './job-watcher.ts'
import type {
  AddOptions,
  JobInfo,
  JobStatus,
  ListOptions,
  QueueCallOptions,
  QueueClient,
} from './types.ts'
import { ValidationLine } from './validation-line.ts'

const TIMEOUT_MS = 30_000
const NO_LIMIT = Number.POSITIVE_INFINITY
const CALL_OPTIONS = { timeoutMs: true, signal: true } as const

/** What all clients of one queue on a node share. */
interface Connection {
  readonly caller: HostCaller
  readonly sender: JobSender
  readonly watcher: JobWatcher
  readonly validations: ValidationLine
}

const connectionsOf = perNode(() => new Map<string, Connection>())

/**
 * Returns the client of a queue. It works on any node, needs no state folder and no close(), and
 * may be created before the node or the host has started.
 * @throws UsageError if an argument is wrong.
 */
export function useQueue<Job, Result, JobOutput, ResultOutput>(
  lyre: Lyre,
  queue: QueueDefinition<Job, Result, JobOutput, ResultOutput>,
): QueueClient<Job, Result, ResultOutput> {
  checkNode(lyre, 'useQueue()')
  checkQueue(queue)
  const client = new Client(lyre, queue)
  // Plain functions still work when a program destructures the client or wraps it in a Proxy.
  const add: QueueClient['add'] = (job, options = {}) =>
    noteWork(client.add(job, options), add, () => `add() to the queue ${queue.name}`)
  const methods: QueueClient = {
    add,
    result: (id, options = {}) => client.result(id, options),
    watch: (id, options = {}) => client.watch(id, options),
    get: (id, options = {}) => client.get(id, options),
    list: (options = {}) => client.list(options),
    cancel: (id, options = {}) => client.change('cancel', id, options),
    retry: (id, options = {}) => client.retry(id, options),
    discard: (id, options = {}) => client.change('discard', id, options),
  }
  return methods as QueueClient<Job, Result, ResultOutput>
}

class Client {
  readonly #lyre: Lyre
  readonly #queue: QueueDefinition
  readonly #connection: Connection

  constructor(lyre: Lyre, queue: QueueDefinition) {
    this.#lyre = lyre
    this.#queue = queue
    const connections = connectionsOf(lyre)
    this.#connection = connections.get(queue.name) ?? connect(lyre, queue.name)
    connections.set(queue.name, this.#connection)
  }

  async add(job: unknown, options: AddOptions): Promise<string> {
    refuseUnknownOptions('add()', options, { ...CALL_OPTIONS, id: true, to: true })
    const limits = limitsOf(options, TIMEOUT_MS)
    const { id = randomJobId(this.#lyre), to } = options
    const target = {
      id: checkWord('id', id),
      ...(to !== undefined && { to: checkWord('to', nameOfNode(this.#lyre, to)) }),
    }

    const { sender, validations } = this.#connection
    const text = validations.validate(this.#queue, job)
    // Without `await`, a waiting job keeps neither this frame nor the program's copy of its data.
    return sender.add(target, isPromise(text) ? await text : text, limits)
  }

  async result(id: string, options: QueueCallOptions): Promise<unknown> {
    const given = checkCall('result()', id, options, NO_LIMIT)
    const limits = await this.#afterAdd(id, given)
    const { status, result } = await this.#connection.watcher.next([id, END_MARK], limits)
    const stored = resultOf(this.#queue.name, status, result)
    try {
      return await validate(this.#queue, 'result', stored)
    } catch (error) {
      throw new JobError('result', `${messageOf(error)}. The job is done, and get() shows it`, id)
    }
  }

  async *watch(id: string, options: QueueCallOptions): AsyncIterable<JobStatus> {
    const given = checkCall('watch()', id, options, NO_LIMIT)
    const { timeoutMs, signal } = await this.#afterAdd(id, given)
    const { clock } = this.#lyre
    const endAt = clock.now() + timeoutMs
    let known = ''
    for (;;) {
      const limits = { timeoutMs: Math.max(0, endAt - clock.now()), signal }
      const { status, mark = '' } = await this.#connection.watcher.next([id, known], limits)
      known = mark
      yield status
      if (hasEnded(status.state)) return
    }
  }

  async get(id: string, options: QueueCallOptions): Promise<JobInfo | undefined> {
    const limits = checkCall('get()', id, options, TIMEOUT_MS)
    return await this.#callAbout(id, limits, async (hosts) => {
      const found = await Promise.all(hosts.map((call) => call('get', id)))
      return found.find(Boolean) as JobInfo | undefined
    })
  }

  async list(options: ListOptions): Promise<JobInfo[]> {
    refuseUnknownOptions('list()', options, { ...CALL_OPTIONS, state: true })
    const limits = limitsOf(options, TIMEOUT_MS)
    const { state } = options
    checkState(state)

    const listAt = async (call: CallHost): Promise<JobInfo[]> => {
      const jobs: JobInfo[] = []
      for (let after: number | undefined = 0; after !== undefined; ) {
        const page = (await call('list', { state, after })) as JobPage
        jobs.push(...page.jobs)
        after = page.next
      }
      return jobs
    }
    return await this.#connection.caller.persist(limits, undefined, async (hosts) =>
      (await Promise.all(hosts.map(listAt))).flat(),
    )
  }

  /** It names the attempt, so that a repeated call cannot retry the job a second time. */
  async retry(id: string, options: QueueCallOptions): Promise<void> {
    checkCall('retry()', id, options, TIMEOUT_MS)
    const job = await this.get(id, options)
    if (job === undefined) throw unknownJob(this.#queue.name, id)
    await this.change('retry', id, options, job.attempt)
  }

  async change(
    method: 'cancel' | 'retry' | 'discard',
    id: string,
    options: QueueCallOptions,
    ...rest: readonly unknown[]
  ): Promise<void> {
    const limits = checkCall(`${method}()`, id, options, TIMEOUT_MS)
    await this.#callAbout(id, limits, (hosts) =>
      atAnyHost(hosts, 'unknown', (call) => call(method, id, ...rest)),
    )
  }

  /** Unless it has to wait, it sends the call in this turn, so that calls keep their order. */
  async #callAbout<Result>(
    id: string,
    given: CallLimits,
    act: (hosts: readonly CallHost[]) => Promise<Result>,
  ): Promise<Result> {
    const limits = this.#afterAdd(id, given)
    return await this.#connection.caller.persist(isPromise(limits) ? await limits : limits, id, act)
  }

  /**
   * Waits for an add() of this id that has not had its turn, because the host would not know the
   * job.
   * @returns the limits for the rest of the call.
   */
  #afterAdd(id: string, limits: CallLimits): CallLimits | Promise<CallLimits> {
    const adding = this.#connection.sender.delayedAdd(id)
    const { timeoutMs, signal } = limits
    if (adding === undefined || signal?.aborted) return limits

    const { clock } = this.#lyre
    const endAt = clock.now() + timeoutMs
    return new Promise((resolve) => {
      const end = (): void => {
        unlisten()
        cancel?.()
        resolve({ timeoutMs: Math.max(0, endAt - clock.now()), signal })
      }
      const unlisten = onAbort(signal, end)
      const cancel = timeoutMs === NO_LIMIT ? undefined : clock.schedule(timeoutMs, end)
      adding.then(end, end)
    })
  }
}

function connect(lyre: Lyre, queue: string): Connection {
  const caller = new HostCaller(lyre, queue)
  return {
    caller,
    sender: new JobSender(lyre, queue, caller),
    watcher: new JobWatcher(lyre, queue, caller),
    validations: new ValidationLine(),
  }
}

function checkCall(call: string, id: string, options: QueueCallOptions, ms: number): CallLimits {
  checkWord('id', id)
  refuseUnknownOptions(call, options, CALL_OPTIONS)
  return limitsOf(options, ms)
}

function limitsOf({ timeoutMs, signal }: QueueCallOptions, defaultMs: number): CallLimits {
  const ms = timeoutMs ?? defaultMs
  if (ms !== NO_LIMIT) checkNumber('timeoutMs', ms, { min: 0 })
  return { timeoutMs: ms, signal: checkSignal(signal) }
}
