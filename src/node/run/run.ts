// One start of a node with its stop. It owns all that exists only in between. starting/ and
// stopping/ have the steps that move it through its stages.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { Clock, Timer } from '../../host/host.ts'
import type { AddressWatcher } from '../discovery/address-watcher.ts'
import type { MeshApi } from '../transport/simulation-hooks.ts'
import { type RunEvent, type Stage, stageAfter } from './run-stages.ts'
import type { StopStep, StopTask, StopTasks } from './stop-tasks.ts'

/** The options of stop(). An aborted `signal` ends all waits at once. */
export interface Linger {
  readonly lingerMs: number | undefined
  readonly signal: AbortSignal | undefined
}

/** The open sockets of a run. */
export interface Network {
  readonly mesh: MeshApi
  readonly watcher: AddressWatcher
}

/**
 * After a signal of the operating system, the long waits leave a second of a minute to the rest.
 */
const SIGNALLED_MS = 59_000

export class Run {
  /** Only change() sets it. It is a field, because each message reads it. */
  stage: Stage = 'idle'
  network: Network | undefined
  /** The options of the first stop(). Undefined until that is called. */
  linger: Linger | undefined
  /** The calls of start() and stop() that wait for their turn. */
  waitingCallCount = 0
  /** What the stop waits for beyond its brief time, such as the names of peers. */
  awaited: (() => string[]) | undefined
  /** Whether the stop has used up the time that it has after a signal. */
  isOverdue = false
  /** How long the program's own handler of a signal could use the node, once that is over. */
  cleanupMs = 0
  readonly #tasks: StopTasks
  readonly #clock: Clock
  readonly #waiters: Waiters
  readonly #taken = new Set<unknown>()
  readonly #stopCall = new AbortController()
  #signalTimer: Timer | undefined
  #cleanupBeganAt = 0

  constructor(tasks: StopTasks, clock: Clock, waiters: Waiters) {
    this.#tasks = tasks
    this.#clock = clock
    this.#waiters = waiters
  }

  /** Whether peers can reach the node: from the search of start() to the goodbye. */
  get isOnline(): boolean {
    const { stage } = this
    if (stage === 'running' || stage === 'searching') return true
    return stage === 'finishing' || stage === 'announced' || this.isCleaningUp
  }

  /** Whether the program has got the event `stop`, although the stop is still under way. */
  get isAnnounced(): boolean {
    return this.stage.endsWith('announced')
  }

  /** Whether the program's own handler of a signal may still use the node. */
  get isCleaningUp(): boolean {
    return this.stage.startsWith('cleaning-up')
  }

  /** Whether a signal of the operating system, such as SIGINT, has asked for the end. */
  get isSignalled(): boolean {
    return this.#signalTimer !== undefined
  }

  /** Aborted when stop() is called, which ends the waits of start(). */
  get stopCalled(): AbortSignal {
    return this.#stopCall.signal
  }

  change(event: RunEvent): void {
    this.stage = stageAfter(this.stage, event)
    if (this.stage === 'ended') this.#signalTimer?.set(NEVER)
    this.#waiters.settle()
  }

  requestStop(linger: Linger): void {
    this.linger = linger
    // Without a reason, the signal would create an error with a stack, which is slow.
    this.#stopCall.abort(linger)
  }

  noteSignal(): void {
    if (this.#signalTimer !== undefined || this.stage === 'idle') return
    this.#signalTimer = this.#clock.timer(() => {
      this.isOverdue = true
      this.#waiters.settle()
    })
    this.#signalTimer.set(this.#clock.now() + SIGNALLED_MS)
  }

  /** The stop waits for this promise, or until the program calls stop() itself. */
  awaitCleanup(cleanup: Promise<void>): void {
    this.change('clean-up')
    this.#cleanupBeganAt = this.#clock.now()
    void cleanup.then(() => this.endCleanup())
  }

  endCleanup(): void {
    if (!this.isCleaningUp) return
    this.cleanupMs = this.#clock.now() - this.#cleanupBeganAt
    this.change('cleaned-up')
  }

  /**
   * Adds a task to the stop of this run.
   * @returns a function that removes it.
   */
  onStop<Step extends StopStep>(step: Step, task: StopTask<Step>): () => void {
    return this.#tasks.add(step, task, this)
  }

  /** The tasks of this run and those of each run, in the order of their registration. */
  tasksOf<Step extends StopStep>(step: Step): Iterable<StopTask<Step>> {
    return this.#tasks.of(step, this)
  }

  /** Like tasksOf(), but each task comes once, even if an exit interrupts its step. */
  *takeTasks<Step extends StopStep>(step: Step): Iterable<StopTask<Step>> {
    for (const task of this.tasksOf(step)) {
      if (this.#taken.has(task)) continue
      this.#taken.add(task)
      yield task
    }
  }
}
