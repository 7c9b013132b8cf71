// Lists the failed jobs of a queue for a table.

import type { FailedJob, FailedJobs, FailedJobsQuery } from '../../shared/jobs.ts'
import { cut } from '../view-models/value-readings.ts'
import type { PageCalls } from './page-calls.ts'
import { show } from './value-texts.ts'

const ERROR_LENGTH_MAX = 500
const DATA_LENGTH_MAX = 200

/** @throws as PageCalls.invoke() does. */
export async function listFailedJobs(
  calls: PageCalls,
  { after, ...target }: FailedJobsQuery,
): Promise<FailedJobs> {
  const page = await calls.ask({ ...target, method: 'list' }, [{ state: 'failed', after }])
  const { jobs, next } = Object(page)
  return {
    jobs: Array.isArray(jobs) ? jobs.map(rowOf) : [],
    next: next > (after ?? 0) ? next : undefined,
  }
}

/** A peer can answer with anything. */
function rowOf(info: unknown): FailedJob {
  const { id, attempt, worker = '', error, job } = Object(info)
  return {
    id: String(id),
    attempt: Number(attempt),
    worker: String(worker),
    error: cut(String(error?.message ?? ''), ERROR_LENGTH_MAX),
    data: job === undefined ? '' : cut(show(job).text.replace(/\s+/g, ' '), DATA_LENGTH_MAX),
  }
}
