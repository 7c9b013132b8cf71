// One call to one peer or to the best one: checks the arguments and the results, and turns failures
// into errors.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { Queue } from '../../../protocol/base/queue.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { CallFailure, CallReceiver, OutgoingCall } from '../../../protocol/services/caller.ts'
import {
  type CalleeMessage,
  CREDIT_BYTES,
  CREDIT_VALUES,
} from '../../../protocol/services/calls.ts'
import {
  type Attempt,
  beginAttempt,
  type CallSite,
  isPromise,
  listen,
  onAbort,
  UsageError,
} from '../kit.ts'
import type { AnswerSink } from './answer.ts'
import type { Hub } from './call-hub.ts'
import type { CallOutcome } from './call-metrics.ts'
import {
  adviceOnSignal,
  CallError,
  errorOf,
  slowValidator,
  whyNotSent,
  withOrigin,
} from './errors.ts'
import type { UnreadValue } from './json-guard.ts'
import type { CallTarget } from './remote-proxy.ts'
import { strip, validate } from './service.ts'

/** A call of the application, from its arguments to its answer. */
export class Call implements CallReceiver {
  /** Whether a server has taken it and answered, even with an error. */
  isAnswered = false
  readonly #hub: Hub
  readonly #target: CallTarget
  readonly #sink: AnswerSink
  readonly #site: CallSite
  readonly #beganAt: number
  readonly #attempt: Attempt | undefined
  #call: OutgoingCall | undefined
  /** The checksum of the binary arguments, until the first answer. */
  /** The peer that answers. */
  #peer: Peer | undefined
  #isOver = false
  #isStream = false
  #stopListening: (() => void) | undefined
  #stopWatching: (() => void) | undefined
  /**
   * Whether a validator is running, or the application has yet to consume a value. Later steps are
   * queued meanwhile, to keep the order.
   */
  #isWaiting = false
  #steps: Queue<() => void> | undefined
  /** Values that have arrived, and that the application has not taken. */
  #untakenCount = 0
  #untakenBytes = 0
  /** How many values the application has consumed since we last acknowledged values to the peer. */
  #takenCount = 0
  #takenBytes = 0

  constructor(hub: Hub, target: CallTarget, sink: AnswerSink, site: CallSite) {
    this.#hub = hub
    this.#target = target
    this.#sink = sink
    this.#site = site
    this.#beganAt = hub.lyre.clock.now()
    this.#attempt = beginAttempt(site, target)
  }

  get site(): CallSite {
    return this.#site
  }

  /** Whether it has gone to a server, and has not ended. */
  get isSent(): boolean {
    return this.#call !== undefined && this.#call.places.length > 0
  }

