// The lifetime of one thing that a library has opened: a role, a feed, a bridge, a share, a watcher.

import type { EventEmitter } from 'eventemitter3'
import type { Uuid } from '../../protocol/base/bytes.ts'
import { captureSite, withSite } from '../base/call-site.ts'
import { ResettableTimer, type TimeBase } from '../base/resettable-timer.ts'
import { onAbort } from '../base/signals.ts'
import { UsageError } from '../errors.ts'
import type { Channel } from '../node/channels/channel.ts'
import { SlowPeers } from '../node/channels/slow-peers.ts'
import { joinStopOfRun } from '../node/lifecycle/run-end.ts'
import { joinStop } from '../node/lifecycle/shutdown.ts'
import type { StopHook, StopParticipant } from '../node/lifecycle/stop-participant.ts'
import type { Lyre } from '../node/lyre.ts'
import { listen } from '../node/reporting/library-listeners.ts'
import { type ProblemOptions, Problems } from '../node/reporting/problems.ts'
import { type WarningCode, type WarningOptions, Warnings } from '../node/reporting/warnings.ts'
import type { MetricSource } from '../node/status/library-metrics.ts'
import { StallDetector, type Standstill } from './stall-detector.ts'

/** As long as waitForPeers() waits for start(). */
const START_WAIT_MS = 10_000
const START_CHECK_MS = 1_000

/**
 * Owns what an open thing has started, and undoes all of it in reverse order when it closes. It closes with close(), with its
 * signal, and with its node. The node's stop() waits for that.
 */
export class Scope {
  readonly lyre: Lyre
  readonly #ending = new AbortController()
  readonly #warnings: Warnings
  /** Each has an object of its own, so that a function can be added twice. */
  readonly #undos = new Set<{ readonly undo: () => unknown }>()
  /** The promises that undos have returned. */
  readonly #undoing: Promise<unknown>[] = []
  /** Undefined if the scope outlives the stops of its node. */
  readonly #stopHooks: StopHook[] | undefined
  #isHeld = false
  #isClosed = false

  /** A scope that stays open while its node is stopped, for things that go on after the next start. */
  static overRestarts(lyre: Lyre, signal?: AbortSignal): Scope {
    return new Scope(lyre, signal, true)
  }

