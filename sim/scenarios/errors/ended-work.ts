// Decides whether the work of a program has ended with an error that was expected by itself.

import type { Job } from '../jobs/job.ts'

/** A round can wait this long for a call before it fails. */
const ROUND_MS_MAX = 35_000
/** A loop that begins later is probably a series of retries. */
const LOOP_START_MS_MAX = 10_000
const LOOP_ROUNDS_MIN = 3

/**
 * The catch() that has got an error. `main`: that of the function which starts the node. `start`:
 * another one that the program has added at its start, or a block around an endless loop.
 */
export type CatchPlace = 'main' | 'start'

export interface Ending {
  /** On the clock of its process. */
  readonly at: number
  readonly place: CatchPlace | undefined
  /** Whether it has ended the read() of a feed. */
  readonly hasEndedRead: boolean
  /** Whether a call has ended a loop with it, and the program has had no result since. */
  readonly hasLostStream: boolean
}

/** @param jobs the program's own timers in that process, at the end of the run. */
export function hasEndedWork(
  { at, place, hasEndedRead, hasLostStream }: Ending,
  jobs: readonly Job[],
  hasNode: boolean,
): boolean {
  const goesOn = ({ pending, renewedAt }: Job): boolean => pending !== undefined || renewedAt >= at
  const isIdle = !jobs.some(goesOn)
  if (place === 'main' && (hasNode || isIdle)) return true
  if (place !== undefined && hasEndedRead) return true
  if (hasLostStream && isIdle) return true

  const isDeadLoop = (job: Job): boolean =>
    !goesOn(job) &&
    job.firedCount >= LOOP_ROUNDS_MIN &&
    job.setAfterMs < LOOP_START_MS_MAX &&
    at < job.renewedAt + job.delayMs + ROUND_MS_MAX
  return (place !== undefined || isIdle) && jobs.some(isDeadLoop)
}
