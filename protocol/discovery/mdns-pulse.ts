// No machine is notified when a switch begins to forward. So one node of each link multicasts a
// short-lived record, the pulse, at short intervals. This file elects that node, the keeper.
// Spec: mdns.md 8.

import type { Uuid } from '../base/bytes.ts'
import { NEVER } from '../base/time.ts'
import { createJitter, type Jitter } from './jitter.ts'
import { PULSE_TTL } from './mdns.ts'

/** The interval between two queries for the pulse record: 80 % of its TTL. */
const INTERVAL_MS = 800 * PULSE_TTL
/** A starting node listens this long, which is enough to hear an existing keeper. */
const LISTEN_MS = INTERVAL_MS + 500
/** The timeout for the keeper's pulse. It tolerates two lost pulses in a row. */
const SILENCE_MS = 3 * INTERVAL_MS + 500
/** Takeovers are spread over this time, so that the first new keeper suppresses the others. */
const SPREAD_MS = 2_000
/** How long competing keepers have to answer our first query. */
const CONTEST_MS = 1_000

/** One node's state in the election of the keeper of one link. */
export class MdnsPulse {
  readonly #uuid: Uuid
  readonly #jitter: Jitter
  #queryAt = NEVER
  #keeperSince = NEVER

  constructor(uuid: Uuid) {
    this.#uuid = uuid
    this.#jitter = createJitter(uuid.slice(0, 8))
  }

  get isKeeper(): boolean {
    return this.#keeperSince !== NEVER
  }

  /** Whether this node is the keeper, and other keepers have had time to contest that. */
  isSoleKeeper(now: number): boolean {
    return now >= this.#keeperSince + CONTEST_MS
  }

  start(now: number): void {
    this.#listen(now + LISTEN_MS)
  }

  /** The pulse of another node on this link arrived. */
  handlePulse(uuid: Uuid, now: number): void {
    if (!this.isKeeper || uuid < this.#uuid) this.#listen(now + SILENCE_MS)
  }

  /** @returns whether to send a query for the pulse now. */
  take(now: number): boolean {
    if (now < this.#queryAt) return false
    this.#keeperSince = Math.min(this.#keeperSince, now)
    this.#queryAt = now + INTERVAL_MS + this.#jitter(120, 200)
    return true
  }

  pollTimeout(): number {
    return this.#queryAt
  }

  #listen(until: number): void {
    this.#keeperSince = NEVER
    this.#queryAt = until + this.#jitter(0, SPREAD_MS)
  }
}
