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
    ...(job.result !== undefined && { result: decodePayload(job.result) }),
  }
}

/** @returns undefined if the client is up to date. */
export function newsOf(job: Job, index: number, known: string): JobNews | undefined {
  if (known === END_MARK) {
    if (!hasEnded(job.state)) return undefined
    const result = job.result === undefined ? undefined : decodePayload(job.result)
    return { index, status: statusOf(job), result }
  }
  const mark = `${job.state} ${job.attempt} ${crc32(utf8(job.progress ?? ''))}`
  return mark === known ? undefined : { index, status: statusOf(job), mark }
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
