// The runs of one node. `stop(); start()` makes two of them, and the second waits for the first.

import { SerialQueue } from '../../base/serial-queue.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { Clock } from '../../host/host.ts'
import { type Linger, Run } from './run.ts'
import { type RunningWork, type StopStep, type StopTask, StopTasks } from './stop-tasks.ts'

/** See `Lyre.state`. */
export type NodeState = 'stopped' | 'starting' | 'started' | 'stopping'

export class Lifecycle {
  /**
   * The run that has the network, or gets it next. It is a field, because each message reads it.
   */
  current: Run
  /** Calls of start() and stop(), and moves to other addresses. */
  readonly jobs = new SerialQueue()
  readonly #tasks = new StopTasks()
  readonly #createRun: () => Run
  /** The runs that wait for the current one. */
  readonly #later: Run[] = []

  constructor(clock: Clock, waiters: Waiters) {
    this.#createRun = () => new Run(this.#tasks, clock, waiters)
    this.current = this.#createRun()
  }

  /** The run of the last or next start(). A loop or library that opens now belongs to it. */
  get latest(): Run {
    return this.#later.at(-1) ?? this.current
  }

  get state(): NodeState {
    const { stage, linger } = this.latest
    if (stage === 'idle') return 'stopped'
    if (linger !== undefined) return 'stopping'
    return stage === 'running' ? 'started' : 'starting'
  }

  /** @param open is called after all earlier calls, unless one of them has started the run. */
  start(open: (run: Run) => Promise<void>): Promise<void> {
    if (this.latest.linger !== undefined) this.#later.push(this.#createRun())
    const run = this.latest
    run.change('call')
    return this.#queue(run, async () => {
      if (run.stage === 'queued') await open(run)
    })
  }

  /**
   * @param close is called after all earlier calls, unless there is nothing to stop. It gets the
   *   results of the step `call`.
   */
  stop(linger: Linger, close: (run: Run, readers: RunningWork[]) => Promise<void>): Promise<void> {
    const readers = [...this.#tasks.of('call')].flatMap((task) => task() ?? [])
    const run = this.latest
    run.endCleanup()
    if (run.stage === 'idle' || run.linger !== undefined) return this.jobs.take(async () => {})

    run.requestStop(linger)
    return this.#queue(run, () => close(run, readers))
  }

  /** Ends the current run. */
  end(): void {
    const run = this.current
    this.current = this.#later.shift() ?? this.#createRun()
    run.change('end')
  }

  /** The running or next stop follows a signal of the operating system. */
  noteSignal(): void {
    for (const run of [this.current, ...this.#later]) run.noteSignal()
  }

  /**
   * Adds a task to the stop of each run.
   * @returns a function that removes it.
   */
  onStop<Step extends StopStep>(step: Step, task: StopTask<Step>): () => void {
    return this.#tasks.add(step, task, undefined)
  }

  #queue(run: Run, job: () => Promise<void>): Promise<void> {
    run.waitingCallCount++
    return this.jobs.take(() => {
      run.waitingCallCount--
      return job()
    })
  }
}
