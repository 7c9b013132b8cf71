// The execution context of one simulated process: its clock, its random numbers, and where its
// errors and its output go. AsyncLocalStorage carries the context through every `await`. The body
// and the checks of a scenario have a context too.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import type { CallSite } from '../../src/base/call-site.ts'
import type { DroppedShout, HandlerFailure } from '../../src/base/failure-observer.ts'
import type { NodeClock } from '../../src/base/node-clock.ts'
import type { Attempt, CalledMethod, NamedKind, WorkWatcher } from '../../src/base/work-observer.ts'
import { UsageError } from '../../src/errors.ts'
import type { Random } from '../world/random.ts'
import type { BegunAction } from './actions/action-log.ts'
import type { Variables } from './actions/descriptions.ts'
import type { JobTracker } from './jobs/job-tracker.ts'
import { Ticks } from './next-tick-queue.ts'
import { userSite } from './stack-traces.ts'
import type { TimeZone } from './time/zone.ts'
import type { Catcher, Catchers } from './work/catchers.ts'
import type { WorkCounts } from './work/types.ts'

/** Stands for the top level of a program, where other numbers stand for its functions. */
export const TOP_LEVEL = -1

/** The time and the timers of a context. */
export type ExecutionClock = Omit<NodeClock, 'bootId'>

/** Follows the errors that programs catch. */
export interface ErrorObserver {
  /**
   * The context adds a catch() to a promise.
   * @param site that of its call.
   * @param isPrinting whether the handler is a method of the console.
   * @returns the function that gets the error.
   */
  watchCatch(
    context: ExecutionContext,
    site: CallSite,
    isPrinting: boolean,
  ): (error: unknown) => void
  /**
   * @param isAroundLoop whether the error has left an endless loop to get to this catch block.
   * @param site where a promise has got the handler. Default: the current stack.
   */
  handleCaught(
    context: ExecutionContext,
    error: unknown,
    isAroundLoop: boolean,
    site?: CallSite,
  ): void
  /** A mock hands a value to the program, which may be a failed assertion. */
  handleLeftMock(context: ExecutionContext, error: unknown): void
  hasMocks(context: ExecutionContext): boolean
  /**
   * The console gets an argument.
   * @param isHandler whether its method was passed as a callback, so that no line of the user runs.
   */
  handlePrinted(context: ExecutionContext, error: unknown, isHandler: boolean): void
  handleDropped(context: ExecutionContext, shout: DroppedShout): void
  /** Lyre has dealt with an error, so it says nothing about the program. */
  forget(context: ExecutionContext, error: unknown): void
  /** The context prints or logs a text. */
  handleOutput(context: ExecutionContext, text: string): void
  /**
   * Its HTTP server gets a request.
   * @returns the function that gets the status of the answer, or 0 if there is none.
   */
  watchRequest(context: ExecutionContext, route: string): (status: number) => void
  /** A try block, a watched promise or a handler has ended without an error. */
  handlePassed(context: ExecutionContext, place: unknown): void
  /**
   * Its request meets a fault, a mock's status from 400 on, or a program's from 500 on. Or an
   * answer that it sends or reads is cut.
   */
  handleRefusal(context: ExecutionContext): void
  /**
   * A port refuses its connection of node:net.
   * @param hasServer whether a server has listened for it there, at any time of the run so far.
   */
  handleClosedPort(context: ExecutionContext, port: string, hasServer: () => boolean): void
  /** The other side ends one of its connections of node:net, or one of its WebSockets. */
  handlePeerEnd(context: ExecutionContext): void
}

/** The machine of a program to which a request goes. */
export interface RequestTarget {
  readonly machine: string
  /** Whether a simulated server has listened at that port. */
  readonly hasServer: boolean
  /** Whether it goes to `localhost`, where a real machine may have other servers. */
  readonly isLocal: boolean
  /** Why that server cannot be reached, if that is known. */
  readonly obstacle: string | undefined
}

/** An HTTP request that is under way. */
export interface RequestAttempt extends Attempt {
  goTo(target: RequestTarget | 'mock'): void
  answer(status: number): void
}

