// Tells a serving program that a handler has failed.

import type { Peer } from '../../../protocol/peers/peer-record.ts'
import type { Lyre } from '../../node/lyre.ts'
import { describeError } from './errors.ts'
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
    const text = `the handler of ${what} failed for ${peer.name}: ${reason}`
    const warning = { type: 'warning', code: 'handler-failed', text, causes: [] } as const
    lyre.clock.defer(() => lyre.emit('warning', warning))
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
