// Runs the handler of a program for one job, and says how that has ended. Spec: jobs.md 5.

import type { Assignment, Outcome } from '../../../protocol/jobs/exchange.ts'
import { decodePayload, encodePayload, NOTE_LENGTH_MAX } from '../../../protocol/jobs/payload.ts'
import type { AbortCause } from '../../../protocol/jobs/worker-machine.ts'
import { Credentials, noteDone, type Scope, UsageError } from '../kit.ts'
import { type QueueDefinition, toPayload, toValidPayload, validate } from './definition.ts'
import { messageOf, messageWithCauseOf } from './errors.ts'
import type { JobContext, JobHandler } from './types.ts'

const REASONS: Readonly<Record<AbortCause, string>> = {
  'cut-off': 'the worker has lost contact with the host of the queue',
  revoked: 'the job was cancelled, or taken from this worker',
  stop: 'the worker stops',
}

/** A handler that still runs this long after its abort is reported. */
const STUCK_MS = 30_000

/** What the attempts of one worker share. */
export interface Workplace {
  readonly scope: Scope
  readonly queue: QueueDefinition
  readonly handler: JobHandler<unknown, unknown>
  readonly onProgress: (ticket: string, value: string) => void
}

export class Attempt {
  readonly #place: Workplace
  readonly #assignment: Assignment
  /** Undefined until the handler looks at its signal. */
  #controller: AbortController | undefined
  #cause: AbortCause | undefined

  constructor(place: Workplace, assignment: Assignment) {
    this.#place = place
    this.#assignment = assignment
  }

  abort(cause: AbortCause): void {
    if (this.#cause === undefined) this.#watchForHang(cause)
    this.#cause ??= cause
    const reason = Object.assign(new Error(REASONS[this.#cause]), { name: 'AbortError' })
    this.#controller?.abort(reason)
  }

  /** It never rejects. */
  async run(): Promise<Outcome> {
    const outcome = await this.#runHandler()
    if (this.#cause !== undefined) this.#place.scope.clear('job-stuck', this.#assignment.ticket)
    return outcome
  }

  /** JavaScript cannot end a handler, so one that hangs takes a place of its worker for good. */
  #watchForHang(cause: AbortCause): void {
    const { scope, queue } = this.#place
    const { id, ticket } = this.#assignment
    const text = `the handler of the job ${id} of the queue ${queue.name} still runs, although ${REASONS[cause]}: end it when its signal is aborted, or restart the worker`
    const subject = queue.name
    scope.note('job-stuck', text, { subject, topic: ticket, afterMs: STUCK_MS })
  }

  async #runHandler(): Promise<Outcome> {
    const { queue, handler } = this.#place
    const { ticket, data } = this.#assignment
    let job: unknown
    try {
      job = await validate(queue, 'job', decodePayload(data))
    } catch (error) {
      return this.#failure('invalid', error)
    }
    if (this.#cause !== undefined) return { ticket, type: 'released' }

    let result: unknown
    try {
      result = await handler(job, this.#context())
    } catch (error) {
      return this.#givenUp() ?? this.#failure('failed', error)
    }
    // This is what `if (signal.aborted) return` looks like, which has not done the job.
    const mayHaveGivenUp = result === undefined && this.#controller !== undefined
    return (mayHaveGivenUp && this.#givenUp()) || (await this.#finished(result))
  }

  async #finished(value: unknown): Promise<Outcome> {
    const { queue, handler } = this.#place
    try {
      const result = await toValidPayload(queue, 'result', value)
      noteDone('calls', handler)
      return { ticket: this.#assignment.ticket, type: 'done', result }
    } catch (error) {
      const failure = this.#failure('result', error)
      try {
        return { ...failure, result: toPayload(queue, 'result', value) }
      } catch {
        return failure
      }
    }
  }

  #givenUp(): Outcome | undefined {
    const { ticket } = this.#assignment
    if (this.#cause === undefined) return undefined
    if (this.#cause === 'stop') return { ticket, type: 'released' }
    return { ticket, type: 'interrupted', message: REASONS[this.#cause] }
  }

  #failure(type: 'invalid' | 'failed' | 'result', error: unknown): Outcome {
    const { scope, queue } = this.#place
    const { ticket, id, attempt } = this.#assignment
    const message = messageWithCauseOf(error, Credentials.of(scope.lyre))
    const text = `attempt ${attempt} of the job ${id} of the queue ${queue.name} has failed: ${message}`
    const subject = queue.name
    scope.warn('handler-failed', text, { subject, topic: subject, severity: 'warning', error })
    return { ticket, type, message }
  }

  #context(): JobContext {
    const { id, attempt } = this.#assignment
    const signalOf = (): AbortSignal => {
      this.#controller ??= new AbortController()
      if (this.#cause !== undefined) this.abort(this.#cause)
      return this.#controller.signal
    }
    return {
      id,
      attempt,
      get signal(): AbortSignal {
        return signalOf()
      },
      progress: (value) => this.#place.onProgress(this.#assignment.ticket, encodeProgress(value)),
    }
  }
}

function encodeProgress(value: unknown): string {
  try {
    return encodePayload(value, NOTE_LENGTH_MAX)
  } catch (cause) {
    throw new UsageError(`the progress of a job cannot be sent: ${messageOf(cause)}`, { cause })
  }
}
