// Runs the handlers of an application for the calls of other nodes, and sends what they return.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Callee, IncomingCall, Outcome } from '../../../protocol/services/callee.ts'
import {
  credentialsOf,
  isPromise,
  type Lyre,
  noteDone,
  type Scope,
  type SendQueues,
  timeOf,
  UsageError,
} from '../kit.ts'
import type { AnswerPacer } from './answer-pacer.ts'
import { type CallMeter, NAMELESS } from './call-metrics.ts'
import {
  CallError,
  describeError,
  noMethod,
  thrownOf,
  whyBlocked,
  whyNotSent,
  whyUnread,
} from './errors.ts'
import { HandlerFailures } from './handler-failures.ts'
import { HandlerStream } from './handler-stream.ts'
import {
  type CallContext,
  type ContextStore,
  handlerOf,
  invoke,
  isStream,
  type ServedService,
} from './handlers.ts'
import { optionsOf, strip, validate } from './service.ts'
import { ValidationOrder } from './validation-order.ts'

/**
 * The context of a call. Most handlers never look at `signal`, and creating one takes longer than a
 * call.
 */
class HandlerContext implements CallContext {
  readonly peer: Peer
  /** Undefined once the call has ended, because a timer of the handler keeps its context. */
  #call: IncomingCall | undefined
  #controller: AbortController | undefined
  #isAborted = false

  constructor(peer: Peer, call: IncomingCall) {
    this.peer = peer
    this.#call = call
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      if (this.#isAborted) this.#controller.abort()
    }
    return this.#controller.signal
  }

  static callOf(context: CallContext | undefined): IncomingCall | undefined {
    return context instanceof HandlerContext ? context.#call : undefined
  }

  static end(context: HandlerContext): void {
    context.#call = undefined
  }

  static abort(context: HandlerContext): void {
    context.#call = undefined
    HandlerContext.abortSignal(context)
  }

  static abortSignal(context: HandlerContext): void {
    context.#isAborted = true
    context.#controller?.abort()
  }
}

/** A call that is validated, or whose handler runs. */
interface Run {
  readonly call: IncomingCall
  readonly served: ServedService
  readonly context: HandlerContext
  readonly beganAt: number
  /** Ends the wait of a stream for its caller. */
  wake: (() => void) | undefined
  /** Whether a stop has aborted its signal, although its caller still waits. */
  isHurried: boolean
}

interface RunnerParts {
  readonly callee: Callee
  readonly meter: CallMeter
  readonly pacer: AnswerPacer
  readonly queues: SendQueues
}

/** Runs the calls of one node. */
export class Runner {
  readonly services = new Map<string, ServedService>()
  readonly #lyre: Lyre
  readonly #time: ReturnType<typeof timeOf>
  readonly #callee: Callee
  readonly #meter: CallMeter
  readonly #pacer: AnswerPacer
  readonly #queues: SendQueues
  readonly #changed: () => void
  readonly #failures: HandlerFailures
  readonly #order = new ValidationOrder()
  #contexts: ContextStore | undefined

  /** @param changed called when the callee may have a call to start, or a new timeout. */
  constructor(scope: Scope, { callee, meter, pacer, queues }: RunnerParts, changed: () => void) {
    this.#lyre = scope.lyre
    this.#time = timeOf(scope.lyre)
    this.#callee = callee
    this.#meter = meter
    this.#pacer = pacer
    this.#queues = queues
    this.#changed = changed
    this.#failures = new HandlerFailures(scope)
  }

