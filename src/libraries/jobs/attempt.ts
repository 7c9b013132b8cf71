// Runs the handler of a program for one job, and says how that has ended. Spec: jobs.md 5.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Assignment, Outcome } from '../../../protocol/jobs/exchange.ts'
import { decodePayload, encodePayload, NOTE_LENGTH_MAX } from '../../../protocol/jobs/payload.ts'
import type { AbortCause } from '../../../protocol/jobs/worker-machine.ts'
import { checkNumber, credentialsOf, noteDone, pause, type Scope, UsageError } from '../kit.ts'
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
/** A process manager may end a child process before it sends its signal to the worker. */
const SIGNAL_MS = 250

/** What the attempts of one worker share. */
export interface Workplace {
  readonly scope: Scope
  readonly queue: QueueDefinition
  readonly handler: JobHandler<unknown, unknown>
  readonly onProgress: (ticket: string, value: string) => void
  /** The worker should take no job for this long. */
  readonly onPause: (ms: number) => void
}

export class Attempt {
  readonly assignment: Assignment
  /** Whether the handler has called stop(), which it may be awaiting. */
  isStopper = false
  readonly #place: Workplace
  /** Undefined until the handler looks at its signal. */
  #controller: AbortController | undefined
  #cause: AbortCause | undefined
  #isGivenBack = false
  #hasEnded = false

  constructor(place: Workplace, assignment: Assignment) {
    this.#place = place
    this.assignment = assignment
  }

  /** Whether a stop first waits for the handler, and then aborts it. */
  get isAbortable(): boolean {
    return this.#cause === undefined && !this.isStopper && !this.assignment.isOnce
  }

  abort(cause: AbortCause): void {
    if (this.#cause !== undefined) return
    this.#cause = cause
    this.#watchForHang(cause)
    this.#abortSignal()
  }

  /** It never rejects. */
  async run(): Promise<Outcome> {
    const outcome = await this.#runHandler()
    this.#hasEnded = true
    if (this.#cause !== undefined) this.#place.scope.clear('job-stuck', this.assignment.ticket)
    return outcome
  }

  #abortSignal(): void {
    if (this.#cause === undefined || this.#controller === undefined) return
    const reason = Object.assign(new Error(REASONS[this.#cause]), { name: 'AbortError' })
    this.#controller.abort(reason)
  }

  /** JavaScript cannot end a handler, so one that hangs takes a place of its worker for good. */
  #watchForHang(cause: AbortCause): void {
    const { scope, queue } = this.#place
    const { id, ticket } = this.assignment
    const text = `the handler of the job ${id} of the queue ${queue.name} still runs, although ${REASONS[cause]}: end it when its signal is aborted, or restart the worker`
    const subject = queue.name
    scope.note('job-stuck', text, { subject, topic: ticket, afterMs: STUCK_MS })
  }

  async #runHandler(): Promise<Outcome> {
    const { queue, handler } = this.#place
    const { ticket, data } = this.assignment
    let job: unknown
    try {
      job = await validate(queue, 'job', decodePayload(data))
    } catch (error) {
      return this.#failure('invalid', error)
    }
    const untouched: Outcome = { ticket, type: 'released', isUntouched: true }
    if (this.#cause !== undefined) return untouched

    let result: unknown
    try {
      result = await handler(job, this.#context())
    } catch (error) {
      return this.#isGivenBack ? untouched : await this.#thrown(error)
    }
    if (this.#isGivenBack) return untouched
    // This may be `if (signal.aborted) return`, and a repeat does less harm than a lost job.
    const mayHaveGivenUp = result === undefined && this.#controller !== undefined
    return (mayHaveGivenUp && this.#givenUp()) || (await this.#finished(result))
  }

  /** The signal that stops the node also ends the handler's child process (jobs.md 8). */
  async #thrown(error: unknown): Promise<Outcome> {
    const { scope, onPause } = this.#place
    const { ticket, isOnce } = this.assignment
    if (this.#cause === undefined && !isOnce) {
      await pause(scope.lyre.clock, namesSignal(error) ? SIGNAL_MS : 0, scope.signal)
      if (scope.lyre.state !== 'started') {
        // The stop may take a while to reach this worker, which would get the same job again.
        onPause(NEVER)
        return { ticket, type: 'released' }
      }
    }
    return this.#givenUp() ?? this.#failure('failed', error)
  }

  /** It throws, so that a handler cannot do the work after all because it lacks a `return`. */
  #giveBack(pauseMs: number): never {
    checkNumber('pauseMs of giveBack()', pauseMs, { min: 0 })
    if (this.#hasEnded) throw new UsageError('giveBack() comes too late: its handler has ended')
    this.#isGivenBack = true
    this.#place.onPause(pauseMs)
    throw new Error(
      'the handler has given its job back. giveBack() throws this error to end the handler, so call it there and not in a callback',
    )
  }

  async #finished(value: unknown): Promise<Outcome> {
    const { queue, handler } = this.#place
    try {
      const result = await toValidPayload(queue, 'result', value)
      noteDone('calls', handler)
      return { ticket: this.assignment.ticket, type: 'done', result }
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
    const { ticket } = this.assignment
    if (this.#cause === undefined) return undefined
    if (this.#cause === 'stop') return { ticket, type: 'released' }
    return { ticket, type: 'interrupted', message: REASONS[this.#cause] }
  }

  #failure(type: 'invalid' | 'failed' | 'result', error: unknown): Outcome {
    const { scope, queue } = this.#place
    const { ticket, id, attempt } = this.assignment
    const message = messageWithCauseOf(error, credentialsOf(scope.lyre))
    const text = `attempt ${attempt} of the job ${id} of the queue ${queue.name} has failed: ${message}`
    const subject = queue.name
    const about = { subject, topic: subject, itemId: id }
    scope.warn('handler-failed', text, { ...about, severity: 'warning', error })
    return { ticket, type, message }
  }

  #context(): JobContext {
    const { id, attempt } = this.assignment
    const signalOf = (): AbortSignal => {
      if (this.#controller === undefined) {
        this.#controller = new AbortController()
        this.#abortSignal()
      }
      return this.#controller.signal
    }
    return {
      id,
      attempt,
      get signal(): AbortSignal {
        return signalOf()
      },
      progress: (value) => this.#place.onProgress(this.assignment.ticket, encodeProgress(value)),
      giveBack: (pauseMs) => this.#giveBack(pauseMs),
    }
  }
}

/** Whether an error, or its cause, is that of a child process which a signal has ended. */
function namesSignal(error: unknown): boolean {
  try {
    const { signal, cause } = Object(error)
    return typeof (signal ?? Object(cause).signal) === 'string'
  } catch {
    return false
  }
}

function encodeProgress(value: unknown): string {
  try {
    return encodePayload(value, NOTE_LENGTH_MAX)
  } catch (cause) {
    throw new UsageError(`the progress of a job cannot be sent: ${messageOf(cause)}`, { cause })
  }
}
