// The lifetime and cleanup of one resource that a library has opened: a role, a feed, a bridge, a
// share, a watcher.

import type { EventEmitter } from 'eventemitter3'
import type { Uuid } from '../../protocol/base/bytes.ts'
import { onAbort } from '../base/abort-signals.ts'
import { captureSite, withSite } from '../base/call-site.ts'
import { ResettableTimer, type TimeBase } from '../base/resettable-timer.ts'
import { UsageError } from '../errors.ts'
import type { Channel } from '../node/channels/channel.ts'
import { SlowPeers } from '../node/channels/slow-peers.ts'
import { listen } from '../node/events/library-listeners.ts'
import type { Lyre } from '../node/lyre.ts'
import type { MetricSource } from '../node/metrics/library-metrics.ts'
import { lifecycleOf } from '../node/node-internals.ts'
import type { Run } from '../node/run/run.ts'
import type { StopHook, StopStep, StopTask } from '../node/run/stop-tasks.ts'
import { type ProblemOptions, Problems } from '../node/warnings/problems.ts'
import { type WarningCode, type WarningOptions, Warnings } from '../node/warnings/warnings.ts'
import { StallDetector, type StallProblem } from './stuck-work-detector.ts'

/**
 * How long started() waits for a stopped node to be started. waitForPeers() uses the same limit.
 */
const START_WAIT_MS = 10_000
const START_CHECK_MS = 1_000

/**
 * Collects the cleanup functions ("undos") of a resource, and calls them in reverse order when it
 * closes. It closes on close(), when its signal is aborted, and when its node stops. The node's
 * stop() waits for that.
 */
export class Scope {
  readonly lyre: Lyre
  readonly #ending = new AbortController()
  readonly #warnings: Warnings
  /** Each function is wrapped in an object, so that the same one can be added twice. */
  readonly #undos = new Set<{ readonly undo: () => unknown }>()
  /** The promises returned by asynchronous cleanup functions. undone() waits for them. */
  readonly #undoing: Promise<unknown>[] = []
  /** Undefined if the scope outlives the stops of its node. */
  readonly #run: Run | undefined
  readonly #stopHooks: StopHook[] = []
  #isHeld = false
  #isClosed = false

  /**
   * A scope that stays open while its node is stopped, for resources that continue after the next
   * start.
   */
  static overRestarts(lyre: Lyre, signal?: AbortSignal): Scope {
    return new Scope(lyre, signal, 'over-restarts')
  }

  /** A scope that a stop closes only after the running rounds and calls, which may write to it. */
  static ofStore(lyre: Lyre): Scope {
    return new Scope(lyre, undefined, 'store')
  }

