// Services in a tab: use(), all() and serve(), as in lyre/services.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { CallSite } from '../../src/base/call-site.ts'
import { closable } from '../../src/base/closable.ts'
import { jsonSchemaOf } from '../../src/base/json-schema.ts'
import type { StandardSchema } from '../../src/base/standard-schema.ts'
import type { Stripped } from '../../src/base/stripped-fields.ts'
import { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
import type { UseOptions } from '../../src/libraries/services/client.ts'
import type { Reply } from '../../src/libraries/services/collect.ts'
import { CallError, slowValidator, withOrigin } from '../../src/libraries/services/errors.ts'
import { HandlerStream } from '../../src/libraries/services/handler-stream.ts'
import {
  type CallContext,
  checkServed,
  invoke,
  isStream,
  methodsOf,
  type ServedService,
} from '../../src/libraries/services/handlers.ts'
import { type CallTarget, createRemote } from '../../src/libraries/services/remote-proxy.ts'
import { Replies } from '../../src/libraries/services/replies.ts'
import type { Serving } from '../../src/libraries/services/serve.ts'
import {
  type AnyService,
  optionsOf,
  strip,
  validate,
} from '../../src/libraries/services/service.ts'
import { type BridgedCall, CallBridge, type CallStep } from '../shared/call-bridge.ts'
import { type ErrorData, errorFromData, errorToData, pack } from '../shared/json-encoding.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import { CallQueues, withDeadline } from './call-queues.ts'
import { TabMethodLocks } from './method-locks.ts'
import { whenOverdue } from './reply-timeouts.ts'

/** A round trip that takes longer may have waited in a buffer. */
const PROMPT_TRIP_MS = 100

/** The calls of each node. */
export const callsOf = new WeakMap<object, TabCalls>()

export class TabCalls {
  readonly bridge = new CallBridge({
    send: (step) => this.#send(step),
    run: (call, signal, ended) => this.#run(call, signal, ended),
    failed: (error, call) => this.#report(error, call),
  })
  readonly #callQueues = new CallQueues()
  readonly #methodLocks = new TabMethodLocks()
  readonly #request: (command: TabLine) => Promise<unknown>
  readonly #serverNow: () => Promise<number>
  readonly #served = new Map<string, ServedService>()
  readonly #valueValidators = new Map<string, StandardSchema | undefined>()

  /** @param serverNow the server's time, once it is known. It may be behind, but is never ahead. */
  constructor(request: (command: TabLine) => Promise<unknown>, serverNow: () => Promise<number>) {
    this.#serverNow = serverNow
    this.#request = request
  }

  remote(service: AnyService, { signal, ...options }: UseOptions, isForAll: boolean): object {
    return createRemote(service, { ...options, signal }, (target, args, site) => {
      const { method, options: rules } = target
      const endAt = performance.now() + target.timeoutMs
      const inTime = (part: 'arguments' | 'result', checked: unknown, hasTime = false): unknown =>
        withDeadline(checked, {
          signal,
          ms: hasTime ? Number.POSITIVE_INFINITY : endAt - performance.now(),
          late: () => slowValidator(part, target),
        })

      const prepare = async (): Promise<BridgedCall> => {
        const check = (): unknown => inTime('arguments', strip(rules.arguments, args, 'arguments'))
        const valid = (await this.#callQueues.take(`to ${service.name}`, check)) as Stripped
        const sent = valid.sent as readonly unknown[]
        const { idempotent } = rules
        const call = { service: service.name, method, args: sent, options, isForAll, idempotent }
        const timeoutAt = (await this.#serverNow()) + endAt - performance.now()
        return Number.isFinite(endAt) ? { ...call, timeoutAt } : call
      }

      const accept = (value: unknown, isStream: boolean): unknown =>
        inTime('result', validate(rules.result, value, 'result'), isStream)
      const explain = (error: unknown): unknown => explained(error, target, site)
      const acceptReply = (reply: unknown): unknown => {
        if (Object(reply).isStream) replies?.handleStream()
        return readReply(reply, (value) => accept(value, true), explain)
      }
      const answer = this.bridge.call(prepare, {
        signal,
        accept: isForAll ? acceptReply : accept,
        explain,
        startTimer: (fail) => whenOverdue(target.timeoutMs, (text) => fail(new TimeoutError(text))),
      })
      const replies: Replies | undefined = isForAll
        ? new Replies(answer as AsyncIterable<Reply<unknown>>, target, site)
        : undefined
      return replies ?? answer
    })
  }

  serve(served: ServedService): Serving {
    checkServed(served)
    const { name } = served.service
    if (this.#served.has(name)) throw new UsageError(`this node serves ${name} already`)
    this.#served.set(name, served)
    this.#announce(served)
    const close = (): void => {
      if (this.#served.get(name) !== served) return
      this.#served.delete(name)
      void this.#request({ withdraw: name })
    }
    return { ...closable(close), stop: close }
  }

  /** Registers all services of this tab with its new node on the server. */
  announceAll(): void {
    for (const served of this.#served.values()) this.#announce(served)
    for (const [name, validator] of this.#valueValidators) void this.#describe({ name }, validator)
  }

  /** Describes a key or a pattern of values, whose validator may name a method of this tab. */
  describeValue(name: string, validator: StandardSchema | undefined): void {
    if (this.#valueValidators.get(name) === validator) return
    this.#valueValidators.set(name, validator)
    void this.#describe({ name }, validator)
  }

  /** A command of its own, because the tab also works if the server refuses it. */
  async #describe(names: object, validator: StandardSchema | undefined): Promise<void> {
    try {
      const schema = JSON.stringify(jsonSchemaOf(validator))
      if (schema) await this.#request({ describe: { ...names, schema } })
    } catch {}
  }

  #announce(served: ServedService): void {
    const { service } = served
    const { name } = service
    const methods = methodsOf(served).map((method) => [
      method,
      { oneAtATime: optionsOf(service, method).oneAtATime },
    ])
    // Without `isExact`, some servers would send the arguments as plain JSON.
    void this.#request({ serve: { name, methods: Object.fromEntries(methods), isExact: true } })
    for (const method in service.methods) {
      void this.#describe({ service: name, name: method }, optionsOf(service, method).arguments)
    }
  }

  /** If arguments or a result cannot be sent, the caller gets the reason. */
  #send(call: CallStep): void {
    this.#request({ call }).catch((error: unknown) => {
      const failure: CallStep = { step: 'error', id: call.id, data: pack(errorToData(error)) }
      if (call.step === 'call') this.bridge.handleStep(failure)
      else if (error instanceof UsageError && (call.step === 'result' || call.step === 'value')) {
        this.bridge.handleStep({ ...failure, step: 'cancel' })
        this.#send(failure)
      }
    })
  }

  async #run(call: BridgedCall, signal: AbortSignal, ended: Promise<void>): Promise<unknown> {
    const context = { ...call.options, signal } as CallContext
    const isSingle = optionsOf(this.#servedFor(call).service, call.method).oneAtATime
    const what = `${call.service}.${call.method}`
    while (isSingle && !this.#methodLocks.take(what, context, ended)) {
      await this.#methodLocks.wait(what, context)
    }
    // The service may have been replaced meanwhile.
    const served = this.#servedFor(call)
    const schema = optionsOf(served.service, call.method).arguments
    const args = await this.#callQueues.take(
      `from ${context.peer.uuid} ${call.service}`,
      async () => {
        const valid = await withDeadline(validate(schema, call.args, 'arguments'), { signal })
        await this.#catchUp()
        return valid
      },
    )
    signal.throwIfAborted()
    const result = await invoke(served, call.method, { args, context })
    const { result: resultSchema } = optionsOf(served.service, call.method)
    const prepare = async (value: unknown): Promise<unknown> =>
      (await strip(resultSchema, value, 'result')).sent
    return isStream(result) ? inContext(result, served, context, prepare) : prepare(result)
  }

  /**
   * A call may have waited in a buffer while the tab was away. If its caller has given up, the
   * cancellation arrives before the reply to `catchUp`. That reply can be held up too, so the tab
   * asks again until a round trip is prompt, or about as slow as the one before.
   */
  async #catchUp(): Promise<void> {
    for (let expectedMs = PROMPT_TRIP_MS; ; ) {
      const sentAt = performance.now()
      // A lost session cancels its calls itself.
      await this.#request({ catchUp: true }).catch(() => {})
      const tripMs = performance.now() - sentAt
      if (tripMs <= expectedMs) return
      expectedMs = 2 * tripMs
    }
  }

  #servedFor({ service }: BridgedCall): ServedService {
    const served = this.#served.get(service)
    if (served === undefined) throw new CallError('unserved', `${service} is not served any more`)
    return served
  }

  #report(error: unknown, { service, method, options }: BridgedCall): void {
    const isOfCaller = error instanceof CallError && error.service === undefined
    if (isOfCaller && ['arguments', 'method', 'unserved'].includes(error.code)) return
    const { onError = logFailure } = this.#served.get(service) ?? {}
    onError(error, { service, method, peer: (options as { readonly peer: Peer }).peer })
  }
}

