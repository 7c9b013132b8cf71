// What a host knows of its workers, which job each of them gets next, and which of their jobs hang.
// Spec: jobs.md 3.3, 4.7 and 4.9.

import type { Job, JobTable } from './job-table.ts'
import { runsAlone } from './jobs.ts'

/** One run of a worker. */
export interface Session {
  readonly id: string
  readonly worker: string
  /** The uuid of its node. Undefined until its first request to this run of the host. */
  node: string | undefined
  /** The oldest attempt comes first. */
  readonly running: Map<Job, AttemptTimes>
  /** The jobs that the last answer has offered, by their tickets. Some may have changed by now. */
  readonly offers: Map<string, Job>
  lostAfterMs: number
  sequence: number
  heardAt: number
  /** Whether a later run of the worker has named it as a former one. */
  isReplaced: boolean
}

export interface AttemptTimes {
  /** Whether the attempt has begun before the start of the host, which `startedAt` then is. */
  readonly isResumed: boolean
  readonly startedAt: number
  /** When its progress has last changed. */
  movedAt: number
}

/**
 * @param all the sessions of the queue.
 * @param overdueAt an attempt that has started before this may never end.
 */
export function nextJobOf(
  session: Session,
  all: Iterable<Session>,
  jobs: JobTable,
  overdueAt: number,
): Job | undefined {
  const first = firstJobOf(session)
  if (first !== undefined && runsAlone(first)) return undefined

  const lone = jobs.readyAlone.firstFor(session.worker)
  if (lone !== undefined && first === undefined) return lone
  if (lone !== undefined && soonestIdleFor(lone, all, overdueAt) === session) return undefined
  return jobs.ready.firstFor(session.worker)
}

/** The running jobs without progress for `overdueMs`, whose workers could take a waiting job. */
export function hungJobsOf(all: Iterable<Session>, jobs: JobTable, overdueMs: number): Job[] {
  const hung: Job[] = []
  for (const { worker, running, heardAt } of all) {
    if (!(jobs.ready.firstFor(worker) ?? jobs.readyAlone.firstFor(worker))) continue
    // The silence of a worker does not count, because it has its own consequence.
    for (const [job, { movedAt }] of running) if (heardAt - movedAt > overdueMs) hung.push(job)
  }
  return hung
}

function firstJobOf({ running, offers }: Session): Job | undefined {
  return running.keys().next().value ?? offers.values().next().value
}

/** Only one worker stops taking jobs for a job that has to run alone, so that the others go on. */
function soonestIdleFor(lone: Job, all: Iterable<Session>, overdueAt: number): Session | undefined {
  let best: Session | undefined
  for (const session of all) {
    const { worker, running } = session
    const [oldest] = running.values()
    const willBeIdle = oldest !== undefined && oldest.startedAt >= overdueAt
    if (!willBeIdle || (lone.to ?? worker) !== worker) continue
    if (best === undefined || running.size < best.running.size) best = session
  }
  return best
}
