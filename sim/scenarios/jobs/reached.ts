// Says which jobs a run has reached. A sweep names those that no run has reached.

import { MINUTE_MS } from '../../runs/faults/value-ranges.ts'
import type { TimerResult } from '../plan-and-result-types.ts'
import { type Job, jobKey } from './job.ts'
import type { JobTimes } from './job-times.ts'

/** A shorter timer that is still pending was merely set late in the run. */
const DELAY_MS_MIN = 30_000

/** What a run knows at its end. */
interface RunEnd {
  readonly virtualMs: number
  /** Empty if the seed needed no probe. */
  readonly probed: readonly JobTimes[]
  /** Undefined for the scenario's own timers. */
  programOf(job: Job): string | undefined
}

/** Lists the timers that have fired, or are due after the end of a run. */
export function timerResults(jobs: Iterable<Job>, end: RunEnd): TimerResult[] {
  const results = new Map<string, TimerResult>()
  for (const job of jobs) {
    const program = end.programOf(job)
    const hasFired = job.firedCount > 0
    if (program === undefined || !(hasFired || isWaiting(job, end))) continue
    const { sites, delayMs } = job
    if (sites.length === 0) continue

    const key = jobKey(program, sites)
    const add = (kind: TimerResult['kind'], hasRun: boolean): void => {
      if (results.get(kind + key)?.hasRun) return
      results.set(kind + key, { program, sites, kind, delayMs, hasRun })
    }
    add('waiting', hasFired)
    if (!hasFired) continue

    // A timer that polls fires in each run, which says nothing about its work.
    const probed = end.probed.filter((times) => times.key === key)
    const isCrossed = (moment: number): boolean => job.setAt <= moment && moment <= job.firedAt
    const isReached = ({ isPolling, tasks }: JobTimes): boolean =>
      !isPolling || tasks.flat().some(isCrossed)
    const isCertain = !probed.some(({ isUncertain }) => isUncertain)
    if (probed.length > 0) add('polling', isCertain && probed.some(isReached))
    else if (job.readsCalendar && job.pending !== undefined && delayMs <= MINUTE_MS) {
      add('polling', false)
    }
  }
  return [...results.values()]
}

function isWaiting({ pending, executionContext, isDeadline }: Job, { virtualMs }: RunEnd): boolean {
  if (pending === undefined || executionContext.isOver || isDeadline) return false
  return pending.delayMs >= Math.min(DELAY_MS_MIN, virtualMs / 2)
}