  start(args: readonly unknown[]): void {
    if (!this.#listen()) return
    try {
      // The validator's output is not sent, because the peer runs the validator itself.
      const valid = strip(this.#target.options.arguments, args, 'arguments')
      if (isPromise(valid)) {
        valid
          .then(({ isChanged }) => this.#release(isChanged))
          .then(undefined, (error) => this.#refuse(error))
        this.#send(args, true)
      } else this.#send(valid.sent as readonly unknown[], false)
    } catch (error) {
      if (error instanceof CallError) error.message += adviceOnSignal(args)
      this.#refuse(error)
    }
  }

  /** Sends a call that has waited for its asynchronous validator. */
  async #release(hasStrippedFields: boolean): Promise<void> {
    const call = this.#call
    if (call === undefined) return
    if (hasStrippedFields) {
      // Strip the call's own copy, because the program may have changed its buffers by now.
      const { sent } = await strip(this.#target.options.arguments, call.args, 'arguments')
      call.args = sent as readonly unknown[]
    }
    if (!this.#isOver) this.#hub.release(call)
  }

  /** The application no longer waits for the answer. */
  cancel(): void {
    this.#end('cancelled')
  }

  handleAnswer(message: CalleeMessage, uuid: Uuid): void {
    this.isAnswered = true
    this.#peer ??= this.#hub.peer(uuid)
    switch (message.type) {
      case 'result':
        this.#accept(message.value, (value) => this.#end('ok') && this.#sink.resolve(value))
        break
      case 'stream':
        this.#isStream = true
        this.#attempt?.succeed()
        this.#sink.begin()
        break
      case 'value':
        if (this.#isStream) this.#handleValue(message.value as UnreadValue)
        break
      case 'end':
        this.#runLast(() => this.#end('ok') && this.#sink.end())
    }
  }

  handleFailure(failure: CallFailure): void {
    this.isAnswered ||= failure.type === 'error'
    const { name } = this.#target
    const uuid = ('uuid' in failure ? failure.uuid : undefined) ?? this.#target.uuid
    if (uuid !== undefined) this.#peer = this.#hub.peer(uuid)
    else if (name !== undefined) this.#peer = this.#hub.peerNamed(name)
    const refusal =
      failure.type === 'unserved' ? this.#hub.rights.refusalOfServers(this.#target) : undefined
    const error =
      failure.type === 'timeout' && this.#call?.isHeld
        ? slowValidator('arguments', this.#target)
        : errorOf(failure, this.#target, { peer: this.#peer, refusal, hub: this.#hub })
    const outcome = failure.type === 'error' || failure.type === 'refusal' ? 'failed' : failure.type
    this.#runLast(() => this.#fail(error, outcome))
  }

  handleUnsent(leftMs: number): boolean {
    const call = this.#call
    if (call === undefined || this.#sink.takeBack === undefined) return false
    this.#end('exit')
    this.#sink.takeBack(call.args, leftMs)
    return true
  }

  #send(args: readonly unknown[], isHeld: boolean): void {
    try {
      const call = this.#hub.call(this.#target, { args, receiver: this, isHeld })
      if (this.#isOver) this.#hub.cancel(call)
      else this.#call = call
    } catch (cause) {
      const text = whyNotSent('arguments', this.#target, cause) + adviceOnSignal(args)
      this.#fail(new UsageError(text, { cause }))
    }
  }

  /**
   * A value stays unparsed until the application waits for it, because parsed JSON takes much more
   * memory.
   */
  #handleValue(unread: UnreadValue): void {
    this.#untakenBytes += unread.bytes
    if (++this.#untakenCount > CREDIT_VALUES || this.#untakenBytes > this.#hub.streamBytesMax) {
      const problem = this.#untakenCount > CREDIT_VALUES ? 'it was asked for' : 'this node can keep'
      const error = new CallError('result', `${this.#peer?.name} sent more values than ${problem}`)
      if (this.#call !== undefined) this.#hub.cancel(this.#call)
      this.#runLast(() => this.#fail(error))
      return
    }
    this.#runInOrder(() => {
      this.#isWaiting = true
      const pass = (): void => this.#pass(unread)
      // Many loops may ask at once. Defer heavy values, so that each is consumed before the next
      // one is parsed.
      this.#sink.offer(unread.isHeavy ? () => this.#hub.lyre.clock.defer(pass) : pass)
    })
  }

  #pass(unread: UnreadValue): void {
    if (this.#isOver) return
    const taken = (): void => this.#handleTaken(unread.bytes)
    try {
      this.#accept(unread.read(), (value) => this.#sink.push(value, taken))
    } catch (error) {
      this.#refuse(error)
    }
  }

  /**
   * Asks the peer for more values when the application has taken some. Asking for each one would
   * double the messages.
   */
  #handleTaken(bytes: number): void {
    this.#untakenCount--
    this.#untakenBytes -= bytes
    this.#takenBytes += bytes
    if (++this.#takenCount >= CREDIT_VALUES / 2 || this.#takenBytes >= CREDIT_BYTES / 2) {
      if (this.#call !== undefined) this.#hub.take(this.#call, this.#takenCount)
      this.#takenCount = 0
      this.#takenBytes = 0
    }
    this.#isWaiting = false
    while (!this.#isWaiting && this.#steps?.length) this.#steps.shift()?.()
  }

  /** Validates a result or a value, and passes it on. */
  #accept(value: unknown, pass: (valid: unknown) => void): void {
    let valid: unknown
    try {
      valid = validate(this.#target.options.result, value, 'result')
    } catch (error) {
      this.#refuse(error)
      return
    }

    if (this.#target.options.result === undefined || !isPromise(valid)) {
      pass(valid)
      return
    }

    valid.then(
      (done) => this.#isOver || pass(done),
      (error) => this.#refuse(error),
    )
    if (!this.#listen() || this.#isStream) return

    // The Caller considers the call finished, so watch the timeout and the node's stop here while
    // the result validator runs.
    const { lyre } = this.#hub
    const leftMs = this.#beganAt + this.#target.timeoutMs - lyre.clock.now()
    const cancel = lyre.clock.schedule(leftMs, () =>
      this.#fail(slowValidator('result', this.#target), 'timeout'),
    )
    const unlisten = listen(lyre, 'stop', () => this.handleFailure({ type: 'stop' }))
    this.#stopWatching = () => {
      cancel()
      unlisten()
    }
  }

  #runInOrder(step: () => void): void {
    if (this.#isOver) return
    if (!this.#isWaiting) step()
    else {
      this.#steps ??= new Queue()
      this.#steps.push(step)
    }
  }

  /**
   * Queues the final step. Without a result validator, it also removes the abort listener, which
   * would keep an unread stream in memory.
   */
  #runLast(step: () => void): void {
    if (this.#target.options.result === undefined) this.#stopListening?.()
    this.#runInOrder(step)
  }

  /** @returns false if the signal is aborted already, which ends the call. */
  #listen(): boolean {
    const { signal } = this.#target
    if (signal === undefined) return true
    const abort = (): unknown => this.#end('cancelled') && this.#reject(signal.reason)
    if (signal.aborted) abort()
    else this.#stopListening ??= onAbort(signal, abort)
    return !signal.aborted
  }

  /**
   * Fails the call after a validation error. An error that the validator itself has thrown is
   * passed on unchanged.
   */
  #refuse(error: unknown): void {
    if (error instanceof CallError && error.service === undefined) this.#fail(error)
    else if (this.#end('failed')) this.#reject(error)
  }

  #fail(error: Error, outcome: CallOutcome = 'failed'): void {
    if (!this.#end(outcome)) return
    this.#reject(withOrigin(error, { request: this.#target, peer: this.#peer, site: this.#site }))
  }

  #reject(error: unknown): void {
    this.#attempt?.fail(error)
    this.#sink.fail(error)
  }

  /**
   * Ends the call, and cancels it at the peer if it still runs there.
   * @returns false if it had already ended.
   */
  #end(outcome: CallOutcome): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#stopListening?.()
    this.#stopWatching?.()
    if (this.#call !== undefined) this.#hub.cancel(this.#call)
    this.#call = undefined
    this.#steps = undefined
    const { meter, lyre } = this.#hub
    meter.count('out', this.#target, outcome)
    if (outcome === 'ok') this.#attempt?.succeed()
    if (!this.#isStream) meter.time('out', lyre.clock.now() - this.#beganAt)
    return true
  }
}
