// Lets the node of a tab call services for it, and serve its services.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { measureJson } from '../../../protocol/base/json-size.ts'
import { type Lyre, TimeoutError } from '../../../src/index.ts'
import { listsOf, type NodeClock } from '../../../src/libraries/kit.ts'
import { hubOf } from '../../../src/libraries/services/call-hub.ts'
import {
  type AnyService,
  all,
  CallError,
  callContext,
  defineService,
  methodOf,
  type Serving,
  serve,
  servers,
  use,
} from '../../../src/libraries/services/index.ts'
import { excessOf } from '../../../src/libraries/services/json-guard.ts'
import type { Replies } from '../../../src/libraries/services/replies.ts'
import { BridgeAnswers } from '../../shared/bridge-answers.ts'
import { CallBridge } from '../../shared/call-bridge.ts'
import type { BridgedCall, CallStep } from '../../shared/call-steps.ts'
import { errorToData } from '../../shared/json-encoding.ts'
import type { TabLine } from '../../shared/tab-protocol.ts'
import { TabDescription, type TabSchema } from './tab-description.ts'

type AnyMethods = Record<string, (...args: readonly unknown[]) => unknown>

/** The memory budget for a tab's open calls. New calls are refused once it is used up. */
const MEMORY_BYTES_MAX = 33_554_432
/**
 * Estimates of memory overhead: CALL_BYTES per open call, and VALUE_BYTES per parsed JSON value.
 */
const CALL_BYTES = 4_096
const VALUE_BYTES = 64

/** The calls of one tab. */
export class TabNodeCalls {
  readonly #lyre: Lyre
  /** The clock of the server, whose timers also run while the node of the tab is paused. */
  readonly #clock: NodeClock
  readonly #bridge: CallBridge
  readonly #served = new Map<unknown, Serving>()
  readonly #description: TabDescription
  #memoryBytes = 0

  constructor(lyre: Lyre, clock: NodeClock, send: (line: TabLine) => void) {
    this.#lyre = lyre
    this.#clock = clock
    this.#description = new TabDescription(lyre)
    this.#bridge = new CallBridge((call) => send({ call }))
    this.#bridge.answers = new BridgeAnswers({
      send: (call) => send({ call }),
      run: (call, signal, ended) => this.#callInTime(call, signal, ended),
    })
    // The first call of servers() subscribes the node to the services of its peers.
    listsOf(lyre).peek(() => servers(lyre))
  }

  /** @returns whether the command is about calls. */
  run({ call, serve: served, describe, withdraw }: TabLine): boolean {
    if (call !== undefined) this.#handleStep(call as CallStep)
    else if (served !== undefined) this.#serve(served as AnyService)
    else if (describe !== undefined) this.#description.add(describe as TabSchema)
    else if (withdraw !== undefined) {
      this.#served.get(withdraw)?.stop()
      this.#served.delete(withdraw)
      this.#description.withdraw(withdraw)
    } else return false
    return true
  }

  close(): void {
    this.#bridge.reset(new CallError('exit', `${this.#lyre.name} exited before it answered`))
  }

  /** Checks a call step against the size and memory limits before its data is parsed. */
  #handleStep(step: CallStep): void {
    const { name, limits } = this.#lyre
    const json = measureJson(utf8(step.data))
    // Skip the byte limit here, because `json.bytes` includes binary data. The node checks the
    // bytes when it sends the call.
    const excess = excessOf({ ...json, bytes: 0 }, limits.jsonBytesMax, name)
    const isCall = step.step === 'call'
    if (excess !== undefined) {
      const [code, part] = isCall ? ['arguments', 'arguments have'] : ['result', 'result has']
      this.#bridge.refuse(step, new CallError(code, `the ${part} ${excess}`))
    } else if (isCall && this.#memoryBytes >= MEMORY_BYTES_MAX) {
      this.#bridge.refuse(step, new CallError('busy', 'this tab has too many open calls'))
    } else {
      const bytes = CALL_BYTES + json.bytes + json.values * VALUE_BYTES
      this.#memoryBytes += bytes
      this.#bridge.handleStep(step, () => {
        this.#memoryBytes -= bytes
      })
    }
  }

  /** A call gets only the time that it has not spent on its way from the tab. */
  #callInTime(call: BridgedCall, signal: AbortSignal, ended: Promise<void>): unknown {
    if (typeof call.timeoutAt !== 'number') return this.#call(call, signal)
    const timeoutMs = Math.floor(call.timeoutAt - this.#clock.uptime())
    if (!(timeoutMs > 0)) {
      throw new TimeoutError('the call reached the server of this page too late, and has not run')
    }

    const answer = this.#call({ ...call, options: { ...call.options, timeoutMs } }, signal)
    // A paused node also has to cancel the call, which may wait in a queue of its callee.
    const stopTimer = this.#clock.schedule(timeoutMs + 1, () => hubOf(this.#lyre).handleTimeout())
    void ended.then(stopTimer)
    return answer
  }

  #call(call: BridgedCall, signal: AbortSignal): unknown {
    const { method, args, idempotent } = call
    if (typeof method !== 'string' || !Array.isArray(args)) {
      throw new CallError('arguments', 'a call has the name of a method and an array of arguments')
    }
    const definition = defineService<AnyMethods>(call.service, { [method]: { idempotent } })
    const options = { ...call.options, signal }
    if (!call.isForAll) return methodOf(use(this.#lyre, definition, options), method)(...args)
    const replies = methodOf(all(this.#lyre, definition, options), method)(...args)
    return withPlainErrors(replies as unknown as Replies)
  }

  #serve({ name, methods }: AnyService): void {
    const forward = (method: string, args: unknown[]): unknown => {
      const { peer, signal } = callContext()
      const call: BridgedCall = { service: name, method, args, options: { peer } }
      return this.#bridge.call(() => call, { signal })
    }
    const get = (_: object, method: string): unknown => {
      return (...args: unknown[]) => forward(method, args)
    }

    const handlers = new Proxy({}, { get })
    // The tab reports the errors of its handlers itself.
    const options = { onError: (): void => {} }
    const serving = serve(this.#lyre, defineService<object>(name, methods), handlers, options)
    this.#served.set(name, serving)
  }
}

async function* withPlainErrors(replies: Replies): AsyncIterable<unknown> {
  for await (const reply of replies) {
    if (reply.error === undefined) yield { ...reply, isStream: replies.isStream }
    else yield { ...reply, error: errorToData(reply.error) }
  }
}
