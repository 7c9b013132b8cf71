// Finds the problem with which the host of a queue reports its failed jobs.

import type { QueueRow } from '../../shared/jobs.ts'
import type { ViewModel, ViewProblem } from '../../shared/view-model.ts'

export const JOB_FAILED = 'job-failed'

export function failureOfQueue(
  { statuses = [] }: ViewModel,
  { name, uuid }: QueueRow,
): ViewProblem | undefined {
  return statuses
    .find(({ node }) => node === uuid)
    ?.problems.find(({ code, subject }) => code === JOB_FAILED && subject === name)
}
