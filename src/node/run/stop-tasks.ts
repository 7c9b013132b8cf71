// The one way to take part in stop(), for the features of a node, for libraries and for loops. Each
// adds a task to a step. stopping/ begins the steps, and warns of the work that tasks report as
// unsent.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { CallSite } from '../../base/call-site.ts'

/**
 * Sends what a library has queued. If it returns a promise, stop() waits for that.
 * `signal` is aborted when stop() waits no longer.
 */
export type StopHook = (context: {
  readonly signal: AbortSignal
  /** How long the node waits for the hook, from the beginning of the first hook. */
  readonly timeoutMs: number
  /** Whether the stop follows a signal, such as that of Ctrl-C. */
  readonly isSignalled?: boolean
}) => unknown

/** Work of the program that may not reach its peers. */
export interface Unsent {
  /** Such as `3 messages`, or `the value of` with a `key`. */
  readonly what: string
  /** Work with the same `what` is named once, with all its keys. */
  readonly key?: string
  /** The names of the peers that lack it. */
  readonly peers?: readonly string[]
  /** Whether it ends with the node anyway, as a live value does, or no known peer waits for it. */
  readonly endsWithNode: boolean
  /** Whether the node has met no peer at all, so that more time would not have helped. */
  readonly isAlone?: boolean
  /** Whether the peers have exited meanwhile, so that more time would not have helped either. */
  readonly areGone?: boolean
}

/** Takes the work that a task of a stop has given up on. */
export type ReportUnsent = (unsent: readonly Unsent[]) => void

/** A trap that has its own warning, and that only an exit by a signal excuses. */
export interface EndWarning {
  readonly code: 'feed-unfetched'
  readonly advice: string
  readonly site: CallSite
}

/** How long a stop waits for the delivery of work. */
export interface DeliveryLimits {
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

/** The exit of a process whose node has not stopped. */
export interface Exit {
  /** Takes the work that cannot leave, for the one warning. */
  readonly unsent: Unsent[]
  /** Takes the warnings that a stop would have given. */
  readonly usageWarnings: EndWarning[]
  /**
   * Takes the peers that may not have started a call of this node yet. They get no GOODBYE at once,
   * because that would cancel the call.
   */
  readonly callees: Set<Uuid>
  /** Writes all that is queued for peers. */
  write(): void
  /**
   * Whether all that was written to a connection can arrive without the process.
   * @param unreadBytes the peer is known to have read all but these last bytes.
   */
  isFlushed(connection: number, unreadBytes: number): boolean
}

/** Work of the program that a stop lets finish. */
export interface RunningWork {
  /** Such as `a round of every()`. */
  readonly name: string
  readonly ended: Promise<unknown>
}

/** Data of the program that peers have to get, so that it outlives the node. */
export interface Sharing {
  /** The names of the peers that may still get it. Empty once enough have it, or all are gone. */
  awaited(): string[]
  /** Called after the wait. */
  lost?(): Unsent[]
}

/**
 * The steps of a stop in their order, with their tasks. The stop waits for what a task returns, but
 * only for the step's share of the time.
 */
interface Steps {
  /** stop() was called, and its caller is still running. Readers finish what they have taken. */
  call(): RunningWork | undefined
  /** Workers take no more jobs, and the running ones go on while everything still works. */
  jobs(): RunningWork | undefined
  /** Loops and the terms of leaders end, and their work finishes. */
  rounds(): RunningWork | undefined
  /** New requests of peers are refused, and running ones finish. `hurry` asks them to give up. */
  requests(hurry: AbortSignal): RunningWork | undefined
  /** The hooks of `lyre.beforeStop()` begin. */
  hooks: Steps['flush']
  /** Libraries send or save what is queued, after the program's own handler of a signal. */
  flush(context: Parameters<StopHook>[0], report: ReportUnsent): unknown
  /** Jobs that may run only once finish. They get all the time of the stop. */
  unrepeatable(): RunningWork | undefined
  /** Comes before `stores`, and again after `deliver`. */
  share(): Sharing[]
  /** Like `flush`, for stores, which stay open until the rounds and requests have ended. */
  stores: Steps['flush']
  /** The last work of the program goes to the peer machine. A task never rejects. */
  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<unknown> | undefined
  /** The connections are closed. Nothing waits for this step. */
  end(): void
  /**
   * Replaces the other steps if the process exits. A task sends what can leave at once, and names
   * the rest. It may be called twice.
   */
  exit(exit: Exit): void
}

export type StopStep = keyof Steps

export type StopTask<Step extends StopStep> = Steps[Step]

/** The tasks for the stops of one node. */
export class StopTasks {
  readonly #entries = new Set<{
    readonly step: StopStep
    readonly task: unknown
    readonly run: object | undefined
  }>()

  /**
   * @param run undefined for a task of each run.
   * @returns a function that removes the task.
   */
  add<Step extends StopStep>(
    step: Step,
    task: StopTask<Step>,
    run: object | undefined,
  ): () => void {
    const entry = { step, task, run }
    this.#entries.add(entry)
    return () => void this.#entries.delete(entry)
  }

  /**
   * The tasks of a step, except those that an earlier one removes.
   * @param run undefined for the tasks of all runs.
   */
  *of<Step extends StopStep>(step: Step, run?: object): Generator<StopTask<Step>> {
    for (const entry of [...this.#entries]) {
      const isOfRun = run === undefined || entry.run === undefined || entry.run === run
      if (entry.step === step && isOfRun && this.#entries.has(entry))
        yield entry.task as StopTask<Step>
    }
  }
}
