// The calls that a tab makes: use() and all(), as in lyre/services.

import type { CallSite } from '../../src/base/call-site.ts'
import type { Stripped } from '../../src/base/stripped-fields.ts'
import { NetworkError, TimeoutError, UsageError } from '../../src/errors.ts'
import type { UseOptions } from '../../src/libraries/services/client.ts'
import type { Reply } from '../../src/libraries/services/collect.ts'
import { CallError, slowValidator, withOrigin } from '../../src/libraries/services/errors.ts'
import { type CallTarget, createRemote } from '../../src/libraries/services/remote-proxy.ts'
import { Replies } from '../../src/libraries/services/replies.ts'
import { type AnyService, strip, validate } from '../../src/libraries/services/service.ts'
import { CallBridge } from '../shared/call-bridge.ts'
import { type BridgedCall, type CallStep, stepOf } from '../shared/call-steps.ts'
import { type ErrorData, errorFromData, ownErrorToData } from '../shared/json-encoding.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import { CallQueues, withDeadline } from './call-queues.ts'
import { whenOverdue } from './reply-timeouts.ts'

/** The calls of each node. */
export const callsOf = new WeakMap<object, TabCalls>()

export class TabCalls {
  readonly bridge = new CallBridge((step) => this.send(step))
  readonly request: (command: TabLine) => Promise<unknown>
  /** See servicesOf(). */
  services: { announceAll(): void } | undefined
  readonly #callQueues = new CallQueues()
  readonly #serverNow: () => Promise<number>

  /** @param serverNow the server's time, once it is known. It may be behind, but is never ahead. */
  constructor(request: (command: TabLine) => Promise<unknown>, serverNow: () => Promise<number>) {
    this.#serverNow = serverNow
    this.request = request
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
        const valid = (await this.#callQueues.take(service.name, check)) as Stripped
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

  /** If arguments or a result cannot be sent, the caller gets the reason. */
  send(call: CallStep): void {
    this.request({ call }).catch((error: Error) => {
      const failure = stepOf('error', call.id, ownErrorToData(error))
      if (call.step === 'call') this.bridge.handleStep(failure)
      else if (error instanceof UsageError && (call.step === 'result' || call.step === 'value')) {
        this.bridge.handleStep({ ...failure, step: 'cancel' })
        this.send(failure)
      }
    })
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
