// What a host shows of a job to its clients.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { crc32 } from '../../../protocol/base/checksummed-records.ts'
import type { Job } from '../../../protocol/jobs/job-table.ts'
import { hasEnded } from '../../../protocol/jobs/jobs.ts'
import { decodePayload } from '../../../protocol/jobs/payload.ts'
import { JobError } from './errors.ts'
import type { JobInfo, JobStatus } from './types.ts'

/** In place of a mark: the client waits only for the end of the job. */
export const END_MARK = 'end'

/** A job that a client waits for, and the mark of the status that it has. */
export type Interest = readonly [id: string, mark: string]

/** The news for one interest. It has only its index if the queue has no such job. */
export interface JobNews {
  readonly index: number
  readonly status?: JobStatus
  readonly mark?: string
  /** Only for END_MARK. */
  readonly result?: unknown
}

/** One page of a list. */
export interface JobPage {
  readonly jobs: readonly JobInfo[]
  /** The option `after` for the next page. Missing on the last one. */
  readonly next?: number
}

export function statusOf({ id, state, attempt, to, worker, progress, error }: Job): JobStatus {
  return {
    id,
    state,
    attempt,
    ...(to !== undefined && { to }),
    ...(worker !== undefined && { worker }),
    ...(progress !== undefined && { progress: decodePayload(progress) }),
    ...(error !== undefined && { error: { ...error } }),
  }
}

export function infoOf(job: Job): JobInfo {
  return {
    ...statusOf(job),
    ...(job.data !== undefined && { job: decodePayload(job.data) }),
    ...(job.result !== undefined && hasEnded(job.state) && { result: decodePayload(job.result) }),
  }
}

/** Whether a client that knows this mark has to hear of the job. */
export function hasNews(job: Job, known: string): boolean {
  return known === END_MARK ? hasEnded(job.state) : known !== markOf(job)
}

export function newsOf(job: Job, index: number, known: string): JobNews {
  const status = statusOf(job)
  if (known !== END_MARK) return { index, status, mark: markOf(job) }
  // Its file cannot be read, and a client takes the missing result of a done job for `undefined`.
  if (job.state === 'done' && job.error) return { index, status: { ...status, state: 'failed' } }
  return { index, status, result: job.result === undefined ? undefined : decodePayload(job.result) }
}

function markOf({ state, attempt, progress = '' }: Job): string {
  return `${state} ${attempt} ${crc32(utf8(progress))}`
}

/**
 * The result of a job that has ended.
 * @throws JobError unless it is done.
 */
export function resultOf(queue: string, { id, state, error }: JobStatus, result: unknown): unknown {
  if (state === 'done') return result
  const what = `the job ${id} of the queue ${queue}`
  if (state !== 'failed') throw new JobError(state, `${what} was ${state}`, id)
  throw new JobError(error?.code ?? state, `${what} has failed: ${error?.message}`, id)
}
