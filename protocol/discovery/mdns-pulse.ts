// Decides whether this node keeps the pulse of its link. A switch that begins to forward tells no machine, so somebody has to speak
// at short intervals. One node does that for all.
// Spec: mdns.md 8.

import type { Uuid } from '../base/bytes.ts'
import { NEVER } from '../base/time.ts'
import { createJitter, type Jitter } from './jitter.ts'
import { PULSE_TTL } from './mdns.ts'

/** The record is asked for again at 80 % of its time to live. */
const INTERVAL_MS = 800 * PULSE_TTL
/** A node that starts has heard the keeper by then, if there is one. */
const LISTEN_MS = INTERVAL_MS + 500
/** Two lost pulses in a row change nothing. */
const SILENCE_MS = 3 * INTERVAL_MS + 500
/** The first node that takes over makes it unnecessary for the others. */
const SPREAD_MS = 2_000
/** The other keepers have answered our first question by then. */
const CONTEST_MS = 1_000

/** The part of one node in the pulse of one link. */
export class MdnsPulse {
  readonly #uuid: Uuid
  readonly #jitter: Jitter
  #askAt = NEVER
  #keptSince = NEVER

  constructor(uuid: Uuid) {
    this.#uuid = uuid
    this.#jitter = createJitter(uuid.slice(0, 8))
  }

  get isKeeper(): boolean {
    return this.#keptSince !== NEVER
  }

  /** Whether this node keeps the pulse, and other keepers have had time to contest that. */
  isSoleKeeper(now: number): boolean {
    return now >= this.#keptSince + CONTEST_MS
  }

  start(now: number): void {
    this.#listen(now + LISTEN_MS)
  }

  /** The pulse of another node on this link arrived. */
  handlePulse(uuid: Uuid, now: number): void {
    if (!this.isKeeper || uuid < this.#uuid) this.#listen(now + SILENCE_MS)
  }

  /** @returns whether to ask for the pulse now. */
  take(now: number): boolean {
    if (now < this.#askAt) return false
    this.#keptSince = Math.min(this.#keptSince, now)
    this.#askAt = now + INTERVAL_MS + this.#jitter(120, 200)
    return true
  }

  pollTimeout(): number {
    return this.#askAt
  }

  #listen(until: number): void {
    this.#keptSince = NEVER
    this.#askAt = until + this.#jitter(0, SPREAD_MS)
  }
}
