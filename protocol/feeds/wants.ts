// The WANTs that a holder has to answer, and what they show about the progress of their senders.
// Spec: feeds.md.

import type { Uuid } from '../base/bytes.ts'
import { RecentMap } from '../base/recent-map.ts'
import type { Want } from './feeds.ts'

const PROGRESS_MAX = 1_024

/** A WANT, and when it arrived. */
export interface PendingWant extends Want {
  readonly arrivedAt: number
}

/** The tip of a log of this node. Undefined if there is no such log. */
export type TipOf = (log: string) => number | undefined

/** A peer has at most two WANTs for each log: that of its reader, and that of its keeper. */
export class Wants {
  readonly #tipOf: TipOf
  readonly #pending = new Map<Uuid, Map<string, PendingWant>>()

  constructor(tipOf: TipOf) {
    this.#tipOf = tipOf
  }

  /** The peers that wait for an answer. */
  get peers(): Iterable<Uuid> {
    return this.#pending.keys()
  }

  /** A WANT replaces the one before it. One for an unknown log is ignored, because HAVE says that it is gone (feeds.md 3.2). */
  handleWant(peer: Uuid, want: Want, now: number): void {
    if (this.#tipOf(want.log) === undefined) return
    const pending = this.#pending.get(peer) ?? new Map<string, PendingWant>()
    this.#pending.set(peer, pending)
    pending.set(`${want.log} ${want.isKeeper}`, { ...want, arrivedAt: now })
  }

  handleExit(peer: Uuid): void {
    this.#pending.delete(peer)
  }

  /** The oldest WANT of a peer that can be answered now. One for entries beyond the tip waits for them. */
  take(peer: Uuid): PendingWant | undefined {
    const pending = this.#pending.get(peer) ?? new Map<string, PendingWant>()
    for (const [key, want] of pending) {
      const tip = this.#tipOf(want.log)
      if (tip !== undefined && want.credit > 0 && want.from > tip) continue
      pending.delete(key)
      if (tip !== undefined) return want
    }
    return undefined
  }
}

/** How far other nodes have fetched the own logs. A puller asks for entries only when it has finished those before. */
export class Progress {
  readonly #reached = new RecentMap<string, number>(PROGRESS_MAX)

  /** @param name of the peer that sent the WANT. */
  handleWant(peer: Uuid, name: string, { log, from, credit, isKeeper }: Want): void {
    if (credit === 0) return
    const role = isKeeper ? `${log} keeper` : `${log} reader ${name}`
    for (const key of [log, role, `${log} ${peer} ${isKeeper}`]) {
      this.#reached.set(key, Math.max(from - 1, this.#reached.get(key) ?? 0))
    }
  }

  /** Whether the reader or the keeper of one peer has the entries up to a number. */
  hasPeerReached(peer: Uuid, isKeeper: boolean, log: string, number: number): boolean {
    return (this.#reached.get(`${log} ${peer} ${isKeeper}`) ?? 0) >= number
  }

  /** Whether a keeper has the entries up to a number, or the reader `to`, or without `to` any reader. */
  hasReached(log: string, number: number, to?: string): boolean {
    return this.reachedIn(log, to) >= number
  }

  /** The highest number for which hasReached() holds. */
  reachedIn(log: string, to?: string): number {
    const keys = to === undefined ? [log] : [`${log} keeper`, `${log} reader ${to}`]
    return Math.max(...keys.map((key) => this.#reached.get(key) ?? 0))
  }
}
