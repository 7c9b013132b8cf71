// Services in a tab: use(), all() and serve(), as in lyre/services.

import { UsageError } from '../../src/errors.ts'
import { CallError } from '../../src/services/calls/errors.ts'
import { type CallContext, invoke, type ServedService } from '../../src/services/calls/runner.ts'
import type { Serving } from '../../src/services/calls/serve.ts'
import { optionsOf, type Service, validate } from '../../src/services/calls/service.ts'
import { remote, type UseOptions } from '../../src/services/calls/use.ts'
import { type BridgedCall, CallBridge, type CallStep } from '../../src/web/shared/call-bridge.ts'
import { type ErrorData, errorFromData, errorToData, pack } from '../../src/web/shared/data.ts'
import type { TabLine } from '../../src/web/shared/exchange.ts'

/** The calls of each node. */
export const callsOf = new WeakMap<object, TabCalls>()

export class TabCalls {
  readonly bridge = new CallBridge(
    (step) => this.#send(step),
    (call, signal) => this.#run(call, signal),
  )
  readonly #request: (command: TabLine) => Promise<unknown>
  readonly #served = new Map<string, ServedService>()

  constructor(request: (command: TabLine) => Promise<unknown>) {
    this.#request = request
  }

  remote(service: Service<object>, { signal, ...options }: UseOptions, isForAll: boolean): object {
    return remote(service, options, ({ method, options: rules }) => (...args) => {
      const prepare = async (): Promise<BridgedCall> => {
        await validate(rules.arguments, args, 'arguments')
        return {
          service: service.name,
          method,
          args,
          options,
          isForAll,
          idempotent: rules.idempotent,
        }
      }
      const check = (value: unknown): unknown => validate(rules.result, value, 'result')
      return this.bridge.call(prepare, {
        signal,
        accept: isForAll ? (reply) => readReply(reply, check) : check,
      })
    })
  }

  serve(served: ServedService): Serving {
    const { name } = served.service
    if (this.#served.has(name)) throw new UsageError(`this node serves ${name} already`)
    this.#served.set(name, served)
    this.#announce(served)
    return {
      stop: () => {
        if (this.#served.get(name) !== served) return
        this.#served.delete(name)
        void this.#request({ withdraw: name })
      },
    }
  }

  /** Tells a new node what this tab serves. */
  announceAll(): void {
    for (const served of this.#served.values()) this.#announce(served)
  }

  #announce({ service }: ServedService): void {
    const methods = Object.keys(service.methods).map((method) => [
      method,
      { oneAtATime: optionsOf(service, method).oneAtATime },
    ])
    void this.#request({ serve: { name: service.name, methods: Object.fromEntries(methods) } })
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

  async #run(call: BridgedCall, signal: AbortSignal): Promise<unknown> {
    const served = this.#served.get(call.service)
    if (served === undefined)
      throw new CallError('unserved', `${call.service} is not served any more`)
    const args = await validate(
      optionsOf(served.service, call.method).arguments,
      call.args,
      'arguments',
    )
    return invoke(served, call, { args, context: { ...call.options, signal } as CallContext })
  }
}

async function readReply(reply: unknown, check: (value: unknown) => unknown): Promise<unknown> {
  const { peer, value, error } = reply as { peer: unknown; value?: unknown; error?: ErrorData }
  try {
    return error === undefined
      ? { peer, value: await check(value) }
      : { peer, error: errorFromData(error) }
  } catch (refusal) {
    return { peer, error: refusal }
  }
}
