// The definition of a queue, which its host, its workers and its clients share, and the checks of
// what they pass.

import { encodePayload } from '../../../protocol/jobs/payload.ts'
import { fits } from '../../../protocol/zre/zre.ts'
import {
  formatIssues,
  isPromise,
  refuseUnknownOptions,
  type SchemaResult,
  type StandardSchema,
  shown,
  UsageError,
  withIssues,
  withoutStripped,
} from '../kit.ts'
import { JobError, messageOf } from './errors.ts'

const NAME_BYTES_MAX = 128
const WORD_BYTES_MAX = 255

/** The validators of a queue. Without one, any data that a call can carry is valid. */
export interface QueueSchemas<Job, Result, JobOutput, ResultOutput> {
  /** Clients and the host refuse an invalid job. A handler gets the validator's output. */
  readonly job?: StandardSchema<Job, JobOutput> | undefined
  /** An invalid result fails its job. result() resolves with the validator's output. */
  readonly result?: StandardSchema<Result, ResultOutput> | undefined
}

/** A queue: its name, and the types of its jobs and results. Create it with defineQueue(). */
export interface QueueDefinition<
  Job = unknown,
  Result = unknown,
  JobOutput = Job,
  ResultOutput = Result,
> extends QueueSchemas<Job, Result, JobOutput, ResultOutput> {
  readonly name: string
}

/**
 * Defines a queue: `defineQueue('picks', { job: Order, result: Picked })`, or without validators
 * `defineQueue<Order, Picked>('picks')`.
 * @param name 1 to 128 bytes of UTF-8 without `/`, `*` and control characters. It is also the name
 *   of the service that clients call.
 * @throws UsageError if an argument is wrong.
 */
export function defineQueue<
  Job = unknown,
  Result = unknown,
  JobOutput = Job,
  ResultOutput = Result,
>(
  name: string,
  schemas: QueueSchemas<Job, Result, JobOutput, ResultOutput> = {},
): QueueDefinition<Job, Result, JobOutput, ResultOutput> {
  if (!isQueueName(name)) {
    throw new UsageError(
      `the name of a queue has 1 to ${NAME_BYTES_MAX} bytes of UTF-8 without /, * and control characters, not ${shown(name)}`,
    )
  }
  refuseUnknownOptions('defineQueue()', schemas, { job: true, result: true })
  const { job, result } = schemas
  for (const [option, schema] of Object.entries({ job, result })) {
    if (schema === undefined || typeof schema?.['~standard']?.validate === 'function') continue
    throw new UsageError(`${option} has to be a validator with Standard Schema, such as one of Zod`)
  }
  return { name, job, result }
}

/** @throws UsageError unless it is a definition. */
export function checkQueue(queue: QueueDefinition): void {
  if (isQueueName(queue?.name) && 'job' in queue) return
  const name = typeof queue === 'string' ? queue : 'name'
  throw new UsageError(`a queue needs its definition: defineQueue('${name}'), not ${shown(queue)}`)
}

/** The service of workers. No pattern for the methods of the clients' service matches it. */
export function workerServiceOf(queue: string): string {
  return `${queue}/work`
}

/** Checks an id, or the name of a worker. */
export function checkWord(what: 'id' | 'to', word: unknown): string {
  if (typeof word === 'string' && word !== '' && fits(word, WORD_BYTES_MAX)) return word
  throw new UsageError(
    `${what} has to be a string of 1 to ${WORD_BYTES_MAX} bytes of UTF-8, not ${shown(word)}`,
  )
}

/** Which of the two validators is meant. */
type Part = 'job' | 'result'

/**
 * @returns the validator's output, or a promise of it.
 * @throws JobError with the code `invalid` or `result`; what the validator throws.
 */
export function validate(queue: QueueDefinition, part: Part, value: unknown): unknown {
  const accept = (result: SchemaResult<unknown>): unknown => {
    if (!result.issues) return result.value
    const { issues } = result
    throw withIssues(refusal(queue, part, `is invalid: ${formatIssues(issues, part)}`), issues)
  }
  const result = queue[part]?.['~standard'].validate(value) ?? { value }
  return isPromise(result) ? Promise.resolve(result).then(accept) : accept(result)
}

/**
 * Validates a value, and encodes it without the fields that the validator strips.
 * @throws as validate() does, also if the value is too large or cannot be sent.
 */
export function toValidPayload(
  queue: QueueDefinition,
  part: Part,
  value: unknown,
): string | PromiseLike<string> {
  const schema = queue[part]
  if (schema === undefined) return toPayload(queue, part, value)
  const options = { schema, isFilter: part === 'result' }
  const valid = withoutStripped(value, (tried) => validate(queue, part, tried), options)
  if (!isPromise(valid)) return toPayload(queue, part, valid.sent)
  return valid.then(({ sent }) => toPayload(queue, part, sent))
}

/** @throws JobError if the value is too large or cannot be sent. */
export function toPayload(queue: QueueDefinition, part: Part, value: unknown): string {
  try {
    return encodePayload(value)
  } catch (error) {
    throw refusal(queue, part, `cannot be sent: ${messageOf(error)}`)
  }
}

function refusal({ name }: QueueDefinition, part: Part, why: string): JobError {
  return new JobError(part === 'job' ? 'invalid' : part, `a ${part} of the queue ${name} ${why}`)
}

function isQueueName(name: unknown): boolean {
  return typeof name === 'string' && /^[^/*\p{Cc}]+$/u.test(name) && fits(name, NAME_BYTES_MAX)
}
