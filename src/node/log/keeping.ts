// Decides when a collector tells nodes that their records are saved. They erase their last words then.
// Spec: log.md 7.5.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { isSevere, type LogBatch } from '../../../protocol/log/log-batches.ts'
import type { LoggingPeer } from '../../../protocol/log/log-collector.ts'

/** The last batch of a peer. */
export interface Receipt {
  readonly peer: LoggingPeer
  readonly number: number
}

/** Each round may sync a disk. Nodes wait only for those of errors and warnings. */
const [SEVERE_MS, CHATTER_MS] = [500, 30_000]

/** The batches of one collector that nodes do not know to be saved. */
export class Keeping {
  readonly #holdMs: number
  #fresh = new Map<Uuid, Receipt>()
  #freshAt = NEVER
  /** These have been emitted when their time has come. */
  #round: { readonly receipts: readonly Receipt[]; readonly at: number } | undefined
  #beganAt = -NEVER

  constructor(holdMs: number) {
    this.#holdMs = holdMs
  }

  handleBatch(peer: LoggingPeer, { number, entries }: LogBatch, now: number): void {
    if (number === 0) return
    this.#fresh.set(peer.uuid, { peer, number })
    const at = entries.some(isSevere) ? Math.max(now, this.#beganAt + SEVERE_MS) : now + CHATTER_MS
    this.#freshAt = Math.min(this.#freshAt, at)
  }

  pollTimeout(): number {
    return this.#round?.at ?? this.#freshAt
  }

  /** The batches whose records have all been emitted by now. With Infinity, these are all. */
  poll(now: number): readonly Receipt[] {
    const isOver = this.#round !== undefined && now >= this.#round.at
    const due = isOver ? (this.#round?.receipts ?? []) : []
    if (isOver) this.#round = undefined
    if (this.#round !== undefined || now < this.#freshAt) return due
    const receipts = [...this.#fresh.values()]
    this.#fresh = new Map()
    this.#freshAt = NEVER
    if (now === NEVER) return [...due, ...receipts]
    this.#beganAt = now
    this.#round = { receipts, at: now + this.#holdMs }
    return due
  }
}