  constructor(lyre: Lyre, signal?: AbortSignal, outlivesStops = false) {
    this.lyre = lyre
    this.#warnings = new Warnings(lyre)
    this.own(() => {
      this.#warnings.close()
      this.setVersion(undefined)
    })
    if (!outlivesStops) {
      this.#stopHooks = []
      const leave = joinStopOfRun(lyre, {
        flush: (context) => this.#handleStop(context),
        end: () => this.close(),
      })
      this.own(() => (this.#undoing.length === 0 ? leave() : this.undone().then(leave)))
    }
    this.own(onAbort(signal, () => this.end(signal?.reason)))
    if (signal?.aborted) this.end(signal.reason)
  }

  /** Aborted when the thing has to end. During run() or the hooks of beforeStop(), that is before the scope closes. */
  get signal(): AbortSignal {
    return this.#ending.signal
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Creates the thing. If that throws, the scope closes, so that nothing of it remains. */
  setUp<Thing>(create: (scope: Scope) => Thing): Thing {
    try {
      return create(this)
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** Runs the main job of the thing. The scope stays open until the job has ended, or the node has stopped, and then closes. */
  async run<Result>(job: () => Promise<Result>): Promise<Result> {
    this.#isHeld = true
    try {
      const running = job()
      this.#stopHooks?.push(() => Promise.allSettled([running]))
      return await running
    } finally {
      this.close()
      await this.undone()
    }
  }

  /**
   * Waits until the node is started, or the scope has to end.
   * @param failure what the error says before its advice.
   * @throws UsageError if the node stays stopped for 10 seconds, because the process would otherwise end without a word.
   */
  started(failure: string): Promise<void> {
    const { lyre } = this
    const site = captureSite()
    const wait = Scope.overRestarts(lyre, this.signal)
    return new Promise((resolve, reject) => {
      // A start that fails has no event, and programs try again after it.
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
   * Calls `undo` when the scope closes, or at once if it is closed. If it returns a promise, run() and stop() wait for that.
   * @returns a function that calls it now instead.
   */
  own(undo: () => unknown): () => void {
    const entry = { undo }
    this.#undos.add(entry)
    if (this.#isClosed) this.#undo(entry)
    return () => this.#undo(entry)
  }

  /** Listens to a node, before the handlers of the program, or to a channel. @returns a function that ends this earlier. */
  on<Events extends EventEmitter.ValidEventTypes, Type extends EventEmitter.EventNames<Events>>(
    emitter: EventEmitter<Events>,
    type: Type,
    handler: EventEmitter.EventListener<Events, Type>,
  ): () => void {
    return this.own(listen(emitter, type, handler))
  }

  /** Opens a channel of the node. @throws UsageError if the name is wrong, or if the node is in too many groups. */
  channel(name: string): Channel {
    const channel = this.lyre.channel(name)
    this.own(() => channel.close())
    return channel
  }

  /** A timer that can be set again. It stays silent after the scope has closed. */
  timer(callback: () => void, base?: TimeBase): ResettableTimer {
    const timer = new ResettableTimer(this.lyre.clock, callback, base)
    this.own(() => timer.close())
    return timer
  }

  /** Calls back once after this time. @returns a function that prevents it. */
  after(ms: number, callback: () => void): () => void {
    const cancel = this.own(
      this.lyre.clock.schedule(ms, () => {
        cancel()
        callback()
      }),
    )
    return cancel
  }

  /** Calls back in a turn of its own, unless the scope closes before. Call handlers of programs that way, because they may throw. */
  defer(callback: () => void): void {
    this.lyre.clock.defer(() => this.#isClosed || callback())
  }

  /** Says for which peers messages have to wait. @param free called when such a peer has room again, or has exited. */
  slowPeers(free: (uuid: Uuid) => void): SlowPeers {
    return new SlowPeers(this.lyre, (uuid) => this.#isClosed || free(uuid))
  }

  addMetrics(source: MetricSource): void {
    this.own(this.lyre.addMetrics(source))
  }

  /** Lets the thing send or save what it has queued. The node, and the closing of the scope, wait for the hook. */
  beforeStop(hook: StopHook): void {
    if (this.#stopHooks === undefined) this.own(this.lyre.beforeStop(hook))
    else this.#stopHooks.push(hook)
  }

  /** Takes part in other steps of a stop, until the scope closes. */
  joinStop(participant: StopParticipant): void {
    this.own(joinStop(this.lyre, participant))
  }

  /** Something has failed: emits a warning unless it is a repetition, also after the closing. It is a problem for most of a minute. */
  warn(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.warn(code, text, options)
  }

  /** A bad state has begun, or goes on: emits a warning unless it is a repetition. It is a problem until clear() or the closing. */
  raise(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.raise(code, text, options)
  }

  /** The same without a warning, for states that the program learns of in another way. */
  note(code: string, text: string, options?: ProblemOptions): void {
    this.#warnings.note(code, text, options)
  }

  /** Only the warning, for a thing that has a problem of another kind, or is none. */
  emitWarning(code: WarningCode, text: string, options?: WarningOptions): void {
    this.#warnings.emit(code, text, options)
  }

  /** The cause of a problem is gone, and the next warning about it is no repetition. */
  clear(code: string, topic?: string): void {
    this.#warnings.clear(code, topic)
  }

  /** Ends a problem that may come and go. Its warnings still count as repetitions. */
  settle(code: string, topic?: string): void {
    this.#warnings.end(code, topic)
  }

  /** Watches one kind of work, which is a problem while some of it waits and none finishes. Close it if it ends before the scope. */
  progress(standstill: Standstill): StallDetector {
    const progress = new StallDetector(this.lyre.clock, this.#warnings, standstill)
    const forget = this.own(() => progress.close())
    progress.onClose = forget
    return progress
  }

  /** Things were lost for good. That is a problem for a day, also after the closing. */
  lose(...loss: Parameters<Problems['lose']>): void {
    Problems.of(this.lyre)?.lose(...loss)
  }

  /** The version that the status of the node shows. */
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

  /** Resolves when the promises of the undos so far have settled. */
  async undone(): Promise<void> {
    await Promise.all(this.#undoing)
  }

  async #handleStop(context: Parameters<StopHook>[0]): Promise<void> {
    const hooks = this.#isClosed ? [] : (this.#stopHooks ?? [])
    this.#isHeld = true
    this.end()
    try {
      if (hooks.length > 0) await Promise.all(hooks.map((hook) => hook(context)))
    } finally {
      this.close()
      await this.undone()
    }
  }

  /** An undo that fails must not stop the others. */
  #undo(entry: { readonly undo: () => unknown }): void {
    if (!this.#undos.delete(entry)) return
    const surface = (error: unknown): void =>
      this.lyre.clock.defer(() => {
        throw error
      })
    try {
      const result = entry.undo()
      if (result instanceof Promise) this.#undoing.push(result.catch(surface))
    } catch (error) {
      surface(error)
    }
  }
}
