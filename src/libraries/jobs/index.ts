/**
 * Durable jobs with results.
 * @module lyre/jobs
 */

import { toHex } from '../../../protocol/base/bytes.ts'
import { CONCURRENCY_MAX } from '../../../protocol/jobs/exchange.ts'
import type { QueueSettings } from '../../../protocol/jobs/jobs.ts'
import { createAsyncStore } from '../../host/system/async-store.ts'
import { sha256 } from '../../host/system/hash.ts'
import {
  checkInteger,
  checkNode,
  type Lyre,
  refuseUnknownOptions,
  settingsOf,
  UsageError,
} from '../kit.ts'
import { ClientService } from './client-service.ts'
import { checkQueue, type QueueDefinition, workerServiceOf } from './definition.ts'
import { describeMethods } from './description.ts'
import { directoryOf } from './directory.ts'
import { Host } from './host.ts'
import { openOnce } from './opening.ts'
import { OutcomeStore } from './outcome-store.ts'
import type {
  HandlerOf,
  HostOptions,
  JobHandler,
  QueueHost,
  QueueWorker,
  WorkOptions,
} from './types.ts'
import { Worker } from './worker.ts'

export type { JobFailure, JobState } from '../../../protocol/jobs/jobs.ts'
export { useQueue } from './client.ts'
export { defineQueue, type QueueDefinition, type QueueSchemas } from './definition.ts'
export { JobError } from './errors.ts'
export type {
  AddOptions,
  HandlerOf,
  HostOptions,
  JobContext,
  JobHandler,
  JobInfo,
  JobStatus,
  ListOptions,
  QueueCallOptions,
  QueueClient,
  QueueHost,
  QueueWorker,
  WorkOptions,
} from './types.ts'

const SESSION_BYTES = 8
const SETTING_MINIMA: QueueSettings = {
  attemptsMax: 1,
  keepMs: 1_000,
  lostAfterMs: 1_000,
  bytesMax: 1,
}

/**
 * Makes this node the host of a queue, which keeps the jobs in its state folder and hands them to
 * workers. A queue has one host. It resolves when the saved jobs are read.
 * @throws UsageError if an argument is wrong, the node has no `state`, is not started within 10 s,
 *   or already hosts the queue; the errors of the disk if the journal cannot be read.
 */
export async function hostQueue(
  lyre: Lyre,
  queue: QueueDefinition,
  options: HostOptions = {},
): Promise<QueueHost> {
  checkNode(lyre, 'hostQueue()')
  checkQueue(queue)
  const given = checkSettings(options)
  const { name } = queue
  if (settingsOf(lyre).state === undefined) {
    throw new UsageError(`the host of ${name} needs a state folder: set the option state (--state)`)
  }

  return await openOnce(lyre, `the host of the queue ${name}`, async (scope) => {
    const host = new Host(scope, name)
    await host.open(given)
    if (!scope.isClosed) {
      const clients = new ClientService(lyre, queue, host, sha256)
      directoryOf(lyre).offer(scope, workerServiceOf(name), host.workerEndpoint())
      directoryOf(lyre).offer(scope, name, clients.endpoint(), describeMethods(queue))
    }
    return closing(() => {
      scope.close()
      return scope.undone()
    })
  })
}

/**
 * Lets this node run the jobs of a queue. It resolves when the worker is ready, even if the host is
 * off. With a state folder, a result survives a restart of this node.
 * @throws UsageError if an argument is wrong, the node is not started within 10 s, or already works
 *   for the queue; the errors of the disk if the saved results cannot be read.
 */
export async function work<Queue extends QueueDefinition>(
  lyre: Lyre,
  queue: Queue,
  handler: HandlerOf<Queue>,
  options: WorkOptions = {},
): Promise<QueueWorker> {
  checkNode(lyre, 'work()')
  checkQueue(queue)
  if (typeof handler !== 'function') throw new UsageError('work() needs a function that does a job')
  refuseUnknownOptions('work()', options, { concurrency: true })
  const { concurrency = 1 } = options
  checkInteger('concurrency', concurrency, { min: 1, max: CONCURRENCY_MAX })

  return await openOnce(lyre, `a worker of the queue ${queue.name}`, async (scope) => {
    const hasState = settingsOf(lyre).state !== undefined
    const store = hasState ? new OutcomeStore(scope, queue.name) : undefined
    const session = toHex(lyre.randomBytes(SESSION_BYTES))
    const past = (await store?.open(session)) ?? { outcomes: [], sessions: [] }
    const worker = new Worker({
      scope,
      queue,
      handler: handler as JobHandler<unknown, unknown>,
      contexts: createAsyncStore(),
      session,
      concurrency,
      store,
      past,
    })
    return closing(() => worker.close())
  })
}

/** @returns only the settings that the program has given. */
function checkSettings(options: HostOptions): Partial<QueueSettings> {
  const names = { attemptsMax: true, keepMs: true, lostAfterMs: true, bytesMax: true } as const
  refuseUnknownOptions('hostQueue()', options, names)
  const given = Object.entries(SETTING_MINIMA).flatMap(([name, min]) => {
    const value = options[name as keyof HostOptions]
    return value === undefined ? [] : [[name, checkInteger(name, value, { min })]]
  })
  return Object.fromEntries(given)
}

function closing(close: () => Promise<void>): QueueHost & QueueWorker {
  return { close, [Symbol.asyncDispose]: close }
}