  /** The call of the handler whose code runs now, if that is known. */
  currentCall(): IncomingCall | undefined {
    return HandlerContext.callOf(this.#contexts?.getStore())
  }

  abort(call: IncomingCall): void {
    const run = runOf(call)
    if (run === undefined) return
    this.#meter.count('in', call, 'cancelled')
    HandlerContext.abort(run.context)
    run.wake?.()
    if (!this.#order.has(call)) return
    // Defer releasing the calls queued behind this one, because they may be about to be cancelled
    // too.
    this.#lyre.clock.defer(() => this.#order.settle(call, () => this.#finish(run, { type: 'end' })))
  }

  /** The node stops, so the handler should return soon (calls.md 8.3). */
  hurry(call: IncomingCall): void {
    const run = runOf(call)
    if (run === undefined) return
    run.isHurried = true
    HandlerContext.abortSignal(run.context)
  }

  /** The peer that has made a call, also if it has exited since the call began. */
  callerOf(call: IncomingCall): Peer | undefined {
    return this.#lyre.peer(call.uuid) ?? runOf(call)?.context.peer
  }

  resume(call: IncomingCall): void {
    runOf(call)?.wake?.()
  }

  reportBlocked(call: IncomingCall, isUnread: boolean): void {
    const run = runOf(call)
    if (run === undefined) return
    const what = `${call.service}.${call.method}`
    const why = isUnread ? whyUnread : whyBlocked
    this.#failures.reportBlocked(call, why(what, run.context.peer.name))
  }

  /**
   * Runs a call. It ends before this function returns if its validator and its handler are
   * synchronous.
   */
  run(call: IncomingCall): void {
    const peer = this.#lyre.peer(call.uuid)
    const served = this.services.get(call.service)
    if (peer === undefined || served === undefined) {
      this.#reject(call, new CallError('exit', 'the caller has exited'))
      return
    }

    const beganAt = this.#time.withSleep()
    const run: Run = {
      call,
      served,
      context: new HandlerContext(peer, call),
      beganAt,
      wake: undefined,
      isHurried: false,
    }
    const schema = optionsOf(served.service, call.method).arguments
    try {
      if (handlerOf(served, call.method) === undefined) {
        this.#failures.reportUnknown(call, peer)
        this.#reject(call, noMethod(call.service, call.method))
        return
      }

      call.run = run
      const args = validate(schema, call.args, 'arguments')
      call.isHeld = true
      if (isPromise(args)) {
        this.#order.hold(call)
        args.then(
          (valid) => this.#order.settle(call, () => this.#invoke(run, valid)),
          (error) => this.#order.settle(call, () => this.#refuse(run, error)),
        )
      } else this.#order.pass(call, () => this.#invoke(run, args))
    } catch (error) {
      this.#refuse(run, error)
    }
  }

  #invoke(run: Run, args: unknown): void {
    const { call, served, context } = run
    call.isHeld = false
    this.#contexts = served.contexts
    try {
      const result = call.isAborted ? undefined : invoke(served, call.method, { args, context })
      if (!isPromise(result)) this.#answer(run, result)
      else {
        Promise.resolve(result)
          .then((value) => this.#answer(run, value))
          .catch((error: unknown) => this.#fail(run, error))
      }
    } catch (error) {
      this.#fail(run, error)
    }
  }

  #answer(run: Run, value: unknown): void {
    if (isStream(value)) {
      this.#stream(run, value).then(
        (outcome) => this.#finish(run, outcome),
        (error) => this.#fail(run, error),
      )
      return
    }
    const finish = (sent: unknown): void => this.#finish(run, { type: 'result', value: sent })
    const sent = this.#stripped(run, value)
    if (isPromise(sent)) sent.then(finish, (error) => this.#fail(run, error))
    else finish(sent)
  }

  #stripped({ call, served }: Run, value: unknown): unknown {
    const { result } = optionsOf(served.service, call.method)
    if (result === undefined) return value
    const stripped = strip(result, value, 'result')
    return isPromise(stripped) ? stripped.then(({ sent }) => sent) : stripped.sent
  }

  async #stream(run: Run, values: AsyncIterable<unknown>): Promise<Outcome> {
    const { call, served, context } = run
    this.#callee.openStream(call)
    const iterator = served.contexts.run(context, () => new HandlerStream(values))
    const next = (): Promise<IteratorResult<unknown>> => iterator.next()
    const leave = (): Promise<unknown> => served.contexts.run(context, () => iterator.return())
    // Iterators that wait for something, such as lyre.events(), have to end at once.
    context.signal.addEventListener('abort', leave)
    let outcome: Outcome | undefined
    while (!call.isAborted && outcome === undefined) {
      if (!call.hasCredit || this.#isCongested(call) || this.#pacer.isFull(call.uuid))
        await this.#waitForReader(run)
      else {
        const { done, value } = await served.contexts.run(context, next)
        if (done) return { type: 'end' }
        let sent = this.#stripped(run, value)
        if (isPromise(sent)) sent = await sent
        if (!call.isAborted) outcome = this.#send(run, () => this.#callee.sendValue(call, sent))
      }
    }
    // Wait for the generator to end, so that it does not overlap with the next call of a
    // `oneAtATime` method.
    await leave()
    return outcome ?? { type: 'end' }
  }

  async #waitForReader(run: Run): Promise<void> {
    const { call } = run
    if (call.hasTurn) {
      this.#callee.setUnread(call, true)
      this.#changed()
    }
    if (call.hasCredit) await this.#drain(run)
    else {
      await new Promise<void>((resolve) => {
        run.wake = resolve
      })
    }
    if (call.hasTurn) this.#callee.setUnread(call, false)
    this.#failures.handleProgress(call)
  }