function logFailure(
  error: unknown,
  { service, method }: Pick<BridgedCall, 'service' | 'method'>,
): void {
  console.warn(`lyre: the handler of ${service}.${method} failed`, error)
}

/**
 * Wraps a stream so that each next() runs in the call's context, because a generator's body runs
 * only when a value is requested.
 * @param prepare returns what is sent of a value.
 */
function inContext(
  values: AsyncIterable<unknown>,
  served: ServedService,
  context: CallContext,
  prepare: (value: unknown) => Promise<unknown>,
): AsyncIterable<unknown> {
  const iterator = new HandlerStream(values)
  return {
    [Symbol.asyncIterator]: () => ({
      async next() {
        const step = await served.contexts.run(context, () => iterator.next())
        return step.done ? step : { value: await prepare(step.value) }
      },
      return: () => iterator.return(),
    }),
  }
}

/**
 * Adds the call and its call site to Lyre's own errors. Errors of the application stay unchanged.
 */
function explained(error: unknown, request: CallTarget, site: CallSite): unknown {
  const isOurs = [CallError, NetworkError, TimeoutError, UsageError].some(
    (Class) => error instanceof Class,
  )
  if (!isOurs) return error
  if (error instanceof TimeoutError) {
    // The node on the server knows only the time that was left when the call reached it.
    error.message = error.message.replace(/within \d+ ms/, `within ${request.timeoutMs} ms`)
  }
  return withOrigin(error as Error, { request, peer: (error as Partial<CallError>).peer, site })
}

async function readReply(
  reply: unknown,
  check: (value: unknown) => unknown,
  explain: (error: unknown) => unknown,
): Promise<unknown> {
  const { peer, value, error } = reply as { peer: unknown; value?: unknown; error?: ErrorData }
  try {
    if (error !== undefined) throw errorFromData(error)
    return { peer, value: await check(value) }
  } catch (failure) {
    return { peer, error: explain(failure) }
  }
}
