// Corrects the ages of the values sent to a tab. While the tab is away, its node is paused, and
// cannot know how long values were queued.

import { isDeepStrictEqual } from 'node:util'
import type { Lyre, ValueEvent } from '../../../src/index.ts'
import { knownValues } from '../../../src/libraries/kit.ts'

/** Values that were queued during a pause arrive within this time after the node wakes. */
const BACKLOG_MS = 2_000

/** Corrects ages with the help of the server's own node, which was not paused. */
export class ValueAges {
  readonly #parent: Lyre
  #sleptAt: number | undefined
  /**
   * The longest recent pause of the node: its duration, and until when values queued during it may
   * still arrive.
   */
  #sleep = { ms: 0, untilAt: Number.NEGATIVE_INFINITY }

  constructor(parent: Lyre) {
    this.#parent = parent
  }

  setAwake(isAwake: boolean): void {
    const now = this.#parent.clock.uptime()
    const ms = now - (this.#sleptAt ?? now)
    this.#sleptAt = isAwake ? undefined : (this.#sleptAt ?? now)
    if (isAwake && ms > this.#waitedMsMax()) this.#sleep = { ms, untilAt: now + BACKLOG_MS }
  }

  /**
   * The corrected age of a value. If the server's node lacks the value because of its group, assume
   * it was queued for the whole pause.
   */
  of({ peer, key, value, ageMs }: ValueEvent): number {
    const ageMsMax = ageMs + Math.round(this.#waitedMsMax())
    if (ageMsMax === ageMs || value === undefined) return ageMs
    const known =
      peer.uuid === this.#parent.uuid
        ? this.#parent.ownValues().find((each) => each.key === key)
        : knownValues(this.#parent, key).find((each) => each.peer.uuid === peer.uuid)
    if (known === undefined) return ageMsMax
    return isDeepStrictEqual(known.value, value) ? Math.min(known.ageMs, ageMsMax) : ageMs
  }

  #waitedMsMax(): number {
    return this.#parent.clock.uptime() < this.#sleep.untilAt ? this.#sleep.ms : 0
  }
}
