// Lets the node of a tab call services for it, and serve its services.

import type { Lyre } from '../index.ts'
import {
  all,
  type CallContext,
  CallError,
  type Reply,
  type Service,
  type Serving,
  serve,
  servers,
  service,
  use,
} from '../services/index.ts'
import { type BridgedCall, CallBridge, type CallStep } from './shared/call-bridge.ts'
import { errorToData } from './shared/data.ts'
import type { TabLine } from './shared/exchange.ts'

type AnyMethods = Record<string, (...args: readonly unknown[]) => unknown>

/** A handler gets the context only if it has more parameters than the call has arguments. */
const PARAMETERS = 256

/** The calls of one tab. */
export class GuestCalls {
  readonly #lyre: Lyre
  readonly #bridge: CallBridge
  readonly #served = new Map<unknown, Serving>()

  constructor(lyre: Lyre, send: (line: TabLine) => void) {
    this.#lyre = lyre
    this.#bridge = new CallBridge(
      (call) => send({ call }),
      (call, signal) => this.#call(call, signal),
    )
    // From this call on, the node learns what peers serve.
    servers(lyre)
  }

  /** @returns whether the command is about calls. */
  run({ call, serve: served, withdraw }: TabLine): boolean {
    if (call !== undefined) this.#bridge.handleStep(call as CallStep)
    else if (served !== undefined) this.#serve(served as Service<object>)
    else if (withdraw !== undefined) {
      this.#served.get(withdraw)?.stop()
      this.#served.delete(withdraw)
    } else return false
    return true
  }

  close(): void {
    this.#bridge.reset(new CallError('exit', `${this.#lyre.name} exited before it answered`))
  }

  #call(call: BridgedCall, signal: AbortSignal): unknown {
    const { method, args, idempotent } = call
    const definition = service<AnyMethods>(call.service, { [method]: { idempotent } })
    const options = { ...call.options, signal }
    if (!call.isForAll) return use(this.#lyre, definition, options)[method]?.(...args)
    return withPlainErrors(all(this.#lyre, definition, options)[method]?.(...args) ?? [])
  }

  #serve({ name, methods }: Service<object>): void {
    const get = (_: object, method: string): unknown => {
      const handler = (...given: unknown[]): unknown => {
        const { peer, signal } = given.pop() as CallContext
        if (!(signal instanceof AbortSignal)) throw new CallError('arguments', 'too many arguments')
        const args = given.filter((argument) => argument !== undefined)
        return this.#bridge.call(() => ({ service: name, method, args, options: { peer } }), {
          signal,
        })
      }
      return Object.defineProperty(handler, 'length', { value: PARAMETERS })
    }
    this.#served.set(name, serve(this.#lyre, service(name, methods), new Proxy({}, { get })))
  }
}

async function* withPlainErrors(
  replies: AsyncIterable<Reply<unknown>> | never[],
): AsyncIterable<unknown> {
  for await (const reply of replies)
    yield { ...reply, error: reply.error && errorToData(reply.error) }
}
