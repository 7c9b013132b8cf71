// The errors of queues.

import { NOTE_LENGTH_MAX } from '../../../protocol/jobs/payload.ts'
import { Credentials, LyreError, withoutOwnSecrets } from '../kit.ts'

/**
 * A job has no result, or a queue has refused a call. docs/reference/jobs.md lists the codes, such
 * as `failed`, `interrupted`, `conflict`, `full` and `unserved`.
 */
export class JobError extends LyreError {
  override readonly name = 'JobError'
  readonly code: string
  /** The id of the job, also if Lyre has made it. */
  readonly id: string | undefined

  constructor(code: string, message: string, id?: string) {
    super(message)
    this.code = code
    this.id = id
  }
}

export function unknownJob(queue: string, id: string): JobError {
  const text = `the queue ${queue} has no job ${id}: it was never added, or is older than keepMs`
  return new JobError('unknown', text, id)
}

export function stoppedBefore(queue: string, id: string | undefined): JobError {
  return new JobError('stop', `this node stopped before the queue ${queue} answered`, id)
}

/** As messageOf(), with the message of the cause, because `fetch failed` alone explains nothing. */
export function messageWithCauseOf(thrown: unknown, credentials: Credentials): string {
  const message = messageOf(thrown, credentials)
  if (!(thrown instanceof Error && thrown.cause instanceof Error)) return message
  const cause = messageOf(thrown.cause, credentials)
  return message.includes(cause) ? message : `${message}: ${cause}`.slice(0, NOTE_LENGTH_MAX)
}

/** The message of what was thrown, as it may be saved and sent. */
export function messageOf(thrown: unknown, credentials = new Credentials()): string {
  try {
    const { message } = Object(thrown)
    const text = typeof message === 'string' ? message : String(thrown)
    return credentials.maskErrorText(withoutOwnSecrets(text)).slice(0, NOTE_LENGTH_MAX)
  } catch {
    return 'something that has no text was thrown'
  }
}