/** Follows what programs get done. The functions of work-observer.ts say when. */
export interface WorkObserver {
  readonly catchers: Pick<Catchers, 'noteCaught' | 'noteThrown' | 'isWatched'>
  /** A try block has ended, or a watched promise is fulfilled, without an error. */
  noteUncaught(context: ExecutionContext, catcher: Catcher, site?: CallSite): void
  noteDone(context: ExecutionContext, kind: keyof WorkCounts): void
  /** A typed group drops the shout with this content. */
  noteDropped(context: ExecutionContext, content: object): void
  noteRead(context: ExecutionContext, kind: 'key' | 'feed', name: string): void
  noteOffer(kind: NamedKind, name: string): void
  /** The option `want` of its node has this key. */
  noteWanted(context: ExecutionContext, key: string): void
  noteStandby(context: ExecutionContext, takesEvents?: boolean): void
  /** See `Starts.noteProgress()`. */
  noteProgress(context: ExecutionContext, frame: number, site?: string): void
  /** It ends with an exit code after which it starts again. */
  noteExit(context: ExecutionContext, trace: CallSite): void
  beginCall(context: ExecutionContext, site?: CallSite, called?: CalledMethod): Attempt
  beginRequest(
    context: ExecutionContext,
    method: string,
    url: string,
    signal?: AbortSignal,
  ): RequestAttempt
  /** @param target the host and the port of a connection of node:net. */
  beginConnection(context: ExecutionContext, target: string): RequestAttempt
}

/** The callbacks from contexts to their run. */
export interface ExecutionHandlers {
  /**
   * The initial time zone of each context. Undefined if contexts use the real zone and it has no
   * IANA name.
   */
  readonly zone: TimeZone | undefined
  readonly jobs: JobTracker
  readonly errors: ErrorObserver
  readonly work: WorkObserver
  threw(executionContext: ExecutionContext, error: unknown): void
  /** @returns whether the program has a listener for `unhandledRejection`, which has got it. */
  rejected?(error: unknown, promise: unknown): boolean
  /** Lyre or a scheduler has caught the error of a handler. */
  handlerFailed(executionContext: ExecutionContext, failure: HandlerFailure): void
  /** Ends the run because of a mistake in the scenario that does not depend on the faults. */
  refuse(error: UsageError): void
  print(executionContext: ExecutionContext, text: string): void
  /** @param text what the context did, such as `set a timer of 5 ms`. */
  note(executionContext: ExecutionContext, text: () => string): void
  /**
   * The context begins real I/O.
   * @param what for example `files`.
   * @param canStop whether the handler may throw to prevent it.
   */
  beginRealIo(executionContext: ExecutionContext, what: string, canStop?: boolean): void
  /** The context uses a socket of `lyre/zeromq` or of node:net, or a WebSocket. */
  useSockets?(): void
  /**
   * The context used random numbers that the seed does not decide.
   * @param call for example `generatePrime()`.
   */
  drawReal(executionContext: ExecutionContext, call: string): void
  /** The context asked for the date or the time of day. */
  readDate(executionContext: ExecutionContext): void
  /**
   * The context calls fetch().
   * @param method the function that it has called.
   * @returns undefined if its program has no option `fetch`, and no program serves the URL.
   */
  fetch(
    executionContext: ExecutionContext,
    method: unknown,
    args: Parameters<typeof fetch>,
  ): Promise<Response> | undefined
  /**
   * The context began work that a crash can interrupt, such as an append to a feed or a service
   * call.
   */
  begin(executionContext: ExecutionContext, ...work: Parameters<WorkWatcher['begun']>): void
  /** The context sends a request, or calls a mock. */
  act(executionContext: ExecutionContext, action: BegunAction): void
  /**
   * Stops virtual time until real work is done. The run then calls each `done`, in the order of the
   * hold() calls.
   */
  hold(work: Promise<unknown>, done: () => void): void
}

/**
 * Detects endless loops: limits on each action while virtual time stands still. A loop reaches them
 * in less than a real second.
 */
