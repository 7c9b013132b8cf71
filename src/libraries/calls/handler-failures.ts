// Tells a serving program that a handler has failed, or blocks its method.

import type { Peer } from '../../../protocol/peers/peer-record.ts'
import type { WarningEvent } from '../../base/events.ts'
import type { Lyre } from '../../node/lyre.ts'
import { describeError, whyBlocked } from './errors.ts'
import type { ServedService } from './handlers.ts'

/** Any peer can make a handler throw, and must not fill a log that way. */
const QUIET_MS = 60_000
const WARNINGS_MAX = 64
const TEXT_LENGTH_MAX = 2_000

/** The reports of one node. */
export class HandlerFailures {
  readonly #lyre: Lyre
  /** When the node last warned about each method, oldest first. */
  readonly #warnedAt = new Map<string, number>()

  constructor(lyre: Lyre) {
    this.#lyre = lyre
  }

  report(error: unknown, { service, onError }: ServedService, method: string, peer: Peer): void {
    const lyre = this.#lyre
    // If the program throws there, the call has ended all the same.
    if (onError !== undefined) {
      lyre.clock.defer(() => onError(error, { service: service.name, method, peer }))
      return
    }
    const what = `${service.name}.${method}`
    if (!this.#isNews(what)) return
    const reason = describeError(error).text.slice(0, TEXT_LENGTH_MAX)
    this.#warn('handler-failed', `the handler of ${what} failed for ${peer.name}: ${reason}`)
  }

  /** The handler has not thrown, so `onError` does not get this. */
  reportBlocked({ service }: ServedService, method: string, peer: Peer): void {
    const what = `${service.name}.${method}`
    if (this.#isNews(`blocked ${what}`)) this.#warn('method-blocked', whyBlocked(what, peer.name))
  }

  #warn(code: WarningEvent['code'], text: string): void {
    const lyre = this.#lyre
    lyre.clock.defer(() => lyre.emit('warning', { type: 'warning', code, text, causes: [] }))
  }

  #isNews(what: string): boolean {
    const now = this.#lyre.clock.now()
    for (const [other, at] of this.#warnedAt) {
      if (now - at < QUIET_MS) break
      this.#warnedAt.delete(other)
    }
    if (this.#warnedAt.has(what) || this.#warnedAt.size >= WARNINGS_MAX) return false
    this.#warnedAt.set(what, now)
    return true
  }
}
