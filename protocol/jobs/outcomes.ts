// What becomes of a job whose attempt has given no valid result. Spec: jobs.md 4.

import type { Outcome } from './exchange.ts'
import { ticketsOf } from './job-table.ts'
import { type JobFailure, pauseMsOf, type StoredJob } from './jobs.ts'

const SUPERSEDED_MAX = 16

/** @param outcome any but `done`. */
export function changesOf(job: StoredJob, outcome: Outcome, now: number): Partial<StoredJob> {
  const { type, result, message = '', isUntouched } = outcome
  const { attempt, attemptsLeft, attemptsMax, lease } = job
  if (type === 'released') {
    return {
      state: 'waiting',
      at: 0,
      attempt: isUntouched ? attempt - 1 : attempt,
      attemptsLeft: lease?.isRefunded ? attemptsLeft : Math.min(attemptsLeft + 1, attemptsMax),
    }
  }

  const error = { code: type as JobFailure['code'], message }
  if (type === 'result') return { state: 'failed', result, error }
  const retryAt = type === 'interrupted' ? 0 : now + pauseMsOf(attemptsMax - attemptsLeft)
  return failureOf(job, error, retryAt)
}

/** @param retryAt 0 for no pause. */
export function failureOf(job: StoredJob, error: JobFailure, retryAt: number): Partial<StoredJob> {
  return { state: job.attemptsLeft > 0 ? 'waiting' : 'failed', at: retryAt, error }
}

/** The tickets whose results still count when the job gets another attempt. */
export function supersededOf(job: StoredJob): readonly string[] | undefined {
  const tickets = ticketsOf(job)
  return tickets.length === 0 ? undefined : tickets.slice(-SUPERSEDED_MAX)
}