  /**
   * Sends what a handler has returned.
   * @returns the outcome of the call if that is not possible.
   */
  #send({ call, served, context }: Run, send: () => void): Outcome | undefined {
    try {
      send()
      return undefined
    } catch (cause) {
      const text = whyNotSent('result', call, cause)
      this.#failures.report(new UsageError(text, { cause }), served, call.method, context.peer)
      return { type: 'error', code: 'result', text }
    }
  }

  /**
   * Answers a call whose validation failed. Invalid arguments are the caller's fault, so only a
   * validator that throws is reported.
   */
  #refuse(run: Run, error: unknown): void {
    if (error instanceof CallError) this.#finish(run, { type: 'error', ...describeError(error) })
    else this.#fail(run, error)
  }

  #fail(run: Run, error: unknown): void {
    const { call, served, context } = run
    const isAbortError = (error as Error | undefined)?.name === 'AbortError'
    // Without an answer, the caller sees the exit, and can repeat the call at another server.
    if (run.isHurried && isAbortError && !call.isAborted) this.#callee.drop(call)
    const isCancelled = call.isAborted && isAbortError
    if (!isCancelled) this.#failures.report(error, served, call.method, context.peer)
    const credentials = credentialsOf(this.#lyre)
    const thrown = thrownOf(error, credentials)
    this.#finish(run, { type: 'error', ...describeError(error, credentials), thrown })
  }

  /** Answers a call that reaches no handler. */
  #reject(call: IncomingCall, error: CallError): void {
    this.#meter.count('in', NAMELESS, 'failed')
    this.#callee.finish(call, { type: 'error', ...describeError(error) }, this.#time.withSleep())
    this.#changed()
  }

  #finish(run: Run, given: Outcome): void {
    const { call } = run
    const mustWait = this.#isCongested(call) || this.#pacer.isOverloaded(call.uuid)
    if (call.isAborted || run.isHurried || !mustWait) {
      this.#end(run, given)
      return
    }

    const held = call.hasTurn ? this.#holdAnswer(run, given) : this.#holdResult(run, given)
    if (this.#callee.isSmall(call) && !this.#queues.isNearLimit(call.uuid)) this.#end(run, held)
    else void this.#drain(run).then(() => this.#finish(run, held))
  }

  #end(run: Run, given: Outcome): void {
    const { call, beganAt } = run
    call.run = undefined
    HandlerContext.end(run.context)
    this.#failures.handleProgress(call)
    const now = this.#time.withSleep()
    const outcome: Outcome = call.isAborted ? { type: 'end' } : given
    const failure = this.#send(run, () => this.#callee.finish(call, outcome, now))
    if (failure !== undefined) this.#callee.finish(call, failure, now)
    if (!call.isAborted) {
      const isFailed = (failure ?? outcome).type === 'error'
      this.#meter.count('in', call, isFailed ? 'failed' : 'ok')
      if (!isFailed) noteDone('calls', `${call.service}.${call.method}()`)
    }
    if (!call.isStream) this.#meter.time('in', now - beganAt)
    this.#changed()
  }

  /**
   * Releases the method lock of a call whose answer has to wait.
   * @returns the outcome that its caller will get.
   */
  #holdAnswer(run: Run, outcome: Outcome): Outcome {
    const failure = this.#send(run, () => this.#callee.holdAnswer(run.call, outcome))
    if (failure !== undefined) this.#callee.holdAnswer(run.call, failure)
    this.#changed()
    return failure ?? outcome
  }

  /** @returns the outcome that the caller will get. */
  #holdResult(run: Run, outcome: Outcome): Outcome {
    let held = outcome
    const failure = this.#send(run, () => {
      held = this.#callee.holdResult(run.call, outcome)
    })
    return failure ?? held
  }

  /**
   * Whether the caller reads slowly. If so, large results have to wait, because sending them
   * would overflow the queue to the caller.
   */
  #isCongested({ uuid }: IncomingCall): boolean {
    return this.#queues.mustWait(uuid)
  }

  #drain({ call, context }: Run): Promise<void> {
    if (!this.#isCongested(call) && this.#pacer.isFull(call.uuid))
      return this.#pacer.wait(call.uuid, context.signal)
    return this.#queues.turn(call.uuid, context.signal)
  }
}

/** A WeakMap would make each garbage collection slower while many calls run. */
function runOf({ run }: IncomingCall): Run | undefined {
  return run as Run | undefined
}
