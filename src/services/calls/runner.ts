// Runs the handlers of an application for the calls of other nodes, and sends what they return.

import type { Callee, IncomingCall, Outcome, Peer } from '../../../protocol/index.ts'
import type { Lyre } from '../../node/lyre.ts'
import { CallError, describeError, whyNotSent } from './errors.ts'
import { optionsOf, type Service, validate } from './service.ts'

/** What a handler gets besides the arguments. */
export interface CallContext {
  /** The peer that calls. */
  readonly peer: Peer
  /** Aborted if nobody waits for the answer any more: the caller cancelled the call, gave up on it or exited. */
  readonly signal: AbortSignal
}

/** A service, and the object whose methods handle its calls. */
export interface ServedService {
  readonly service: Service<object>
  readonly handlers: object
}

/** A call whose handler runs. Most handlers never look at `signal`, and creating one takes longer than a call. */
class RunningCall implements CallContext {
  readonly peer: Peer
  #controller: AbortController | undefined
  #isAborted = false
  #wake = () => {}

  constructor(peer: Peer) {
    this.peer = peer
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController()
      if (this.#isAborted) this.#controller.abort()
    }
    return this.#controller.signal
  }

  abort(): void {
    this.#isAborted = true
    this.#controller?.abort()
    this.#wake()
  }

  /** The caller takes more values. */
  resume(): void {
    this.#wake()
  }

  /** Resolves at the next abort() or resume(). */
  change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }
}

/** Runs the calls of one node. */
export class Runner {
  readonly services = new Map<string, ServedService>()
  readonly #lyre: Lyre
  readonly #callee: Callee
  readonly #ended: () => void
  readonly #running = new Map<IncomingCall, RunningCall>()

  /** @param ended called after each call. */
  constructor(lyre: Lyre, callee: Callee, ended: () => void) {
    this.#lyre = lyre
    this.#callee = callee
    this.#ended = ended
  }

  abort(call: IncomingCall): void {
    this.#running.get(call)?.abort()
  }

  resume(call: IncomingCall): void {
    this.#running.get(call)?.resume()
  }

  /** Runs a call. It ends before this function returns if its handler is synchronous. */
  run(call: IncomingCall): void {
    const peer = this.#lyre.peer(call.uuid)
    const served = this.services.get(call.service)
    if (peer === undefined || served === undefined) {
      this.#finish(call, { type: 'error', code: 'exit', text: 'the caller has exited' })
      return
    }
    const running = new RunningCall(peer)
    this.#running.set(call, running)
    try {
      const args = validate(
        optionsOf(served.service, call.method).arguments,
        call.args,
        'arguments',
      )
      const result =
        args instanceof Promise
          ? args.then((valid) => invoke(served, call, { args: valid, context: running }))
          : invoke(served, call, { args, context: running })
      if (isPromise(result)) {
        result.then(
          (value) => this.#answer(call, running, value),
          (error) => this.#fail(call, error),
        )
      } else this.#answer(call, running, result)
    } catch (error) {
      this.#fail(call, error)
    }
  }

  #answer(call: IncomingCall, running: RunningCall, value: unknown): void {
    if (isStream(value)) {
      this.#stream(call, running, value).then(
        () => this.#finish(call, { type: 'end' }),
        (error) => this.#fail(call, error),
      )
    } else this.#finish(call, { type: 'result', value })
  }

  async #stream(
    call: IncomingCall,
    running: RunningCall,
    values: AsyncIterable<unknown>,
  ): Promise<void> {
    this.#callee.openStream(call)
    const iterator = values[Symbol.asyncIterator]()
    // Iterators that wait for something, such as lyre.events(), have to end at once.
    const leave = () => void iterator.return?.()?.catch(() => {})
    running.signal.addEventListener('abort', leave)
    if (call.isAborted) leave()
    while (!call.isAborted) {
      if (call.credit === 0) await running.change()
      else if (this.#isCongested(call)) await this.#drain(call)
      else {
        const { done, value } = await iterator.next()
        if (done) return
        if (!call.isAborted) this.#callee.sendValue(call, value)
      }
    }
    // A generator that still runs ends before the next call of a method that takes one at a time.
    await iterator.return?.()
  }

  #fail(call: IncomingCall, error: unknown): void {
    this.#finish(call, { type: 'error', ...describeError(error) })
  }

  #finish(call: IncomingCall, outcome: Outcome): void {
    if (!call.isAborted && this.#isCongested(call)) {
      void this.#drain(call).then(() => this.#finish(call, outcome))
      return
    }
    this.#running.delete(call)
    const now = this.#lyre.clock.now()
    try {
      this.#callee.finish(call, outcome, now)
    } catch (error) {
      const text = `the result of ${call.service}.${call.method} ${whyNotSent(error, 'is no JSON data')}`
      this.#callee.finish(call, { type: 'error', code: 'result', text }, now)
    }
    this.#ended()
  }

  /** Whether the caller reads slowly. Results that it cannot take yet would exceed the limits of its queue. */
  #isCongested({ uuid }: IncomingCall): boolean {
    return this.#lyre.congested({ peer: uuid })
  }

  #drain({ uuid }: IncomingCall): Promise<void> {
    // It rejects if the node stops. Then the queue is gone as well.
    return this.#lyre.drained({ peer: uuid }).catch(() => {})
  }
}

/** Calls the handler of a method. @throws CallError if there is none. */
export function invoke(
  { handlers }: ServedService,
  { service, method }: Pick<IncomingCall, 'service' | 'method'>,
  { args, context }: { readonly args: unknown; readonly context: CallContext },
): unknown {
  const handler = (handlers as Readonly<Record<string, unknown>>)[method]
  // Every object has methods such as toString(), which are not for peers.
  if (typeof handler !== 'function' || method in Object.prototype) {
    throw new CallError('method', `${service} has no method ${method}`)
  }
  const given = args as readonly unknown[]
  return handler.apply(handlers, argumentsFor(handler.length, given, context))
}

/**
 * A handler gets the context in the last of its parameters, if the caller has not filled them all. No argument of a peer may pass for
 * the context of a handler that expects one there.
 */
function argumentsFor(
  parameterCount: number,
  args: readonly unknown[],
  context: CallContext,
): readonly unknown[] {
  const contextAt = Math.max(0, parameterCount - 1)
  if (args.length < parameterCount) {
    return [...args, ...new Array(contextAt - args.length).fill(undefined), context]
  }
  for (const argument of args.slice(contextAt)) {
    if (typeof argument !== 'object' || argument === null || !Object.hasOwn(argument, 'peer')) {
      continue
    }
    throw new CallError(
      'arguments',
      'an argument with the key peer looks like the context: give the handler one more parameter for the context',
    )
  }
  return args
}

function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function'
}

/** Whether a handler has returned a stream. */
export function isStream(value: unknown): value is AsyncIterable<unknown> {
  const iterate = (value as AsyncIterable<unknown> | undefined | null)?.[Symbol.asyncIterator]
  return typeof iterate === 'function'
}
