// Reports to the serving program that a handler has thrown, or blocks its method.

import type { Peer } from '../../../protocol/peers/peer-record.ts'
import type { IncomingCall } from '../../../protocol/services/callee.ts'
import type { Scope } from '../kit.ts'
import { describeError } from './errors.ts'
import type { ServedService } from './handlers.ts'

const TEXT_LENGTH_MAX = 2_000

/** The reports of one node. Any peer can make a handler throw, so each method has one warning a minute. */
export class HandlerFailures {
  readonly #scope: Scope
  readonly #blocking = new Set<IncomingCall>()

  constructor(scope: Scope) {
    this.#scope = scope
  }

  report(error: unknown, { service, onError }: ServedService, method: string, peer: Peer): void {
    if (onError !== undefined) {
      this.#scope.defer(() => onError(error, { service: service.name, method, peer }))
      return
    }
    const topic = `${service.name}.${method}`
    const reason = describeError(error).text.slice(0, TEXT_LENGTH_MAX)
    this.#scope.warn(
      'handler-failed',
      `the handler of ${topic} failed for ${peer.name}: ${reason}`,
      { subject: topic, topic, severity: 'warning' },
    )
  }

  /** The handler has not thrown, so `onError` does not get this. */
  reportBlocked(call: IncomingCall, text: string): void {
    const topic = `${call.service}.${call.method}`
    this.#blocking.add(call)
    this.#scope.raise('method-blocked', text, { subject: topic, topic })
  }

  /** A call has ended, or its caller reads again. */
  handleProgress(call: IncomingCall): void {
    if (this.#blocking.delete(call))
      this.#scope.settle('method-blocked', `${call.service}.${call.method}`)
  }
}
