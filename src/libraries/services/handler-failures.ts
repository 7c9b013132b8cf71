// Reports to the serving program that a handler has thrown, is missing, or blocks its method.

import { ARCHIVE_SERVICE } from '../../../protocol/feeds/archive-lines.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { IncomingCall } from '../../../protocol/services/callee.ts'
import {
  credentialsOf,
  isCallersError,
  logFailure,
  noteHandlerFailure,
  type Scope,
  sanitize,
} from '../kit.ts'
import { describeError } from './errors.ts'
import type { ServedService } from './handlers.ts'

const TEXT_LENGTH_MAX = 2_000

/**
 * Reports the handler failures of one node. Limited to one warning a minute per method, because any
 * peer can make a handler throw.
 */
export class HandlerFailures {
  readonly #scope: Scope
  readonly #blocking = new Set<IncomingCall>()

  constructor(scope: Scope) {
    this.#scope = scope
  }

  report(error: unknown, { service, onError }: ServedService, method: string, peer: Peer): void {
    if (isCallersError(error)) return
    const topic = `${service.name}.${method}`
    noteHandlerFailure({ error, handler: `${topic}()` })
    const reason = describeError(error, credentialsOf(this.#scope.lyre)).text.slice(
      0,
      TEXT_LENGTH_MAX,
    )
    const text = `the handler of ${topic} failed for ${peer.name}: ${reason}`
    logFailure(this.#scope.lyre, { code: 'handler-failed', subject: topic, text, error })
    if (onError !== undefined) {
      this.#scope.defer(() => onError(error, { service: service.name, method, peer }))
      return
    }
    this.#scope.warn('handler-failed', text, { subject: topic, topic, severity: 'warning' })
  }

  /** Warns here, because the caller may catch its error. `onError` is only for handlers. */
  reportUnknown({ service, method }: IncomingCall, peer: Peer): void {
    // A later release may try a new method of Lyre's own service, and do without it.
    if (service.startsWith(ARCHIVE_SERVICE)) return
    const topic = sanitize(`${service}.${method}`)
    const text = `${peer.name} has called ${topic}, which does not exist: check its name, and that both programs have the same version`
    this.#scope.warn('method-unknown', text, { subject: topic, topic, severity: 'warning' })
  }

  /**
   * Raises the problem `method-blocked`. It does not go to `onError`, because the handler has not
   * thrown.
   */
  reportBlocked(call: IncomingCall, text: string): void {
    const topic = `${call.service}.${call.method}`
    this.#blocking.add(call)
    this.#scope.raise('method-blocked', text, { subject: topic, topic })
  }

  /**
   * Ends the `method-blocked` problem of a call, because the call has ended or its caller is
   * reading again.
   */
  handleProgress(call: IncomingCall): void {
    if (this.#blocking.delete(call))
      this.#scope.settle('method-blocked', `${call.service}.${call.method}`)
  }
}
