// Schedules the acknowledgements by which a collector tells nodes that their records are saved. The
// nodes then erase the copies in their state folders. Spec: log.md 7.5.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import { isSevere, type LogBatch } from '../../../protocol/log/log-batches.ts'
import type { LoggingPeer } from '../../../protocol/log/log-collector.ts'

/** The latest batch of a peer, to be acknowledged as saved. */
export interface Acknowledgement {
  readonly peer: LoggingPeer
  readonly number: number
}

/**
 * The delays before acknowledging errors and warnings, which nodes wait for, and other records.
 * Each round may cost an fsync.
 */
const SEVERE_MS = 500
const ROUTINE_MS = 30_000

/** The batches that one collector has not yet acknowledged as saved. */
export class SaveAcknowledgements {
  readonly #holdMs: number
  #fresh = new Map<Uuid, Acknowledgement>()
  #freshAt = NEVER
  /**
   * The current round. It is due `at` the time when all records of its batches have been held for
   * `holdMs` and emitted.
   */
  #round: { readonly acknowledgements: readonly Acknowledgement[]; readonly at: number } | undefined
  #beganAt = -NEVER

  constructor(holdMs: number) {
    this.#holdMs = holdMs
  }

  handleBatch(peer: LoggingPeer, { number, entries }: LogBatch, now: number): void {
    if (number === 0) return
    this.#fresh.set(peer.uuid, { peer, number })
    const at = entries.some(isSevere) ? Math.max(now, this.#beganAt + SEVERE_MS) : now + ROUTINE_MS
    this.#freshAt = Math.min(this.#freshAt, at)
  }

  pollTimeout(): number {
    return this.#round?.at ?? this.#freshAt
  }

  /** The batches whose records have all been emitted by `now`. Pass Infinity to get all batches. */
  poll(now: number): readonly Acknowledgement[] {
    const isOver = this.#round !== undefined && now >= this.#round.at
    const due = isOver ? (this.#round?.acknowledgements ?? []) : []
    if (isOver) this.#round = undefined
    if (this.#round !== undefined || now < this.#freshAt) return due
    const acknowledgements = [...this.#fresh.values()]
    this.#fresh = new Map()
    this.#freshAt = NEVER
    if (now === NEVER) return [...due, ...acknowledgements]
    this.#beganAt = now
    this.#round = { acknowledgements, at: now + this.#holdMs }
    return due
  }
}
