// Endpoints whose inbox refused us, for instance because it requires a key. It will probably refuse
// again, so it is dialled less and less often.
// Spec: harmony.md 2.16, after 37/ZMTP "Error Handling".

import { RecentMap } from '../../base/recent-map.ts'
import type { ConnectionChange } from '../effects.ts'

const WAIT_MIN_MS = 1_000
const WAIT_MAX_MS = 60_000

type RefusalCode = (ConnectionChange & { readonly type: 'refused' })['code']

interface Refusal {
  readonly reason: string
  readonly code: RefusalCode
  readonly waitMs: number
  until: number
}

/** The latest refusals of a node, at most `endpointsMax`. */
export class RefusedEndpoints {
  /** By endpoint, the oldest first. */
  readonly #refusals: RecentMap<string, Refusal>

  constructor(endpointsMax: number) {
    this.#refusals = new RecentMap(endpointsMax)
  }

  /** An inbox refused us. The pause before the next dial doubles each time. */
  add(endpoint: string, reason: string, now: number, code?: RefusalCode): void {
    const last = this.#refusals.get(endpoint)
    const waitMs = last === undefined ? WAIT_MIN_MS : Math.min(2 * last.waitMs, WAIT_MAX_MS)
    this.#refusals.set(endpoint, { reason, code, waitMs, until: now + waitMs })
  }

  /** The refusal that forbids dialling an endpoint now. Undefined if it may be dialled. */
  at(endpoint: string, now: number): Readonly<Refusal> | undefined {
    const refusal = this.#refusals.get(endpoint)
    return refusal !== undefined && now < refusal.until ? refusal : undefined
  }

  /**
   * A node at this endpoint sent a HELLO. It may be another one or have new settings, so it can be
   * dialled once.
   */
  allowDial(endpoint: string): void {
    const refusal = this.#refusals.get(endpoint)
    if (refusal !== undefined) refusal.until = 0
  }

  /** The inbox accepted us. */
  forget(endpoint: string): void {
    this.#refusals.delete(endpoint)
  }

  clear(): void {
    this.#refusals.clear()
  }
}
