// A job as its host keeps it, the settings of a queue, and the durations that follow from them.
// Spec: jobs.md.

/** `done`, `cancelled` and `discarded` are final. A `failed` job waits for a person. */
export const JOB_STATES = [
  'waiting',
  'running',
  'done',
  'failed',
  'cancelled',
  'discarded',
] as const

/** Where a job stands. */
export type JobState = 'waiting' | 'running' | 'done' | 'failed' | 'cancelled' | 'discarded'

/** Why the last attempt of a job gave no result. */
export interface JobFailure {
  /**
   * `failed`: the handler threw. `interrupted`: the worker was lost. `invalid`: the worker's schema
   * refuses the job. `result`: the handler has ended, but its result is invalid or too large.
   */
  readonly code: 'failed' | 'interrupted' | 'invalid' | 'result'
  readonly message: string
}

/** What the journal keeps of a job. Data and results are texts of payload.ts. */
export interface StoredJob {
  readonly id: string
  /** Rises with each job that is added. */
  readonly order: number
  /** Identifies the data, also after the job has ended and its data is gone. */
  readonly digest: string
  /** The name of the only worker that may take it. */
  readonly to?: string | undefined
  readonly attemptsMax: number
  state: JobState
  data?: string | undefined
  /** The number of the last attempt, or 0. */
  attempt: number
  attemptsLeft: number
  /** In the host's running time: the end of the pause of a waiting job, or when it has ended. */
  at: number
  /** The name of the worker of the last attempt. */
  worker?: string | undefined
  /** The last attempt, as long as its outcome would count. */
  lease?: Lease | undefined
  /** The tickets of earlier attempts whose results would still count, the oldest first. */
  superseded?: readonly string[] | undefined
  /** While the job runs, it is the result of a superseded attempt. */
  result?: string | undefined
  /** Set in place of `result` once that has moved to a file. */
  resultPlace?: ResultPlace | undefined
  error?: JobFailure | undefined
}

/** The record of a result in a file. */
export interface ResultPlace {
  readonly file: string
  readonly offset: number
  readonly bytes: number
}

/** One attempt of a job. */
export interface Lease {
  /** Unique among all attempts of all queues. */
  readonly ticket: string
  readonly session: string
  /** The setting at the time of the assignment, which the worker relies on. */
  readonly lostAfterMs: number
  /** Whether the job has got this attempt back already, because its worker stops. */
  readonly isRefunded?: true
}

/** The settings of a queue, which its journal keeps. */
export interface QueueSettings {
  readonly attemptsMax: number
  readonly keepMs: number
  readonly lostAfterMs: number
  readonly bytesMax: number
}

export const DEFAULT_SETTINGS: QueueSettings = {
  attemptsMax: 3,
  keepMs: 7 * 86_400_000,
  lostAfterMs: 60_000,
  bytesMax: 128 * 2 ** 20,
}

/** Whether a job can no longer change. */
export function isFinal(state: JobState): boolean {
  return state === 'done' || state === 'cancelled' || state === 'discarded'
}

/** Whether a job neither waits nor runs. */
export function hasEnded(state: JobState): boolean {
  return state !== 'waiting' && state !== 'running'
}

/** Whether the present or next attempt of a job has its worker to itself (jobs.md 4.7). */
export function runsAlone({ state, attemptsLeft, error }: StoredJob): boolean {
  return error?.code === 'interrupted' && attemptsLeft === (state === 'running' ? 0 : 1)
}

/** How often a busy worker and its host hear from each other. */
export function beatMsOf(lostAfterMs: number): number {
  return Math.max(250, lostAfterMs / 30)
}

/**
 * How long a worker goes on without an answer. The last answer may have come a beat before an
 * outage, and the nodes need a moment to meet again after it.
 */
export function leaseMsOf(lostAfterMs: number): number {
  return lostAfterMs + 2 * beatMsOf(lostAfterMs)
}

/** How long a host waits for a worker. The extra beat lets the handler end, and clocks drift. */
export function silenceMsOf(lostAfterMs: number): number {
  return leaseMsOf(lostAfterMs) + beatMsOf(lostAfterMs)
}

/**
 * The pause after a handler has thrown for this many times in a row. It grows so fast that three
 * attempts outlast a dropout of the WiFi, or the restart of a server that the handler needs.
 */
export function pauseMsOf(failureCount: number): number {
  return Math.min(2_000 * 10 ** (failureCount - 1), 300_000)
}

/** The usual duration of a queue's jobs after one more is done. An outlier fades (jobs.md 4.9). */
export function usualMsAfter(usualMs: number | undefined, durationMs: number): number {
  return Math.max(durationMs, Math.floor(0.99 * (usualMs ?? 0)))
}

/** The time that is much longer than the jobs of a queue take. */
export function overdueMsOf(usualMs: number | undefined): number {
  return usualMs === undefined ? 86_400_000 : Math.max(60_000, 10 * usualMs)
}
