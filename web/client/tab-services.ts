// What a tab serves, and the descriptions of its methods and values.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import { closable } from '../../src/base/closable.ts'
import { jsonSchemaOf } from '../../src/base/json-schema.ts'
import type { StandardSchema } from '../../src/base/standard-schema.ts'
import { UsageError } from '../../src/errors.ts'
import { CallError } from '../../src/libraries/services/errors.ts'
import { HandlerStream } from '../../src/libraries/services/handler-stream.ts'
import {
  type CallContext,
  checkServed,
  invoke,
  isStream,
  methodsOf,
  type ServedService,
} from '../../src/libraries/services/handlers.ts'
import type { Serving } from '../../src/libraries/services/serve.ts'
import { optionsOf, strip, validate } from '../../src/libraries/services/service.ts'
import { BridgeAnswers } from '../shared/bridge-answers.ts'
import type { BridgedCall } from '../shared/call-steps.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import { CallQueues, withDeadline } from './call-queues.ts'
import { TabMethodLocks } from './method-locks.ts'
import type { TabCalls } from './tab-calls.ts'

/** A round trip that takes longer may have waited in a buffer. */
const PROMPT_TRIP_MS = 100

/** They are created at first use, so that a page which only calls leaves out their code. */
export function servicesOf(calls: TabCalls): TabServices {
  calls.services ??= new TabServices(calls)
  return calls.services as TabServices
}

class TabServices {
  readonly #callQueues = new CallQueues()
  readonly #methodLocks = new TabMethodLocks()
  readonly #request: (command: TabLine) => Promise<unknown>
  readonly #served = new Map<string, ServedService>()
  readonly #valueValidators = new Map<string, StandardSchema | undefined>()

  constructor(calls: TabCalls) {
    this.#request = calls.request
    calls.bridge.answers = new BridgeAnswers({
      send: (step) => calls.send(step),
      run: (call, signal, ended) => this.#run(call, signal, ended),
      failed: (error, call) => this.#report(error, call),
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
    const args = await this.#callQueues.take(`${context.peer.uuid} ${call.service}`, async () => {
      const valid = await withDeadline(validate(schema, call.args, 'arguments'), { signal })
      await this.#catchUp()
      return valid
    })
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