  constructor(lyre: Lyre, signal?: AbortSignal, kind?: 'over-restarts' | 'store') {
    this.lyre = lyre
    this.#warnings = new Warnings(lyre)
    this.own(() => {
      this.#warnings.close()
      this.setVersion(undefined)
    })
    if (kind !== 'over-restarts') {
      this.#run = lifecycleOf(lyre).latest
      const step = kind === 'store' ? 'stores' : 'flush'
      const leaveHooks = this.#run.onStop(step, (context) => this.#handleStop(context))
      // The step above is over if the scope opens during the stop.
      const leaveEnd = this.#run.onStop('end', () => this.close())
      const leave = (): void => {
        leaveHooks()
        leaveEnd()
      }
      this.own(() => (this.#undoing.length === 0 ? leave() : this.undone().then(leave)))
    }
    this.own(onAbort(signal, () => this.end(signal?.reason)))
    if (signal?.aborted) this.end(signal.reason)
  }

  /**
   * Aborted when the resource has to end. While run() or a beforeStop() hook is in progress, the
   * abort comes before the scope closes.
   */
  get signal(): AbortSignal {
    return this.#ending.signal
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether a signal of the operating system, such as SIGINT, has asked the node to stop. */
  get isSignalled(): boolean {
    return (this.#run ?? lifecycleOf(this.lyre).latest).isSignalled
  }

  /** Creates the resource. If that throws, the scope closes, so that nothing leaks. */
  setUp<Thing>(create: (scope: Scope) => Thing): Thing {
    try {
      return create(this)
    } catch (error) {
      this.close()
      throw error
    }
  }

  /**
   * Runs the main job of the resource. The scope stays open until the job has ended or the node has
   * stopped, and then closes.
   */
  async run<Result>(job: () => Promise<Result>): Promise<Result> {
    this.#isHeld = true
    try {
      const running = job()
      this.#stopHooks.push(() => Promise.allSettled([running]))
      return await running
    } finally {
      this.close()
      await this.undone()
    }
  }

  /**
   * Waits until the node is started, or the scope has to end.
   * @param failure the first part of the error message.
   * @throws UsageError if the node stays stopped for 10 seconds, because the process would
   *   otherwise exit silently.
   */
  started(failure: string): Promise<void> {
    const { lyre } = this
    const site = captureSite()
    const wait = Scope.overRestarts(lyre, this.signal)
    return new Promise((resolve, reject) => {
      // This polls, because a failed start emits no event, and the program may retry it.
      let stoppedMs = 0
      const timer = wait.timer(() => {
        stoppedMs = lyre.state === 'stopped' ? stoppedMs + START_CHECK_MS : 0
        timer.within(START_CHECK_MS)
        if (stoppedMs < START_WAIT_MS) return
        reject(withSite(new UsageError(`${failure}: call start() first`), site))
        wait.close()
      })
      timer.within(START_CHECK_MS)
      wait.own(resolve)
      wait.on(lyre, 'start', () => lyre.state === 'starting' || wait.close())
      if (lyre.state === 'started') wait.close()
    })
  }

  /**
   * Calls `undo` when the scope closes, or at once if it is closed. If it returns a promise, run()
   * and stop() wait for that.
   * @returns a function that calls it now instead.
   */
  own(undo: () => unknown): () => void {
    const entry = { undo }
    this.#undos.add(entry)
    if (this.#isClosed) this.#undo(entry)
    return () => this.#undo(entry)
  }

  /**
   * Adds an event handler to a node or a channel until the scope closes. On a node, it runs before
   * the program's own handlers.
   * @returns a function that removes the handler.
   */
  on<Events extends EventEmitter.ValidEventTypes, Type extends EventEmitter.EventNames<Events>>(
    emitter: EventEmitter<Events>,
    type: Type,
    handler: EventEmitter.EventListener<Events, Type>,
  ): () => void {
    return this.own(listen(emitter, type, handler))
  }

  /**
   * Opens a channel of the node.
   * @throws UsageError if the name is wrong, or if the node is in too many groups.
   */
  channel(name: string): Channel {
    const channel = this.lyre.channel(name)
    this.own(() => channel.close())
    return channel
  }

  /** Creates a resettable timer, which no longer fires after the scope has closed. */
  timer(callback: () => void, base?: TimeBase): ResettableTimer {
    const timer = new ResettableTimer(this.lyre.clock, callback, base)
    this.own(() => timer.close())
    return timer
  }

  /**
   * Calls `callback` once after `ms`, unless the scope closes first.
   * @returns a function that cancels the timer.
   */
  after(ms: number, callback: () => void): () => void {
    const cancel = this.own(
      this.lyre.clock.schedule(ms, () => {
        cancel()
        callback()
      }),
    )
    return cancel
  }

  /**
   * Calls back in a later turn of the event loop, unless the scope closes first. Use it for
   * handlers of programs, which may throw.
   */
  defer(callback: () => void): void {
    this.lyre.clock.defer(() => this.#isClosed || callback())
  }

  /**
   * Tracks the peers for which the messages of a channel have to wait.
   * @param free called when the channel has its turn for such a peer, or the peer has exited.
   */
  slowPeers(channel: Channel, free: (uuid: Uuid) => void): SlowPeers {
    return new SlowPeers(channel.takeTurns(), (uuid) => this.#isClosed || free(uuid))
  }

  addMetrics(source: MetricSource): void {
    this.own(this.lyre.addMetrics(source))
  }

  /**
   * Lets the resource send or save what it has queued. The node, and the closing of the scope, wait
   * for the hook.
   */
  beforeStop(hook: StopHook): void {
    if (this.#run === undefined) this.onStop('flush', (context) => hook(context))
    else this.#stopHooks.push(hook)
  }

  /** Adds a task to the node's stop until the scope closes, for other steps than beforeStop(). */
  onStop<Step extends StopStep>(step: Step, task: StopTask<Step>): void {
    this.own((this.#run ?? lifecycleOf(this.lyre)).onStop(step, task))
  }

  /**
   * Reports a failure: emits a rate-limited warning, also after close(), and raises a problem that
   * expires after 50 s.
   */
  warn(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.warn(code, text, options)
  }

  /**
   * Reports a lasting fault: emits a rate-limited warning, and raises a problem until clear() or
   * close().
   */
  raise(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.raise(code, text, options)
  }

  /** Like raise(), but without a warning, for faults that the program learns of in another way. */
  note(code: string, text: string, options?: ProblemOptions): void {
    this.#warnings.note(code, text, options)
  }

  /** Emits a rate-limited warning without raising a problem. */
  emitWarning(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.emit(code, text, options)
  }

  /**
   * Ends a problem and resets its rate limit, so that the next warning about it is emitted at once.
   */
  clear(code: string, topic?: string): void {
    this.#warnings.clear(code, topic)
  }

  /** Ends a problem but keeps its rate limit, for faults that come and go. */
  settle(code: string, topic?: string): void {
    this.#warnings.end(code, topic)
  }

  /**
   * Creates a stall detector, which raises a problem while work waits and none finishes. Close it
   * if the work ends before the scope.
   */
  progress(problem: StallProblem): StallDetector {
    const progress = new StallDetector(this.lyre.clock, this.#warnings, problem)
    const forget = this.own(() => progress.close())
    progress.onClose = forget
    return progress
  }

  /** Reports data that was lost for good. The problem lasts for a day, also after close(). */
  lose(...loss: Parameters<Problems['lose']>): void {
    Problems.of(this.lyre)?.lose(...loss)
  }

  /** Sets the version that the node's status shows. */
  setVersion(version: string | undefined): void {
    Problems.of(this.lyre)?.setVersion(this, this.#isClosed ? undefined : version)
  }

  /** Aborts the signal. The scope closes at once, unless run() or a stop is under way. */
  end(reason?: unknown): void {
    if (this.#isHeld) this.#ending.abort(reason)
    else this.close(reason)
  }

  /** Aborts the signal, and undoes everything now. It is idempotent. */
  close(reason?: unknown): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#ending.abort(reason)
    for (const entry of [...this.#undos].reverse()) this.#undo(entry)
  }

  /** Resolves when the promises that cleanup functions have returned so far have settled. */
  async undone(): Promise<void> {
    await Promise.all(this.#undoing)
  }

  async #handleStop(context: Parameters<StopHook>[0]): Promise<void> {
    const hooks = this.#isClosed ? [] : this.#stopHooks
    this.#isHeld = true
    this.end()
    try {
      if (hooks.length > 0) await Promise.all(hooks.map((hook) => hook(context)))
    } finally {
      this.close()
      await this.undone()
    }
  }

  /** A cleanup function that throws must not stop the others. */
  #undo(entry: { readonly undo: () => unknown }): void {
    if (!this.#undos.delete(entry)) return
    const rethrow = (error: unknown): void =>
      this.lyre.clock.defer(() => {
        throw error
      })
    try {
      const result = entry.undo()
      if (result instanceof Promise) this.#undoing.push(result.catch(rethrow))
    } catch (error) {
      rethrow(error)
    }
  }
}
