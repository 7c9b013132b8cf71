// The public types of lyre/jobs.

import type { JobFailure, JobState } from '../../../protocol/jobs/jobs.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { QueueDefinition } from './definition.ts'

/**
 * The settings of a queue. The host stores them with the jobs, so one that you leave out keeps its
 * last value.
 */
export interface HostOptions {
  /**
   * How often a job may be started. Use 1 for work that must never be done twice. A job keeps the
   * value with which it was added. Default: 3.
   */
  readonly attemptsMax?: number | undefined
  /** How long the result and the id of a finished job stay. Default: seven days. */
  readonly keepMs?: number | undefined
  /** How long a worker may be gone before it loses its jobs. At least 1,000. Default: 60,000. */
  readonly lostAfterMs?: number | undefined
  /**
   * The memory for all jobs and results. Beyond it, results go to files, and if that is not enough,
   * new jobs are refused. Default: 128 MiB.
   */
  readonly bytesMax?: number | undefined
}

/** A queue that this node hosts, until close() or the stop of the node. */
export interface QueueHost extends AsyncDisposable {
  /** Resolves when the journal is closed. Clients and workers wait for the next host. */
  close(): Promise<void>
}

/** Options of work(). */
export interface WorkOptions {
  /** How many jobs this worker runs at once, up to 1,024. Default: 1. */
  readonly concurrency?: number | undefined
}

/** What a handler gets beside the job. */
export interface JobContext {
  readonly id: string
  /** 1 for the first attempt. If it is higher, an earlier one may have done some of the work. */
  readonly attempt: number
  /**
   * Aborted if the job is cancelled, the worker stops, or the host has not answered for so long
   * that the job may go to another worker. Throw to give the job up. A handler that has taken this
   * signal also gives up if it returns `undefined` after the abort.
   */
  readonly signal: AbortSignal
  /**
   * Shows a value to the clients that watch the job. It is not saved.
   * @throws UsageError if it cannot be sent, or has more than 4,096 characters as JSON.
   */
  progress(value: unknown): void
  /**
   * Says that none of the work was done, as at a printer without paper. The job waits again and
   * uses up no attempt, and this worker takes no job for `pauseMs`. It ends the handler by
   * throwing.
   */
  giveBack(pauseMs: number): never
}

/** Does one job. If it throws, the job is tried again. */
export type JobHandler<Job, Result> = (
  job: Job,
  context: JobContext,
) => Result | PromiseLike<Result>

/** The handler for the jobs of a queue: `HandlerOf<typeof picks>`. */
export type HandlerOf<Queue> =
  Queue extends QueueDefinition<unknown, infer Result, infer Job, unknown>
    ? JobHandler<Job, Result>
    : never

/** A worker that takes jobs, until close() or the stop of the node. */
export interface QueueWorker extends AsyncDisposable {
  /** Takes no more jobs, aborts the signals of the handlers, and resolves when those have ended. */
  close(): Promise<void>
}

/** How long a client waits. */
export interface QueueCallOptions {
  /**
   * Including the time to find the host. Default: 30,000, and no limit for result() and watch().
   */
  readonly timeoutMs?: number | undefined
  /** Ends the wait with the signal's reason. It does not cancel the job. */
  readonly signal?: AbortSignal | undefined
}

/** Options of add(). */
export interface AddOptions extends QueueCallOptions {
  /** 1 to 255 bytes of UTF-8. Adding an id again changes nothing. Default: a random one. */
  readonly id?: string | undefined
  /** The only worker that may take the job: a name, a peer or its uuid. Default: any worker. */
  readonly to?: string | Peer | undefined
}

/** Options of list(). */
export interface ListOptions extends QueueCallOptions {
  /** Lists only the jobs in this state. Default: all. */
  readonly state?: JobState | undefined
}

/** Where a job stands. */
export interface JobStatus {
  readonly id: string
  readonly state: JobState
  /** The number of its last attempt, or 0. */
  readonly attempt: number
  /** The name of the only worker that may take it. */
  readonly to?: string | undefined
  /** The name of the worker of its last attempt. */
  readonly worker?: string | undefined
  /** What the running handler has last passed to progress(). */
  readonly progress?: unknown
  /** Why its last attempt gave no result. */
  readonly error?: JobFailure | undefined
}

/** A job with its data as they are stored, even if the present schemas refuse them. */
export interface JobInfo<Job = unknown, Result = unknown> extends JobStatus {
  /** Missing once the job is done, cancelled or discarded. */
  readonly job?: Job | undefined
  readonly result?: Result | undefined
}

/** The client of a queue. Its methods reject with a JobError, or with the reason of a signal. */
export interface QueueClient<Job = unknown, Result = unknown, ResultOutput = Result> {
  /**
   * Resolves with the id when the job is on the host's disk. Its `timeoutMs` begins again whenever
   * the host confirms another job of this node, so any number of calls may wait.
   */
  add(job: Job, options?: AddOptions): Promise<string>
  /**
   * Waits for the result, also while the host restarts. Rejects if the job has failed, was
   * cancelled or cannot start in a full queue, and with a TimeoutError after `timeoutMs`.
   */
  result(id: string, options?: QueueCallOptions): Promise<ResultOutput>
  /** Yields the status of a job now and after changes, until it neither waits nor runs. */
  watch(id: string, options?: QueueCallOptions): AsyncIterable<JobStatus>
  /** Resolves with undefined if the queue has no such job. */
  get(id: string, options?: QueueCallOptions): Promise<JobInfo<Job, Result> | undefined>
  /** The jobs in the order in which they were added. */
  list(options?: ListOptions): Promise<JobInfo<Job, Result>[]>
  /** Ends a job that waits or runs. A running handler has its signal aborted. */
  cancel(id: string, options?: QueueCallOptions): Promise<void>
  /** Gives a failed job all its attempts again. */
  retry(id: string, options?: QueueCallOptions): Promise<void>
  /** Gives up on a failed job. */
  discard(id: string, options?: QueueCallOptions): Promise<void>
}