const SPINS_MAX = {
  'runs callbacks without a delay': 200_000,
  'queues ticks or microtasks': 500_000,
  'reads the clock': 3_000_000,
}

/** Above the pids of real systems, so that process.kill() finds no process. */
const PID_MIN = 2 ** 30

const executionContexts = new AsyncLocalStorage<ExecutionContext | undefined>()

/** The context of the code that runs now. Undefined outside of runs. */
export function currentExecutionContext(): ExecutionContext | undefined {
  return executionContexts.getStore()
}

/** Calls a function with the real timers, clock and output. */
export function outside<Result>(act: () => Result): Result {
  return executionContexts.run(undefined, act)
}

/** The execution context of one process. */
export class ExecutionContext {
  /** The timers of the program that have yet to fire. */
  readonly timeouts = new Set<{ hasRef(): boolean }>()
  readonly name: string
  /** The name of its machine. */
  hostname: string
  readonly clock: ExecutionClock
  readonly random: Random
  readonly handlers: ExecutionHandlers
  /** The node of its program. Undefined for the body and the checks of a scenario. */
  readonly lyre: object | undefined
  readonly pid: number
  /** The time on the context's clock when the context was created. */
  readonly beganAt: number
  /** Whether its process has ended. Code that still runs in it has no effect. */
  isOver = false
  /** The context's time zone. A program file can change it by setting `TZ`. */
  zone: TimeZone | undefined
  /** The environment of a program file. Reports hide its secrets. */
  variables: Variables = {}
  readonly ticks = new Ticks()
  /** Whether process.nextTick() callbacks run before promise callbacks, as in Node.js. */
  hasTicksFirst = false
  /** Switching to this context is much cheaper than run(), which copies all stores twice. */
  readonly #context = this.run(() => new AsyncResource('Simulated', { requireManualDestroy: true }))
  #spinAt = Number.NaN
  #spinShare = 0

  constructor(
    {
      name,
      clock,
      random,
      lyre,
    }: Pick<ExecutionContext, 'name' | 'clock' | 'random'> & { lyre?: object },
    handlers: ExecutionHandlers,
  ) {
    this.name = name
    this.hostname = name
    this.clock = clock
    this.random = random
    this.lyre = lyre
    this.handlers = handlers
    this.zone = handlers.zone
    this.pid = PID_MIN + random.fork('pid').below(PID_MIN)
    this.beganAt = clock.now()
  }

  /** Calls a function in this context. */
  run<Result>(act: () => Result): Result {
    return executionContexts.run(this, act)
  }

  /**
   * Calls a callback in this context, as an event loop does: an error that it throws counts as
   * uncaught.
   */
  enter(callback: () => void): void {
    if (this.isOver) return
    try {
      this.countSpin('runs callbacks without a delay')
      const act = this.hasTicksFirst ? () => this.ticks.runAfter(callback) : callback
      // A timer arrives in its own context, which has the program's AsyncLocalStorage.
      if (currentExecutionContext() === undefined) this.#context.runInAsyncScope(act)
      else this.run(act)
    } catch (error) {
      this.fail(error)
    }
  }

  /** Reports an error that nothing caught. */
  fail(error: unknown): void {
    if (!this.isOver) this.handlers.threw(this, error)
  }

  /**
   * Counts a step of what may be an endless loop.
   * @throws UsageError if there were too many at this virtual time.
   */
  countSpin(what: keyof typeof SPINS_MAX): void {
    const now = this.clock.now()
    if (now !== this.#spinAt) this.#spinShare = 0
    this.#spinAt = now
    this.#spinShare += 1 / SPINS_MAX[what]
    if (this.#spinShare < 1) return
    const site = userSite()
    const error = new UsageError(
      `${this.name} ${what} again and again${site === undefined ? '' : ` at ${site}`}, so virtual time is stuck. ` +
        'It passes only while all programs wait: wait with a timer of 1 ms or more',
    )
    if (!this.isOver) this.handlers.refuse(error)
    throw error
  }
}
